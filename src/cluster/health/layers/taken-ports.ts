// Components that cannot start, because a foreign process has their port.

import { expectedUnitsOn } from '../../../node/catalogue.ts';
import type { PortHolder } from '../../../node/facts/facts.ts';
import { isOurs } from '../../../spec/owners.ts';
import { inspectWith, type NextStep, onMachine, repairWith } from '../../advice/next-step.ts';
import { restartComponent } from '../../advice/restart.ts';
import { broken, type SituationRule } from '../../findings/finding.ts';
import { type MachineFinding, type MachineInput, onEachMachine } from '../../findings/machine.ts';
import { describeHolder } from '../../machines/port-holders.ts';
import { clusterView } from '../../view/view.ts';
import { effectOfPod } from './static-pods.ts';

/** A program that somebody started by hand, or in a container, belongs to one of these. */
const STARTS_OTHERS = /^(ssh|cron|user@|quorate|kubelet|containerd|crio|docker)/;

/** Stops the program for good, and nothing else. */
export function stopHolder({ unit, pid }: Pick<PortHolder, 'unit' | 'pid'>): readonly string[] {
  return unit === undefined || STARTS_OTHERS.test(unit) ? ['kill', `${pid}`] : ['systemctl', 'disable', '--now', unit];
}

export const takenPorts: SituationRule = onEachMachine((input) =>
  (input.facts.portHolders ?? [])
    .filter((holder) => isInTheWay(input, holder))
    .map((holder): MachineFinding => {
      const { name } = input.machine;
      const { component, port } = holder;
      const effect =
        component === 'kubelet'
          ? ({ breaks: 'etcd-members', covers: broken('services', [name], 'kubelet.service') } as const)
          : effectOfPod(component);
      return {
        layer: component === 'kubelet' ? 'kubelet' : 'static-pods',
        isContained: component === 'kube-scheduler' || component === 'kube-controller-manager',
        title: `${describeHolder(holder)} on ${name}`,
        found: [`the cluster's ${component} needs port ${port}, and cannot start`],
        isBelowEtcd: true,
        ...effect,
        place: 'host',
        ...freePort(input, holder),
      };
    }),
);

function isInTheWay({ spec, observed, machine, facts }: MachineInput, { component, unit = '' }: PortHolder): boolean {
  // Whatever runs it: a process that responds with the member's ID is the member.
  if (component === 'etcd' && clusterView(spec, observed).machine(machine.name).member?.status) return false;
  // `up` restores the files of quorate's own services.
  return !expectedUnitsOn(spec, machine, facts).includes(unit);
}

function freePort({ spec, observed, machine: { name }, facts }: MachineInput, holder: PortHolder): NextStep {
  const { component, program, unit = '', pid, port, isInPod } = holder;
  if (isInPod)
    return inspectWith(
      `quorate kubectl get pods -A -o wide --field-selector spec.nodeName=${name}`,
      "shows the node's pods; give the one that uses the host's network another port",
    );
  if (pid === 1)
    return inspectWith(onMachine(name, 'systemctl', 'list-sockets'), `shows the socket unit on port ${port}`);
  // An owner may have moved a component into a service, and the API may depend on the owner's load balancer.
  const isUnproven = component === 'etcd' ? clusterView(spec, observed).leader === undefined : true;
  const mayServe = (isUnproven && program === component.slice(0, 15)) || /^(haproxy|nginx)\./.test(unit);
  if ((mayServe && !isOurs(spec, 'control-plane')) || unit.startsWith('docker'))
    return inspectWith(
      onMachine(name, 'systemctl', 'status', `${pid}`, '--no-pager'),
      'shows what runs it; stop it, or give it another port',
    );
  const stop = onMachine(name, ...stopHolder(holder));
  const does = `stops that ${program}, and deletes nothing; if you need it, give it another port instead`;
  // systemd restarts a unit at once. The kubelet waits up to five minutes.
  if (component === 'kubelet' || facts.layout.components[component]?.unit !== undefined) return repairWith(stop, does);
  return repairWith(`${stop} && ${restartComponent(name, component, does).command}`, does);
}
