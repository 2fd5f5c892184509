// The conditions of a healthy cluster, lowest layer first. The first failure usually causes the later ones.

import { findByName } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { count } from '../../core/terminal/format.ts';
import { componentsOn, driftOn, inactiveUnitsOn } from '../../node/catalogue.ts';
import { isUnitUnread, type UnitState } from '../../node/facts/facts.ts';
import { daysLeftByPath, describeExpiry } from '../../pki/inspect.ts';
import { RENEW_BELOW_DAYS } from '../../pki/problems.ts';
import { cronPeriodMs } from '../../spec/settings/cron.ts';
import { type ClusterSpec, controlPlanes, isNode } from '../../spec/types.ts';
import { listedAddonsRun } from '../addons/charts/condition.ts';
import { adviceFor } from '../advice/advice.ts';
import {
  apiUnavailable,
  type Condition,
  type ConditionResult,
  expectNoProblems,
  failed,
  failedWith,
  NOT_CHECKED,
  notApplicable,
  ok,
  type Problem,
  problemOn,
  requireAllMachines,
  unknown,
  unknownIfUnchecked,
} from '../findings/condition.ts';
import { COMPONENT_LEASES } from '../kube/elections.ts';
import { clusterBackups } from '../machines/backup-attempts.ts';
import { clocksOf, MAX_CLOCK_SKEW_MS } from '../machines/clocks.ts';
import { withRetry } from '../machines/job-retries.ts';
import { manuallyJoinedNodes } from '../nodes/joined-by-hand.ts';
import { nodesWithoutNetwork } from '../nodes/without-network.ts';
import { staleLeases } from '../observe/lease-holders.ts';
import type { Observation } from '../observed.ts';
import { ADDON_CONDITIONS } from './addon-checks.ts';
import { dnsSpread, monitoringRunning, workloadsReady } from './addons.ts';
import { controlPlanePods } from './control-plane-pods.ts';
import { nodesCurrent } from './current.ts';
import { diagnosisFor } from './diagnosis.ts';
import { backendsUp, endpointAnswers, oneVipHolder } from './endpoint/endpoint.ts';
import { failoverWorks } from './endpoint/failover.ts';
import { endpointRecordsMatch, nodeBalancersWork } from './endpoint/node-balancers.ts';
import { ownersBalancerRuns } from './endpoint/owners-endpoint.ts';
import { etcdLeader, etcdMembers, etcdQuorum, noSplitBrain } from './etcd-conditions.ts';
import { disksTakeWrites } from './hardware/disks.ts';
import { manifestsInEffect, podsStart } from './layers/conditions.ts';
import { diskSpaceAvailable } from './machines/disks.ts';
import { addressesUnique } from './network/address-conflicts.ts';
import { kubeletsUsable } from './network/kubelet-access.ts';
import { podsReachable } from './network/paths.ts';
import { servicesUsable } from './network/service-access.ts';
import { objectsPresent, podsAdmitted } from './objects.ts';

const HOUR_MS = 3_600_000;

/** Whether a recent backup exists, and none of the control planes failed to make one. */
export const backupsRecent: Condition = {
  id: 'backups',
  title: 'backups are made',
  isAboutPast: true,
  isRetried: (spec, { machines, takenAtMs }) => {
    const { failures } = clusterBackups(spec, machines, takenAtMs);
    return failures.length > 0 && failures.every(({ retry }) => retry !== undefined && retry.state !== 'exhausted');
  },
  check: (spec, observed) => {
    const { machines, takenAtMs } = observed;
    const { unread, newest, failures, sinceMs } = clusterBackups(spec, machines, takenAtMs);
    if (failures.length > 0)
      return failedWith(failures.map((one) => problemOn(one.machine, `${one.machine}: ${withRetry(one)}`)));
    // Allows one missed backup. The extra hour covers each machine's delay and the backup itself.
    const limitMs = 2 * cronPeriodMs(spec.etcd.snapshots.schedule) + HOUR_MS;
    const ageMs = newest === undefined ? Number.POSITIVE_INFINITY : takenAtMs - Date.parse(newest.takenAt);
    const seen = (result: ConditionResult) => requireAllMachines(controlPlanes(spec), observed, result);
    if (newest !== undefined && ageMs <= limitMs) return seen(ok(`${newest.machine}, ${newest.takenAt}`));
    if (sinceMs === undefined || takenAtMs - sinceMs <= limitMs) return seen(notApplicable('no backup was due yet'));
    // The machines that were not read may have a recent one.
    if (unread.length > 0) return seen(notApplicable('the reachable control planes have no recent backup'));
    return failed(
      newest === undefined ? 'no control plane has a backup' : `the newest backup is from ${newest.takenAt}`,
    );
  },
};

