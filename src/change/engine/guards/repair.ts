// While the API is down, a run may repair and resume. It starts no change that only the API can prove safe. Pure.
import { type Observation, type Observed, whyUnread } from '../../../cluster/observed.ts';
import { QuorateError } from '../../../core/errors.ts';
import { CLUSTER_FILE_PATH } from '../../../node/paths.ts';
import { type ClusterSpec, controlPlanes } from '../../../spec/types.ts';
import { isCurrent } from '../../endpoint/addresses.ts';
import { endingAddresses } from '../../endpoint/guard.ts';
import { controlPlaneVersions } from '../../open/known-state.ts';
import { rollbackVersion } from '../../upgrade/version-change.ts';
import type { FieldChange } from './field-change.ts';

/** `known`: from knownState. Throws API_UNREACHABLE. */
export function refuseChangesWithoutApi(spec: ClusterSpec, observed: Observation, known: Observed): void {
  const changes = [newVersion, newPodNetwork, droppedEndpoints].flatMap((find) => find(spec, known));
  if (changes.length === 0) return;
  const lines = changes.map(({ field, was, is, why }) => `  ${field}: ${was} to ${is}: ${why}`);
  const text = [`these fields cannot change during a repair; ${whyUnread(observed, 'api')}`, ...lines].join('\n');
  const undo = changes.map(({ field, was }) => `${was} in ${field}`).join(' and ');
  throw new QuorateError('API_UNREACHABLE', text, {
    data: { changes },
    hint: `keep ${undo} of cluster.yaml, and run quorate up; make the change once the API is back`,
  });
}

export function newVersion({ machines, kubernetesVersion: is }: ClusterSpec, known: Observed): readonly FieldChange[] {
  const { record } = known.kube ?? {};
  const installed = controlPlaneVersions(machines, known);
  const was = installed.at(-1) ?? record?.kubernetesVersion;
  // The backup is taken before the first machine changes.
  const hasBegun = Object.keys(known.stored?.formerVersions ?? {}).length > 0;
  // After a finished upgrade, the previous version is what a stale checkout has.
  const back = (record?.upgradingTo ?? record?.rollingBackTo) && rollbackVersion(record);
  const allowed = [was, ...installed, back, hasBegun ? record?.upgradingTo : undefined];
  if (was === undefined || allowed.includes(is)) return [];
  return [{ field: 'spec.kubernetesVersion', was, is, why: 'it needs a backup, drains and a check of every node' }];
}

export function newPodNetwork(
  { networking: { cni: is } }: ClusterSpec,
  { kube, stored }: Observed,
): readonly FieldChange[] {
  const was = kube?.record && (kube.record.cni ?? 'flannel');
  if (was === undefined || was === is || stored?.copies.some(({ networking }) => networking.cni === is)) return [];
  return [{ field: 'spec.networking.cni', was, is, why: 'a migration needs drains and a check of every node' }];
}

function droppedEndpoints(spec: ClusterSpec, known: Observed): readonly FieldChange[] {
  const listed = (one?: ClusterSpec) => one?.previousEndpoints?.map(({ authority }) => authority) ?? [];
  const dropped = listed(known.stored?.copies[0]).filter((one) => !listed(spec).includes(one) && !isCurrent(spec, one));
  return [...new Set([...dropped, ...endingAddresses(spec, known)])].map((was) => ({
    field: 'spec.previousEndpoints',
    was,
    is: 'none',
    why: 'pods may still use this address',
  }));
}

/** With nothing to compare it with, any cluster.yaml would pass. Throws MACHINE_UNREACHABLE, API_UNREACHABLE. */
export function refuseUncheckedFile(spec: ClusterSpec, observed: Observation, { kube, machines }: Observed): void {
  if (kube?.record !== undefined && kube.clusterConfiguration !== undefined) return;
  const planes = controlPlanes(spec).flatMap(({ name }) => machines[name] ?? []);
  // The run boots these first, and then checks again.
  if (planes.some(({ state }) => state === 'stopped')) return;
  const text = `cannot check cluster.yaml: ${whyUnread(observed, 'api')}; etcd did not give the settings`;
  const unreachable = planes.flatMap(({ name, state }) => (state === 'unreachable' ? name : []));
  if (unreachable.length > 0) {
    throw new QuorateError('MACHINE_UNREACHABLE', `${text}, and ${unreachable.join(', ')} did not respond`, {
      hint: 'bring a control plane back; to see why it does not respond: quorate doctor',
    });
  }
  const holder = planes.find(({ facts }) => facts !== undefined);
  // Without etcd data, the plan asks for a restore.
  if (holder === undefined || !Object.values(machines).some(({ facts }) => facts?.hasEtcdData)) return;
  throw new QuorateError('API_UNREACHABLE', `${text}, and no control plane has a valid ${CLUSTER_FILE_PATH}`, {
    hint: `if this is the file that was last applied, copy it to ${CLUSTER_FILE_PATH} on ${holder.name}; then: quorate up`,
  });
}
