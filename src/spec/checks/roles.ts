// The number of machines in each role, and their zones.

import { count as counted } from '../../core/terminal/format.ts';
import { DEFAULTS } from '../defaults.ts';
import { SHUTDOWN_DELAY_FLAG } from '../network/balancer-timing.ts';
import { invalid, type SpecFinding, warning } from '../problem.ts';
import { balancerTypeOf } from '../types.ts';
import { durationMs } from '../upstream/kinds.ts';
import { failureTolerance, MAX_VOTERS, quorum } from '../voters.ts';
import { checkNoBalancer, hasNoBalancer } from './no-balancer.ts';
import { previousEndpointsOf } from './previous-endpoints.ts';
import { type CheckedMachine, listNames, MACHINES_FIELD, PREFER_LOCAL_FIELD, type SpecView } from './view.ts';

/** Only the user knows the address of another host. */
function newMachine(machines: SpecView['machines'], name: string, role: string): string {
  const hasHosts = machines.some(({ driver }) => driver === 'ssh');
  return hasHosts
    ? `a machine of role ${role} with its ssh.host`
    : `a machine: { name: ${name}, role: ${role}, local: {} }`;
}

/** With stacked etcd, each control plane is a voter. */
export function* checkControlPlaneCount(view: SpecView): Iterable<SpecFinding> {
  const count = controlPlanesOf(view).length;
  if (!view.areRolesKnown || (count > 0 && view.spec.etcd?.topology === 'external')) return;
  const place = { at: 'key' } as const;
  if (count === 0) {
    const message = 'spec.machines has no control plane to run the API';
    yield invalid(MACHINES_FIELD, message, `add ${newMachine(view.machines, 'cp1', 'control-plane')}`, place);
  } else if (count > MAX_VOTERS) {
    const message =
      `${count} control planes are too many: each is an etcd member, and every write waits for a majority. ` +
      `etcd recommends at most ${MAX_VOTERS} (etcd FAQ, "What is maximum cluster size?")`;
    yield invalid(
      MACHINES_FIELD,
      message,
      `use ${MAX_VOTERS} at most; 5 tolerate ${failureTolerance(5)} failures`,
      place,
    );
  } else if (count % 2 === 0) {
    const better = count === 2 ? 3 : `${count - 1} or ${count + 1}`;
    yield invalid(MACHINES_FIELD, evenMessage(count), `use ${better} control planes`, place);
  } else if (count === 1 && isAlone(view)) {
    const message =
      'one machine runs everything: while it is down, so are the API and all workloads, and if its disk fails, only backups ' +
      'are left';
    yield warning(
      MACHINES_FIELD,
      message,
      'fine for a first cluster; use 3 machines to survive the loss of any one',
      place,
    );
  } else if (count === 1) {
    const message =
      'one control plane is not highly available: while it is down, so is the API, and if its disk fails, the state of the ' +
      'cluster is lost (1 voter, quorum 1, tolerates 0 failures)';
    yield warning(MACHINES_FIELD, message, 'use 3 control planes to survive the loss of any one', place);
  }
}

function evenMessage(count: number): string {
  const less = count - 1;
  return (
    `${count} control planes tolerate ${counted(failureTolerance(count), 'failure')}, the same as ${less}: the quorum of ${count} ` +
    `voters is ${quorum(count)}, that of ${less} is ${quorum(less)}. The additional machine makes the cluster no safer`
  );
}

/** Control planes have taints, unless they may run workloads. */
export function* checkWorkers(view: SpecView): Iterable<SpecFinding> {
  if (!view.areRolesKnown || view.machines.length === 0 || view.machines.some(({ role }) => role === 'worker')) return;
  const isAllowed = view.spec.allowSchedulingOnControlPlanes;
  if (isAllowed === true || isAllowed === null) return;
  const message = 'there is no worker: the taints of control planes keep ordinary pods away, so workloads stay Pending';
  const fix = `write: allowSchedulingOnControlPlanes: true (below spec), or add ${newMachine(view.machines, 'worker1', 'worker')}`;
  yield warning(MACHINES_FIELD, message, fix, { at: 'key' });
}