const machinesAnswer: Condition = {
  id: 'machines',
  title: 'all machines answer',
  check: (spec, observed) => {
    const { machines } = observed;
    const unreachable = spec.machines.filter(({ name }) => machines[name]?.facts === undefined);
    const problems = unreachable.map(({ name }) => problemOn(name, `${name} is ${machines[name]?.state ?? 'unknown'}`));
    const refused = diagnosisFor(spec).foreignHosts(spec, observed);
    const foreign = spec.machines.filter(({ name }) => refused.some(({ machine }) => machine === name));
    problems.push(...foreign.map(({ name }) => problemOn(name, `${name} belongs to another cluster`)));
    return expectNoProblems(problems, `${spec.machines.length} of ${spec.machines.length}`);
  },
};

const clocksAgree: Condition = {
  id: 'clocks',
  title: 'clocks agree',
  check: (spec, observed) => {
    const { skews } = clocksOf(observed);
    const off = skews
      .filter(({ skewMs }) => Math.abs(skewMs) > MAX_CLOCK_SKEW_MS)
      .map(({ name, skewMs }) => problemOn(name, `${name} is ${skewMs} ms off`));
    const widest = Math.max(0, ...skews.map(({ skewMs }) => Math.abs(skewMs)));
    return requireAllMachines(spec.machines, observed, expectNoProblems(off, `within ${widest} ms`));
  },
};

const unitsRun: Condition = {
  id: 'services',
  title: 'every service runs',
  check: (spec, observed) => {
    const problems = inactiveUnits(spec, observed).map(unitProblem);
    const unchecked = spec.machines.filter(({ name }) => {
      const facts = observed.machines[name]?.facts;
      return facts === undefined || Object.values(facts.units).some(isUnitUnread);
    });
    return unknownIfUnchecked(
      unchecked.map(({ name }) => name),
      expectNoProblems(problems, 'on every machine'),
    );
  },
};

interface InactiveUnit {
  readonly machine: string;
  readonly unit: string;
  readonly seen?: UnitState;
}

/** Units that should run on a reachable machine, and are stopped, disabled or keep exiting. */
export function inactiveUnits(spec: ClusterSpec, { machines }: Observation): readonly InactiveUnit[] {
  return spec.machines.flatMap((machine) => {
    const facts = machines[machine.name]?.facts;
    if (facts === undefined) return [];
    const owners = diagnosisFor(spec).ownersUnits(facts);
    const wanted = [...owners, ...componentsOn(spec, machine).flatMap(({ units = [] }) => units)];
    const units = new Set([
      ...owners.filter((unit) => !(facts.units[unit]?.active && facts.units[unit].enabled)),
      ...inactiveUnitsOn(spec, machine, facts),
      ...wanted.filter((unit) => facts.units[unit]?.crashes !== undefined),
    ]);
    return [...units]
      .map((unit) => ({ machine: machine.name, unit, seen: facts.units[unit] }))
      .filter(({ seen }) => !isUnitUnread(seen));
  });
}

export function unitProblem(inactive: InactiveUnit): Problem {
  return { text: describeUnit(inactive), machines: [inactive.machine], subject: inactive.unit };
}

