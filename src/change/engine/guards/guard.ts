// Refuses changes of cluster.yaml that a running cluster cannot make, before anything runs.

import { adviceFor } from '../../../cluster/advice/advice.ts';
import { isMemberAt, peerAddress } from '../../../cluster/etcd/members.ts';
import { refuseSplit } from '../../../cluster/etcd/split.ts';
import { changedAddressHint } from '../../../cluster/health/network/address.ts';
import { parseClusterConfiguration } from '../../../cluster/observe/cluster-configuration.ts';
import { hasReadApi, type Observation, type Observed } from '../../../cluster/observed.ts';
import { findMove, type Move } from '../../../cluster/view/moved-hosts.ts';
import { refuseUnfinishedRewind } from '../../../cluster/view/unfinished-rewind.ts';
import { clusterView, runsEtcd, standInHost } from '../../../cluster/view/view.ts';
import type { ErrorCode } from '../../../core/error-codes.ts';
import { QuorateError } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { isPresent, isUnread } from '../../../core/reading.ts';
import { describeForeign } from '../../../machines/foreign.ts';
import { ETCD_DATA_DIR } from '../../../node/paths.ts';
import { splitFamilies } from '../../../spec/network/cidr.ts';
import { parseCidr6, podSubnets, serviceSubnets } from '../../../spec/network/dual-stack.ts';
import { appliesIn, isOurs, type OfPart } from '../../../spec/owners.ts';
import { type ClusterSpec, etcdMachines, isNode, type MachineSpec } from '../../../spec/types.ts';
import { compareVersions, kubeletSkew, parseVersion } from '../../../spec/versions/versions.ts';
import { refuseEndpointChange } from '../../endpoint/guard.ts';
import { refuseTaintedPromotions } from '../../lifecycle/join.ts';
import { knownRecord, knownState } from '../../open/known-state.ts';
import type { Phase } from '../../plan/step.ts';
import { refuseBrokenStage } from '../../upgrade/stage/guard.ts';
import { versionChange } from '../../upgrade/version-change.ts';
import { adoptedNameChange, changesVersion } from './adopted.ts';
import type { FieldChange } from './field-change.ts';
import { refuseSwappedHosts, refuseUnfinishedMove, refuseUnsafeMove } from './move.ts';
import { networkChanges } from './network.ts';
import { refuseChangesWithoutApi, refuseUncheckedFile } from './repair.ts';
import { refuseEtcdJump, refuseUnreadableRecord } from './versions.ts';

/**
 * Throws IMMUTABLE_CHANGE with every immutable field, VERSION_SKEW, FOREIGN_MACHINE, ETCD_SPLIT, API_UNREACHABLE, or a
 * machine's login error. `phases`: all phases of the change.
 */
export function refuseImpossibleChanges(spec: ClusterSpec, observed: Observation, phases: readonly Phase[] = []): void {
  refuseFailedLogins(spec, observed);
  refuseSwappedHosts(spec, observed);
  refuseSplit(observed);
  refuseUnmounted(spec, observed);
  refuseUnreadableRecord(observed);
  const known = knownState(spec, observed);
  // `diagnose` passes no phases, and asks on behalf of `up`.
  const isDiagnosis = phases.length === 0;
  const mayMove = isDiagnosis || phases.some(({ takesNewAddresses }) => takesNewAddresses);
  if (!mayMove) refuseUnfinishedMove(spec, observed, phases);
  const move = mayMove ? findMove(spec, observed) : undefined;
  if (move && known) refuseUnsafeMove(spec, known, move);
  const changes = [
    ...(known ? builtChanges(spec, known) : []),
    ...adoptedNameChange(spec, observed),
    ...(known ? recordedChanges(spec, known, phases, move) : []),
    ...(move ? [] : totalChange(spec, observed)),
  ];
  if (changes.length > 0) {
    const texts = changes.map(({ field, was, is, why }) => `  ${field}: ${was} to ${is}: ${why}`);
    const moved = changes.flatMap(({ addressOf }) => spec.machines.filter(({ name }) => name === addressOf));
    throw new QuorateError('IMMUTABLE_CHANGE', `these fields cannot change in a running cluster\n${texts.join('\n')}`, {
      data: { changes },
      hint: changedAddressHint(spec, observed, moved),
    });
  }
  refuseForeignMachines(spec, observed);
  if (known === undefined) return;
  // The old endpoint has gone with the old addresses.
  if (!move?.isWhole) refuseEndpointChange(spec, known);
  refuseSkew(spec, known);
  refuseBrokenStage(spec, known);
  if (move) refuseUncheckedFile(spec, observed, known);
  if (move || hasReadApi(observed)) return;
  // Other commands, such as `certs renew`, install no version, pod network or endpoint.
  const installs = phases.some(({ startsApi }) => startsApi);
  if (installs && clusterView(spec, observed).hasFormed) refuseUncheckedFile(spec, observed, known);
  if (installs || isDiagnosis) refuseChangesWithoutApi(spec, observed, known);
}

