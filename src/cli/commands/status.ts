import { Option } from 'commander';
import { assessBeside, TOO_LARGE } from '../../assess/summary.ts';
import { uncopiedKey } from '../../backup/uncopied-key.ts';
import { type DriverOptions, openFleet } from '../../change/open/open-fleet.ts';
import { refuseForeignCluster } from '../../cluster/machines/foreign.ts';
import { type EarlyFact, readEarlyFacts } from '../../cluster/observe/early-facts.ts';
import { beginInspection, type RunningInspection } from '../../cluster/observe/inspect-cluster.ts';
import { watchLateMachines } from '../../cluster/observe/late-machines.ts';
import type { InspectionProgress } from '../../cluster/observe/progress.ts';
import { readAhead } from '../../cluster/observe/read-ahead.ts';
import { type StatusFacts, statusFacts, statusReport } from '../../cluster/status/status.ts';
import type { Context } from '../../core/context.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { isPresent } from '../../core/reading.ts';
import { sharing } from '../../core/sharing.ts';
import { sleep } from '../../core/time/wait.ts';
import { judgedStatus } from '../../diagnosis/cluster-status.ts';
import { gatherQuickly } from '../../diagnosis/gather/gather.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { type PartialReading, renderPartialReading, renderUnread, untilTimeout } from '../operations/until-timeout.ts';
import { type ClusterStatus, renderObserved, renderStatus, renderVerdict } from '../screens/status.ts';
import { renderEarlyFact, renderLateMachines } from '../screens/status-so-far.ts';
import { abortOnSignals } from '../signals.ts';

interface StatusFlags {
  readonly watch?: true;
}

export const command: CommandDefinition = {
  kind: 'Status',
  description:
    'Shows how many more failures the cluster survives, how many single failures would take a workload down, what is nearest to its limit, and the fix when something has failed. It also shows etcd members and their leader, API servers, the virtual IP, leases, nodes, certificates, backups, and warnings. In a terminal each part appears when it is known, and the verdict comes last. It changes nothing, works while machines are down, and exits with 0 also for a broken cluster: scripts use quorate health. After --timeout it shows what it has read, and exits with 12. With --watch it refreshes in place until q or Ctrl-C; without a terminal it prints the status after each change (-o json: one document per line).',
  examples: [
    ['quorate status', ''],
    ['quorate status --watch', 'while you break something'],
    ['quorate status -o json', 'as JSON, for a script'],
  ],
  takes: ['cluster', 'timeout'],
  options: [new Option('-w, --watch', 'keep showing what changes').conflicts('timeout')],
  isInteractive: ({ watch }: StatusFlags) => watch === true,
};

/** Beyond these, listing all pods would slow the command down. */
const ASSESSED_MACHINES = 100;
const ASSESSMENT_LIMITS = { objects: 5_000, extraMs: 1_000 };

/** Where the machines share the CPU of this host, readEarlyFacts has it to itself for this long. */
const HEAD_START_MS = 500;

/** Print the parts of the status in a terminal, as soon as each is known. They are called in this order, or skipped. */
interface EarlyParts {
  fact(fact: EarlyFact): void;
  /** Only if some machines do not answer. */
  lateMachines(report: StatusFacts): void;
  /** All but the results of probes. Skipped without a quorum, because etcd's members are then read last. */
  observed(report: StatusFacts & Pick<ClusterStatus, 'backupKey'>): void;
}

interface StatusOptions extends DriverOptions {
  readonly early?: EarlyParts;
  /** Gets what has been read, as it arrives. */
  readonly progress?: InspectionProgress;
}

/** Observes the whole cluster, and changes nothing. */
export function status(ctx: Context, spec: ClusterSpec, options: StatusOptions = {}): Promise<ClusterStatus> {
  return sharing(ctx, (own) => readStatus(own, spec, options));
}

async function readStatus(ctx: Context, spec: ClusterSpec, options: StatusOptions): Promise<ClusterStatus> {
  const fleet = openFleet(ctx, spec, options);
  const started = inspectWithEarlyOutput(ctx, fleet, options);
  const inspecting = started.then(({ inspected }) => inspected);
  const [assessment, gathered] = await Promise.all([
    spec.machines.length > ASSESSED_MACHINES ? TOO_LARGE : assessBeside(ctx, fleet, inspecting, ASSESSMENT_LIMITS),
    started.then((inspection) => gatherQuickly(ctx, fleet, inspection)),
    inspecting,
  ]);
  const key = await uncopiedKey(spec, gathered.observed);
  return { ...judgedStatus(spec, gathered), assessment, ...(key && { backupKey: key }) };
}

/** Returns when the probes start. Throws ABORTED, FOREIGN_MACHINE. */
async function inspectWithEarlyOutput(
  ctx: Context,
  fleet: Fleet,
  { early, progress }: StatusOptions,
): Promise<RunningInspection> {
  const { spec } = fleet;
  const ahead = readAhead(ctx, fleet);
  const stop = new AbortController();
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, stop.signal]) };
  const earlyReads = early && readEarlyFacts(own, fleet, ahead, (fact) => stop.signal.aborted || early.fact(fact));
  if (earlyReads && fleet.provider) await Promise.race([earlyReads, sleep(HEAD_START_MS, ctx)]);
  const onMachine = early && watchLateMachines(own, fleet, (first) => early.lateMachines(statusFacts(spec, first)));
  const inspection = await beginInspection(ctx, fleet, { ahead, onMachine, progress });
  stop.abort();
  refuseForeignCluster(spec, inspection.observed);
  if (isPresent(inspection.observed.etcd) && !ctx.signal.aborted)
    early?.observed(statusFacts(spec, inspection.observed));
  return inspection;
}

export async function run(session: Session, { options }: Invocation<StatusFlags>): Promise<Result | number> {
  if (options.watch) return watch(session);
  const isWatched = session.io.stdout.isTTY && session.options.output !== 'json';
  const spec = await session.spec({ warnIfLab: true });
  let render = renderStatus;
  const write = (text: string) => void (text && session.io.stdout.write(`${text}\n`));
  const early: EarlyParts = {
    fact: (fact) => write(renderEarlyFact(fact, session.theme)),
    lateMachines: (report) => write(renderLateMachines(report, session.theme)),
    observed: (report) => {
      write(renderObserved(report, session.theme));
      render = renderVerdict;
    },
  };
  const whole = async (progress?: InspectionProgress): Promise<Result> => {
    const report = await status(session.ctx, spec, { progress, ...(isWatched && { early }) });
    return { data: report, text: (theme) => render(report, theme) };
  };
  return untilTimeout(session, spec, whole, (reading) => partialStatus(spec, reading, render));
}

function partialStatus(spec: ClusterSpec, reading: PartialReading, render: typeof renderStatus): Result {
  const { cluster, observed, unread } = reading;
  const exitCode = FAMILIES.incomplete;
  if (observed === undefined)
    return { data: { cluster, unread }, text: (theme) => renderPartialReading(reading, theme), exitCode };
  const report = statusReport(spec, observed);
  return {
    data: { ...report, unread },
    text: (theme) => `${render(report, theme)}\n\n${renderUnread(reading, theme)}`,
    exitCode,
  };
}

async function watch(session: Session): Promise<number> {
  using stop = abortOnSignals();
  try {
    const { watchUntilFirstSample } = await import('../waits/first-sample.ts');
    const { showLiveStatus } = await import('../watch.ts');
    const source = await watchUntilFirstSample(session, stop.signal);
    await showLiveStatus(session, source, stop.signal, renderStatus);
    source.close();
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  }
  return 0;
}
