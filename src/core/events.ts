// All events. Everything below cli/ reports progress with them; the terminal, `-o json`, journals and the dashboard
// subscribe. docs/reference/events.md is generated from the comments of EventData.

/** The data of each event, as JSON without secrets. */
export interface EventData {
  /** A run that changes a cluster started, in process `pid`. The first line of its journal. */
  'run.started': { verb: string; cluster: string; file?: string; pid?: number };
  /** The run finished. The last line of its journal. */
  'run.finished': { outcome: Outcome; durationMs: number; error?: ErrorData };
  /** A phase of the plan started, with this many steps. */
  'phase.started': { phase: string; title: string; steps: number };
  /** All steps of a phase finished, or one failed. */
  'phase.finished': { phase: string; outcome: Outcome; durationMs: number };
  /** A step started. Steps on different machines run in parallel. */
  'step.started': { phase: string; step: string; machine?: string; title: string };
  /** A step finished. */
  'step.finished': {
    phase: string;
    step: string;
    machine?: string;
    title: string;
    outcome: Outcome;
    durationMs: number;
    error?: ErrorData;
  };
  /** A command ran on a machine, or on this host if `machine` is absent. argv is redacted, and names a script. */
  'command.finished': {
    machine?: string;
    argv: readonly string[];
    exitCode: number;
    durationMs: number;
    timedOut?: true;
    stderr?: string;
  };
  /** quorate waits for a condition, and its state or its reason changed. */
  'condition.changed': { condition: string; state: ConditionState; detail?: string; elapsedMs: number };
  /** A wait has made no progress, and `cause` is what `quorate diagnose` finds. The wait goes on. */
  'wait.stalled': { condition: string; elapsedMs: number; cause: StallCause };
  /**
   * Work on an artifact. `fraction` is 0..1. `expectedMs` is the estimated total time. `finished` marks the last
   * event, also after a failure.
   */
  'artifact.progress': {
    artifact: string;
    stage: 'cache' | 'bundle' | 'download' | 'build' | 'pack' | 'bake';
    fraction?: number;
    expectedMs?: number;
    elapsedMs: number;
    detail?: string;
    finished?: boolean;
  };
  /** An artifact is in the cache and verified. */
  'artifact.ready': {
    artifact: string;
    source: 'cache' | 'bundle' | 'registry' | 'download' | 'build' | 'pack';
    durationMs: number;
  };
  /** A machine was created, started, stopped, killed or destroyed. */
  'machine.changed': { machine: string; state: string; detail?: string };
  /** Drills started. Their results are stored under the id `run`; `total` counts all repetitions. */
  'drill.started': { run: string; cluster: string; scenarios: number; repeat: number; total: number; seed: number };
  /** A scenario's repetition started: number `repetition` of `repeat`, and number `position` overall. */
  'drill.run.started': {
    scenario: string;
    title: string;
    repetition: number;
    repeat: number;
    position: number;
    total: number;
    seed: number;
  };
  /** A fault is injected or healed on the machines `targets`. */
  'drill.fault': {
    scenario: string;
    repetition: number;
    fault: string;
    title: string;
    targets: readonly string[];
    phase: 'injecting' | 'injected' | 'healing' | 'healed';
  };
  /**
   * Client results, about once a second. `silent` lists series whose last three operations failed, and since when.
   */
  'drill.progress': {
    scenario: string;
    repetition: number;
    operations: number;
    failed: number;
    silent: readonly { series: string; sinceMs: number }[];
  };
  /** A repetition has a verdict. `error` says why it stopped early. */
  'drill.run.finished': {
    scenario: string;
    repetition: number;
    verdict: DrillVerdict;
    durationMs: number;
    error?: ErrorData;
  };
  /** All drills finished. `path` is the directory with histories and reports. */
  'drill.finished': { run: string; verdict: DrillVerdict; durationMs: number; path: string };
  /** A problem that does not stop the run. `isLeftUndone`: the command ends without a part of its work. */
  warning: { text: string; isLeftUndone?: true };
  /** Information for the user. */
  note: { text: string };
}

export type EventCode = keyof EventData;
/** aborted: by Ctrl-C. */
export type Outcome = 'ok' | 'failed' | 'skipped' | 'aborted';
/** unknown: the evidence is insufficient, which does not count as a pass (ADR 0005). */
export type DrillVerdict = 'pass' | 'fail' | 'unknown';
/** running: not met yet. skipped: cannot be checked, or does not apply. */
export type ConditionState = 'running' | 'ok' | 'failed' | 'skipped';

/** A finding of `quorate diagnose`. `label` introduces `command`, and `does` says what that does. */
export interface StallCause {
  title: string;
  found: readonly string[];
  label: string;
  command: string;
  does: string;
}

/** A QuorateError as data. */
export interface ErrorData {
  code: string;
  message: string;
  hint: string;
  family: string;
  data?: Readonly<Record<string, unknown>>;
}

/** `t` is milliseconds since the Unix epoch. */
export type QuorateEvent = {
  [C in EventCode]: { readonly t: number; readonly code: C; readonly data: EventData[C] };
}[EventCode];

export type Emit = <C extends EventCode>(code: C, data: EventData[C]) => void;
/** Called synchronously, so it must be quick. Errors reach the emitter. */
export type Subscriber = (event: QuorateEvent) => void;

/** Delivers each event to every subscriber, in order. */
export class EventBus {
  #subscribers = new Set<Subscriber>();

  readonly emit: Emit = (code, data) => {
    const event = { t: Date.now(), code, data } as QuorateEvent;
    for (const subscriber of this.#subscribers) subscriber(event);
  };

  /** Returns the function that ends the subscription. */
  subscribe(subscriber: Subscriber): () => void {
    this.#subscribers.add(subscriber);
    return () => this.#subscribers.delete(subscriber);
  }
}
