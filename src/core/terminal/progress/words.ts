// Words for events, for the pretty and the plain output.
import type { EventData, StallCause } from '../../events.ts';
import { shellJoin } from '../../text.ts';
import { formatDuration } from '../../time/wait.ts';
import { count, formatElapsed, percent } from '../format.ts';
import type { RunningArtifact, RunningDrill } from './view.ts';

const STAGE_WORDS = {
  cache: 'checking',
  bundle: 'unpacking',
  download: 'downloading',
  build: 'building',
  pack: 'packing',
  bake: 'baking',
} as const satisfies Record<EventData['artifact.progress']['stage'], string>;

const SOURCE_WORDS = {
  cache: 'was cached',
  bundle: 'copied from the bundle',
  registry: 'pulled from its registry',
  download: 'downloaded',
  build: 'built',
  pack: 'packed',
} as const satisfies Record<EventData['artifact.ready']['source'], string>;

/** `building kubelet  42 %  3m10s, 4 min left`. */
export function describeArtifactProgress(name: string, artifact: RunningArtifact, nowMs: number): string {
  const parts = [`${STAGE_WORDS[artifact.stage]} ${name}`];
  if (artifact.fraction !== undefined) parts.push(percent(artifact.fraction));
  const elapsedMs = nowMs - artifact.startedMs;
  const left = artifact.expectedMs === undefined ? '' : `, ${remaining(artifact.expectedMs - elapsedMs)} left`;
  parts.push(`${formatElapsed(elapsedMs)}${left}`);
  if (artifact.detail !== undefined) parts.push(artifact.detail);
  return parts.join('  ');
}

function remaining(ms: number): string {
  return ms < 60_000 ? 'less than a minute' : `${Math.round(ms / 60_000)} min`;
}

/** `kubernetes built  4 min 55 s`. */
export function describeArtifactReady({ artifact, source, durationMs }: EventData['artifact.ready']): string {
  return `${artifact} ${SOURCE_WORDS[source]}  ${formatDuration(durationMs)}`;
}

/** `cp1: write the etcd manifest`; steps of the whole cluster have no machine. */
export function describeStep(step: { readonly machine?: string; readonly title: string }): string {
  return step.machine === undefined ? step.title : `${step.machine}: ${step.title}`;
}

/** `run 20261121T213600Z-demo: 30 repetitions of 6 scenarios, seed 7`. */
export function describeDrillStart({ run, total, scenarios, seed }: EventData['drill.started']): string {
  return `run ${run}: ${count(total, 'repetition')} of ${count(scenarios, 'scenario')}, seed ${seed}`;
}

/** `api-server-kill 2/5, 7 of 30`. */
export function describeDrillProgress(
  drill: Pick<RunningDrill, 'scenario' | 'repetition' | 'repeat' | 'position' | 'total'>,
): string {
  const { scenario, repetition, repeat, position, total } = drill;
  const own = repeat === 1 ? '' : ` ${repetition}/${repeat}`;
  return `${scenario}${own}${total === 1 ? '' : `, ${position} of ${total}`}`;
}

/** `1204 operations, 3 failed; api-write-new has not worked for 1.2 s`. */
export function describeProbes({ operations, failed, silent }: NonNullable<RunningDrill['probes']>): string {
  const outages = silent.map(({ series, sinceMs }) => `${series} has been failing for ${formatDuration(sinceMs)}`);
  return [`${count(operations, 'operation')}, ${failed} failed`, ...outages].join('; ');
}

/** `$ cp1: etcdctl member list  (exit 1, 120 ms)`. */
export function describeCommand({ machine, argv, exitCode, durationMs }: EventData['command.finished']): string {
  const where = machine === undefined ? '' : `${machine}: `;
  const line = shellJoin(argv).replace(/\s+/g, ' ');
  const shown = line.length > 200 ? `${line.slice(0, 197)}...` : line;
  return `$ ${where}${shown}  (exit ${exitCode}, ${formatDuration(durationMs)})`;
}

/** `when`: `while waiting for "w1 is healthy again"`. */
export function describeCause(when: string, { title, found, label, command, does }: StallCause): readonly string[] {
  return [
    `${when}, quorate diagnose found: ${title}`,
    ...found.map((text) => `  ${text}`),
    `  ${label}: ${command}`,
    `    ${does}`,
  ];
}

export function describeStall({ condition, elapsedMs, cause }: EventData['wait.stalled']): string {
  const lines = describeCause(`after ${formatDuration(elapsedMs)} of waiting for "${condition}"`, cause);
  return [...lines, '  the wait goes on; to stop it, press Ctrl-C'].join('\n');
}
