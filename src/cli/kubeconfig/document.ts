import { type Document, isMap, isScalar, isSeq, Pair, type YAMLMap, YAMLSeq } from 'yaml';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { FILE_LIMITS } from '../../core/files/limits.ts';
import { readYamlDocument } from '../../core/formats/read-yaml.ts';
import { quoteAmbiguousStrings } from '../../core/formats/yaml.ts';

export interface KubeconfigEntry {
  readonly name: string;
  readonly [what: string]: unknown;
}

export const SECTIONS = ['clusters', 'users', 'contexts'] as const;
type Section = (typeof SECTIONS)[number];

const RENEWED = /^(?:certificate-authority|client-certificate|client-key)-data$/;
/** Fields that conflict with quorate's CA and credentials. Other fields, such as namespace and proxy-url, are kept. */
const CONTRADICTING =
  /^(?:certificate-authority|insecure-skip-tls-verify|client-certificate|client-key|token|tokenFile|username|password|exec|auth-provider)$/;

/** Edits the text of a kubeconfig, and keeps everything else as it was written. Reads whatever kubectl reads. */
export class KubeconfigDocument {
  readonly #document: Document;
  readonly #root: YAMLMap;
  readonly #path: string;

  /** `path` is for messages. Throws KUBE_FAILED for a text that is not a kubeconfig. */
  constructor(text: string, path: string) {
    this.#path = path;
    const document = this.#parse(text);
    this.#document = document;
    if (document.contents === null) document.contents = document.createNode({ apiVersion: 'v1', kind: 'Config' });
    if (!isMap(document.contents)) throw this.#refusal('it is not a map');
    this.#root = document.contents;
    const kind = this.#textOf('kind');
    if (kind !== undefined && kind !== 'Config') throw this.#refusal(`its kind is ${kind}`);
    if (kind === undefined && !SECTIONS.some((section) => this.#field(section))) {
      throw this.#refusal(`it has none of ${SECTIONS.join(', ')}`);
    }
  }

  /** Adds an entry, or replaces the entry with the same name. Returns the old fields that are lost. */
  put(section: Section, entry: KubeconfigEntry): readonly string[] {
    const list = this.#list(section);
    const node = this.#node(entry) as YAMLMap;
    const index = list.items.findIndex((item) => nameOf(item) === entry.name);
    const kind = section.slice(0, -1);
    const [old] = index < 0 ? [] : list.items.splice(index, 1, node);
    if (index < 0) list.items.push(node);
    const [before, after] = [isMap(old) ? old.get(kind, true) : undefined, node.get(kind, true)];
    if (!isMap(old) || !isMap(before) || !isMap(after)) return [];
    Object.assign(node, { commentBefore: old.commentBefore, comment: old.comment });
    return before.items.flatMap((pair) => {
      const name = String(pair.key);
      if (RENEWED.test(name) || isEmpty(pair.value) || String(pair.value) === String(after.get(name))) return [];
      if (after.has(name) || CONTRADICTING.test(name)) return [`${name} of ${kind} ${entry.name}`];
      after.items.push(pair);
      return [];
    });
  }

  /** Removes the entries whose names match. Returns false if there are none. */
  remove(section: Section, isMeant: (name: string) => boolean): boolean {
    const list = this.#list(section);
    const others = list.items.filter((item) => !isMeant(String(nameOf(item))));
    const isThere = others.length < list.items.length;
    list.items = others;
    return isThere;
  }

  get currentContext(): string | undefined {
    return this.#textOf('current-context');
  }

  set currentContext(name: string) {
    this.#set('current-context', this.#node(name));
  }

  toString(): string {
    return this.#document.toString({ lineWidth: 0, indentSeq: false });
  }

  #list(section: Section): YAMLSeq {
    const value = this.#field(section)?.value;
    if (isSeq(value) && value.items.length > 0) return value;
    if (value !== undefined && !isEmpty(value)) throw this.#refusal(`${section} is not a list`);
    // The old list may be [], which would put new entries into flow style.
    const list = new YAMLSeq(this.#document.schema);
    this.#set(section, list);
    return list;
  }

  /** The last entry wins, as in kubectl. */
  #field(name: string): Pair | undefined {
    return this.#root.items.findLast(({ key }) => isScalar(key) && key.value === name);
  }

  #set(name: string, value: unknown): void {
    const field = this.#field(name);
    if (field) field.value = value;
    else this.#root.items.push(new Pair(this.#node(name), value));
  }

  #textOf(name: string): string | undefined {
    const value = this.#field(name)?.value;
    return isScalar(value) && !isEmpty(value) ? String(value.value) : undefined;
  }

  #node(value: unknown) {
    const node = this.#document.createNode(value);
    quoteAmbiguousStrings(node);
    return node;
  }

  #parse(text: string): Document {
    try {
      // All values are strings, so on, 007 and 1_000 stay as they are.
      return readYamlDocument(text, FILE_LIMITS.small, { schema: 'failsafe', merge: false });
    } catch (error) {
      throw this.#refusal(messageOf(error));
    }
  }

  #refusal(why: string): QuorateError {
    const hint = 'fix it, or name another file; nothing was changed';
    return new QuorateError('KUBE_FAILED', `${this.#path} is not a kubeconfig: ${why}`, { hint });
  }
}

function nameOf(entry: unknown): unknown {
  return isMap(entry) ? entry.get('name') : undefined;
}

function isEmpty(node: unknown): boolean {
  if (isSeq(node)) return node.items.length === 0;
  return node === null || (isScalar(node) && /^(?:null|~|)$/i.test(String(node.value)));
}
