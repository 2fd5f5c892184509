// How a pod's persistent volumes restrict its rescheduling.
import type { NodeSelectorTerm, RecordedVolume } from '../../recording.ts';
import { type Cluster, type Group, isSeen, itemsOf, keyOf, memo } from '../cluster.ts';
import { add } from '../maps.ts';
import { OLD_REGION, OLD_ZONE, REGION, ZONE } from './selectors.ts';

export interface Volumes {
  /** A node must meet one term of each list. */
  readonly affinity: readonly (readonly NodeSelectorTerm[])[];
  /** A volume attaches to one node at a time, and is released only when the old pod has terminated. */
  readonly exclusive: boolean;
  /** A volume is ReadWriteOnce, so more replicas are not a fix. */
  readonly singleWriter: boolean;
  /** The affinity is to a zone or region, and not to a node. */
  readonly zonal: boolean;
  /** The hosts that serve its claims, and their CSI drivers. */
  readonly servers: readonly string[];
  readonly drivers: readonly string[];
  /** Why the model cannot say whether the volumes are usable on another node. */
  readonly uncertainty?: string;
}

/** In-tree sources that the attach/detach controller handles. */
const ATTACHED = new Set(
  'awsElasticBlockStore gcePersistentDisk azureDisk cinder vsphereVolume iscsi fc rbd'.split(' '),
);
const NEWER_LABEL = new Map([
  [OLD_ZONE, ZONE],
  [OLD_REGION, REGION],
]);
const TOPOLOGY_LABELS = [ZONE, REGION, OLD_ZONE, OLD_REGION];

const storageOf = memo(({ recording, groups }: Cluster) => {
  const volumes = new Map(itemsOf(recording, 'volumes').map((volume) => [volume.name, volume]));
  const byClaim = new Map(itemsOf(recording, 'claims').map((claim) => [keyOf(claim), volumes.get(claim.volume ?? '')]));
  const users = new Map<string, number>();
  for (const { spec, pods } of groups)
    for (const name of new Set(spec.claims)) add(users, `${spec.namespace}/${name}`, pods.length);
  const unattached = itemsOf(recording, 'csiDrivers').filter(({ attachRequired }) => !attachRequired);
  return { byClaim, users, unattached: new Set(unattached.map(({ name }) => name)) };
});

/** The scheduler's VolumeZone filter, which passes every node that has no topology label at all. */
function labelTerms({ labels = {} }: RecordedVolume): NodeSelectorTerm[][] {
  const unlabelled = { matchExpressions: TOPOLOGY_LABELS.map((key) => ({ key, operator: 'DoesNotExist' })) };
  return TOPOLOGY_LABELS.flatMap((key) => {
    const values = labels[key]?.split('__');
    if (values === undefined) return [];
    const newer = [
      { key, operator: 'DoesNotExist' },
      { key: NEWER_LABEL.get(key) ?? key, operator: 'In', values },
    ];
    return [[{ matchExpressions: [{ key, operator: 'In', values }] }, { matchExpressions: newer }, unlabelled]];
  });
}

const NONE: Volumes = { affinity: [], exclusive: false, singleWriter: false, zonal: false, servers: [], drivers: [] };

export const volumesOf = memo(({ cluster, spec }: Group): Volumes => {
  if (!spec.claims?.length) return NONE;
  const { byClaim, users, unattached } = storageOf(cluster);
  const found = { affinity: [] as NodeSelectorTerm[][], exclusive: false, singleWriter: false };
  const [servers, drivers]: [string[], string[]] = [[], []];
  let uncertainty: string | undefined;
  for (const name of spec.claims) {
    const volume = byClaim.get(`${spec.namespace}/${name}`);
    if (volume === undefined) {
      found.singleWriter = true;
      uncertainty = 'the volume of its claim was not seen';
      continue;
    }
    const { source, driver, server, accessModes, nodeAffinity } = volume;
    if (server !== undefined) servers.push(server);
    if (driver !== undefined) drivers.push(driver);
    found.affinity.push(...(nodeAffinity ? [nodeAffinity] : []), ...labelTerms(volume));
    const isShared = accessModes.some((mode) => mode.endsWith('Many'));
    const isAttached = !isShared && (source === 'csi' ? !unattached.has(driver ?? '') : ATTACHED.has(source));
    found.singleWriter ||= !isShared;
    if (source === 'hostPath' && nodeAffinity === undefined)
      uncertainty = `its claim ${name} is a hostPath, so another node may not have the data`;
    else if (accessModes.includes('ReadWriteOncePod')) found.exclusive = true;
    else if (isAttached && source === 'csi' && !isSeen(cluster.recording, 'csiDrivers'))
      uncertainty = `whether ${driver} must detach its volume was not seen`;
    else if (isAttached) {
      found.exclusive = true;
      if ((users.get(`${spec.namespace}/${name}`) ?? 0) > 1)
        uncertainty = `several pods share its ReadWriteOnce claim ${name}, and may be placed on different nodes`;
    }
  }
  const zonal = found.affinity
    .flat()
    .some((term) => term.matchExpressions?.some(({ key }) => /(zone|region)$/.test(key)));
  return { ...found, zonal, servers, drivers, ...(uncertainty !== undefined && { uncertainty }) };
});
