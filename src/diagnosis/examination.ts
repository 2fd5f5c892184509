// Adds what the checks of `doctor` and `plan` find, and what probes between machines show. Pure.

import { refusePkiConflicts } from '../change/certificates/certificates.ts';
import { refuseImpossibleChanges } from '../change/engine/guards/guard.ts';
import { inspectWith } from '../cluster/advice/next-step.ts';
import type { Situation } from '../cluster/findings/finding.ts';
import { machineOf } from '../cluster/findings/where.ts';
import { brokenPaths } from '../cluster/health/network/paths.ts';
import type { PathFault } from '../cluster/network/path-faults.ts';
import type { Observation } from '../cluster/observed.ts';
import { blockingRewind } from '../cluster/view/unfinished-rewind.ts';
import { clusterView } from '../cluster/view/view.ts';
import { QuorateError } from '../core/errors.ts';
import { attemptsByMachine } from '../doctor/machines/connections.ts';
import { type MachineResult, machineProblems } from '../doctor/machines/index.ts';
import type { MachineCheckInput } from '../doctor/machines/types.ts';
import { ETCD_PEER_PORT } from '../spec/network/ports.ts';
import { isOurs } from '../spec/owners.ts';
import { type ClusterSpec, etcdMachines } from '../spec/types.ts';
import { situationsOf } from './situations.ts';

export interface MachineExamination {
  /** The most serious first. */
  readonly situations: readonly Situation[];
  /** Problems of machines, as in `quorate plan`. */
  readonly checks: readonly MachineResult[];
}

/** `probed`: the same machines, with the results of their probes. Pure. */
export function evaluateExamination(
  spec: ClusterSpec,
  observed: Observation,
  probed: MachineCheckInput['observed'],
  faults: readonly PathFault[] = [],
): MachineExamination {
  if (clusterView(spec, observed).life === 'new' || blockingRewind(observed))
    return { situations: situationsOf(spec, observed), checks: [] };
  const checks = machineProblems({ spec, observed: probed });
  const blocked = blockedMembers(spec, observed, probed, checks);
  const others = faults.filter(
    ({ from, to }) => !blocked.some((one) => machineOf(one) === from || machineOf(one) === to),
  );
  const found = situationsOf(spec, observed, [...blocked, ...brokenPaths(observed, others)]);
  // These have situations of their own.
  const isKnown = ({ id }: MachineResult) =>
    id === 'machine-manifests' || (id === 'machine-address' && found.some((one) => one.id === 'address-changed'));
  const unfit = checks.filter((check) => check.state === 'failed' && !isKnown(check)).map(unfitMachine);
  const refused = refusal(spec, observed, found);
  // The other repairs would treat data as lost when its disk is just not mounted.
  if (refused.length > 0 && Object.values(observed.machines).some(({ facts }) => facts?.isEtcdDiskAway))
    return { situations: refused, checks };
  const firstUp = found.findIndex(({ needsUp }) => needsUp);
  const at = firstUp < 0 ? found.length : firstUp;
  return { situations: [...refused, ...found.slice(0, at), ...unfit, ...found.slice(at)], checks };
}

/** Machines whose etcd member runs with its data, and follows no leader. */
export function cutOffMembers(spec: ClusterSpec, observed: Observation): readonly string[] {
  return etcdMachines(spec).flatMap(({ name }) => {
    const { facts, member } = clusterView(spec, observed).machine(name);
    return facts?.hasEtcdData && facts.running.includes('etcd') && member?.follows === undefined ? [name] : [];
  });
}

/** Members behind a firewall. Replacing one would discard intact data, and the new member could not join. */
function blockedMembers(
  spec: ClusterSpec,
  observed: Observation,
  probed: MachineCheckInput['observed'],
  checks: readonly MachineResult[],
): readonly Situation[] {
  const blocked = [...attemptsByMachine({ spec, observed: probed }).values()]
    .flat()
    .filter(({ state, port }) => state === 'blocked' && port === ETCD_PEER_PORT)
    .map(({ from, to }) => ({ from: from.name, to: to.name }));
  return cutOffMembers(spec, observed).flatMap((name): Situation[] => {
    const own = blocked.filter(({ from, to }) => from === name || to === name);
    if (own.length === 0) return [];
    const check = checks.find(({ id, machines }) => id === 'machine-reachability' && machines.includes(name));
    const ends = [...new Set(own.flatMap(({ from, to }) => [from, to]))];
    const [other, ...more] = ends.filter((end) => end !== name);
    return [
      {
        id: 'node-cut-off',
        title: `the etcd member of ${name} is cut off from ${more.length === 0 ? other : 'the others'}`,
        found: own.map(({ from, to }) => `${from} does not reach port ${ETCD_PEER_PORT} of ${to}`),
        breaks: 'etcd-members',
        layer: 'host',
        where: more.length === 0 ? { machine: name, machines: ends, seenOn: [name] } : name,
        kind: 'inspect',
        does: `shows its firewall; ${check?.fix ?? 'open the port between the machines'}`,
        command: `quorate machine exec ${name} -- nft list ruleset`,
      },
    ];
  });
}

function unfitMachine({ title, evidence, fix = '' }: MachineResult): Situation {
  const does = `shows all machine checks; to fix this failure: ${fix}`;
  return {
    id: 'up-refused',
    title: evidence,
    found: [`check failed: ${title}`],
    ...inspectWith('quorate doctor', does),
  };
}

/** What would stop every repair, such as a rejected SSH key or an unsupported change to cluster.yaml. */
function refusal(spec: ClusterSpec, observed: Observation, found: readonly Situation[]): readonly Situation[] {
  try {
    if (found.length > 0) refuseImpossibleChanges(spec, observed);
    // With different keys, one API server rejects the tokens of another.
    if (isOurs(spec, 'pki')) refusePkiConflicts(spec, observed);
    return [];
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    if (found.some(({ id }) => id === 'etcd-split' || (id === 'address-changed' && error.code === 'IMMUTABLE_CHANGE')))
      return [];
    const [title = '', ...lines] = error.message.split('\n').map((line) => line.trim());
    const does = `shows whether the refusal (${error.code}) is gone; first: ${error.hint}`;
    return [
      {
        id: 'up-refused',
        refusal: error.code,
        title,
        found: lines,
        ...inspectWith('quorate plan', does),
      },
    ];
  }
}
