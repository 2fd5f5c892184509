// The run that is changing a cluster, or that was interrupted, as its lock shows it.

export interface KnownRun {
  /** interrupted: its process is gone, or its lock has expired. */
  readonly state: 'running' | 'interrupted';
  /** `node drain` */
  readonly verb: string;
  /** `quorate node drain w1` */
  readonly command: string;
  /** `root@laptop` */
  readonly who: string;
  /** ISO 8601. */
  readonly startedAt?: string;
  /** The title of its phase. */
  readonly phase?: string;
  /** The machines that it is changing, or has just changed. */
  readonly machines: readonly string[];
  /** It builds, restores, removes or drills the whole cluster. */
  readonly isWhole?: true;
  /** It applies a plan, so machines may differ from cluster.yaml and from each other. */
  readonly hasPlan?: true;
  /** What fails where it is at work. Nothing is advised for that. */
  readonly meanwhile?: readonly string[];
}

export interface UnknownRun {
  readonly state: 'unknown';
  readonly why: string;
}

export type ObservedRun = KnownRun | UnknownRun;

interface HasRun {
  readonly run?: ObservedRun;
}

export const liveRun = ({ run }: HasRun): KnownRun | undefined => (run?.state === 'running' ? run : undefined);

export const interruptedRunOf = ({ run }: HasRun): KnownRun | undefined =>
  run?.state === 'interrupted' ? run : undefined;

/** Ends a sentence about a run that has left marks. */
export function unfinishedWords({ run }: HasRun): string {
  if (run?.state === 'unknown') return `is in progress, or was interrupted (${run.why})`;
  return run?.state === 'running' ? 'is in progress' : 'was interrupted';
}

/** `root@laptop, started 2027-01-05 17:02 UTC` */
export function runOrigin({ who, startedAt }: KnownRun): string {
  return startedAt === undefined ? who : `${who}, started ${startedAt.slice(0, 16).replace('T', ' ')} UTC`;
}

const NAMED_MACHINES = 5;

/** A headline, what the run is doing, and what fails meanwhile. */
export function describeLiveRun(run: KnownRun): readonly string[] {
  const { command, phase, machines, isWhole, meanwhile = [] } = run;
  const rest = machines.length > NAMED_MACHINES ? ` and ${machines.length - NAMED_MACHINES} more` : '';
  const where = isWhole ? 'the whole cluster' : `${machines.slice(0, NAMED_MACHINES).join(', ')}${rest}`;
  return [
    `${command} is in progress (${runOrigin(run)})`,
    ...(phase === undefined ? [] : [`its phase: ${phase}`]),
    ...(where === '' ? [] : [`it is changing ${where}`]),
    ...meanwhile.map((text) => `seen meanwhile: ${text}`),
  ];
}
