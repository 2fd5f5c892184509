// The hints, commands and wording that depend on who writes the cluster's files.

import { isKubeadmData } from '../../machines/foreign.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { ADOPTED_PATH } from '../../node/paths.ts';
import { podSubnets } from '../../spec/network/dual-stack.ts';
import { byBackend, hasLevel, ownerOf } from '../../spec/owners.ts';
import type { ClusterSpec, Role } from '../../spec/types.ts';
import { inspectWith, type NextStep, repairWith, repairWithUp } from './next-step.ts';

/** An absent entry: there is no such advice for these clusters. */
interface Advice {
  /** Follows the word "install". */
  podNetwork(spec: ClusterSpec): string;
  noPodNetwork(spec: ClusterSpec, node: string): NextStep;
  otherDnsServer?(dnsServiceIP: string): string;
  /** For hosts of another cluster. `wipe`: the advice that deletes it, which comes last. */
  foreignHosts(hosts: readonly MachineFacts[], wipe: string): string;
  readonly afterManualJoin?: string;
  readonly addControlPlanes: string;
  readonly evenVoters: 'failed' | 'warning';
  /** For a member that has lost its data, and for one that was removed by hand. */
  replaceMember(machine: string): NextStep;
  rejoinMember(machine: string): NextStep;
  readonly replaceCas: NextStep;
  memberInUse(machine: string): string;
  /** What `recover quorum` does last, what it does to the lost machines, and what it leaves to do. */
  readonly newMembers: string;
  lostMachines(names: string): string;
  quorumRecovered?(cluster: string, names: string): string;
  /** Which machines a backup can be restored on. */
  readonly restoreTargets: string;
  /** Gives the only control plane or etcd machine another address. */
  readonly moveLastMachine?: NextStep;
}

const own: Advice = {
  podNetwork: ({ networking }) => `a CNI plugin such as Cilium or Calico, with the pod CIDR ${podSubnets(networking)}`,
  noPodNetwork: (spec) => ({
    kind: 'repair',
    does: `installs the pod network of your choice, because cluster.yaml says cni: none: ${own.podNetwork(spec)}`,
    command: 'quorate kubectl apply -f NETWORK.yaml',
  }),
  otherDnsServer: (ip) =>
    `the kubelet's clusterDNS is not CoreDNS's ${ip}: start that DNS server, or leave clusterDNS out of cluster.yaml and run quorate up`,
  foreignHosts: (hosts, wipe) => {
    const [mark] = hosts.flatMap(({ adopted }) => adopted ?? []);
    if (mark) return `cluster ${mark.name} is adopted: use its file, or write it again: quorate adopt; ${wipe}`;
    const isKubeadm = hosts.some(({ foreign = [] }) => isKubeadmData(foreign));
    return isKubeadm ? `to keep a kubeadm cluster and operate it with quorate: quorate adopt; ${wipe}` : wipe;
  },
  afterManualJoin: 'the token is for a worker; after the machine has joined, open the firewalls for it: quorate up',
  addControlPlanes: 'quorate init --control-planes 3',
  evenVoters: 'failed',
  replaceMember: (machine) =>
    repairWith(
      `quorate etcd member replace ${machine}`,
      'removes the member if the others keep their quorum, and joins a new member on the same machine',
    ),
  rejoinMember: () => repairWithUp('moves the old data aside and joins the machine as a new member'),
  replaceCas: repairWith('quorate certs rotate-ca', 'replaces the CAs and every certificate that they issued'),
  memberInUse: (name) =>
    `to replace the member: quorate etcd member replace ${name}; to replace the machine: quorate machine replace ${name}; to remove the machine, delete it from cluster.yaml and run quorate up`,
  newMembers: 'joins new members',
  lostMachines: (names) => `The etcd members of ${names} will be given up`,
  restoreTargets: 'new or old',
  moveLastMachine: {
    command: 'quorate restore latest',
    kind: 'repair',
    does: 'restores the newest backup at the new address; later writes are lost',
  },
};

const kubeadm: Advice = {
  podNetwork: () => "the cluster's pod network there",
  noPodNetwork: (_spec, node) => ({
    kind: 'inspect',
    does: "shows whether the agent of the cluster's pod network runs there",
    command: `quorate kubectl get pods -A -o wide --field-selector spec.nodeName=${node}`,
  }),
  foreignHosts: (hosts) => {
    const [mark] = hosts.flatMap(({ adopted }) => adopted ?? []);
    if (mark) return `compare spec.adopted with the id ${mark.id} and the CA in ${ADOPTED_PATH}`;
    return 'to reuse a host of another cluster, run kubeadm reset there';
  },
  addControlPlanes: 'add two control planes and an endpoint to cluster.yaml',
  evenVoters: 'warning',
  replaceMember: (machine) =>
    repairWith(
      `quorate machine replace ${machine}`,
      'removes its member and its node, resets the machine with kubeadm, and joins it again',
    ),
  rejoinMember: (machine) => kubeadm.replaceMember(machine),
  replaceCas: inspectWith(
    'quorate certs list',
    'shows the CAs; replace them as in "Manual Rotation of CA Certificates" on kubernetes.io',
  ),
  memberInUse: (name) =>
    `to join the machine again: quorate machine replace ${name}; to remove it: quorate reset ${name}`,
  newMembers: 'says how to join new members',
  lostMachines: (names) => `${names} will leave the cluster`,
  quorumRecovered: (cluster, names) =>
    `etcd of ${cluster} has a quorum again, without ${names}; see what is left: quorate diagnose`,
  // The backup has certificates and manifests for the old addresses, so the last machine cannot move either.
  restoreTargets: 'with their old names and addresses',
};

export const adviceFor = byBackend({ own, kubeadm });

/**
 * A repair that replaces or removes a machine or an etcd member, unless quorate may not do that in this cluster.
 * `role`: the machine's, or `etcd` for a member alone.
 */
export function ifManaged(spec: ClusterSpec, role: Role, step: NextStep): NextStep {
  if (role === 'etcd' && ownerOf(spec, 'etcd') === 'owner')
    return inspectWith(
      'quorate etcd members',
      'shows the members; quorate does not change the members of external etcd, so use the tool that set it up',
    );
  if (hasLevel(spec, 'manage')) return step;
  return inspectWith(
    role === 'etcd' ? 'quorate etcd members' : 'quorate doctor',
    `shows more; repair it with the tool that manages the cluster. With spec.adopted.level: manage, ${step.command} ${step.does}`,
  );
}
