// The checks of a file with spec.adopted. It describes a running cluster, so a weak design is only a warning.

import { hostPort } from '../../core/host-port.ts';
import { DEFAULTS } from '../defaults.ts';
import { formatPath, invalid, type SpecFinding, type SpecPath, warning } from '../problem.ts';
import { isMap, ownValue } from '../values.ts';
import { checkAddresses, checkEndpoint } from './addresses.ts';
import { checkAddonList } from './charts.ts';
import { checkFencing } from './fencing.ts';
import { checkDrivers } from './machines.ts';
import { checkDnsNames, checkNames } from './names.ts';
import { checkPreviousEndpoints } from './previous-endpoints.ts';
import {
  checkControlPlaneCount,
  checkEtcdMachines,
  checkEtcdWorkers,
  checkLoadBalancers,
  checkZones,
  isExternalLoadBalancer,
} from './roles.ts';
import { checkKubernetesVersion, checkRecipients, checkSnapshots } from './support.ts';
import { type Check, ENDPOINT_FIELD, MACHINES_FIELD, type SpecView } from './view.ts';
import { checkWaitRules } from './wait-rules.ts';

const CHECKS: readonly Check[] = [
  checkNames,
  checkDnsNames,
  checkVersion,
  checkEndpoint,
  checkPreviousEndpoints,
  checkOwnBalancer,
  checkSnapshots,
  checkRecipients,
  checkCounts,
  checkEtcdWorkers,
  checkZones,
  checkLoadBalancers,
  checkDrivers,
  checkAddonList,
  checkWaitRules,
  checkFencing,
  checkHosts,
  checkRenderedSettings,
];

export function checkAdopted(view: SpecView): readonly SpecFinding[] {
  // Addresses must not be compared with the subnets that quorate would choose.
  const networking = { podSubnet: null, serviceSubnet: null, ...view.spec.networking };
  return CHECKS.flatMap((check) => [...check({ ...view, spec: { ...view.spec, networking } })]);
}

function* checkVersion(view: SpecView): Iterable<SpecFinding> {
  for (const { path, message } of checkKubernetesVersion(view)) {
    yield warning(path, message, 'list the available upgrades: quorate upgrade');
  }
}

/** An even or large number of members is a fact here. A missing role is still an error. */
function* checkCounts(view: SpecView): Iterable<SpecFinding> {
  const has = (wanted: string) => view.machines.some(({ role }) => role === wanted);
  if (view.areRolesKnown && !has('control-plane')) {
    yield invalid(MACHINES_FIELD, 'spec.machines has no control plane', 'write the file again: quorate adopt', {
      at: 'key',
    });
    return;
  }
  const isComplete = has('etcd') === (view.spec.etcd?.topology === 'external');
  if (view.machines.some(({ draft }) => draft.etcd === true)) return;
  for (const finding of [...checkControlPlaneCount(view), ...checkEtcdMachines(view)]) {
    yield isComplete ? warning(finding.path, finding.message, finding.fix, { at: finding.at }) : finding;
  }
}

function* checkOwnBalancer(view: SpecView): Iterable<SpecFinding> {
  const { spec, endpoint } = view;
  const { type, virtualIP } = spec.loadBalancer ?? {};
  if (spec.controlPlaneEndpoint === undefined && (type === 'haproxy' || type === 'nginx' || virtualIP !== undefined)) {
    const fix = `add a free address of the machines' network, for example: controlPlaneEndpoint: 192.0.2.10:${DEFAULTS.adoptedPort}`;
    yield invalid(['spec', 'loadBalancer'], 'a load balancer needs spec.controlPlaneEndpoint', fix, { at: 'key' });
  }
  if (endpoint === undefined || isExternalLoadBalancer(view)) return;
  if (type === 'nginx') {
    const message = 'NGINX needs kernel settings that quorate does not change in an adopted cluster';
    yield invalid(['spec', 'loadBalancer', 'type'], message, 'write: type: haproxy');
  }
  const isDedicated = view.machines.some(({ role }) => role === 'loadbalancer');
  if (isDedicated || endpoint.port !== (spec.adopted?.apiServerPort ?? DEFAULTS.port)) return;
  yield invalid(
    ENDPOINT_FIELD,
    `quorate's load balancer cannot use port ${endpoint.port}: kubeadm's API servers listen on it at every address`,
    `write: controlPlaneEndpoint: ${hostPort(endpoint.host, DEFAULTS.adoptedPort)}; for a load balancer of your own, write: loadBalancer: { type: external }`,
  );
}