/** A single-machine cluster: nothing is replicated. */
function isAlone({ machines, spec }: SpecView): boolean {
  return machines.length === 1 && spec.allowSchedulingOnControlPlanes === true;
}

/** The loss of one zone must leave a quorum. */
export function* checkZones(view: SpecView): Iterable<SpecFinding> {
  const members = controlPlanesOf(view);
  const { length: count } = members;
  if (!view.areRolesKnown || count < 3 || count % 2 === 0) return;
  const zones = Map.groupBy(members, (machine) => machine.draft.zone ?? undefined);
  for (const [zone, inside] of zones) {
    if (zone === undefined || inside.length <= failureTolerance(count)) continue;
    const left = count - inside.length;
    const all = left === 0 ? `all ${count}` : `${inside.length} of ${count}`;
    const message =
      `zone "${zone}" holds ${all} control planes (${listNames(inside.map(({ title }) => title))}): losing it leaves ${left} ` +
      `of the ${quorum(count)} voters that a quorum needs, and the API stops`;
    const fix = `put at most ${failureTolerance(count)} of ${count} control planes in one zone; that takes 3 zones`;
    yield warning([...(inside[0]?.path ?? MACHINES_FIELD), 'zone'], message, fix);
  }
}

function controlPlanesOf(view: SpecView): readonly CheckedMachine[] {
  return view.machines.filter(({ role }) => role === 'control-plane');
}

/** Machines of role etcd require external etcd, and their number must be odd. */
export function* checkEtcdMachines({ spec, machines, areRolesKnown }: SpecView): Iterable<SpecFinding> {
  if (!areRolesKnown) return;
  const members = machines.filter(({ role }) => role === 'etcd');
  if (spec.etcd?.topology !== 'external') {
    const [first] = members;
    if (first === undefined) return;
    const message = `machines of role etcd (${listNames(members.map(({ title }) => title))}) have nothing to run: etcd.topology is stacked`;
    yield invalid([...first.path, 'role'], message, 'write etcd: { topology: external }, or remove these machines');
    return;
  }
  const count = members.length;
  const place = { at: 'key' } as const;
  const advice = `add ${newMachine(machines, 'etcd1', 'etcd')}, three of them`;
  if (count === 0)
    yield invalid(MACHINES_FIELD, 'etcd.topology is external, but no machine has role etcd', advice, place);
  else if (count > MAX_VOTERS || count % 2 === 0) {
    const less = count > MAX_VOTERS ? MAX_VOTERS : Math.max(1, count - 1);
    const message = `${count} etcd machines have quorum ${quorum(count)} and tolerate ${failureTolerance(count)}, no more than ${less}`;
    yield invalid(MACHINES_FIELD, message, `use ${less === 1 ? 3 : less} machines of role etcd`, place);
  } else if (count === 1) {
    const message =
      'one etcd machine is not highly available: losing its disk loses the cluster (1 voter, tolerates 0 failures)';
    yield warning(MACHINES_FIELD, message, 'use 3 machines of role etcd', place);
  }
}

