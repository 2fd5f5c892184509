// Limits that a component has reached, or is close to. Pure.

import { SHOW_POOL_USERS } from '../../cluster/addons/metallb/pool.ts';
import { kubectl } from '../../cluster/admission/admission-fix.ts';
import {
  inspectWith,
  type NextStep,
  onMachine,
  onMachines,
  repairWith,
  repairWithUp,
} from '../../cluster/advice/next-step.ts';
import { broken, type Finding, type Situation } from '../../cluster/findings/finding.ts';
import { alteredFiles } from '../../cluster/findings/machine.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { isPresent } from '../../core/reading.ts';
import { count } from '../../core/terminal/format.ts';
import { abbreviateNames } from '../../core/text.ts';
import {
  type ControlPlaneComponent,
  defaultMemoryLimit,
  MEMORY_LIMITS,
  memoryLimit,
} from '../../node/control-plane/memory-limits.ts';
import { HAPROXY_CONFIG_PATH, NODE_BALANCER_CONFIG_PATH } from '../../node/paths.ts';
import { REACHED } from '../../node/thresholds.ts';
import { NODE_BALANCER_PORT } from '../../spec/network/ports.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { parseQuantity } from '../../spec/upstream/kinds.ts';
import { isSymptom } from '../advice/suspects.ts';
import type { Cause } from '../fold.ts';
import { afterLossOf, amountOf, limitOf, nearOf, ownerOf, shareOf, worstShareOf } from './gauge-words.ts';
import { addressCheckOf, gaugesOf } from './gauges.ts';
import { growsWithObjects, storedLines } from './stored-kinds.ts';
import type { Gauge, GaugeReports, Reports } from './types.ts';

const MORE = 'docs/runbooks/limit-reached.md';
const COUNT_OBJECTS = `quorate kubectl get --raw /metrics | awk '/^apiserver_(storage|resource)_objects/ { print int($NF), $1 }' | sort -rn | head`;

type Group = readonly [Gauge, ...Gauge[]];

/** The gauges that are near their limit, grouped by component and resource, the fullest first. */
function groupsOf(spec: ClusterSpec, observed: Observation, reports: GaugeReports): readonly Group[] {
  const full = gaugesOf(spec, observed, reports).filter((one) => worstShareOf(one) >= nearOf(one));
  const sorted = full.sort((a, b) => shareOf(b) - shareOf(a));
  return [...Map.groupBy(sorted, ({ component, resource }) => `${component} ${resource}`).values()] as [
    Gauge,
    ...Gauge[],
  ][];
}

/** Some limits stay a note: they only refuse new objects, or another finding reports them when they are reached. */
function isReached([first]: Group): boolean {
  const staysNote =
    ['machine', 'cluster'].includes(first.component) || ['database', 'data', 'disk'].includes(first.resource);
  return shareOf(first) >= REACHED && !staysNote;
}

const namesOf = (gauges: readonly Gauge[]): readonly string[] =>
  [...new Set(gauges.flatMap(({ machine }) => machine ?? []))].sort();

const placeOf = (names: readonly string[]): string => (names.length > 0 ? ` on ${abbreviateNames(names)}` : '');
const useOf = (gauge: Gauge): string => `${amountOf(gauge)}${placeOf(namesOf([gauge]))}`;

function titleOf(gauges: Group, verb: string): string {
  return `${ownerOf(gauges[0])} ${verb} ${limitOf(gauges[0])}${placeOf(namesOf(gauges))}`;
}

/** Whether it is worth finding out which objects take the space. */
export function isShortOfSpace(spec: ClusterSpec, observed: Observation, reports: Reports): boolean {
  const kills = reports.machines.flatMap(({ exits }) => exits).filter(({ how }) => how === 'oom');
  return (
    groupsOf(spec, observed, reports).some(([{ component, resource }]) => growsWithObjects(component, resource)) ||
    kills.some(({ component }) => growsWithObjects(component, 'memory')) ||
    clusterView(spec, observed).alarms.some(({ alarm }) => alarm === 'NOSPACE')
  );
}

function storedFor({ component, resource }: Gauge, { stored }: GaugeReports): readonly string[] {
  return growsWithObjects(component, resource) ? storedLines(stored) : [];
}

const BALANCER_FILES: Readonly<Record<string, string>> = {
  haproxy: HAPROXY_CONFIG_PATH,
  'quorate-node-balancer': NODE_BALANCER_CONFIG_PATH,
};

