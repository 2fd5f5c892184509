// Which hosts belong to the cluster of cluster.yaml, and which to another one.
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { describeForeign, isKubeadmData, withoutForeignFacts } from '../../machines/foreign.ts';
import type { ForeignData, MachineFacts } from '../../node/facts/facts.ts';
import { ADOPTED_PATH, CLUSTER_PATH } from '../../node/paths.ts';
import { hasCaHash } from '../../pki/inspect.ts';
import { identityOf } from '../../spec/owners.ts';
import { type Adoption, type ClusterSpec, controlPlanes, etcdMachines } from '../../spec/types.ts';
import type { Observation, ObservedMachine } from '../observed.ts';

type Identity = Pick<Adoption, 'id' | 'ca'>;

/** Drops the facts of a foreign cluster, so that its etcd and certificates are not mistaken for ours. Pure. */
export function withOwnFacts(
  fleet: Pick<Fleet, 'spec' | 'provider' | 'wipeForeign'>,
  machines: readonly ObservedMachine[],
): readonly ObservedMachine[] {
  const identity = identityOf(fleet.spec);
  const ours = identity === undefined ? [] : machines.flatMap(({ facts }) => (hasCa(facts, identity) ? [facts] : []));
  const etcdServers = ours.flatMap((facts) => facts?.layout.apiServer?.etcdServers ?? []);
  return machines.map((machine) => {
    if (machine.facts === undefined) return machine;
    const { foreign: _found, ...facts } = machine.facts;
    const foreign = identity
      ? foreignToAdopted(machine.facts, identity, etcdServers)
      : foreignToBuilt(fleet, machine.name, machine.facts);
    if (foreign !== undefined) return { ...machine, facts: { ...withoutForeignFacts(facts), foreign } };
    return identity || facts.rewind ? { ...machine, facts } : machine;
  });
}

/** Another quorate cluster's hosts count only if --wipe-foreign names them: cluster.yaml may be meant for it. */
function foreignToBuilt(
  { spec, provider, wipeForeign }: Pick<Fleet, 'spec' | 'provider' | 'wipeForeign'>,
  name: string,
  { cluster, foreign, rewind }: MachineFacts,
): readonly ForeignData[] | undefined {
  // Machines that quorate creates never belong to another cluster.
  if (provider !== undefined) return undefined;
  // A restore writes its keys to an empty host before the host gets the cluster's name.
  if (cluster === undefined && rewind?.cluster === spec.name) return undefined;
  const isGivenUp = wipeForeign.includes(name) && cluster !== undefined && cluster !== spec.name;
  return foreign ?? (isGivenUp ? [{ name: `cluster ${cluster}`, place: CLUSTER_PATH }] : undefined);
}

function hasCa(facts: MachineFacts | undefined, { ca }: Identity): boolean {
  return facts !== undefined && hasCaHash(facts.certificates[facts.layout.caFile] ?? '', ca);
}

/** The CA decides, because a host has no mark before it is adopted. `etcdServers`: those of our API servers. */
function foreignToAdopted(
  facts: MachineFacts,
  identity: Identity,
  etcdServers: readonly string[],
): readonly ForeignData[] | undefined {
  const { adopted, cluster, layout, certificates } = facts;
  if (cluster !== undefined) return [{ name: `cluster ${cluster}`, place: CLUSTER_PATH }];
  if (adopted !== undefined && (adopted.id !== identity.id || adopted.ca !== identity.ca))
    return [{ name: `cluster ${adopted.name}`, place: ADOPTED_PATH }];
  if (hasCa(facts, identity)) return undefined;
  if (certificates[layout.caFile] !== undefined) return [{ name: 'Kubernetes with another CA', place: layout.caFile }];
  // Hosts of external etcd do not have the cluster's CA.
  return adopted !== undefined || servesAny(facts, etcdServers) ? undefined : facts.foreign;
}

function servesAny({ layout: { member }, addresses }: MachineFacts, urls: readonly string[]): boolean {
  const isHere = (url: string) => URL.canParse(url) && addresses.includes(new URL(url).hostname);
  const isRemote = (url: string) => !/\/\/(127\.|localhost\b|\[::1\])/.test(url);
  return member !== undefined && urls.filter(isRemote).some((url) => member.clientUrls.includes(url) || isHere(url));
}

/** Throws FOREIGN_MACHINE if the control planes run another cluster, about whose state nothing true can be said. */
export function refuseForeignCluster(spec: ClusterSpec, { machines }: Pick<Observation, 'machines'>): void {
  const names = new Set([...controlPlanes(spec), ...etcdMachines(spec)].map(({ name }) => name));
  const seen = [...names].map((name) => ({ name, facts: machines[name]?.facts }));
  const found = seen.flatMap(({ name, facts }) => (facts?.foreign ? [{ name, foreign: facts.foreign }] : []));
  const isOwn = ({ facts }: ObservedMachine) =>
    facts?.foreign === undefined && (facts?.cluster || facts?.adopted || facts?.hasEtcdData || facts?.layout.apiServer);
  const hasOwn = Object.values(machines).some(isOwn);
  if (found.length === 0 || hasOwn) return;
  const lines = found.map(({ name, foreign }) => `  ${name}: ${describeForeign(foreign)}`);
  const data = found.flatMap(({ foreign }) => foreign);
  const what = identityOf(spec)
    ? 'another cluster than spec.adopted describes'
    : 'a cluster that quorate did not build';
  throw new QuorateError('FOREIGN_MACHINE', [`the machines of ${spec.name} have ${what}`, ...lines].join('\n'), {
    hint: foreignHint(spec, data),
    data: { machines: found.map(({ name }) => name) },
  });
}

function foreignHint(spec: ClusterSpec, data: readonly ForeignData[]): string {
  if (identityOf(spec)) return 'check the addresses in cluster.yaml; if the cluster was rebuilt: quorate adopt --help';
  return isKubeadmData(data)
    ? 'to operate this kubeadm cluster with quorate: quorate adopt --kubeconfig FILE'
    : 'check the addresses in cluster.yaml; to audit that cluster: quorate assess --kubeconfig FILE';
}