function recordedChanges(spec: ClusterSpec, observed: Observed, phases: readonly Phase[], move?: Move): FieldChange[] {
  return [
    ...networkChanges(spec, observed),
    ...fipsChange(spec, observed),
    ...machineChanges(spec, observed, phases, move),
  ];
}

/**
 * Throws FOREIGN_MACHINE if a machine is part of another cluster, with or without quorate's mark. `command`: the one
 * that takes --wipe-foreign.
 */
export function refuseForeignMachines(spec: ClusterSpec, observed: Observation, command = 'up'): void {
  const foreign = Object.values(observed.machines).flatMap(({ name, facts }) => {
    if (facts?.cluster !== undefined && facts.cluster !== spec.name)
      return [{ name, what: `${name} is part of ${facts.cluster}` }];
    if (facts?.foreign === undefined || observed.wipeForeign?.includes(name)) return [];
    return [{ name, what: `${name} has data of ${describeForeign(facts.foreign)}` }];
  });
  if (foreign.length === 0) return;
  const facts = foreign.flatMap(({ name }) => observed.machines[name]?.facts ?? []);
  const wipe = `quorate ${command} --wipe-foreign ${foreign.map(({ name }) => name).join(' ')}`;
  const text = `these machines do not belong to cluster ${spec.name}: ${foreign.map(({ what }) => what).join(', ')}`;
  throw new QuorateError('FOREIGN_MACHINE', text, {
    hint: `check the address in cluster.yaml; ${adviceFor(spec).foreignHosts(facts, `to wipe the other cluster from these machines: ${wipe}`)}`,
  });
}

/** A plan must not mistake stand-ins for the lost members (ADR 0013). Throws what refuseUnfinishedRewind does. */
export function refuseUnfinishedRecovery(observed: Observation): void {
  refuseUnfinishedRewind(observed);
  const holder = standInHost(observed);
  if (holder === undefined) return;
  throw new QuorateError('QUORUM_RECOVERY_UNFINISHED', `${holder} still has stand-ins for lost etcd members`);
}

/** The unmounted disk may hold intact data, and mounting it would hide a new member's data. Throws MACHINE_UNFIT. */
function refuseUnmounted(spec: ClusterSpec, { machines }: Observation): void {
  const names = etcdMachines(spec).flatMap(({ name }) => (machines[name]?.facts?.isEtcdDiskAway ? name : []));
  if (names.length === 0) return;
  throw new QuorateError('MACHINE_UNFIT', `the disk of ${ETCD_DATA_DIR} is not mounted on ${names.join(', ')}`, {
    hint: `if the disk is lost, remove its line from /etc/fstab, or the link to it; otherwise: quorate machine exec ${names.join(',')} -- mount -a`,
  });
}

/** Unreachable machines are skipped, but the user has to fix a failed login. */
function refuseFailedLogins(spec: ClusterSpec, observed: Observation): void {
  const refusals: readonly ErrorCode[] = [
    'SSH_AUTH_FAILED',
    'SSH_HOST_KEY_CHANGED',
    'SSH_HOST_KEY_UNKNOWN',
    'SUDO_REFUSED',
  ];
  for (const { name } of spec.machines) {
    const error = observed.machines[name]?.error;
    const code = refusals.find((candidate) => candidate === error?.code);
    if (code !== undefined && error !== undefined) throw new QuorateError(code, error.message, { hint: error.hint });
  }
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

function refuseSkew(spec: ClusterSpec, observed: Observed): void {
  if (clusterView(spec, observed).life === 'new') return;
  // Skew that the owner has left in the cluster only matters for an upgrade.
  if (!isOurs(spec, 'kubelet') && !changesVersion(spec, observed)) return;
  const verdict = versionChange(spec, observed);
  if (!verdict.ok) {
    const hint =
      'set the running version in cluster.yaml; to take workers back: quorate upgrade --rollback --workers NAMES; to return to older data, restore a backup of that version: quorate restore';
    throw new QuorateError('VERSION_SKEW', verdict.reason, verdict.isBack ? { hint } : {});
  }
  if (isOurs(spec, 'control-plane') && changesVersion(spec, observed)) refuseEtcdJump(spec, observed);
  const target = parseVersion(spec.kubernetesVersion);
  if (target === undefined) return;
  for (const { name, version } of observed.kube?.nodes ?? []) {
    const kubelet = parseVersion(version);
    // A kubelet newer than the target was upgraded by a run that did not finish, and is rolled back with the rest.
    if (kubelet === undefined || compareVersions(kubelet, target) > 0) continue;
    const skew = kubeletSkew(kubelet, target);
    if (!skew.ok) throw new QuorateError('VERSION_SKEW', `${name}: ${skew.reason}`);
  }
}
