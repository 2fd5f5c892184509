// Takes the objects from one file, as kubectl, support bundles, Sonobuoy, must-gather and Insights write them.
import type { KubernetesObject, V1Node } from '../../cluster/kube/api-types.ts';
import { RECORDING_VERSION, type Recording } from '../recording.ts';
import { documentsIn } from './documents.ts';
import type { Bytes } from './inputs.ts';
import { checked, RECORDING } from './schema.ts';
import { Recorder, SOURCES, type Source, sourceOf } from './sources.ts';

export const RECORDING_KIND = 'Recording';

interface Fields extends KubernetesObject {
  readonly items?: unknown;
  readonly version?: unknown;
  readonly metadata?: KubernetesObject['metadata'] & { readonly continue?: string };
  readonly spec?: { readonly containers?: unknown; readonly nodeName?: string };
  readonly status?: V1Node['status'];
}

const SHORT_NAMES: Readonly<Record<string, string>> = { pvcs: 'claims', pvs: 'volumes', hpa: 'autoscalers' };
const HAS_KIND = new RegExp(`kind"?: *["']?(${SOURCES.map(({ kind }) => kind).join('|')})(List)?\\b`);

/** Some dumps leave the kind to the path: `pods/shop.json`, `core_v1_pods.json`, `node/w1.json`. */
function sourceAt(path: string): Source | undefined {
  const [file, folder] = path
    .toLowerCase()
    .replace(/\.\w+$/, '')
    .split('/')
    .reverse();
  const names = [folder, file].map((name = '') => name.replace(/^.*_v\d\w*?_|-/g, ''));
  return names
    .map((name) =>
      SOURCES.find(
        ({ resource, kind, into }) => [resource, kind.toLowerCase()].includes(name) || SHORT_NAMES[name] === into,
      ),
    )
    .find((found) => found !== undefined);
}

export class Dump {
  readonly recorder: Recorder = new Recorder();
  readonly recordings: Recording[] = [];
  /** Kubelets report at least every five minutes. A file's own time changes when it is copied. */
  newestHeartbeatMs = 0;
  /** Left out of files that the user named. */
  manifests = 0;
  isEmpty = true;
  /** Objects and lists of the current file that the model reads. */
  #taken = 0;
  #isPart = false;
  #atPath: Source | undefined;

  /** Whether the last file holds what the model reads, by its content so far or by its path. */
  get wasRelevant(): boolean {
    return this.#taken > 0 || this.#atPath !== undefined;
  }

  /** Returns false for a foreign file. Throws an Error with the reason. */
  async read(path: string, bytes: Bytes, isPart: boolean): Promise<boolean> {
    [this.#taken, this.#isPart, this.#atPath] = [0, isPart, sourceAt(path)];
    this.isEmpty &&= !isPart;
    const isWanted = (yaml: string) => !isPart || this.#atPath !== undefined || HAS_KIND.test(yaml);
    // The kind of a list may follow its items.
    let waiting: unknown[] = [];
    for await (const { value, list } of documentsIn(bytes, isWanted, isPart || path === '-' ? undefined : path)) {
      if (list !== undefined) {
        if ((value as Fields).kind ?? (list as Fields).kind) this.#add(value, typeOfItems(list));
        else waiting.push(value);
        continue;
      }
      this.#add(waiting, Array.isArray(value) ? {} : typeOfItems(value ?? {}));
      this.#add(value, {});
      waiting = [];
    }
    return this.#taken > 0;
  }

  /** `inherited`: items of a typed list, such as PodList, have no kind of their own. */
  #add(value: unknown, inherited: KubernetesObject): void {
    if (value === null) return;
    if (Array.isArray(value)) {
      for (const item of value) this.#add(item, inherited);
      return;
    }
    if (typeof value !== 'object') {
      this.#refuse('it is not JSON or YAML of Kubernetes objects; kubectl needs -o json');
      return;
    }
    const document: Fields = { ...inherited, ...value };
    this.isEmpty &&= document.items !== undefined;
    const { apiVersion, kind, items } = document;
    if ('Items' in document && (this.#atPath || !this.#isPart))
      throw new Error("it has the internal format of an old kubectl's cluster-info dump, with Items and no kind");
    // Drills store a recording without a kind.
    if (String(apiVersion).startsWith('quorate/') || 'recordedAt' in document) this.#addRecording(document);
    else if (items !== undefined && (typeof kind !== 'string' || kind.endsWith('List'))) this.#addList(document);
    else if (typeof kind === 'string') this.#addObject(document, sourceOf(document));
    else this.#addObject(document, this.#guess(document) ?? this.#refuse('it holds an object without a kind'));
  }

  /** A file of a dump may hold anything. */
  #refuse(reason: string): undefined {
    if (!this.#isPart) throw new Error(reason);
  }

  #guess({ metadata, spec, status }: Fields): Source | undefined {
    if (metadata?.name === undefined) return undefined;
    if (status?.allocatable || spec?.containers) return sourceOf({ kind: spec?.containers ? 'Pod' : 'Node' });
    return /^(Node|Pod)$/.test(this.#atPath?.kind ?? '') ? undefined : this.#atPath;
  }

  #addList(list: Fields): void {
    // kubectl writes the kind of a list after its items.
    if (list.kind === undefined) this.#refuse('the list has no kind: the file is truncated');
    const type = typeOfItems(list);
    const source = sourceOf(type);
    if (source !== undefined && ++this.#taken) this.recorder.see(source.into);
    if (list.metadata?.continue) throw new Error(`the ${list.kind} is only one page of a longer list`);
    this.#add(list.items, type);
  }

  #addObject(object: Fields, source: Source | undefined): void {
    if (source === undefined) return;
    // Dumps also hold manifests, and kinds of the same name from other groups.
    const isUnplaced = !(source.isClusterWide || object.metadata?.namespace);
    const isManifest = object.status === undefined && !object.spec?.nodeName && (isUnplaced || source.kind === 'Pod');
    if (isManifest && !this.#isPart) this.manifests++;
    if (isManifest || (this.#isPart && isUnplaced)) return;
    this.#taken++;
    this.recorder.add(dropNulls(object), source);
    for (const { lastHeartbeatTime } of (source.kind === 'Node' && object.status?.conditions) || [])
      this.newestHeartbeatMs = Math.max(this.newestHeartbeatMs, Date.parse(String(lastHeartbeatTime)) || 0);
  }

  #addRecording(document: Fields): void {
    if ((document.kind ?? RECORDING_KIND) !== RECORDING_KIND) {
      this.#refuse(`its kind is ${document.kind}; only --save writes a recording`);
      return;
    }
    this.#taken++;
    if (Number(document.version) > RECORDING_VERSION) throw new Error('a newer release of quorate recorded it');
    this.recordings.push(checked(RECORDING, document));
  }
}

function typeOfItems({ apiVersion, kind }: KubernetesObject): KubernetesObject {
  return typeof kind === 'string' && /.List$/.test(kind) ? { apiVersion, kind: kind.replace(/List$/, '') } : {};
}

/** Fields whose nulls may stay: they are large, and their readers accept a null. */
const UNTOUCHED = new Set(['managedFields', 'conditions', 'images']);

/** For Kubernetes, null is the same as a missing field. In place. */
function dropNulls<T>(value: T): T {
  if (Array.isArray(value)) for (const item of value) dropNulls(item);
  else if (typeof value === 'object')
    for (const name in value) {
      const field = value[name];
      if (field === null) delete value[name];
      else if (typeof field === 'object' && !UNTOUCHED.has(name)) dropNulls(field);
    }
  return value;
}
