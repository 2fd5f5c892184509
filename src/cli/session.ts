// What a command works with: events, the terminal, questions, and the cluster that it is about.

import { createJournal } from '../change/records/journal.ts';
import type { Context } from '../core/context.ts';
import { DeadlineError } from '../core/errors.ts';
import { EventBus } from '../core/events.ts';
import { abortReadsWith } from '../core/files/user-file.ts';
import { proxyPasswords } from '../core/network/proxy.ts';
import { Redactor } from '../core/secrets/redact.ts';
import { makeTheme, type Theme } from '../core/terminal/theme.ts';
import { shellJoin } from '../core/text.ts';
import { defaultTimeFactor } from '../core/time/time-factor.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type ConfirmationPrompt, confirm, confirmName, type PromptContext, showPrompt } from './confirm.ts';
import type { Io } from './io.ts';
import type { GlobalOptions } from './options/global-options.ts';
import { makeRenderer } from './render/renderer.ts';
import { handleSignals, leaveSignalsToChild, withDefaultSignals } from './signals.ts';
import { type InProgress, watchInProgress } from './waits/in-progress.ts';
import { type FindCause, type StalledWaits, watchStalledWaits } from './waits/stalled-waits.ts';
import { watchTimeouts } from './waits/timeout-hint.ts';

export interface Session {
  readonly ctx: Context;
  readonly io: Io;
  readonly options: GlobalOptions;
  /** For standard output. */
  readonly theme: Theme;
  /**
   * The cluster of -f, --cluster, ./cluster.yaml, or the demo, with `single` on one machine. Throws SPEC_NOT_FOUND,
   * SPEC_INVALID, USAGE.
   */
  spec(settings?: SpecSettings): Promise<ClusterSpec>;
  /** Asks before a change, unless --yes was given. Throws CONFIRMATION_NEEDED, ABORTED. */
  confirm(question: string, briefing?: ConfirmationPrompt): Promise<void>;
  /** Asks for a name before data is destroyed; `given` is the value of --confirm. Throws like confirm. */
  confirmName(question: string, name: string, given?: string, briefing?: ConfirmationPrompt): Promise<void>;
  /** Writes text to standard error, above the progress. */
  show(text: (theme: Theme) => string): void;
  /** What the diagnosis finds for waits whose condition is not met. */
  readonly stalls: Pick<StalledWaits, 'latest' | 'settled'>;
}

interface SpecSettings {
  readonly showWarnings?: boolean;
  /** The command applies new settings, so it refuses misread values. Default: showWarnings. */
  readonly isStrict?: boolean;
  /** For commands that compare the cluster with what quorate builds. Default: showWarnings. */
  readonly warnIfLab?: boolean;
  readonly single?: boolean;
  /** The command contacts no machine, or needs none of the values that cluster.yaml leaves to the cluster. */
  readonly isOffline?: boolean;
}

export interface OpenSession {
  readonly session: Session;
  /** Ends progress, journal and signal handling. Safe to call twice. */
  close(): Promise<void>;
  /** All warnings so far, for the document of -o json, which shows no events. */
  warnings(): readonly string[];
  /** The warnings about work that the command has left undone. */
  leftUndone(): readonly string[];
  /** The journal of the run, if there is one. */
  logFile(): string | undefined;
  /** Since the process started, without the time that questions were open. */
  waitedMs(): number | undefined;
  /** Warns of machines on which commands timed out. `argv` is the command line without the program. */
  warnOfTimeouts(argv: readonly string[]): void;
}

/**
 * `isInteractive`: the command hands the terminal to another program, which gets Ctrl-C. `diagnosesWaits`: see
 * waits/stalled-waits.ts.
 */
export function openSession(
  io: Io,
  options: GlobalOptions,
  isInteractive: boolean,
  diagnosesWaits = false,
): OpenSession {
  const bus = new EventBus();
  const controller = new AbortController();
  abortReadsWith(controller.signal);
  const redactor = new Redactor();
  for (const password of proxyPasswords(io.env)) redactor.add(password);
  const renderer = makeRenderer(io, options);
  const journal = createJournal(redactor);
  const inProgress = watchInProgress();
  const timeouts = watchTimeouts(controller.signal);
  for (const { onEvent } of [renderer, journal, inProgress, timeouts]) bus.subscribe(onEvent);
  const warnings = collectWarnings(bus, redactor);
  const { timeoutMs } = options;
  const end = (ms: number) => controller.abort(new DeadlineError(inProgress.describe(ms)));
  const deadline = timeoutMs === undefined ? undefined : setTimeout(end, timeoutMs, timeoutMs).unref();
  const removeSignals = isInteractive
    ? leaveSignalsToChild()
    : handleSignals({
        abort: (reason) => controller.abort(reason),
        say: (text) => renderer.print(text),
        restore: () => renderer.close(),
      });
  const show: Session['show'] = (text) => renderer.print(text(themeOf(io, 'stderr', options)));
  const warn = (text: string) => bus.emit('warning', { text });
  const { ask, waitedMs } = stopwatch(io, () => renderer.pause());
  const ctx: Context = { emit: bus.emit, signal: controller.signal, redactor };
  let spec: ClusterSpec | undefined;
  const stalls = watchStalledWaits(
    ctx,
    diagnosisOf(() => spec, inProgress),
  );
  const session: Session = {
    ctx: diagnosesWaits ? { ...ctx, watchWait: stalls.watchWait } : ctx,
    io,
    options,
    theme: themeOf(io, 'stdout', options),
    spec: async (settings) => {
      spec = await readSpec(session, settings);
      return spec;
    },
    stalls,
    ...questions(io, options, controller.signal, { show, warn, ask }),
    show,
  };
  let closing: Promise<void> | undefined;
  const close = async () => {
    clearTimeout(deadline);
    stalls.close();
    removeSignals();
    abortReadsWith(undefined);
    renderer.close();
    await journal.close();
  };
  return {
    session,
    close: () => {
      closing ??= close();
      return closing;
    },
    ...warnings,
    logFile: journal.location,
    waitedMs,
    warnOfTimeouts: (argv) => {
      const text = timeouts.warning(argv, io.env);
      if (text !== undefined) warn(text);
    },
  };
}