function* checkHosts(view: SpecView): Iterable<SpecFinding> {
  yield* checkAddresses(view);
  for (const { driver, path, title } of view.machines) {
    if (driver !== 'local') continue;
    const message = `${title} is a local machine, but an adopted cluster's machines are reached over SSH`;
    yield invalid([...path, 'local'], message, 'write: ssh: { host: … }', { at: 'key' });
  }
}

const IN_KUBEADM = "set it in kubeadm's configuration: kubectl -n kube-system edit configmap kubeadm-config";

/** Settings that only quorate's own rendering honours: the path, what to do instead, and the value without effect. */
type RenderedSetting = readonly [path: SpecPath, instead: string, neutral?: unknown];

const RENDERED: readonly RenderedSetting[] = [
  [['versions'], 'etcd follows kubeadm; for the runtime: quorate machine reboot --upgrade-packages --runtime patch'],
  [['featureGates'], IN_KUBEADM],
  [['apiServer'], IN_KUBEADM],
  [['controllerManager'], IN_KUBEADM],
  [['scheduler'], IN_KUBEADM],
  [['etcd', 'extraArgs'], IN_KUBEADM],
  [['etcd', 'memoryLimit'], 'set it with a patch in /etc/kubernetes/patches'],
  [['failover'], IN_KUBEADM, 'default'],
  [['applicationFailover'], IN_KUBEADM, 'default'],
  [['tcpTimeouts'], 'chain the CNI plugin tuning to your pod network', 'kernel'],
  [['kubelet'], 'set it in the ConfigMap kube-system/kubelet-config'],
  [['kubeProxy'], 'set it in the ConfigMap kube-system/kube-proxy'],
  [['networking', 'cni'], 'the pod network stays yours', 'none'],
  [['networking', 'vxlanPort'], 'the pod network stays yours'],
  [['networking', 'cilium'], 'the pod network stays yours'],
  [['loadBalancer', 'preferLocal'], "kubeadm's control planes use their own API server", false],
  [['loadBalancer', 'nodeLocal'], 'how nodes reach the API stays yours', false],
  [['security'], 'list what to harden by hand: quorate security check'],
  [['monitoring', 'enabled'], 'monitoring stays yours', false],
  [['services', 'addresses'], 'install MetalLB from its chart'],
  [['storage', 'local'], 'install a provisioner from its chart', false],
  [['gateway'], 'install a gateway from its chart', false],
  [['traefik'], 'install a gateway from its chart'],
  [['dns', 'forward'], 'set it in the ConfigMap kube-system/coredns'],
  [['containerd', 'runtimes'], 'configure the container runtime on the machines'],
  [['cloud'], 'cloud controllers stay yours'],
  [['fips'], 'it needs a cluster that quorate builds', false],
  [['pki'], 'the CAs stay yours'],
  [['registries'], 'configure the container runtime on the machines'],
  [['hostPackages'], 'install the packages when you provision the machines'],
  [['hostFiles'], 'write the files when you provision the machines'],
  [['hostSysctls'], 'write a file in /etc/sysctl.d on the machines'],
  [['hostModules'], 'write a file in /etc/modules-load.d on the machines'],
  [['proxy'], 'configure the container runtime and the package manager on the machines'],
];

const RENDERED_OF_MACHINE: readonly RenderedSetting[] = [
  [['labels'], 'use: kubectl label node'],
  [['taints'], 'use: kubectl taint node'],
  [['kubelet'], "use a patch in kubeadm's patches directory"],
  [['address6'], "the kubelet's --node-ip stays yours"],
  [['providerID'], 'your cloud controller sets it'],
];

function* checkRenderedSettings({ spec, machines }: SpecView): Iterable<SpecFinding> {
  yield* refuseSettings(spec, ['spec'], RENDERED);
  for (const { draft, path } of machines) yield* refuseSettings(draft, path, RENDERED_OF_MACHINE);
}

function* refuseSettings(root: unknown, base: SpecPath, settings: readonly RenderedSetting[]): Iterable<SpecFinding> {
  for (const [path, instead, neutral] of settings) {
    const value = ownValue(root, path);
    const isEmpty = (isMap(value) || Array.isArray(value)) && Object.keys(value).length === 0;
    if (value === undefined || value === null || value === neutral || isEmpty) continue;
    const place = [...base, ...path];
    const message = `${formatPath(place)} has no effect in an adopted cluster: quorate does not write that configuration`;
    yield invalid(place, message, `remove it; ${instead}`, { at: 'key' });
  }
}
