// Refuses edits of cluster.yaml that a running cluster cannot follow. Pure.

import { isMemberAt, peerAddress } from '../../../cluster/etcd/members.ts';
import { changedAddressHint } from '../../../cluster/health/network/address.ts';
import { parseClusterConfiguration } from '../../../cluster/observe/cluster-configuration.ts';
import type { Observation, Observed } from '../../../cluster/observed.ts';
import type { Move } from '../../../cluster/view/moved-hosts.ts';
import { runsEtcd } from '../../../cluster/view/view.ts';
import { QuorateError } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { isPresent, isUnread } from '../../../core/reading.ts';
import { splitFamilies } from '../../../spec/network/cidr.ts';
import { parseCidr6, podSubnets, serviceSubnets } from '../../../spec/network/dual-stack.ts';
import { appliesIn, type OfPart } from '../../../spec/owners.ts';
import { type ClusterSpec, etcdMachines, isNode, type MachineSpec } from '../../../spec/types.ts';
import { refuseTaintedPromotions } from '../../lifecycle/join.ts';
import { knownRecord } from '../../open/known-state.ts';
import type { Phase } from '../../plan/step.ts';
import { adoptedNameChange } from './adopted.ts';
import type { FieldChange } from './field-change.ts';
import { networkChanges } from './network.ts';
import type { Scene } from './scene.ts';

/** Throws IMMUTABLE_CHANGE with every such field. */
export function refuseImmutableChanges({ spec, observed, known, phases, move }: Scene): void {
  const changes = [
    ...(known ? builtChanges(spec, known) : []),
    ...adoptedNameChange(spec, observed),
    ...(known ? recordedChanges(spec, known, phases, move) : []),
    ...(move ? [] : totalChange(spec, observed)),
  ];
  if (changes.length === 0) return;
  const texts = changes.map(({ field, was, is, why }) => `  ${field}: ${was} to ${is}: ${why}`);
  const moved = changes.flatMap(({ addressOf }) => spec.machines.filter(({ name }) => name === addressOf));
  throw new QuorateError('IMMUTABLE_CHANGE', `these fields cannot change in a running cluster\n${texts.join('\n')}`, {
    data: { changes },
    hint: changedAddressHint(spec, observed, moved),
  });
}

function recordedChanges(spec: ClusterSpec, observed: Observed, phases: readonly Phase[], move?: Move): FieldChange[] {
  return [
    ...networkChanges(spec, observed),
    ...fipsChange(spec, observed),
    ...machineChanges(spec, observed, phases, move),
  ];
}

/** kubeadm also accepts IPv6 first, and every spelling of it. */
function asResolved(subnets = ''): string | undefined {
  const { v4, v6 } = splitFamilies(subnets);
  return v4 && [v4, parseCidr6(v6)?.network ?? []].flat().join();
}

function builtChanges(spec: ClusterSpec, observed: Observed): FieldChange[] {
  const text = observed.kube?.clusterConfiguration;
  if (text === undefined) return [];
  const { clusterName, networking: built } = parseClusterConfiguration(text);
  const { networking } = spec;
  const fields: readonly (Omit<FieldChange, 'was'> & OfPart & { readonly was: string | undefined })[] = [
    {
      part: 'pki',
      field: 'metadata.name',
      was: clusterName,
      is: spec.name,
      why: 'certificates, kubeconfigs and the etcd token contain it',
    },
    {
      field: 'spec.networking.podSubnet',
      was: asResolved(built?.podSubnet),
      is: podSubnets(networking),
      why: 'nodes and pods have addresses in this subnet',
    },
    {
      field: 'spec.networking.serviceSubnet',
      was: asResolved(built?.serviceSubnet),
      is: serviceSubnets(networking),
      why: 'Services and the API server certificate have addresses in this subnet',
    },
    {
      field: 'spec.networking.dnsDomain',
      was: built?.dnsDomain,
      is: networking.dnsDomain,
      why: 'tokens and pods contain it',
    },
  ];
  return fields
    .filter(appliesIn(spec))
    .flatMap(({ field, was, is, why }) =>
      was === undefined || is === '' || was === is ? [] : { field, was, is, why },
    );
}