/** `kubelet is failed on w1` */
function describeUnit({ machine, unit, seen }: InactiveUnit): string {
  const name = unit.replace(/\.service$/, '');
  if (seen?.crashes !== undefined) return `${name} keeps exiting on ${machine}`;
  return seen?.active
    ? `${name} would not start at the next boot of ${machine}`
    : `${name} is ${seen?.state ?? 'not installed'} on ${machine}`;
}

const rulesLoaded: Condition = {
  id: 'network-rules',
  title: 'firewall, Service rules and kernel settings are applied',
  part: 'firewall',
  whyNotOurs: ({ state }) => (state === 'failed' ? undefined : 'quorate does not manage them'),
  check: (spec, observed) =>
    requireAllMachines(spec.machines, observed, expectNoProblems(runtimeDrift(spec, observed), 'on every machine')),
};

/** `w1: nftables has no table inet quorate` */
export function runtimeDrift(spec: ClusterSpec, { machines }: Observation): readonly Problem[] {
  return spec.machines.flatMap((machine) => {
    const facts = machines[machine.name]?.facts;
    return facts
      ? driftOn(spec, machine, facts).map((what) => problemOn(machine.name, `${machine.name}: ${what}`))
      : [];
  });
}

const apiServersReady: Condition = {
  id: 'api-servers',
  title: 'every API server is ready',
  check: (_spec, { apiServers }) => {
    const problems = apiServers
      .filter(({ ready }) => !ready)
      .map(({ machine, detail }) => problemOn(machine, `${machine}: ${detail ?? 'not ready'}`));
    if (apiServers.length === 0) return unknown(NOT_CHECKED);
    return expectNoProblems(problems, `${apiServers.length} of ${apiServers.length}`);
  },
};

/** After its holder exits, a lease looks held until it expires, although there is no leader. */
function abandonedLeases({ kube, machines }: Observation): Readonly<Record<string, string>> {
  const abandoned = COMPONENT_LEASES.flatMap((name): [string, string][] => {
    const lease = ifPresent(kube)?.leases[name];
    const facts = lease && machines[lease.holder]?.facts;
    if (!lease || !facts) return [];
    const isAlive = (facts.startedMs?.[name] ?? Number.POSITIVE_INFINITY) <= lease.renewedMs;
    return isAlive ? [] : [[name, `the leading ${name} on ${lease.holder} has exited`]];
  });
  return Object.fromEntries(abandoned);
}

const leasesHeld: Condition = {
  id: 'leases',
  needsKubeOnly: true,
  title: 'scheduler and controller-manager have a leader',
  check: (_spec, observed) => {
    const { kube } = observed;
    if (!isPresent(kube)) return apiUnavailable(kube);
    const reasons = { ...abandonedLeases(observed), ...staleLeases(observed) };
    const problems = Object.entries(reasons).map(([component, text]): Problem => {
      const holder = kube.leases[component]?.holder;
      return { text, machines: holder ? [holder] : [], subject: component };
    });
    return expectNoProblems(
      problems,
      COMPONENT_LEASES.map((name) => `${name}: ${kube.leases[name]?.holder}`).join(', '),
    );
  },
};

