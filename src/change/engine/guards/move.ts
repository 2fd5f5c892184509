// Refuses a move to new addresses that could not finish, and any change while hosts are swapped. Pure.

import type { Observation, Observed } from '../../../cluster/observed.ts';
import { type Move, swappedHosts } from '../../../cluster/view/moved-hosts.ts';
import { runsEtcd } from '../../../cluster/view/view.ts';
import { QuorateError } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { type ClusterSpec, etcdMachines } from '../../../spec/types.ts';
import { coreClients, isCurrent, recordedEndpoint, someOf } from '../../endpoint/addresses.ts';
import type { FieldChange } from './field-change.ts';
import { newPodNetwork, newVersion } from './repair.ts';

/** Any change would give one host the identity of another, without its data. Throws FOREIGN_MACHINE. */
export function refuseSwappedHosts(spec: ClusterSpec, observed: Observation): void {
  const swapped = swappedHosts(spec, observed);
  if (swapped.length === 0) return;
  const lines = swapped.map(({ machine, is }) => `  the host at ${machine.address} is ${is}, not ${machine.name}`);
  const edits = swapped.map(({ machine, is }) => `${machine.address} for ${is}`).join(' and ');
  throw new QuorateError('FOREIGN_MACHINE', ['hosts are at the addresses of other machines', ...lines].join('\n'), {
    hint: `give each host its own address, or write ${edits} into cluster.yaml; then: quorate up`,
    data: { machines: swapped.map(({ machine }) => machine.name) },
  });
}

/** `known`: from knownState. Throws ETCD_QUORUM_AT_RISK, MACHINE_UNREACHABLE, MACHINE_UNFIT. */
export function refuseUnsafeMove(spec: ClusterSpec, known: Observed, move: Move): void {
  refuseMinority(spec, known, move);
  refuseMissingHosts(spec, known, move);
  refuseTakenPeerUrls(spec, move);
  const changes = [...newVersion(spec, known), ...newPodNetwork(spec, known), ...newEndpoint(spec, known, move)];
  if (changes.length === 0) return;
  const lines = changes.map(({ field, was, is, why }) => `  ${field}: ${was} to ${is}: ${why}`);
  const undo = changes.map(({ field, was }) => `${was} in ${field}`).join(' and ');
  throw new QuorateError('MACHINE_UNFIT', ['these fields cannot change while hosts move', ...lines].join('\n'), {
    data: { changes },
    hint: `keep ${undo} of cluster.yaml, and run quorate up; make the change afterwards`,
  });
}

function refuseMinority(spec: ClusterSpec, { kube }: Observed, { members }: Move): void {
  const voters = (kube?.record ?? spec).machines.filter((machine) => runsEtcd(spec, machine));
  if (2 * members.length > voters.length) return;
  const missing = voters.flatMap(({ name }) => (members.some(({ machine }) => machine.name === name) ? [] : name));
  const text = `only ${members.length} of ${voters.length} etcd members were found with their data`;
  throw new QuorateError('ETCD_QUORUM_AT_RISK', `${text}: ${someOf(missing)} may still run, or have newer writes`, {
    hint: 'start those hosts, check their addresses in cluster.yaml, then: quorate up; if they are lost: docs/runbooks/address-changed.md',
    data: { machines: missing },
  });
}

function refuseMissingHosts(spec: ClusterSpec, { kube, machines }: Observed, { hosts }: Move): void {
  const missing = (kube?.record?.machines ?? []).filter(({ name, address }) => {
    const isEdited = (findByName(spec.machines, name)?.address ?? address) !== address;
    return isEdited && !hosts.some(({ machine }) => machine.name === name);
  });
  if (missing.length === 0) return;
  const isUnreachable = ({ name }: { readonly name: string }) => machines[name]?.facts === undefined;
  const lines = missing.map((old) =>
    isUnreachable(old)
      ? `  ${old.name} does not respond, and may still run at ${old.address}`
      : `  the host of ${old.name} lacks the new address, or the certificates or data of ${old.name}`,
  );
  const kept = missing.map(({ name, address }) => `${address} for ${name}`).join(' and ');
  throw new QuorateError(
    missing.some(isUnreachable) ? 'MACHINE_UNREACHABLE' : 'MACHINE_UNFIT',
    ['not every machine was found at its new address', ...lines].join('\n'),
    {
      hint: `start each host at its new address; or, to move the others first, keep ${kept} in cluster.yaml; then: quorate up`,
      data: { machines: missing.map(({ name }) => name) },
    },
  );
}

/** etcd rejects a peer URL that another member has, and a redirect could not tell the two members apart. */
function refuseTakenPeerUrls(spec: ClusterSpec, { hosts }: Move): void {
  const members = hosts.filter(({ machine }) => runsEtcd(spec, machine));
  for (const { name, address } of etcdMachines(spec)) {
    const owner = members.find(({ former }) => former.includes(address))?.machine.name;
    if (owner === undefined) continue;
    throw new QuorateError('MACHINE_UNFIT', `${name} cannot take ${address}: etcd knows ${owner} at this address`, {
      hint: `give ${name} its old address or an unused one, in cluster.yaml too; then: quorate up`,
    });
  }
}

function newEndpoint(spec: ClusterSpec, known: Observed, { isWhole }: Move): readonly FieldChange[] {
  const was = recordedEndpoint(known);
  if (isWhole || was === undefined || coreClients(spec, known).some(({ address }) => isCurrent(spec, address)))
    return [];
  const why = 'the hosts that stay still serve the old endpoint';
  return [{ field: 'spec.controlPlaneEndpoint', was, is: spec.endpoint.authority, why }];
}
