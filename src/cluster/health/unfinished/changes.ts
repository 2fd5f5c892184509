// What `quorate up` finishes.

import { ifPresent } from '../../../core/reading.ts';
import { abbreviateNames, shellJoin } from '../../../core/text.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import {
  ENDPOINT_PENDING_DIR,
  HOLD_CONFLIST_PATH,
  JOINING_PATH,
  LAST_GOOD_MARK,
  STOPPED_MANIFEST_PREFIX,
  UPGRADING_ETCD_PATH,
  UPGRADING_PATH,
} from '../../../node/paths.ts';
import { etcdMachines } from '../../../spec/types.ts';
import { MOVING_ANNOTATION } from '../../addons/api-users.ts';
import { type NextStep, repairWith, repairWithUp } from '../../advice/next-step.ts';
import { AWAITED_MAP, SPREAD_MAP } from '../../kube/progress-map.ts';
import { CORDON_MARK, CORDONED_BY_ANNOTATION } from '../../nodes/cordon.ts';
import { MOVE_MARK, moveMarkOf } from '../../view/moved-hosts.ts';
import { clusterView } from '../../view/view.ts';
import { rebootingMachines } from './maintenance.ts';
import type { Operation } from './operation.ts';

const UP = '`quorate up`';
const UPGRADES = ['upgrade', 'upgrade --rollback'];
/** The commands that change machines as `up` does. */
const CHANGES = ['up', ...UPGRADES, 'machine replace', 'etcd member replace', 'reset'];

export const addressMove: Operation = {
  name: 'a move of hosts to new addresses',
  verbs: ['up'],
  mark: `\`${ENDPOINT_PENDING_DIR}/${MOVE_MARK}\``,
  finishedBy: UP,
  includesUp: true,
  // etcd may list the members at their old addresses, so they would seem lost.
  blocks: { work: ['change', 'recovery'], code: 'MACHINE_UNFIT' },
  read: (spec, { machines }) => {
    const marked = spec.machines.filter(({ name }) => moveMarkOf(machines[name]?.facts) !== undefined);
    const names = marked.map(({ name }) => name);
    if (names.length === 0) return [];
    return [
      {
        what: `the move of ${abbreviateNames(names)} to new addresses`,
        found: [`${names.join(', ')}: ${ENDPOINT_PENDING_DIR}/${MOVE_MARK} records it`],
        machines: names,
        ...(!etcdMachines(spec).some((member) => marked.includes(member)) && { state: 'safe' }),
        ...repairWithUp('continues the move, and keeps all data'),
      },
    ];
  },
};

export const upgrade: Operation = {
  name: 'an upgrade or its rollback',
  verbs: ['up', ...UPGRADES],
  mark: '`upgradingTo` or `rollingBackTo` in the cluster record',
  finishedBy: `${UP}, if cluster.yaml has the version`,
  includesUp: true,
  read: (spec, { kube, stored }) => {
    const { upgradingTo, rollingBackTo, upgradingSince, heldWorkers } = (ifPresent(kube) ?? stored)?.record ?? {};
    const to = upgradingTo ?? rollingBackTo;
    if (to === undefined) return [];
    const what = `the ${upgradingTo ? 'upgrade' : 'rollback'} to ${to}`;
    const does = 'continues with the machines that are left';
    // With another version in cluster.yaml, `up` would turn back. Held workers wait for a later stage.
    const flags = [...(upgradingTo ? ['--to', to] : ['--rollback']), ...(heldWorkers ? ['--control-planes-only'] : [])];
    const next: NextStep =
      spec.kubernetesVersion === to
        ? repairWithUp(does)
        : repairWith(shellJoin(['quorate', 'upgrade', ...flags]), does);
    const since = upgradingSince === undefined ? '' : ` since ${upgradingSince}`;
    return [{ what, found: [`the cluster record has had this version as its target${since}`], machines: [], ...next }];
  },
};