const nodesReady: Condition = {
  id: 'nodes',
  needsKubeOnly: true,
  title: 'every node is Ready',
  check: (spec, observed) => {
    const { kube } = observed;
    if (!isPresent(kube)) return apiUnavailable(kube);
    const wanted = spec.machines.filter(isNode);
    const waiting = nodesWithoutNetwork(spec, kube.nodes);
    const others = wanted.flatMap(({ name }) => {
      const node = findByName(kube.nodes, name);
      if (!node) return [problemOn(name, `${name} is not registered`)];
      if (!node.ready) return waiting.includes(name) ? [] : [problemOn(name, `${name}: ${node.reason ?? 'not Ready'}`)];
      // After a quick reboot, the API still shows the node and its pods as they were before it.
      const bootId = observed.machines[name]?.facts?.bootId;
      const isStale = bootId && node.bootId && bootId !== node.bootId;
      return isStale ? [problemOn(name, `${name}: the kubelet has not reported since the machine started`)] : [];
    });
    const noNetwork = `no pod network on ${waiting.join(', ')}: install ${adviceFor(spec).podNetwork(spec)}`;
    const problems = [...(waiting.length === 0 ? [] : [{ text: noNetwork, machines: waiting }]), ...others];
    const cordoned = wanted.filter(({ name }) => findByName(kube.nodes, name)?.schedulable === false);
    const manualNodes = manuallyJoinedNodes(spec, observed).map(({ name }) =>
      findByName(kube.nodes, name)?.ready ? name : `${name} (not Ready)`,
    );
    const aside = [
      ...(cordoned.length === 0 ? [] : [`; cordoned: ${cordoned.map(({ name }) => name).join(', ')}`]),
      ...(manualNodes.length === 0 ? [] : [`; joined by hand: ${manualNodes.join(', ')}`]),
    ].join('');
    return expectNoProblems(problems, `${wanted.length} of ${wanted.length}${aside}`);
  },
};

/** `certs list` shows the others. */
const SHOWN_CERTIFICATES = 3;

const certificatesValid: Condition = {
  id: 'certificates',
  title: `no certificate expires within ${RENEW_BELOW_DAYS} days`,
  check: (spec, observed) => {
    const { machines, takenAtMs } = observed;
    const all = Object.values(machines).flatMap(({ name, facts }) =>
      daysLeftByPath(facts?.certificates ?? {}, takenAtMs).map(({ path, days }) => ({ name, path, days })),
    );
    if (all.length === 0) return unknown('no certificate can be read');
    const soon = all.filter(({ days }) => days < RENEW_BELOW_DAYS).sort((a, b) => a.days - b.days);
    const least = Math.min(...all.map(({ days }) => days));
    const expired = soon.filter(({ days }) => days < 0);
    const more = soon.slice(SHOWN_CERTIFICATES);
    const summary = (some: typeof all, text: string): readonly Problem[] =>
      some.length === 0 ? [] : [{ text, machines: [...new Set(some.map(({ name }) => name))] }];
    const result = expectNoProblems(
      [
        ...summary(expired, `${expired.length} of ${all.length} have expired`),
        ...soon
          .slice(0, SHOWN_CERTIFICATES)
          .map(({ name, path, days }) =>
            problemOn(name, `${path} on ${name}: ${days < 0 ? describeExpiry(days) : count(days, 'day')}`),
          ),
        ...summary(more, `and ${more.length} more: quorate certs list`),
      ],
      `at least ${count(least, 'day')} left`,
    );
    return requireAllMachines(spec.machines, observed, result);
  },
};

export const HEALTH_CONDITIONS: readonly Condition[] = [
  machinesAnswer,
  clocksAgree,
  disksTakeWrites,
  diskSpaceAvailable,
  unitsRun,
  rulesLoaded,
  noSplitBrain,
  etcdQuorum,
  etcdMembers,
  etcdLeader,
  apiServersReady,
  oneVipHolder,
  addressesUnique,
  backendsUp,
  ownersBalancerRuns,
  nodeBalancersWork,
  endpointAnswers,
  failoverWorks,
  endpointRecordsMatch,
  leasesHeld,
  nodesReady,
  podsStart,
  kubeletsUsable,
  podsReachable,
  objectsPresent,
  podsAdmitted,
  controlPlanePods,
  manifestsInEffect,
  workloadsReady,
  monitoringRunning,
  dnsSpread,
  servicesUsable,
  nodesCurrent,
  ...ADDON_CONDITIONS,
  listedAddonsRun,
  certificatesValid,
  backupsRecent,
];

/** Without conditions about the past, such as a failed backup, which say nothing about the cluster now. */
export const CURRENT_STATE_CONDITIONS: readonly Condition[] = HEALTH_CONDITIONS.filter(
  ({ isAboutPast }) => !isAboutPast,
);
