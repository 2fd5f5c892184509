// Reads a cluster from files: a recording of --save, the output of kubectl, or a dump, packed or not.
import { basename } from 'node:path';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { type Kind, RECORDING_REVISION, RECORDING_VERSION, type Recording } from '../recording.ts';
import { Dump } from './dump.ts';
import { inputsOf } from './inputs.ts';
import { SOURCES } from './sources.ts';

export const STANDARD_INPUT = '-';

/** Saves what every cluster has. Routes of the Gateway API would make it fail elsewhere. */
export const KUBECTL_GET = `kubectl get -A -o json ${SOURCES.filter(({ isOptional, only }) => !isOptional && !only)
  .map(({ resource }) => resource)
  .join(',')}`;

type Objects = Recording['objects'];

function unreadable(message: string, hint = `save the cluster again: ${KUBECTL_GET} > cluster.json`): QuorateError {
  return new QuorateError('RECORDING_UNREADABLE', message, { hint });
}

const nameOf = (path: string): string => (path === STANDARD_INPUT ? 'standard input' : path);

/** A path is a file, a directory, a tar archive, or `-`. Throws RECORDING_UNREADABLE. */
export async function readRecording(
  ctx: Context,
  paths: readonly string[],
  stdin: NodeJS.ReadableStream,
): Promise<Recording> {
  const dump = new Dump();
  const damaged: string[] = [];
  for (const path of paths) {
    try {
      damaged.push(...(await readPath(ctx, dump, path, stdin)));
    } catch (error) {
      throwIfAborted(ctx);
      const hint = (error as NodeJS.ErrnoException).syscall ? 'check the path and its permissions' : undefined;
      throw unreadable(`cannot read ${nameOf(path)}: ${messageOf(error)}`, hint);
    }
  }
  const names = paths.map(nameOf).join(', ');
  const objects = dump.recorder.objects();
  const [recording, ...more] = dump.recordings;
  if (recording !== undefined && more.length + Object.keys(objects).length > 0)
    throw unreadable(`a recording is a whole cluster, but there is more in ${names}`, 'pass only the recording');
  if (recording !== undefined) return recording;
  if (![objects.nodes, objects.pods].some((listed) => listed?.seen && listed.items.length > 0)) {
    const isManifests = !dump.isEmpty && damaged.length === 0;
    const why = isManifests ? 'assess needs the objects of a running cluster, not manifests' : 'it is empty';
    const hint = `${isManifests ? 'apply them, then ' : ''}save the cluster: ${KUBECTL_GET} > cluster.json`;
    throw unreadable(`no Nodes and no Pods in ${names}: ${damaged[0] ?? why}`, hint);
  }
  const text = `left out ${count(dump.manifests, 'manifest')}: assess needs the objects of a running cluster`;
  if (dump.manifests > 0) ctx.emit('warning', { text });
  return {
    version: RECORDING_VERSION,
    revision: RECORDING_REVISION,
    recordedAt: new Date(dump.newestHeartbeatMs || Date.now()).toISOString(),
    name: paths.map((path) => basename(nameOf(path))).join(', '),
    objects: limitedToNamespaces(ctx, objects),
    ...(damaged.length > 0 && { damaged }),
  };
}

/** Returns the files of a dump that are damaged. */
async function readPath(ctx: Context, dump: Dump, given: string, stdin: NodeJS.ReadableStream): Promise<string[]> {
  const damaged: string[] = [];
  let [read, skipped] = [0, 0];
  for await (const { path, bytes, isPart } of inputsOf(given, given === STANDARD_INPUT ? stdin : undefined)) {
    throwIfAborted(ctx);
    try {
      if ((bytes !== undefined && (await dump.read(path, bytes, isPart))) || !isPart) read++;
      else skipped++;
    } catch (error) {
      if (!isPart) throw error;
      if (dump.wasRelevant) damaged.push(`${path}: ${messageOf(error)}`);
      else skipped++;
    }
  }
  const text = `${nameOf(given)}: read ${count(read, 'file')}, and skipped ${skipped} with other content`;
  if (skipped > 0) ctx.emit('note', { text });
  return damaged;
}

function namespacesOf(objects: Objects, kind: Kind, test = (_: object) => true): string[] {
  const listed = objects[kind];
  const items: readonly object[] = listed?.seen ? listed.items : [];
  return [...new Set(items.flatMap((item) => ('namespace' in item && test(item) ? String(item.namespace) : [])))];
}

/** A file does not say which namespaces were asked for. The pods of the others would seem to take no room. */
function limitedToNamespaces(ctx: Context, objects: Objects): Objects {
  const namespaces = namespacesOf(objects, 'pods');
  const running = namespacesOf(objects, 'deployments', (item) => 'ready' in item && Number(item.ready) > 0);
  const isPartial = running.some((name) => !namespaces.includes(name));
  if (namespaces.length === 0 || (namespaces.length > 1 && !isPartial)) return objects;
  const where = namespaces.length === 1 ? `namespace ${namespaces[0]}` : `${namespaces.length} of the namespaces`;
  ctx.emit('warning', { text: `all pods are in ${where}; for the whole cluster, kubectl needs -A` });
  const limited = SOURCES.filter(({ into, isClusterWide }) => objects[into] && !isClusterWide).filter(({ into }) =>
    namespacesOf(objects, into).every((name) => namespaces.includes(name)),
  );
  return { ...objects, ...Object.fromEntries(limited.map(({ into }) => [into, { ...objects[into], namespaces }])) };
}