function collectWarnings(bus: EventBus, redactor: Redactor): Pick<OpenSession, 'warnings' | 'leftUndone'> {
  const warnings = new Set<string>();
  const leftUndone = new Set<string>();
  bus.subscribe(({ code, data }) => {
    if (code !== 'warning') return;
    warnings.add(redactor.redact(data.text));
    if (data.isLeftUndone) leftUndone.add(redactor.redact(data.text));
  });
  return { warnings: () => [...warnings], leftUndone: () => [...leftUndone] };
}

/** Loaded on first use, because few waits stall. */
function diagnosisOf(cluster: () => ClusterSpec | undefined, { machines, isRun }: InProgress): FindCause {
  return async (ctx) => {
    const spec = cluster();
    if (spec === undefined) return undefined;
    const [{ diagnose }, { causeOfStall }] = await Promise.all([
      import('../diagnosis/diagnose.ts'),
      import('./waits/stall-cause.ts'),
    ]);
    return causeOfStall(await diagnose(ctx, spec, { isOfRun: isRun() }), machines());
  };
}

/** The time that the user takes to answer does not count as waiting. */
function stopwatch({ startedMs }: Io, pause: () => void) {
  let askedMs = 0;
  const ask = async (question: () => Promise<void>): Promise<void> => {
    pause();
    const startMs = Date.now();
    await question();
    askedMs += Date.now() - startMs;
  };
  return { ask, waitedMs: () => startedMs && Date.now() - startedMs - askedMs };
}

/** Commands never read --yes themselves, so skipping a question cannot skip its warning. */
function questions(
  io: Io,
  { yes, output }: GlobalOptions,
  signal: AbortSignal,
  { ask, ...audience }: Omit<PromptContext, 'isAsked'> & { ask(question: () => Promise<void>): Promise<void> },
): Pick<Session, 'confirm' | 'confirmName'> {
  const asking = { isUnattended: output === 'json', signal };
  return {
    confirm: (question, briefing) => {
      const text = showPrompt({ ...audience, isAsked: !yes && !asking.isUnattended }, question, briefing);
      return ask(() => confirm(io, text, { ...asking, yes }));
    },
    // Show the details with --confirm too: the log must show what was destroyed.
    confirmName: (question, name, given, briefing) => {
      const text = showPrompt({ ...audience, isAsked: !asking.isUnattended }, question, briefing);
      return ask(() => confirmName(io, text, name, { ...asking, ...(given === undefined ? {} : { given }) }));
    },
  };
}

export async function readSpec(
  { ctx, options }: Pick<Session, 'ctx' | 'options'>,
  { showWarnings, isStrict = showWarnings, warnIfLab = showWarnings, single = false, isOffline }: SpecSettings = {},
): Promise<ClusterSpec> {
  const { findSpec } = await import('./options/cluster-file.ts');
  const { spec, warnings } = await withDefaultSignals(() =>
    findSpec({ ...options, single, misread: isStrict ? 'refuse' : 'allow' }),
  );
  defaultTimeFactor(spec.timeFactor);
  const { http: HTTP_PROXY, https: HTTPS_PROXY } = spec.proxy ?? {};
  for (const password of proxyPasswords({ HTTP_PROXY, HTTPS_PROXY })) ctx.redactor.add(password);
  for (const { path, message, fix } of showWarnings ? warnings : [])
    ctx.emit('warning', { text: `${message.startsWith(path) ? '' : `${path}: `}${message}; fix: ${fix}` });
  if (!showWarnings && warnings.some(({ code }) => code === 'SPEC_INVALID')) {
    const validate = shellJoin(['quorate', 'validate', ...(options.file === undefined ? [] : [options.file])]);
    ctx.emit('warning', { text: `quorate up refuses values of this cluster file; to see the fixes: ${validate}` });
  }
  if (warnIfLab && options.cluster && (await (await import('../lab/record-path.ts')).isLab(spec.name))) {
    const text = `${spec.name} is a lab built with kubeadm, so this command may report faults that it does not have; use: quorate lab check`;
    ctx.emit('warning', { text });
  }
  if (spec.omitted === undefined) return spec;
  const { withClusterValues } = await import('../change/open/defaults/stored-values.ts');
  return withClusterValues(ctx, spec, { isOffline });
}

function themeOf(io: Io, stream: 'stdout' | 'stderr', options: GlobalOptions): Theme {
  const { isTTY = false, columns } = io[stream];
  return makeTheme({ isTTY, env: io.env, flag: options.color, columns });
}
