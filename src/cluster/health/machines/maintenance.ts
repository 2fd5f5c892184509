// Notes about machines that need a reboot, and about dead and fenced nodes.

import { findByName } from '../../../core/per-object.ts';
import { ifPresent } from '../../../core/reading.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { EXCLUDE_FROM_LOAD_BALANCERS, EXCLUDED_FOR_DRAIN } from '../../../node/kubelet/node-labels.ts';
import { devicesOf } from '../../../spec/settings/fencing.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { confirmFenceCommand, fencedBootOf, isFenced } from '../../fencing/fence.ts';
import type { Cover } from '../../fencing/fence-watcher.ts';
import type { Finding } from '../../findings/finding.ts';
import type { Observation, ObservedMachine } from '../../observed.ts';
import type { ObservedNode } from '../../observed-kube.ts';

const REBOOT_PAGE = 'docs/runbooks/reboot-required.md';
const FENCE_PAGE = 'docs/guides/fence.md';

export function maintenanceNotes(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  const watcher = ifPresent(observed.kube)?.fenceWatcher;
  const cover = watcher?.state === 'alive' ? watcher : undefined;
  const ofNodes = spec.machines.flatMap(({ name, ssh }) => {
    const node = findByName(ifPresent(observed.kube)?.nodes, name);
    const machine = observed.machines[name];
    if (node === undefined || machine === undefined) return [];
    const hasNoSwitch = ssh !== undefined && devicesOf(spec, name).length === 0 && spec.powerOffCommand === undefined;
    const needsPerson = hasNoSwitch || cover?.unfenceable.includes(name) === true;
    return [...fenceNotes(node, machine, needsPerson), ...withdrawnRoutes(node)];
  });
  return [...ofNodes, ...(cover ? failedChecks(cover) : []), ...requiredReboots(spec, observed)];
}

function failedChecks({ nodes, problems }: Cover): readonly Finding[] {
  return problems.map(({ node, message }) => ({
    id: 'fence-check-failed',
    severity: 'note',
    title: `the fence watcher ${nodes.includes(node) ? 'has one device left for' : 'does not cover'} ${node}: ${message}`,
    command: 'quorate doctor',
    kind: 'inspect',
    more: FENCE_PAGE,
  }));
}

/** Machines with the same reason share one note. */
function requiredReboots(spec: ClusterSpec, { machines }: Observation): readonly Finding[] {
  const reasonOf = (name: string) => machines[name]?.boot?.rebootRequired;
  const names = spec.machines.map(({ name }) => name);
  return [...new Set(names.flatMap((name) => reasonOf(name) ?? []))].map((reason) => ({
    id: 'reboot-required',
    severity: 'note',
    title: `${abbreviateNames(names.filter((name) => reasonOf(name) === reason))}: ${reason}`,
    command: 'quorate machine reboot --if-required',
    more: REBOOT_PAGE,
  }));
}

/** kubectl uncordon leaves the label. */
function withdrawnRoutes({ name, labels, schedulable }: ObservedNode): readonly Finding[] {
  if (!schedulable || labels[EXCLUDE_FROM_LOAD_BALANCERS] !== EXCLUDED_FOR_DRAIN) return [];
  const title = `${name} takes pods, but has announced no address since its drain`;
  return [
    {
      id: 'bgp-withdrawn',
      severity: 'risk',
      title,
      command: `quorate node uncordon ${name}`,
      more: 'docs/guides/bgp.md',
    },
  ];
}

function fenceNotes(node: ObservedNode, { facts, state }: ObservedMachine, needsPerson: boolean): readonly Finding[] {
  const { name } = node;
  if (isFenced(node)) {
    const about = { id: 'node-fenced', severity: 'risk', more: FENCE_PAGE } as const;
    if (facts === undefined) return [{ ...about, title: `${name} is fenced, and takes no pods` }];
    if (facts.bootId !== fencedBootOf(node))
      return [{ ...about, title: `${name} runs again, but is still fenced`, command: `quorate node unfence ${name}` }];
    const title = `${name} is fenced, but was never off: its former pods may have run twice`;
    return [{ ...about, title, command: `quorate machine reboot ${name}` }];
  }
  const isDead = facts === undefined && (state !== 'unreachable' || !node.ready);
  const isReserved = node.taints.some(({ key }) => key === 'node-role.kubernetes.io/control-plane');
  if (!isDead || isReserved) return [];
  const title = `${name} is down: its pods wait for their eviction, and those of StatefulSets or that alone may write a volume until it returns or is fenced`;
  const down = { id: 'node-down', severity: 'risk', where: name, more: FENCE_PAGE } as const;
  if (!needsPerson) return [{ ...down, title, command: `quorate node fence ${name}` }];
  const advice = 'quorate cannot switch it off, so first make sure that it is off';
  return [{ ...down, title: `${title}; ${advice}`, command: confirmFenceCommand(name) }];
}