/** Machines of role loadbalancer need a managed load balancer type, and there should be at least two. */
export function* checkLoadBalancers(view: SpecView): Iterable<SpecFinding> {
  if (view.spec.loadBalancer?.preferLocal === true && !isExternalLoadBalancer(view)) {
    const message =
      "loadBalancer.preferLocal has no effect: quorate's own load balancers send every client to any API server";
    yield invalid(PREFER_LOCAL_FIELD, message, 'remove it, or write: type: external', { at: 'key' });
  }
  if (view.spec.loadBalancer?.nodeLocal === false && view.spec.applicationFailover === 'fast') {
    const message =
      "with applicationFailover fast and without nodeLocal, a load balancer outage evicts workers' pods within a minute";
    yield warning(['spec', 'loadBalancer', 'nodeLocal'], message, 'write: nodeLocal: true');
  }
  yield* hasNoBalancer(view) ? checkNoBalancer(view) : checkDetection(view);
  const balancers = view.machines.filter(({ role }) => role === 'loadbalancer');
  const [first] = balancers;
  if (first === undefined) return;
  const names = listNames(balancers.map(({ title }) => title));
  if (isExternalLoadBalancer(view) && !previousEndpointsOf(view).some((one) => one && one.type !== 'external')) {
    const means = hasNoBalancer(view) ? 'none means no' : 'external means your own';
    const message = `spec.loadBalancer.type ${means} load balancer, so the machines of role loadbalancer (${names}) have nothing to run`;
    yield invalid([...first.path, 'role'], message, 'remove them, or write: type: haproxy');
  } else if (balancers.length === 1) {
    const message = `${names} is the only load balancer: while it is down, no client reaches the API`;
    const fix = 'use two, or none: then control planes run the load balancers';
    yield warning([...first.path, 'role'], message, fix);
  } else {
    yield* checkBalancerZones(balancers, view);
  }
}

function* checkDetection(view: SpecView): Iterable<SpecFinding> {
  const written = view.spec.loadBalancer?.detectionSeconds;
  if (!isExternalLoadBalancer(view)) {
    if (typeof written !== 'number') return;
    const message = 'loadBalancer.detectionSeconds has no effect: quorate sets the timing of its own load balancers';
    const path = ['spec', 'loadBalancer', 'detectionSeconds'];
    yield invalid(path, message, 'remove it, or write: type: external', { at: 'key' });
    return;
  }
  const needed = written ?? DEFAULTS.detectionSeconds;
  const delay = view.spec.apiServer?.extraArgs?.[SHUTDOWN_DELAY_FLAG];
  if ((durationMs(delay) ?? Number.POSITIVE_INFINITY) >= needed * 1000) return;
  const message = `with ${SHUTDOWN_DELAY_FLAG} ${delay}, API servers stop before the load balancer has noticed, which may take ${needed} s`;
  const fix = 'remove the flag; loadBalancer.detectionSeconds sets it';
  yield warning(['spec', 'apiServer', 'extraArgs', SHUTDOWN_DELAY_FLAG], message, fix);
}

function* checkBalancerZones(balancers: readonly CheckedMachine[], { machines }: SpecView): Iterable<SpecFinding> {
  const planes = machines.filter(({ role }) => role === 'control-plane');
  const zonesOf = (group: readonly CheckedMachine[]) => Map.groupBy(group, ({ draft }) => draft.zone ?? undefined);
  const [zone, ...others] = zonesOf(balancers).keys();
  if (zone === undefined || others.length > 0 || zonesOf(planes).size < 2) return;
  const message =
    `zone "${zone}" holds all load balancers (${listNames(balancers.map(({ title }) => title))}): losing it makes the API unreachable, ` +
    'although control planes in other zones still run';
  yield warning([...(balancers[0]?.path ?? []), 'zone'], message, 'put them in different zones');
}

export function isExternalLoadBalancer({ spec }: SpecView): boolean {
  const hasNoEndpoint = spec.adopted !== undefined && spec.controlPlaneEndpoint === undefined;
  return balancerTypeOf(spec.loadBalancer?.type ?? 'haproxy') === 'external' || hasNoEndpoint;
}

/** kubeadm could neither join nor upgrade such a member. */
export function* checkEtcdWorkers({ spec, machines }: SpecView): Iterable<SpecFinding> {
  const isOperated = spec.adopted?.level === 'operate' && spec.etcd?.topology !== 'external';
  for (const { draft, path, role, title } of machines) {
    if (draft.etcd !== true || (role === 'worker' && isOperated)) continue;
    const message = `${title} has etcd: true, which is only for a worker of an adopted cluster with level: operate and stacked etcd`;
    yield invalid([...path, 'etcd'], message, 'remove it, or write: level: operate (below spec.adopted)', {
      at: 'key',
    });
  }
}
