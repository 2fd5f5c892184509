// Guards of an adopted cluster. Observation has already told its machines from others by their CA.

import { readClusterId } from '../../../cluster/kube/cluster-id.ts';
import type { Observation, Observed } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { isPresent } from '../../../core/reading.ts';
import { identityOf } from '../../../spec/owners.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { parseVersion } from '../../../spec/versions/versions.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import type { FieldChange } from './field-change.ts';

/** Backup keys and archives are found by the cluster's name. */
export function adoptedNameChange(spec: ClusterSpec, { machines }: Observation): readonly FieldChange[] {
  const marks = Object.values(machines).flatMap(({ facts }) => facts?.adopted ?? []);
  const other = marks.find(({ id, name }) => id === identityOf(spec)?.id && name !== spec.name);
  const why = 'backups and their key have this name; to change it, run quorate release, then quorate adopt --name';
  return other === undefined ? [] : [{ field: 'metadata.name', was: other.name, is: spec.name, why }];
}

/** A build's suffix does not count. */
export function changesVersion(spec: ClusterSpec, { kube }: Observed): boolean {
  return kube !== undefined && releaseOf(kube.version) !== spec.kubernetesVersion;
}

/** v1.37.3 of v1.37.3+build. */
export function releaseOf(version: string): string | undefined {
  const parsed = parseVersion(version);
  return parsed && `v${parsed.major}.${parsed.minor}.${parsed.patch}`;
}

/** A cluster that was built again with the same CA has another UID. Throws FOREIGN_MACHINE. */
export async function refuseOtherCluster(ctx: Context, tools: Toolbox, observed: Observation): Promise<void> {
  const { spec } = tools.fleet;
  const identity = identityOf(spec);
  if (identity === undefined || !isPresent(observed.kube)) return;
  const id = await readClusterId(await tools.kube(ctx));
  if (id === identity.id) return;
  const text = `the machines run another cluster than ${spec.name}: kube-system has the UID ${id}, not ${identity.id}`;
  throw new QuorateError('FOREIGN_MACHINE', text, {
    hint: 'check the addresses in cluster.yaml; if the cluster was built again, run quorate release, then quorate adopt --force',
  });
}
