// Health and diagnosis of what serves the endpoint of an adopted cluster.

import { floatingAddresses } from '../../../node/facts/endpoint-facts.ts';
import { isOurs } from '../../../spec/owners.ts';
import { controlPlanes } from '../../../spec/types.ts';
import { inspectWith, onMachine, repairWith } from '../../advice/next-step.ts';
import { describeRisk } from '../../failover/describe.ts';
import { type BalancerFault, type OwnersEndpoint, ownersEndpoint } from '../../failover/owners-endpoint.ts';
import { toleranceOf } from '../../failover/tolerance.ts';
import { type Condition, notApplicable, ok, requireAllMachines } from '../../findings/condition.ts';
import { broken, type Finding, failing, type Situation, type SituationRule } from '../../findings/finding.ts';
import { isRecent } from '../../findings/starting.ts';

const id = 'load-balancer-trouble';
/** The findings quote these risks. */
const ENDPOINT_RISKS = broken('failover', undefined, 'endpoint');

/** With BGP, several machines are meant to have the address. */
function heldTwice({ holders, programs: [holder] }: OwnersEndpoint): readonly Finding[] {
  return holders.length > 1 && !holder.isRouted
    ? [failing('owners-balancer', `${holders.join(' and ')} hold the virtual IP at once`, holders, { subject: 'vip' })]
    : [];
}

export const ownersBalancerRuns: Condition = {
  id: 'owners-balancer',
  title: 'your load balancer runs',
  isReportedOnly: true,
  appliesTo: (spec) => !isOurs(spec, 'balancer') && !spec.endpoint.isDirect,
  find: (spec, observed) => {
    const found = ownersEndpoint(spec, observed);
    if (found === undefined) return [];
    const faults = found.machines.flatMap(({ name, faults }) =>
      faults.flatMap(({ kind, text, program }) =>
        kind ? failing('owners-balancer', text, [name], { subject: program }) : [],
      ),
    );
    return [...faults, ...heldTwice(found), ...brokenOwnersBalancer(spec, observed)];
  },
  summarize: (spec, observed) => {
    const found = ownersEndpoint(spec, observed);
    if (found === undefined) return notApplicable('no machine has kube-vip or keepalived for the endpoint');
    const programs = found.programs.flatMap((one) => one?.program ?? []).join(' and ');
    const names = found.machines.flatMap(({ name, isUp }) => (isUp ? name : [])).join(', ');
    return requireAllMachines(controlPlanes(spec), observed, ok(`${programs} on ${names}`));
  },
};

function brokenProgram(machine: string, { program, kind, text }: BalancerFault, found: readonly string[]): Situation {
  const unit = `${program}.service`;
  const about = {
    id,
    where: machine,
    title: text,
    found,
    breaks: 'owners-balancer',
    subject: program,
    covers: ENDPOINT_RISKS,
  } as const;
  if (kind === 'unit')
    return { ...about, log: { unit }, ...inspectWith(onMachine(machine, 'systemctl', 'status', unit), 'shows why') };
  const tail = onMachine(machine, 'sh', '-c', `tail -n 20 /var/log/pods/*/${program}/*.log`);
  const next = inspectWith(tail, 'shows its log; check its interface, and the files that it mounts');
  return { ...about, layer: 'static-pods', isContained: true, log: { pod: program }, ...next };
}

const brokenOwnersBalancer: SituationRule = (spec, observed) => {
  const found = ownersEndpoint(spec, observed);
  if (found === undefined) return [];
  const risks = toleranceOf(spec, observed).risks.filter(({ stops, byDesign }) => stops === 'endpoint' && !byDesign);
  const effects = risks.map((risk) => describeRisk(risk));
  const programs = found.machines.flatMap(({ name, faults }) => {
    const isStarting = isRecent(observed, observed.machines[name]?.facts?.units['kubelet.service']?.activeSinceMs);
    const evidence = effects.length > 0 ? effects : [`${name} cannot take over the endpoint`];
    return faults.flatMap((fault) => (fault.kind && !isStarting ? brokenProgram(name, fault, evidence) : []));
  });
  const others = [...heldTwice(found).map(({ title }) => title), ...(programs.length > 0 ? [] : effects)];
  if (others.length === 0) return programs;
  const does =
    'shows who holds the virtual IP; every control plane needs your load balancer, with all API servers in its list';
  const covers = [...heldTwice(found), ...ENDPOINT_RISKS];
  return [
    ...programs,
    { id, title: 'the endpoint cannot fail over', found: others, covers, ...inspectWith('quorate status', does) },
  ];
};

/** All that is seen of such a machine may be another's, so no other advice is safe. */
export const floatingMachines: SituationRule = (spec, { machines }) => {
  const floating = Object.values(machines).flatMap(({ facts }) => floatingAddresses(facts));
  return spec.machines
    .filter(({ address }) => floating.includes(address))
    .map(({ name, address }) => ({
      id: 'address-changed',
      title: `cluster.yaml has the virtual IP as the address of ${name}`,
      found: [`${address} moves between machines`],
      layer: 'cluster',
      ...repairWith('quorate adopt --force', "writes the file again, with the machine's own address"),
    }));
};
