// Weaknesses of an adopted cluster that are its owner's choice, and so fail no condition.
import { ifPresent } from '../../core/reading.ts';
import { abbreviateNames } from '../../core/text.ts';
import { type ClusterSpec, controlPlanes, isNode, machinesOf } from '../../spec/types.ts';
import { peerAddress } from '../etcd/members.ts';
import type { Finding } from '../findings/finding.ts';
import { manuallyJoinedNodes } from '../nodes/joined-by-hand.ts';
import type { Observation } from '../observed.ts';
import { clusterView } from '../view/view.ts';
import { observedDeadVoters } from './etcd/dead-voters.ts';

type Found = Omit<Finding, 'more'>;
type Check = (spec: ClusterSpec, observed: Observation) => readonly Found[];

const redundancy: Check = (spec, observed) => {
  const [first, second] = controlPlanes(spec);
  const voters = clusterView(spec, observed).votes.voters.length;
  const others = ifPresent(observed.kube)?.nodes.filter(
    ({ name, roles }) => name !== first?.name && roles.includes('control-plane'),
  );
  const isAlone = second === undefined && others?.length === 0 && voters <= 1;
  const texts = [
    ...(isAlone ? [`${first?.name} is the only control plane: the API stops while it is down`] : []),
    ...(voters === 2 ? ['etcd has two members: the loss of either one stops the API. Three survive one failure'] : []),
  ];
  return texts.map((title) => ({ id: 'not-highly-available', severity: 'note', title }));
};

/** With several control planes, kubelets can still depend on one. */
const directKubelets: Check = (spec, { machines }) =>
  controlPlanes(spec).flatMap(({ name, address }, _index, all): Found[] => {
    const users = machinesOf(spec, 'worker').filter((worker) =>
      machines[worker.name]?.facts?.layout.node?.server?.includes(`//${address}:`),
    );
    if (all.length < 2 || users.length === 0) return [];
    const names = abbreviateNames(users.map((worker) => worker.name));
    return [
      { id: 'not-highly-available', severity: 'note', title: `kubelets lose the API while ${name} is down: ${names}` },
    ];
  });

const dnsOnOneNode: Check = (spec, { kube }) => {
  const [node, other] = new Set(ifPresent(kube)?.dnsNodes);
  if (node === undefined || other !== undefined || spec.machines.filter(isNode).length < 2) return [];
  const command = 'quorate kubectl -n kube-system rollout restart deployment coredns';
  const title = `DNS stops while ${node} is down: all CoreDNS pods are there`;
  return [
    {
      id: 'not-highly-available',
      severity: 'note',
      title,
      ...(ifPresent(kube)?.dnsNodes.length === 1 ? {} : { command }),
    },
  ];
};

const omitted: Check = (spec, observed) => {
  const dead = observedDeadVoters(spec, observed).map(({ title, command, kind }) => ({
    id: 'not-in-file' as const,
    severity: 'note' as const,
    title,
    command,
    kind,
  }));
  const members = clusterView(spec, observed).members.filter(
    ({ machine, isUp, isLearner }) => machine === undefined && (isUp || isLearner),
  );
  const nodes = manuallyJoinedNodes(spec, observed).map(({ name }) => name);
  const others = [
    ...members.map((member) => `etcd member ${member.name} (${peerAddress(member)})`),
    ...(nodes.length === 0 ? [] : [`${nodes.length === 1 ? 'node' : 'nodes'} ${abbreviateNames(nodes)}`]),
  ].map((what) => ({
    id: 'not-in-file' as const,
    severity: 'note' as const,
    title: `not in cluster.yaml, and left alone: ${what}`,
  }));
  return [...dead, ...others];
};

const strayManifests: Check = (_spec, { machines }) =>
  Object.values(machines).flatMap(({ name, facts }) =>
    (facts?.layout.strayManifests ?? []).map((path) => ({
      id: 'stray-manifest' as const,
      severity: 'note' as const,
      title: `${name}: the kubelet also reads ${path}, and may run it instead of the real manifest; move it elsewhere`,
    })),
  );

export function adoptedNotes(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  return [redundancy, directKubelets, dnsOnOneNode, omitted, strayManifests]
    .flatMap((check) => check(spec, observed))
    .map((found) => ({ ...found, more: 'docs/runbooks/adopted-cluster.md' }));
}
