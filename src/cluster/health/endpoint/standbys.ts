// A load balancer whose services run, but whose keepalived would not take the virtual IP.

import { haproxy } from '../../../node/load-balancers/haproxy.ts';
import { keepalived } from '../../../node/load-balancers/keepalived.ts';
import { nginx } from '../../../node/load-balancers/nginx.ts';
import { loadBalancers } from '../../../spec/types.ts';
import { type NextStep, onMachine, repairWith } from '../../advice/next-step.ts';
import { ownBalancer } from '../../failover/topology.ts';
import { broken, type SituationRule } from '../../findings/finding.ts';
import { damageTo, type MachineInput, onEachMachine, RESTORE_FILES, showJournal } from '../../findings/machine.ts';

export const faultyStandbys: SituationRule = onEachMachine((input) => {
  const { spec, machine, facts } = input;
  if (!loadBalancers(spec).includes(machine)) return [];
  const { faults = [] } = ownBalancer(spec, machine.name, facts);
  return faults.map(({ text }) => {
    const damage = [keepalived, haproxy, nginx].flatMap((component) => damageTo(input, component));
    return {
      id: 'load-balancer-trouble',
      title: text,
      found: [`${machine.name} cannot take the virtual IP`, ...damage],
      breaks: 'vip',
      covers: broken('failover', undefined, 'endpoint'),
      ...(damage.length > 0 ? RESTORE_FILES : nextStep(input)),
    };
  });
});

function nextStep({ spec, machine: { name }, facts }: MachineInput): NextStep {
  const backends = Object.values(facts.backends);
  if (backends.length > 0 && backends.every((status) => status.startsWith('DOWN')))
    return { ...showJournal(name, 'haproxy.service'), does: 'shows why its HAProxy reaches no API server' };
  return repairWith(
    onMachine(name, 'systemctl', 'restart', spec.loadBalancer.type, 'keepalived'),
    'restarts the load balancer, which has no clients',
  );
}
