// What guards compare cluster.yaml with: the API's answer, or else the same facts from etcd and the machines. Pure.

import { hasReadApi, type Observation, type Observed } from '../../cluster/observed.ts';
import type { ObservedKube, ObservedNode } from '../../cluster/observed-kube.ts';
import { findByName } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import { type ClusterRecord, recordAfterChange } from '../../node/cluster-record.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { podSubnets, serviceSubnets } from '../../spec/network/dual-stack.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { isOlder } from '../../spec/versions/versions.ts';

/** Only for guards: it lacks the API's objects. Undefined if the API was not asked, as in a restore. */
export function knownState(spec: ClusterSpec, observed: Observation): Observed | undefined {
  const { kube, stored } = observed;
  if (stored === undefined || kube === undefined) return hasReadApi(observed) ? observed : undefined;
  const record = knownRecord(observed);
  const [copy] = stored.copies;
  const clusterConfiguration =
    (isPresent(kube) ? kube : stored).clusterConfiguration ?? (copy && configurationOf(copy));
  const rest = isPresent(kube) ? kube : kubeFromMachines(spec, observed, record);
  return { ...observed, kube: { ...rest, record, clusterConfiguration } };
}

/** The cluster record of the API or of etcd, or else what the control planes' disks amount to. */
export function knownRecord(observed: Observation): ClusterRecord | undefined {
  const { kube, stored } = observed;
  const record = (isPresent(kube) ? kube : stored)?.record;
  const [copy] = stored?.copies ?? [];
  if (record !== undefined || copy === undefined) return record;
  // A copy names the target of an upgrade before any binary changes.
  const [oldest = copy.kubernetesVersion, ...newer] = controlPlaneVersions(copy.machines, observed);
  // kubeadm clusters change etcd first, so no binary may show the target yet.
  const begun = isOlder(oldest, stored?.changingTo ?? '') ? stored?.changingTo : undefined;
  return { ...recordAfterChange(copy, undefined), kubernetesVersion: oldest, upgradingTo: newer.at(-1) ?? begun };
}

/** What control planes and etcd machines have installed, or would roll back to. Oldest first. */
export function controlPlaneVersions(machines: readonly MachineSpec[], observed: Observation): readonly string[] {
  const versions = machines
    .filter(({ role }) => role === 'control-plane' || role === 'etcd')
    .flatMap(({ name }) => [installedVersion(observed.machines[name]?.facts), observed.stored?.formerVersions?.[name]]);
  return [...new Set(versions)].flatMap((version) => version ?? []).sort((a, b) => (isOlder(a, b) ? -1 : 1));
}

/** The version that a node last reported. Without the API: the one that its machine last ran. */
export function nodeVersion({ kube, stored, machines }: Observation, name: string): string | undefined {
  if (isPresent(kube)) return findByName(kube.nodes, name)?.version;
  return stored?.formerVersions?.[name] ?? installedVersion(machines[name]?.facts);
}

export function installedVersion(facts: MachineFacts | undefined): string | undefined {
  if (facts === undefined) return undefined;
  const { components, programs } = facts.layout;
  const stamped = ['kubelet', 'kubeadm'].map((name) => facts.binaries[`/usr/local/bin/${name}`]?.version);
  const images = [components['kube-apiserver']?.image, components['kube-controller-manager']?.image];
  // The owner of an adopted cluster does not update quorate's stamp.
  const texts = [...(facts.adopted ? [] : stamped), ...images, programs.kubelet?.package?.version];
  const [release] = texts.flatMap((text = '') => /(?:^|:)v?(1\.\d+\.\d+)[^/]*$/.exec(text)?.[1] ?? []);
  return release && `v${release}`;
}

/** Every recorded node counts as present and Ready, which permits the least. */
function kubeFromMachines(spec: ClusterSpec, observed: Observation, record: ClusterRecord | undefined): ObservedKube {
  const { machines } = record ?? spec;
  const nodes = machines.filter(isNode).map(
    ({ name, address, role, labels, taints }): ObservedNode => ({
      name,
      address,
      labels,
      taints,
      roles: [role],
      ready: true,
      schedulable: true,
      version: nodeVersion(observed, name) ?? '',
    }),
  );
  const installed = controlPlaneVersions(machines, observed);
  const version = installed.find((one) => one === spec.kubernetesVersion) ?? installed[0] ?? record?.kubernetesVersion;
  return { version: version ?? '', nodes, leases: {}, workloads: [], staticPods: {}, dnsNodes: [], addons: {} };
}

/** The fields of kubeadm's ClusterConfiguration that guards read. */
function configurationOf({ name, endpoint, networking }: ClusterSpec): string {
  return JSON.stringify({
    clusterName: name,
    controlPlaneEndpoint: endpoint.isDirect ? undefined : endpoint.authority,
    networking: {
      podSubnet: podSubnets(networking) || undefined,
      serviceSubnet: serviceSubnets(networking),
      dnsDomain: networking.dnsDomain,
    },
  });
}