/** Refuses a FIPS change: machines would keep their binaries and images, because the versions stay the same. */
function fipsChange(spec: ClusterSpec, { kube }: Observed): FieldChange[] {
  const [was, is] = [kube?.record?.fips === true, spec.fips === true];
  if (kube?.record === undefined || was === is) return [];
  const why = 'the binaries and Secrets were created for the other mode; build a new cluster';
  return [{ field: 'spec.fips', was: `${was}`, is: `${is}`, why }];
}

/** A machine keeps its address, role and driver, unless its host moves, or it goes from worker to control plane. */
function machineChanges(spec: ClusterSpec, observed: Observed, phases: readonly Phase[], move?: Move): FieldChange[] {
  const record = observed.kube?.record;
  if (record === undefined) return [];
  const why = 'remove the machine (apply the file without it), then add it again';
  const machines = record.machines.flatMap((old): FieldChange[] => {
    const now = findByName(spec.machines, old.name);
    if (now === undefined || hasLeft(spec, observed, old)) return [];
    const isPromoted = old.role === 'worker' && now.role === 'control-plane';
    if (isPromoted && !phases.some(({ retires }) => retires === old.name)) refuseTaintedPromotions([now]);
    const isRetired = phases.some(({ retires }) => retires === old.name);
    const takesAddress = isRetired || move?.hosts.some(({ machine }) => machine === now);
    return (['address', 'address6', 'role', 'driver'] as const).flatMap((field) => {
      const [was, is] = [old[field], now[field]];
      if (!was || !is || was === is || (field.startsWith('address') ? takesAddress : field === 'role' && isPromoted))
        return [];
      const reason = field === 'address' ? 'certificates, firewalls and etcd members contain it' : why;
      return [
        {
          field: `${field} of ${old.name}`,
          was,
          is,
          why: reason,
          addressOf: field === 'address' ? old.name : undefined,
        },
      ];
    });
  });
  if (record.etcdTopology === spec.etcd.topology) return machines;
  const topology: FieldChange = {
    field: 'spec.etcd.topology',
    was: record.etcdTopology,
    is: spec.etcd.topology,
    why: 'all members would have to move; build a new cluster and restore a backup into it',
  };
  return [...machines, topology];
}

/** Another machine may take the name of a node that `quorate reset` has removed. */
function hasLeft(spec: ClusterSpec, { kube, etcd }: Observed, machine: MachineSpec): boolean {
  const { name, role, address } = machine;
  if (kube === undefined || !isNode({ role })) return false;
  const isMember = isUnread(etcd)
    ? runsEtcd(spec, machine)
    : etcd?.members.some((member) => member.name === name || isMemberAt(member, address));
  return !isMember && findByName(kube.nodes, name) === undefined;
}

/** At least one etcd member must stay while the others are replaced. */
function totalChange(spec: ClusterSpec, observed: Observation): FieldChange[] {
  const recorded = (knownRecord(observed)?.machines ?? []).filter((machine) => runsEtcd(spec, machine));
  const members = isPresent(observed.etcd)
    ? observed.etcd.members
    : recorded.map(({ address }) => ({ address, peerURLs: [address] }));
  const machines = etcdMachines(spec);
  const stays = members.some((member) => machines.some(({ address }) => isMemberAt(member, address)));
  if (members.length === 0 || stays) return [];
  const was = members.map(peerAddress).sort();
  const is = machines.map(({ address }) => address).sort();
  const why = 'no current member would remain; replace some, apply, then replace the rest';
  return [{ field: 'all members of etcd', was: was.join(' '), is: is.join(' '), why }];
}
