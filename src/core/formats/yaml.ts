// Writes YAML that readers of 1.1 and 1.2 understand alike. In YAML 1.1, which Kubernetes uses, a plain `on` is a
// boolean.
import { Document, isCollection, type Node, Scalar, visit } from 'yaml';

const WORDS = /^(?:y|n|yes|no|on|off|true|false|null|~|=|<<|[-+]?\.inf|\.nan|)$/i;
/** Numbers of bases 2, 8, 10, 16 and 60, and dates. */
const NUMBERS = [
  /^[-+]?0(?:b[-+]?[01]*|o?[0-7]*|x[0-9a-f]*)$/i,
  /^[-+]?(?:[0-9]+|[0-9]*\.[0-9]*)(?:e[-+]?[0-9]+)?$/i,
  /^[-+]?[0-9]+(?::[0-9]{1,2})+(?:\.[0-9]*)?$/,
  /^[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}(?:[t\s].*)?$/i,
];

/** True if a reader of YAML 1.1 or 1.2 would not read the plain text as a string. */
export function needsQuotes(text: string): boolean {
  // Readers ignore underscores in numbers.
  const digits = text.replaceAll('_', '');
  // The output filter escapes these characters, which YAML understands only in double quotes.
  if (/[\u202a-\u202e\u2066-\u2069]/.test(text)) return true;
  return WORDS.test(text) || NUMBERS.some((pattern) => pattern.test(digits));
}

interface Layout {
  /** Gives equal values the same text. */
  readonly sortKeys?: boolean;
  /** Writes one line. */
  readonly flow?: boolean;
  /** Writes the values of these keys on one line. */
  readonly flowFrom?: RegExp;
  /** Marks these strings with !!str. */
  readonly tagged?: RegExp;
}

/** Long lines stay whole. */
export function writeYaml(value: unknown, { sortKeys = false, flow = false, flowFrom, tagged }: Layout = {}): string {
  const document = new Document(value, { sortMapEntries: sortKeys, aliasDuplicateObjects: false });
  quoteAmbiguousStrings(document.contents);
  if (flowFrom !== undefined)
    visit(document, {
      Pair: (_, pair) => {
        if (isCollection(pair.value) && flowFrom.test(String(pair.key))) pair.value.flow = true;
      },
    });
  if (tagged !== undefined)
    visit(document, {
      Scalar: (_, scalar) => {
        if (typeof scalar.value === 'string' && tagged.test(scalar.value)) scalar.tag = 'tag:yaml.org,2002:str';
      },
    });
  return document.toString({ lineWidth: 0, collectionStyle: flow ? 'flow' : 'any' });
}

/** Removes trailing document markers that no document follows, and the comments after them. */
export function stripTrailingDocumentMarker(yaml: string): string {
  let end = yaml.length;
  for (let lineEnd = end; lineEnd > 0;) {
    const start = yaml.lastIndexOf('\n', lineEnd - 1) + 1;
    const line = yaml.slice(start, lineEnd).trimEnd();
    if (start > 0 && /^---(?:\s+#|$)/.test(line)) end = start;
    else if (!/^\s*(?:#|$)|^\.\.\.$/.test(line)) break;
    lineEnd = start - 1;
  }
  return yaml.slice(0, end);
}

/** Quotes the strings and keys below a node that need quotes. For nodes that are added to a user's document. */
export function quoteAmbiguousStrings(node: Node | null): void {
  visit(node, {
    Scalar: (_, scalar) => {
      if (typeof scalar.value === 'string' && needsQuotes(scalar.value)) scalar.type = Scalar.QUOTE_DOUBLE;
    },
  });
}