export const endpointChange: Operation = {
  name: 'a change of the endpoint',
  verbs: ['up'],
  mark: `\`${ENDPOINT_PENDING_DIR}/\`, and the annotation \`${MOVING_ANNOTATION}\``,
  finishedBy: UP,
  includesUp: true,
  read: (_spec, { machines, kube }) => {
    const onMachines = Object.values(machines).flatMap(({ name, facts }) =>
      Object.keys(facts?.endpoint?.pending ?? {})
        .filter((step) => step !== MOVE_MARK)
        .map((step) => `${name}: ${ENDPOINT_PENDING_DIR}/${step} records it`),
    );
    const onObjects = (ifPresent(kube)?.apiUsers ?? []).flatMap(({ kind, namespace, name, moving }) =>
      moving === undefined ? [] : `${kind} ${namespace}/${name} is moving away from ${moving.from}`,
    );
    const found = [...onMachines, ...onObjects];
    if (found.length === 0) return [];
    return [{ what: 'the change of the endpoint', found, machines: [], ...repairWithUp('resumes the change') }];
  },
};

const MARK_FILES = [LAST_GOOD_MARK, HOLD_CONFLIST_PATH, JOINING_PATH, UPGRADING_PATH, UPGRADING_ETCD_PATH];

/** The file that shows that a change has begun with the machine, and has not ended. */
export function changeMarkOf(facts: MachineFacts | undefined): string | undefined {
  const files = facts?.files ?? {};
  return (
    MARK_FILES.find((path) => path in files) ??
    Object.keys(files).find((path) => path.startsWith(STOPPED_MANIFEST_PREFIX))
  );
}

export const machineChange: Operation = {
  name: 'a change of a machine: its files, version, pod network or membership',
  verbs: CHANGES,
  mark: `${[...MARK_FILES, `${STOPPED_MANIFEST_PREFIX}*`].map((path) => `\`${path}\``).join(', ')}, and the annotation \`${CORDONED_BY_ANNOTATION}\``,
  finishedBy: UP,
  includesUp: true,
  read: (spec, observed) => {
    const rebooting = rebootingMachines(spec, observed);
    const marks = spec.machines.flatMap(({ name }) => {
      const { facts, node } = clusterView(spec, observed).machine(name);
      const file = changeMarkOf(facts);
      if (file !== undefined) return [{ name, text: `${name}: ${file} records it` }];
      // A reboot cordons with the same annotation.
      const isCordoned = node?.cordonedFor === CORDON_MARK && !rebooting.includes(name);
      return isCordoned ? [{ name, text: `${name} is still cordoned` }] : [];
    });
    if (marks.length === 0) return [];
    const machines = marks.map(({ name }) => name);
    const found = marks.map(({ text }) => text);
    return [
      { what: `a change of ${abbreviateNames(machines)}`, found, machines, ...repairWithUp('resumes the change') },
    ];
  },
};

export const followUp: Operation = {
  name: 'the wait for applications after a drain, and their spread',
  verbs: [...CHANGES, 'machine reboot', 'node drain'],
  mark: `ConfigMaps \`${AWAITED_MAP}\` and \`${SPREAD_MAP}\``,
  finishedBy: UP,
  includesUp: true,
  read: (_spec, { kube }) => {
    const { awaited = [], hasSpreadRecord } = ifPresent(kube) ?? {};
    const found = [
      ...(awaited.length > 0 ? [`no run has seen the applications of ${abbreviateNames(awaited)} recover`] : []),
      ...(hasSpreadRecord ? ['workloads of drained nodes have not been spread again'] : []),
    ];
    if (found.length === 0) return [];
    const next = repairWithUp('waits for the applications, and spreads them');
    // A run that has ended leaves these marks too, if the cluster was too broken to wait for applications.
    const title = 'applications have not been checked since a drain';
    return [{ what: 'the work after a drain', finding: { title }, found, machines: [], state: 'safe', ...next }];
  },
};
