// Errors in a component's log that name their cause, and so have a repair.

import { type NextStep, onMachine, repairWith } from '../../cluster/advice/next-step.ts';
import { nodeRepair } from '../../cluster/advice/node-repair.ts';
import type { Situation } from '../../cluster/findings/finding.ts';
import { machineOf } from '../../cluster/findings/where.ts';
import { damagedMember } from '../../cluster/health/etcd/members.ts';
import type { Observation } from '../../cluster/observed.ts';
import { evidenceOf, isDamagedDatabase } from '../../cluster/view/evidence.ts';
import type { ClusterSpec } from '../../spec/types.ts';

const UNIT = 'containerd.service';
/** The kubelet's CPU manager, memory manager and pod allocations all end their error so. */
const DAMAGED_CHECKPOINT = /checkpoint file \\?"(\/[\w./-]+_state)\\?" before restarting Kubelet/;

/** `log`: the log that `lastError` is from. */
export function withKnownError(spec: ClusterSpec, observed: Observation, situation: Situation, log: string): Situation {
  const { kind, id, lastError, found } = situation;
  const name = machineOf(situation);
  const machine = spec.machines.find((one) => one.name === name);
  if (machine === undefined || kind === 'repair') return situation;
  if (id === 'etcd-member-lost' && lastError?.component === 'etcd') {
    const evidence = evidenceOf(spec, observed, { what: 'member', machine: machine.name, error: lastError.text });
    return evidence === undefined ? situation : { ...situation, ...damagedMember(spec, observed, machine, evidence) };
  }
  if (id !== 'node-broken') return situation;
  const checkpoint = DAMAGED_CHECKPOINT.exec(lastError?.text ?? '')?.[1];
  if (checkpoint !== undefined) return { ...situation, ...checkpointRepair(machine.name, checkpoint) };
  const isLogged = situation.log !== undefined && 'unit' in situation.log && situation.log.unit === UNIT;
  const unit = observed.machines[machine.name]?.facts?.units[UNIT];
  const run = isLogged ? lastRun(log, !unit?.active || unit.crashes !== undefined) : '';
  // The first goroutine is the one that crashed.
  const [, crash = ''] = run.split(/: goroutine \d+ .*\[/);
  const errors = [...run.split('\n'), ...(situation.layer === 'runtime' ? found : [])].filter(isDamagedDatabase);
  if (errors.length === 0 && !crash.includes('go.etcd.io/bbolt')) return situation;
  const file = /snapshots\/storage|prepare snapshot|create snapshot/.test([errors[0], crash].join())
    ? "the snapshotter's metadata.db"
    : 'io.containerd.metadata.v1.bolt/meta.db';
  return {
    ...situation,
    title: `the database of containerd is damaged on ${name}`,
    found: [`${file} in containerd's root directory cannot be read`, ...found],
    ...nodeRepair(machine.name),
  };
}

function checkpointRepair(machine: string, path: string): NextStep {
  return repairWith(
    onMachine(machine, 'mv', path, `${path}.damaged`),
    'moves the checkpoint aside, so that the kubelet starts. Then replace pods that have pinned CPUs or memory',
  );
}

/** Earlier runs may have failed for a reason that is repaired. */
function lastRun(journal: string, hasExited: boolean): string {
  const runs = journal.split(/^.* systemd\[1\]: .*(?:Failed with result|Deactivated succ).*$/m);
  return runs.at(hasExited ? -2 : -1) ?? '';
}
