// Reads a cluster from files: a recording of --save, or the output of `kubectl get`.
import { readdir, readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { KubernetesObject, V1Node } from '../../cluster/kube/api-types.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { decodeText, withUnixLines } from '../../core/user-text.ts';
import { type Kind, RECORDING_VERSION, type Recording } from '../recording.ts';
import { documentsIn } from './documents.ts';
import { checked, RECORDING } from './schema.ts';
import { recordObjects, SOURCES, sourceOf } from './sources.ts';

export const RECORDING_KIND = 'Recording';
export const STANDARD_INPUT = '-';

/** Saves what every cluster has. Routes of the Gateway API would make it fail elsewhere. */
export const KUBECTL_GET = `kubectl get -A -o json ${SOURCES.filter(({ isOptional, only }) => !isOptional && !only)
  .map(({ resource }) => resource)
  .join(',')}`;

interface Document extends KubernetesObject {
  readonly items?: unknown;
  readonly version?: unknown;
  readonly metadata?: KubernetesObject['metadata'] & { readonly continue?: string };
}

interface Found {
  readonly objects: KubernetesObject[];
  /** Kinds of typed lists, which may be empty. */
  readonly kinds: Kind[];
  readonly recordings: Recording[];
}

function unreadable(message: string, hint = `save the cluster again: ${KUBECTL_GET} > cluster.json`): QuorateError {
  return new QuorateError('RECORDING_UNREADABLE', message, { hint });
}

/** A path is a file, a directory with .json and .yaml files, or `-`. Throws RECORDING_UNREADABLE. */
export async function readRecording(
  ctx: Context,
  paths: readonly string[],
  stdin: NodeJS.ReadableStream,
): Promise<Recording> {
  const found: Found = { objects: [], kinds: [], recordings: [] };
  const names = paths.map((path) => (path === STANDARD_INPUT ? 'standard input' : path)).join(', ');
  for (const path of (await Promise.all(paths.map(filesOf))).flat()) {
    const isStdin = path === STANDARD_INPUT;
    try {
      const text = withUnixLines(decodeText(await (isStdin ? buffer(stdin) : readFile(path))).text);
      for (const document of documentsIn(text)) add(found, document);
    } catch (error) {
      const hint = (error as NodeJS.ErrnoException).syscall ? 'check the path and its permissions' : undefined;
      throw unreadable(`cannot read ${isStdin ? 'standard input' : path}: ${messageOf(error)}`, hint);
    }
  }
  const [recording, ...more] = found.recordings;
  if (recording !== undefined && more.length + found.objects.length > 0)
    throw unreadable(`a recording is a whole cluster, but there is more in ${names}`, 'pass only the recording');
  if (recording !== undefined) return recording;
  if (!found.objects.some(({ kind }) => kind === 'Node' || kind === 'Pod'))
    throw unreadable(`no Nodes and no Pods in ${names}: assess needs the objects of a running cluster, not manifests`);
  try {
    const objects = limitedToNamespace(ctx, recordObjects(found.objects, found.kinds));
    const name = paths.map((path) => (path === STANDARD_INPUT ? 'standard input' : basename(path))).join(', ');
    return { version: RECORDING_VERSION, recordedAt: timeOf(found.objects), name, objects };
  } catch (error) {
    throw unreadable(`cannot read ${names}: ${messageOf(error)}`);
  }
}

async function filesOf(path: string): Promise<string[]> {
  if (path === STANDARD_INPUT || !(await stat(path).catch(() => undefined))?.isDirectory()) return [path];
  const names = await readdir(path, { recursive: true }).catch((error: unknown) => {
    throw unreadable(`cannot read ${path}: ${messageOf(error)}`, 'check the path and its permissions');
  });
  return names.flatMap((name) => (/(^|\/)[^./][^/]*\.(json|ya?ml)$/i.test(name) ? join(path, name) : [])).sort();
}

/** `inherited`: items of a typed list, such as PodList, have no kind of their own. */
function add(found: Found, value: unknown, inherited: KubernetesObject = {}): void {
  if (value === null) return;
  if (Array.isArray(value)) {
    for (const item of value) add(found, item, inherited);
    return;
  }
  if (typeof value !== 'object') throw new Error('it is not JSON or YAML of Kubernetes objects; kubectl needs -o json');
  const document: Document = { ...inherited, ...value };
  const { apiVersion, kind, items, metadata } = document;
  // Drills store a recording without a kind.
  if (apiVersion?.startsWith('quorate/') || 'recordedAt' in document) found.recordings.push(recordingIn(document));
  else if (typeof kind !== 'string') {
    // kubectl writes the kind of a list after its items.
    throw new Error(items ? 'the list has no kind: the file is truncated' : 'it holds an object without a kind');
  } else if (kind.endsWith('List') && items !== undefined) {
    if (metadata?.continue) throw new Error(`the ${kind} is only one page of a longer list`);
    const type = kind === 'List' ? {} : { apiVersion, kind: kind.replace(/List$/, '') };
    found.kinds.push(...[sourceOf(type)?.into ?? []].flat());
    add(found, items, type);
  } else if (sourceOf(document)) found.objects.push(withoutNulls(document) as KubernetesObject);
}

function recordingIn(document: Document): Recording {
  if ((document.kind ?? RECORDING_KIND) !== RECORDING_KIND)
    throw new Error(`its kind is ${document.kind}; only --save writes a recording`);
  if (Number(document.version) > RECORDING_VERSION) throw new Error('a newer release of quorate recorded it');
  return checked(RECORDING, document);
}

/** For Kubernetes, null is the same as a missing field. Also drops the largest part of an object. */
function withoutNulls(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).filter(([name, field]) => field !== null && name !== 'managedFields');
  return Object.fromEntries(entries.map(([name, field]) => [name, withoutNulls(field)]));
}

/** The output does not say whether kubectl ran with -A. Without it, other pods would seem to take no room. */
function limitedToNamespace(ctx: Context, objects: Recording['objects']): Recording['objects'] {
  const namespacesOf = (kind: Kind): string[] => {
    const listed = objects[kind];
    return [
      ...new Set(listed?.seen ? listed.items.flatMap((item) => ('namespace' in item ? item.namespace : [])) : []),
    ];
  };
  const namespaces = namespacesOf('pods');
  if (namespaces.length !== 1) return objects;
  ctx.emit('warning', { text: `all pods are in namespace ${namespaces[0]}; for the whole cluster, kubectl needs -A` });
  const limited = SOURCES.filter(({ into, isClusterWide }) => objects[into] && !isClusterWide).filter(({ into }) =>
    namespacesOf(into).every((name) => name === namespaces[0]),
  );
  return { ...objects, ...Object.fromEntries(limited.map(({ into }) => [into, { ...objects[into], namespaces }])) };
}

/** Kubelets report at least every five minutes. A file's own time changes when it is copied. */
function timeOf(objects: readonly KubernetesObject[]): string {
  const conditions = objects.flatMap((node) =>
    node.kind === 'Node' ? ((node as V1Node).status?.conditions ?? []) : [],
  );
  const newest = conditions.reduce((time, each) => Math.max(time, Date.parse(String(each.lastHeartbeatTime)) || 0), 0);
  return new Date(newest || Date.now()).toISOString();
}
