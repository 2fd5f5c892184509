// The steps of a failover, from the power cut to the first acknowledged row. They are read afterwards, so that no
// polling slows the failover.
import type { V1Pod, V1VolumeAttachment } from '../../../src/cluster/kube/api-types.ts';
import type { ObjectOf } from '../../../src/cluster/kube/kinds.ts';
import type { List } from '../../../src/cluster/kube/resources.ts';

/** In epoch milliseconds: the hosts of a rack share this host's clock. */
export type Moment = readonly [what: string, ms: number | undefined];

export interface Sources {
  kubectl(args: readonly string[]): Promise<string>;
  /** Runs a command on a host, and returns its output. */
  run(host: string, argv: readonly string[]): Promise<string>;
}

const get = async <T>({ kubectl }: Sources, ...args: readonly string[]): Promise<T> =>
  JSON.parse(await kubectl(['get', ...args, '-o', 'json', '--show-managed-fields']));

/** Most times of the API are cut to whole seconds, so the middle of that second is the best guess. */
function msOf(time: string | undefined): number | undefined {
  return time === undefined ? undefined : Date.parse(time) + (time.includes('.') ? 0 : 500);
}

/** `lines`: the watcher's output since the power cut. */
export function watcherMoments(lines: readonly string[], host: string): readonly Moment[] {
  const logged = (events: string) =>
    msOf(lines.find((line) => new RegExp(` ${host} (${events}): `).test(line))?.split(' ')[0]);
  return [
    ['the watcher has its evidence, and the lock', logged('FoundOff|PoweringOff')],
    ['the node is fenced, and its pods are deleted', logged('Fenced')],
  ];
}

export async function podMoments(sources: Sources, name: string): Promise<readonly Moment[]> {
  const { metadata, status } = await get<V1Pod>(sources, 'pod', name);
  const reached = (wanted: string) => status?.conditions?.find(({ type }) => type === wanted)?.lastTransitionTime;
  return [
    [`${name} is created`, msOf(metadata?.creationTimestamp)],
    [`${name} is scheduled`, msOf(reached('PodScheduled'))],
    [`${name} runs`, msOf(status?.containerStatuses?.[0]?.state?.running?.startedAt)],
    [`${name} is ready`, msOf(reached('Ready'))],
  ];
}

/** Of a CSI volume that has moved to `host`. */
export async function volumeMoments(
  sources: Sources,
  volume: string,
  host: string,
  sinceMs: number,
): Promise<readonly Moment[]> {
  const { items } = await get<List<V1VolumeAttachment>>(sources, 'volumeattachments');
  const { metadata } = items.find(({ spec }) => spec.source.persistentVolumeName === volume) ?? {};
  const since = `--since=@${Math.floor(sinceMs / 1000)}`;
  const journal = await sources.run(host, ['journalctl', '-u', 'kubelet', '-o', 'short-unix', since]);
  const lines = journal.split('\n').filter((line) => line.includes(`^${volume}`));
  const logged = (what: string, text: string): readonly Moment[] =>
    lines.filter((line) => line.includes(text)).map((line) => [what, Number.parseFloat(line) * 1000]);
  return [
    ['the volume is detached, and its attachment is requested', msOf(metadata?.creationTimestamp)],
    ['the driver has attached it', msOf(metadata?.managedFields?.find(({ subresource }) => subresource)?.time)],
    ...logged('the kubelet backs off: it has not reported the volume as in use', 'list of VolumesInUse'),
    ...logged('the kubelet accepts the attachment', 'Controller attach succeeded'),
    ...logged('the driver has mounted it', 'MountDevice succeeded'),
  ];
}

/** Of the CloudNativePG cluster `db`. */
export async function promotionMoments(sources: Sources, namespace: string): Promise<readonly Moment[]> {
  const { status } = await get<{ status: Record<string, string> }>(sources, '-n', namespace, 'clusters/db');
  const { items } = await get<List<ObjectOf<'Lease'>>>(sources, '-A', 'leases');
  const acquired = (name: RegExp) =>
    msOf(items.find(({ metadata }) => name.test(`${metadata?.name}`))?.spec?.acquireTime);
  return [
    ["a new operator has its predecessor's Lease", acquired(/\.cnpg\.io$/)],
    ['the operator has chosen a standby', msOf(status.targetPrimaryTimestamp)],
    ["the standby has the primary's Lease", acquired(/^db$/)],
    ['the standby is promoted', msOf(status.currentPrimaryTimestamp)],
  ];
}

/** A line for each step, with the seconds since the power cut and since the step before. */
export function renderTimeline(cutMs: number, moments: readonly Moment[]): string {
  const sorted = moments.toSorted(([, a = Infinity], [, b = Infinity]) => a - b);
  const seconds = (ms: number) => (Number.isNaN(ms) ? '?' : (ms / 1000).toFixed(1));
  const lines = sorted.map(([what, ms = Number.NaN], index) => {
    const step = seconds(ms - (sorted[index - 1]?.[1] ?? cutMs));
    return `${seconds(ms - cutMs).padStart(7)} s ${`+${step}`.padStart(6)}  ${what}`;
  });
  return lines.join('\n');
}
