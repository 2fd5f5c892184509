// Everything that quorate puts on machines. To add something, write a component and list it here: it is then planned,
// observed, rolled back, reset, part of `quorate health`, and documented in docs/reference/machines.md.

import type { ClusterSpec, MachineSpec } from '../spec/types.ts';
import { volumeExpiry } from './addons/local-path/volume-expiry.ts';
import { exporter } from './addons/monitoring/node-exporter.ts';
import { type Component, driftOf, runsThere, unitPath } from './component.ts';
import { appArmorProfile } from './containerd/apparmor.ts';
import { containerd } from './containerd/containerd.ts';
import { registries } from './containerd/registries.ts';
import { csrApproval } from './control-plane/approval.ts';
import { etcdFiles } from './control-plane/etcd-files.ts';
import { etcdService } from './control-plane/etcd-service.ts';
import { controllerManagerMetrics, schedulerMetrics } from './control-plane/metrics-sockets.ts';
import { staticPods } from './control-plane/static-pods.ts';
import type { MachineFacts } from './facts/facts.ts';
import { adoption } from './host/adoption.ts';
import { hardwareProbe } from './host/hardware-probe.ts';
import { hostKernel, lateSysctls } from './host/kernel-files.ts';
import { shellProfile } from './host/shell-profile.ts';
import { sshdOomPolicy } from './host/sshd.ts';
import { backup } from './jobs/backup.ts';
import { defragmentation } from './jobs/defragmentation.ts';
import { jobRetries } from './jobs/job-retries.ts';
import { machineFiles } from './jobs/machine-files.ts';
import { certificateRenewal } from './jobs/renewal.ts';
import { kubelet } from './kubelet/kubelet.ts';
import { containerShutdown, stopTimeouts } from './kubelet/shutdown.ts';
import { haproxy } from './load-balancers/haproxy.ts';
import { keepalived } from './load-balancers/keepalived.ts';
import { nginx } from './load-balancers/nginx.ts';
import { nodeBalancer } from './load-balancers/node-balancer.ts';
import { nodeBalancerTrust } from './load-balancers/node-balancer-trust.ts';
import { localApiServerRouting } from './load-balancers/own-server.ts';
import { lostNodes } from './network/lost-nodes/lost-nodes.ts';
import { network } from './network/network.ts';
import { podNetwork } from './network/pod-network.ts';
import { podRetry } from './network/pod-retry.ts';
import { podSysctls } from './network/pod-sysctls.ts';
import { serviceRetry } from './network/service-retry.ts';
import { sourceFilter } from './network/source-filter.ts';
import { LAST_GOOD_MARK, UNITS_DIR, WRITTEN_DIR } from './paths.ts';

/** In the order in which a machine starts and changes them. A reset stops them in reverse. */
export const CATALOGUE: readonly Component[] = [
  adoption,
  network,
  hostKernel,
  lateSysctls,
  sshdOomPolicy,
  podNetwork,
  sourceFilter,
  podSysctls,
  podRetry,
  registries,
  etcdFiles,
  stopTimeouts,
  appArmorProfile,
  containerd,
  containerShutdown,
  csrApproval,
  shellProfile,
  jobRetries,
  certificateRenewal,
  backup,
  machineFiles,
  defragmentation,
  etcdService,
  nodeBalancerTrust,
  nodeBalancer,
  staticPods,
  kubelet,
  serviceRetry,
  lostNodes,
  volumeExpiry,
  haproxy,
  nginx,
  keepalived,
  localApiServerRouting,
  hardwareProbe,
  exporter,
  controllerManagerMetrics,
  schedulerMetrics,
];

/** Components that are changed together on a running machine, and rolled back together. */
export const ROLLING_UPDATE_COMPONENTS: readonly Component[] = CATALOGUE.filter(({ change }) => change === 'rolled');

/** The components that quorate puts on a machine. */
export function componentsOn(spec: ClusterSpec, machine: MachineSpec): readonly Component[] {
  return CATALOGUE.filter((component) => runsThere(component, spec, machine));
}

/** Every file that a component may write. */
export function pathsOf(component: Component): readonly string[] {
  return component.files.map(({ path }) => path);
}

/** A component's other files and directories. */
export function extraPathsOf({ owns = [], chosen }: Component): readonly string[] {
  return [...owns, ...(chosen?.places ?? []).map((place) => place.replace(/\/$/, ''))];
}

/** A component's units, and the services that its timers start. */
export function allUnitsOf(component: Component): readonly string[] {
  const written = pathsOf(component).flatMap((path) => {
    const name = path.slice(UNITS_DIR.length + 1);
    return path === unitPath(name) && !name.includes('/') ? [name] : [];
  });
  return [...new Set([...(component.units ?? []), ...written])];
}

/** The units that should run, in starting order. Timers and auxiliary units count only once they are installed. */
export function expectedUnitsOn(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  return componentsOn(spec, machine).flatMap(({ units = [], isAuxiliary }) =>
    units.filter((unit) => (unit.endsWith('.service') && !isAuxiliary) || facts.files[unitPath(unit)] !== undefined),
  );
}

/** Expected units that are inactive or disabled. */
export function inactiveUnitsOn(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  const isIdle = (unit: string) => facts.units[unit]?.state !== 'active' || !facts.units[unit]?.enabled;
  return expectedUnitsOn(spec, machine, facts).filter(isIdle);
}

/** How a machine's runtime state differs from its configuration, where that makes it unhealthy. */
export function driftOn(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  const drift = CATALOGUE.flatMap((component) => driftOf(component, spec, machine, facts));
  return drift.flatMap(({ what, isAuxiliary }) => (isAuxiliary ? [] : what));
}

/** Files and directories that an observation reads: only regular files count. */
export const MANAGED_PATHS: readonly string[] = outermost([
  ...CATALOGUE.flatMap((component) => [...extraPathsOf(component), ...pathsOf(component)]),
  LAST_GOOD_MARK,
  WRITTEN_DIR,
]);

/** Units whose state an observation reads. The kubelet's configuration depends on systemd-resolved. */
export const OBSERVED_UNITS: readonly string[] = [...CATALOGUE.flatMap(allUnitsOf), 'systemd-resolved.service'];

/** Drops paths that lie inside another listed directory. */
function outermost(paths: readonly string[]): readonly string[] {
  return paths.filter((path) => !paths.some((other) => path.startsWith(`${other}/`)));
}
