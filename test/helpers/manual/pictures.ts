// Pictures of clusters that do not exist, made by the functions that make real ones.

import type { ClusterState } from '../../../src/dashboard/monitor/picture.ts';
import { decidedPicture } from '../dashboard/pictures.ts';
import { healthyCluster, type Seen } from '../observed.ts';
import { makeSpec } from '../spec/spec.ts';

/** A healthy cluster, and the same with cp1 switched off. */
export async function twoPictures(): Promise<readonly [ClusterState, ClusterState]> {
  const spec = makeSpec();
  const healthy = await healthyCluster(spec);
  return [decidedPicture(spec, healthy), decidedPicture(spec, switchedOff(healthy, 'cp1'))];
}

/** The same cluster after machines lost their power. */
export function switchedOff(observed: Seen, ...names: readonly string[]): Seen {
  const machines = Object.fromEntries(names.map((name) => [name, { name, state: 'stopped' as const }]));
  const members = (observed.etcd?.members ?? []).map(({ status, ...member }) =>
    names.includes(member.name) || status === undefined
      ? { ...member, error: 'does not answer' }
      : { ...member, status },
  );
  return { ...observed, machines: { ...observed.machines, ...machines }, etcd: { alarms: [], members } };
}
