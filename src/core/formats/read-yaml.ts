// Parses YAML that users supply, within the limits of files/limits.ts.
import {
  type Alias,
  Composer,
  CST,
  type Document,
  type DocumentOptions,
  isAlias,
  isCollection,
  isNode,
  isPair,
  Lexer,
  LineCounter,
  type Node,
  type ParseOptions,
  Parser,
  type SchemaOptions,
} from 'yaml';
import { MAX_ALIASES, MAX_DEPTH, RefusedFile, requireLines, TOO_DEEP, type YamlLimit } from '../files/limits.ts';
import { oddCharacterIn } from '../text.ts';
import { stripTrailingDocumentMarker } from './yaml.ts';

/** For `toJS`. The library's own limit refuses 100 uses of one anchor. */
export const ALL_ALIASES = { maxAliasCount: -1 } as const;

export interface ParsedYaml {
  /** At least one, which is empty for an empty text. Syntax errors are in their `errors`. */
  readonly documents: readonly [Document.Parsed, ...Document.Parsed[]];
  readonly lines: LineCounter;
}

type Options = ParseOptions & DocumentOptions & SchemaOptions;

/** Merges `<<`, and allows repeated keys: the library's check takes quadratic time. Throws RefusedFile. */
export function readYaml(whole: string, limit: YamlLimit, options: Options = {}): ParsedYaml {
  requireLines(whole, limit);
  const text = stripTrailingDocumentMarker(whole);
  // A value takes two characters or more.
  if (text.length > 2 * limit.values) countValues(text, limit);
  const lines = new LineCounter();
  const composer = new Composer({ merge: true, uniqueKeys: false, logLevel: 'error', ...options });
  const documents = [...composer.compose(shallowTokens(text, lines), true, text.length)];
  documents.reduce((before, document) => before + expandedValues(document, lines, limit, before), 0);
  return { documents: documents as [Document.Parsed], lines };
}

/** For a file with one document. Throws an Error that names the line, and never quotes it. */
export function readYamlDocument(text: string, limit: YamlLimit, options?: Options): Document.Parsed {
  const { documents, lines } = readYaml(text, limit, options);
  const [document, second] = documents;
  const [error] = document.errors;
  if (error === undefined && second === undefined) return document;
  const { line } = lines.linePos(error?.pos[0] ?? second?.range[0] ?? 0);
  throw new Error(`line ${line}: ${error?.message ?? 'a second YAML document begins'}${oddCharacterNote(text, line)}`);
}

/** For the end of a syntax error's message; empty if the line is plain ASCII. */
export function oddCharacterNote(text: string, line: number): string {
  const odd = oddCharacterIn(text.split('\n', line).at(-1) ?? '');
  return odd === undefined ? '' : `; ${odd}`;
}

const VALUE_TOKENS: ReadonlySet<CST.TokenType | null> = new Set([
  'scalar',
  'single-quoted-scalar',
  'double-quoted-scalar',
  'alias',
  'flow-map-start',
  'flow-seq-start',
]);
/** Comments and punctuation take memory too. An ordinary value has less than half as many tokens. */
const TOKENS_PER_VALUE = 10;

const tooMany = ({ values, what }: YamlLimit, how: string): string =>
  `it has more than ${values.toLocaleString('en')} keys and values${how}, the limit for ${what}`;

/** The lexer needs no memory, and little of the parser's time. */
function countValues(text: string, limit: YamlLimit): void {
  let [values, tokens, previous] = [0, 0, ''];
  for (const lexeme of new Lexer().lex(text)) {
    if (previous !== CST.SCALAR && VALUE_TOKENS.has(CST.tokenType(lexeme))) values++;
    previous = lexeme;
    if (values > limit.values) throw new RefusedFile(tooMany(limit, ''));
    if (++tokens > TOKENS_PER_VALUE * limit.values)
      throw new RefusedFile(tooMany(limit, ' with its comments and punctuation'));
  }
}

/** Stops before the library's recursion would overflow the stack. */
function* shallowTokens(text: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme);
    // The document and the current scalar are on the stack too.
    if (parser.stack.length > MAX_DEPTH + 2) throw new RefusedFile(TOO_DEEP, lines.linePos(parser.offset).line);
  }
  yield* parser.end();
}

const targets = new WeakMap<Alias, Node>();

/** As `alias.resolve`, which searches the whole document each time. */
export function targetOf(alias: Alias, document: Document): Node | undefined {
  return targets.get(alias) ?? alias.resolve(document);
}

interface Size {
  readonly values: number;
  readonly depth: number;
}

/** Counts the values as if each alias were a copy, without making the copies. */
function expandedValues(document: Document.Parsed, lines: LineCounter, limit: YamlLimit, before: number): number {
  const anchors = new Map<string, Node>();
  const sizes = new Map<Node, Size>();
  let aliases = 0;
  const refuse = (node: Node, reason: string): never => {
    throw new RefusedFile(reason, lines.linePos(node.range?.[0] ?? 0).line);
  };
  const measureAlias = (alias: Alias): Size => {
    if (++aliases > MAX_ALIASES) refuse(alias, `it has more than ${MAX_ALIASES.toLocaleString('en')} aliases`);
    const target = anchors.get(alias.source);
    if (target === undefined) return { values: 1, depth: 0 };
    targets.set(alias, target);
    return sizes.get(target) ?? refuse(alias, 'this alias is inside its own anchor, so the value would never end');
  };
  const measure = (node: unknown): Size => {
    if (!isNode(node)) return { values: 0, depth: 0 };
    if (isAlias(node)) return measureAlias(node);
    if (node.anchor) anchors.set(node.anchor, node);
    const items: readonly unknown[] = isCollection(node) ? node.items : [];
    let [values, depth] = [1, Number(isCollection(node))];
    for (const child of items.flatMap((item) => (isPair(item) ? [item.key, item.value] : [item]))) {
      const size = measure(child);
      [values, depth] = [values + size.values, Math.max(depth, size.depth + 1)];
    }
    if (depth > MAX_DEPTH) refuse(node, TOO_DEEP);
    if (before + values > limit.values) refuse(node, tooMany(limit, aliases > 0 ? ' with its aliases' : ''));
    if (node.anchor) sizes.set(node, { values, depth });
    return { values, depth };
  };
  return measure(document.contents).values;
}