function stepOf(spec: ClusterSpec, observed: Observation, gauges: Group): NextStep {
  const [{ machine = '', component, resource, limit, pid, clients = [] }] = gauges;
  const names = namesOf(gauges);
  if (component === 'kernel')
    return repairWith(
      onMachines(names, 'sysctl', '-w', `${resource}=${Math.max(4 * limit, USUAL_SYSCTLS[resource] ?? 0)}`),
      'raises it until the next boot; to keep it, add it to the sysctls of cluster.yaml',
    );
  if (resource === 'database')
    return repairWith(
      'quorate etcd defrag',
      'frees the unused space; if too little is unused, delete objects, or raise quota-backend-bytes in etcd.extraArgs',
    );
  if (resource === 'data')
    return inspectWith(
      COUNT_OBJECTS,
      'shows the kinds with the most objects; delete what is not needed, or give the control planes more memory',
    );
  if (resource === 'disk')
    return inspectWith(
      onMachine(machine, 'du', '--one-file-system', '--human-readable', '--threshold=1G', '--max-depth=3', '/var'),
      'shows the largest directories; free space or enlarge the disk, before the kubelet evicts pods',
    );
  if (resource === 'subnets')
    return inspectWith(
      kubectl('get', 'nodes', '-o', 'custom-columns=NAME:.metadata.name,SUBNET:.spec.podCIDR'),
      'shows the nodes that hold them; a further node gets no subnet, and networking.podSubnet cannot be changed',
    );
  if (resource === 'services')
    return inspectWith(
      kubectl('get', 'services', '--all-namespaces'),
      'shows the Services that hold them; delete some, or add a range with a ServiceCIDR object',
    );
  if (resource === 'pool') return SHOW_POOL_USERS;
  if (component === 'machine') return moreMachineMemory(machine);
  if (resource === 'memory') return moreMemory(spec, observed, component, names);
  if (resource === 'files')
    return repairWith(
      onMachine(machine, 'prlimit', `--pid=${pid}`, `--nofile=${Math.max(2 * limit, 8192)}`),
      'raises it for the running process; then look for LimitNOFILE in its unit, or for a leak',
    );
  if (resource === 'tasks')
    return inspectWith(
      onMachine(machine, 'systemd-cgtop', '--batch', '--iterations=1', '--order=tasks', '--depth=4'),
      'shows which cgroups have the tasks',
    );
  const facts = observed.machines[machine]?.facts;
  const source = spec.machines.find(({ address }) => address === clients[0]?.address)?.name ?? machine;
  const show = onMachine(
    source,
    'sh',
    '-c',
    `ss -Htnp state established '( dport = :${component === 'haproxy' ? spec.endpoint.port : NODE_BALANCER_PORT} )' | grep -o '"[^"]*",pid=[0-9]*' | sort | uniq -c | sort -rn | head`,
  );
  if (facts && alteredFiles(facts, [BALANCER_FILES[component] ?? '']).length > 0)
    return repairWithUp(
      `restores ${BALANCER_FILES[component]}, which was changed by hand. To find the client: ${show}`,
    );
  return inspectWith(show, `shows which processes on ${source} hold the connections; stop the one that leaks them`);
}

/** The values that quorate sets on a small machine. A repair raises a sysctl at least to these. */
const USUAL_SYSCTLS: Readonly<Record<string, number>> = {
  'fs.inotify.max_user_instances': 8192,
  'fs.inotify.max_user_watches': 524_288,
  'net.netfilter.nf_conntrack_max': 131_072,
};

function largestCgroups(machine: string): string {
  return onMachine(machine, 'systemd-cgtop', '--batch', '--iterations=1', '--order=memory', '--depth=4');
}

export function moreMachineMemory(machine: string): NextStep {
  return inspectWith(largestCgroups(machine), 'shows what uses the memory; give the machine more, or move that');
}

