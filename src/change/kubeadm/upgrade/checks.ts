// What a new minor version needs of etcd, of the hosts and of the owner's add-ons.

import type { V1Node } from '../../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import type { Observed } from '../../../cluster/observed.ts';
import { flagOf } from '../../../node/facts/layout.ts';
import { versionOn } from '../../../spec/settings/held-workers.ts';
import { type ClusterSpec, isNode } from '../../../spec/types.ts';
import { isOlder } from '../../../spec/versions/versions.ts';
import { someOf } from '../../endpoint/addresses.ts';
import type { StepDetail } from '../../plan/step.ts';
import { readAddons } from '../compare.ts';
import type { Obstacle } from '../comparison.ts';
import type { KubeadmConfig } from '../config.ts';
import { etcdObstacles } from './etcd.ts';
import { hasApplyPhases } from './without-phases.ts';

/** Pure. */
export function versionObstacles(
  spec: ClusterSpec,
  observed: Observed,
  { cluster, kubelet }: KubeadmConfig,
): Obstacle[] {
  const ofHosts = spec.machines.filter(isNode).flatMap((machine): Obstacle | [] => {
    const [name, to] = [machine.name, versionOn(spec, machine)];
    const facts = observed.machines[name]?.facts;
    const allowsV1 =
      String(flagOf(facts?.layout.components.kubelet, 'fail-cgroupv1') ?? kubelet.failCgroupV1) === 'false';
    if (facts?.cgroup !== 'v1' || allowsV1 || isOlder(to, 'v1.35.0')) return [];
    return {
      text: `${name}: the kubelet of ${to} does not start with cgroup v1`,
      hint: `on ${name}, add systemd.unified_cgroup_hierarchy=1 to the kernel command line; then: quorate machine reboot ${name}`,
    };
  });
  return [...etcdObstacles(spec, observed, cluster), ...ofHosts];
}

/** The oldest containerd that its project supports, from each Kubernetes version on (its RELEASES.md). */
const CONTAINERD: readonly (readonly [kubernetes: string, containerd: string])[] = [
  ['v1.36.0', 'v2.2.0'],
  ['v1.34.0', 'v1.7.28'],
  ['v1.32.0', 'v1.6.36'],
  ['v1.31.0', 'v1.6.34'],
];

/** Pure. */
export function runtimeWarnings(nodes: readonly V1Node[], to: string): StepDetail[] {
  const [, least] = CONTAINERD.find(([from]) => !isOlder(to, from)) ?? [];
  const old = nodes.flatMap(({ metadata, status }) => {
    const [, has] = /^containerd:\/\/v?(\d+\.\d+\.\d+)/.exec(status?.nodeInfo?.containerRuntimeVersion ?? '') ?? [];
    return has && least && isOlder(`v${has}`, least) ? `${metadata?.name} (${has})` : [];
  });
  const warning = `containerd supports ${to} from ${least} on, and quorate does not upgrade it: ${someOf(old)}`;
  return old.length === 0 ? [] : [{ warning }];
}

/** For the plan: what quorate does not upgrade, and whose support for the version only its owner can check. */
export async function explainOwnersParts(kube: KubeClient, to: string): Promise<StepDetail[]> {
  const [nodes, daemons, deployments, { coreDns, proxy }] = await Promise.all([
    kube.list('Node'),
    kube.list('DaemonSet'),
    kube.list('Deployment', { namespace: 'kube-system' }),
    readAddons(kube),
  ]);
  const addons = [...daemons.items, ...deployments.items].flatMap(({ metadata, spec }) => {
    const tag = /:([^:/@]+)(@|$)/.exec(spec?.template.spec?.containers[0]?.image ?? '')?.[1];
    return (metadata?.name === 'coredns' && coreDns) || (metadata?.name === 'kube-proxy' && proxy)
      ? []
      : `${metadata?.namespace}/${metadata?.name}${tag ? ` ${tag}` : ''}`;
  });
  return [
    ...runtimeWarnings(nodes.items, to),
    ...(addons.length > 0
      ? [{ warning: `check that your add-ons support ${to}; quorate cannot: ${someOf(addons, 12)}` }]
      : []),
    ...(coreDns && isOlder(to, 'v1.33.0')
      ? [
          {
            warning: `CoreDNS gets the Deployment of kubeadm ${to}: its Corefile and replicas stay, other changes do not`,
          },
        ]
      : []),
    ...(hasApplyPhases(to) || !proxy
      ? []
      : [{ warning: `kubeadm ${to} replaces the DaemonSet kube-proxy, without your changes to it` }]),
  ];
}
