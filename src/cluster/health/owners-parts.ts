// Diagnosis and advice for the parts of an adopted cluster that quorate does not own, and that `up` does not repair.

import { findByName } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import { describeForeign } from '../../machines/foreign.ts';
import { isUnitUnread, type MachineFacts } from '../../node/facts/facts.ts';
import { isNode } from '../../spec/types.ts';
import { allOf, inspectWith, type NextStep } from '../advice/next-step.ts';
import { broken, type Situation, type SituationRule } from '../findings/finding.ts';
import type { Observation } from '../observed.ts';

/** The owner's units that should run on a machine, in starting order. */
export function ownersUnits({ layout, units, files }: MachineFacts): readonly string[] {
  const { kubelet, etcd } = layout.components;
  // The packaged kubelet crashes until its machine has joined.
  const hasJoined = files[layout.node?.kubeconfig ?? ''] !== undefined || Object.keys(layout.staticPods).length > 0;
  const hasContainerd = hasJoined && layout.runtime?.name === 'containerd' && units['containerd.service']?.enabled;
  const all = [hasContainerd && 'containerd.service', etcd?.unit, hasJoined && kubelet?.unit];
  return all.flatMap((unit) => (unit && units[unit] !== undefined && !isUnitUnread(units[unit]) ? unit : []));
}

export function startUnits(machine: string, units: readonly string[]): NextStep {
  return {
    kind: 'repair',
    does: `enables and starts ${units.join(' and ')}`,
    command: `quorate machine exec ${machine} -- systemctl enable --now ${units.join(' ')}`,
  };
}

/** What starts a machine's etcd member, or shows why it does not start. */
function adviseOnMember(machine: string, facts: MachineFacts): NextStep {
  const stopped = ownersUnits(facts).filter((unit) => !facts.units[unit]?.active);
  if (stopped.length > 0) return startUnits(machine, stopped);
  const { components, manifestsDir } = facts.layout;
  const exec = `quorate machine exec ${machine} --`;
  if (components.etcd === undefined) {
    const does = 'shows the manifests; move the manifest of etcd back, or take it from a backup';
    return { kind: 'inspect', does, command: `${exec} ls -la ${manifestsDir}` };
  }
  const { unit } = components.etcd;
  const log = unit ? `journalctl -u ${unit} -n 50` : "sh -c 'tail -n 50 /var/log/pods/kube-system_etcd-*/etcd/*.log'";
  return { kind: 'inspect', does: 'shows why the member does not serve', command: `${exec} ${log}` };
}

/** Hosts of the file that belong to another cluster. Their empty facts must not count as lost data. */
export const foreignHosts: SituationRule = (spec, { machines }) =>
  Object.values(machines).flatMap(({ name, facts }): Situation[] => {
    if (facts?.foreign === undefined) return [];
    const does = 'shows the refusal; correct the address in cluster.yaml, or remove the other cluster from the host';
    const about = { title: `${name} does not belong to ${spec.name}`, found: [describeForeign(facts.foreign)] };
    const effect = {
      layer: 'host',
      fails: 'machines',
      breaks: 'machines',
      detail: `${name} belongs to another cluster`,
    } as const;
    return [{ id: 'up-refused', ...about, ...effect, kind: 'inspect', does, command: 'quorate plan', where: name }];
  });

/** Disabled services of the owner, and nodes whose Node was deleted. */
export const ownersDrift: SituationRule = (spec, { machines, kube }) =>
  spec.machines.flatMap((machine): Situation[] => {
    const { name } = machine;
    const facts = machines[name]?.facts;
    if (facts === undefined) return [];
    const disabled = ownersUnits(facts).filter((unit) => facts.units[unit]?.active && !facts.units[unit].enabled);
    const about = { id: 'changed-by-hand', where: name } as const;
    if (disabled.length > 0) {
      const found = disabled.map((unit) => `${unit} is disabled`);
      return [
        {
          ...about,
          title: `services of ${name} would not start at its next boot`,
          found,
          covers: disabled.flatMap((unit) => broken('services', [name], unit)),
          ...startUnits(name, disabled),
        },
      ];
    }
    const isRunning = isNode(machine) && facts.layout.components.kubelet?.pid !== undefined;
    if (!isRunning || !isPresent(kube) || findByName(kube.nodes, name) !== undefined) return [];
    return [
      {
        ...about,
        layer: 'kubelet',
        title: `${name} is missing in Kubernetes`,
        found: [`the kubelet of ${name} runs, but there is no such Node`],
        breaks: 'nodes',
        kind: 'repair',
        does: 'restarts the kubelet, which registers its Node again; set its labels and taints afterwards',
        command: `quorate machine exec ${name} -- systemctl restart kubelet`,
      },
    ];
  });

/** Starts all members whose units are stopped. Otherwise it begins with a member that does not run. */
export function startOwnersMembers({ machines }: Observation, names: readonly string[]): NextStep {
  const steps = names.flatMap((one) => (machines[one]?.facts ? adviseOnMember(one, machines[one].facts) : []));
  const start = allOf(steps.filter(({ kind }) => kind === 'repair'));
  if (start !== undefined) return start;
  const name = names.find((one) => machines[one]?.facts?.layout.components.etcd?.pid === undefined) ?? names[0] ?? '';
  const facts = machines[name]?.facts;
  return facts ? adviseOnMember(name, facts) : inspectWith('quorate doctor', 'shows which machines are reachable');
}