/** For a component that has run out of memory on these machines, or is about to. */
export function moreMemory(
  spec: ClusterSpec,
  observed: Observation,
  component: string,
  machines: readonly string[],
): NextStep {
  const [machine = ''] = machines;
  const facts = observed.machines[machine]?.facts;
  if (facts === undefined || !Object.hasOwn(MEMORY_LIMITS, component))
    return inspectWith(
      largestCgroups(machine),
      `shows what uses the memory; raise the limit of ${component} where it is set`,
    );
  const manifest = `${facts.layout.manifestsDir}/${component}.yaml`;
  const own = component as ControlPlaneComponent;
  if (alteredFiles(facts, [manifest]).length > 0)
    return repairWithUp(`restores ${manifest}, which was changed by hand`);
  const limit = parseQuantity(memoryLimit(own, spec, facts));
  const usual = defaultMemoryLimit(own, facts.memoryBytes);
  const raise = !(isOurs(spec, 'control-plane') && limit)
    ? `raise it in ${manifest}, or give the machine more memory`
    : limit < (parseQuantity(usual) ?? 0)
      ? `set ${MEMORY_LIMITS[own].section}.memoryLimit: ${usual} in cluster.yaml, then: quorate up`
      : `give the machine more memory, raise ${MEMORY_LIMITS[own].section}.memoryLimit if cluster.yaml sets it, then: quorate up`;
  if (!isPresent(observed.kube))
    return inspectWith(
      onMachines(machines, 'free', '-h'),
      `shows whether there is memory for a higher limit; ${raise}`,
    );
  return inspectWith(COUNT_OBJECTS, `shows the kinds with the most objects; delete what is not needed, or ${raise}`);
}

/** A full table or queue breaks whatever needs it, so a limit precedes every finding without a known cause. */
export function limitCauses(
  spec: ClusterSpec,
  observed: Observation,
  reports: Reports,
  situations: readonly Situation[],
): readonly Cause[] {
  const reached = groupsOf(spec, observed, reports).filter(isReached);
  const precedes = (one: Situation) => isSymptom(one) || one.remedy !== undefined || one.id === 'no-leader-elected';
  const ofGauges = reached.map((gauges): Cause => {
    const [{ resource, clients = [] }] = gauges;
    const isBalancer = resource === 'connections';
    const from = clients.map(
      ({ address, connections }) =>
        `${connections} from ${spec.machines.find((one) => one.address === address)?.name ?? address}`,
    );
    const finding: Situation = {
      id: 'limit-reached',
      title: titleOf(gauges, 'has reached'),
      found: [
        gauges.map(useOf).join(', '),
        ...(from.length > 0 ? [`connections: ${from.join(', ')}`] : []),
        ...storedFor(gauges[0], reports),
      ],
      where: namesOf(gauges),
      covers: isBalancer ? [...broken('vip'), ...broken('node-balancers')] : [],
      ...stepOf(spec, observed, gauges),
    };
    const symptoms = situations.filter(
      ({ id, kind }) => isBalancer && kind === 'inspect' && id === 'load-balancer-trouble',
    );
    return { finding, symptoms, precedes };
  });
  return [...ofGauges, ...throttling(reports).map((finding) => ({ finding, precedes }))];
}

function throttling({ throttled }: Reports): readonly Situation[] {
  return [...Map.groupBy(throttled, ({ name }) => name)].map(([name, levels]) => {
    const schemas = levels[0]?.usersSchemas ?? [];
    const step =
      schemas.length > 0
        ? repairWith(
            kubectl('patch', 'flowschema', ...schemas, '--type=merge', '-p', '{"spec":{"matchingPrecedence":10000}}'),
            'lets the default FlowSchemas take these requests; if the limit is intended, raise nominalConcurrencyShares instead',
          )
        : inspectWith(
            kubectl('get', '--raw', '/debug/api_priority_and_fairness/dump_requests?includeRequestDetails=1'),
            'shows who sends the requests that wait',
          );
    return {
      id: 'limit-reached',
      title: `the API server throttles requests: prioritylevelconfiguration/${name} is full`,
      found: [
        ...levels.map(
          ({ machine, rejected, waiting }) =>
            `${machine}: ${count(rejected, 'request')} just rejected with HTTP 429, ${waiting} waiting`,
        ),
        ...schemas.map((schema) => `flowschema/${schema} sends requests to this level`),
      ],
      place: 'users-objects',
      ...step,
    };
  });
}

export function limitNotes(spec: ClusterSpec, observed: Observation, reports: GaugeReports): readonly Finding[] {
  // If a Service already waits for an address, MetalLB's check reports the full pool.
  const isReported = ([{ resource }]: Group) => resource === 'pool' && addressCheckOf(observed)?.problems.length;
  const near = groupsOf(spec, observed, reports).filter((gauges) => !isReached(gauges) && !isReported(gauges));
  return near.map((gauges) => {
    const [first] = gauges;
    const { command, kind, does } = stepOf(spec, observed, gauges);
    const use = [useOf(first), afterLossOf(first)].filter(Boolean).join(', ');
    const title = titleOf(gauges, shareOf(first) >= nearOf(first) ? 'is close to' : 'can come close to');
    const text = [`${title}: ${use}`, ...storedFor(first, reports), `The command ${does}`].join('. ');
    return { id: 'limit-near', severity: 'risk', title: text, command, kind, more: MORE };
  });
}
