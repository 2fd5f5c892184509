import { Argument, Option } from 'commander';
import { type RebalanceReport, rebalanceReportOf } from '../../../change/applications/rebalance.ts';
import { type Change, type ChangeOptions, changeCluster } from '../../../change/engine/change-cluster.ts';
import { isOperatorHost } from '../../../change/machine/boot.ts';
import { machineNamed, type OpenCluster, openCluster } from '../../../change/open/open-cluster.ts';
import { finishHint } from '../../../change/power/reboot/finish-repair.ts';
import type { RebootResult, RebootSettings } from '../../../change/power/reboot/reboot.ts';
import {
  chooseReboots,
  type RebootChoice,
  type RebootRequest,
  rebootPhases,
} from '../../../change/power/reboot/reboot-machines.ts';
import {
  findHeldServers,
  mayBeRebooting,
  restartHeldNodePhase,
} from '../../../change/power/reboot/restart-held-node.ts';
import { REBOOT_VERB } from '../../../change/records/operator-lock.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { REBOOTS } from '../../../cluster/nodes/reboot-progress.ts';
import { observe } from '../../../cluster/observe/observe.ts';
import { hasReadApi, type Observation, type Observed } from '../../../cluster/observed.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { QuorateError } from '../../../core/errors.ts';
import { count, formatDuration } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { firstLine } from '../../../core/text.ts';
import { type HeldBack, RUNTIME_SCOPES } from '../../../machines/apt/upgrade.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { isOurs } from '../../../spec/owners.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { confirmPlan } from '../../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { rebalanceLines } from '../../screens/rebalance.ts';

export const command: CommandDefinition = {
  kind: 'MachineReboot',
  description:
    'Reboots machines while the cluster keeps serving: control planes one at a time and only if etcd keeps its quorum, then workers as rollingUpdate.maxUnavailable allows. Each is drained, hands over etcd leadership and the virtual IP, and must return healthy with a new boot ID before the run continues. After an interruption, the same command resumes and reboots no machine twice.',
  examples: [
    ['quorate machine reboot', 'all machines'],
    ['quorate machine reboot worker1 worker2', ''],
    ['quorate machine reboot --upgrade-packages --if-required --yes', 'regular patching'],
    ['quorate machine reboot --upgrade-packages --runtime patch', 'also runc and containerd'],
    ['quorate machine reboot worker1 --repair', 'a broken node'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('[machines...]', 'names, as shown by quorate machine list; default: all')],
  options: [
    new Option('--if-required', 'only machines with /run/reboot-required or a newly installed kernel'),
    new Option('--upgrade-packages', "first upgrade the system's packages, except Kubernetes, etcd and the runtime"),
    new Option(
      '--runtime <scope>',
      'in an adopted cluster, also upgrade the container runtime; patch keeps its minor version',
    ).choices(RUNTIME_SCOPES),
    new Option(
      '--repair',
      "for a broken node: discard the state of containerd, the kubelet and the pod network; persistent volumes and etcd's data stay, emptyDir volumes start empty, and other data is set aside",
    ).conflicts(['ifRequired', 'upgradePackages']),
  ],
};

const NO_API = 'the API is unavailable, so no node can be drained; nothing was changed';

export interface RebootReport extends RebalanceReport {
  readonly cluster: string;
  /** `earlier`: an interrupted run had finished the machine. */
  readonly machines: readonly (RebootResult & { readonly earlier?: string })[];
  /** Machines that could not be rebooted. */
  readonly skipped: readonly { readonly name: string; readonly reason: string }[];
  readonly durationMs: number;
}

/** Throws MACHINE_NOT_FOUND, MACHINE_UNFIT, API_UNREACHABLE, the errors of rebootMachine and of changeCluster. */
export function rebootMachines(
  ctx: Context,
  spec: ClusterSpec,
  request: RebootRequest,
  options: ChangeOptions,
): Promise<RebootReport> {
  let isConfirmed = false;
  const confirm: ChangeOptions['confirm'] = async (...asked) => (isConfirmed ? undefined : options.confirm?.(...asked));
  return changeCluster(ctx, spec, { ...options, confirm, verb: REBOOT_VERB }, async ({ apply }) => {
    let cluster = await openCluster(ctx, spec, options);
    for (const name of request.names) machineNamed(cluster.fleet, name);
    const restarted = hasReadApi(cluster.observed) ? undefined : await restartApi(ctx, cluster, request, apply);
    if (restarted !== undefined) {
      // What is left of a repair stops nothing.
      isConfirmed = restarted.results.includes(true);
      cluster = await openCluster(ctx, spec, options);
    }
    const { fleet } = cluster;
    const before = requireRunning(cluster.observed);
    const { machines } = await observe(ctx, fleet, { parts: [], nextBoot: true });
    const observed = { ...before, machines };
    const progress = await REBOOTS.read(await connectKube(ctx, fleet));
    const choices = chooseReboots(fleet.spec, observed, progress, request);
    await refuseOwnHost(ctx, fleet, choices);
    const { report, results } = await apply(cluster, { phases: rebootPhases(choices, progress, request, observed) });
    const reboots = results.flatMap((result) => (result && 'rebooted' in result ? result : []));
    return {
      cluster: spec.name,
      machines: choices.flatMap(({ machine: { name }, action, why }) => {
        if (action === 'skip') return [];
        const untouched = { name, rebooted: false, ...(action === 'done' ? { earlier: why } : {}) };
        const result = reboots.find((one) => one.name === name) ?? untouched;
        // A built cluster does not run on the packages of a runtime.
        return [isOurs(spec, 'runtime') ? { ...result, heldBack: undefined } : result];
      }),
      skipped: choices.flatMap(({ machine: { name }, action, why }) =>
        action === 'skip' ? [{ name, reason: why }] : [],
      ),
      ...rebalanceReportOf(results),
      durationMs: report.durationMs + (restarted?.report.durationMs ?? 0),
    };
  });
}

/** Starts the node of an interrupted repair, which the API may need. Throws API_UNREACHABLE if another is named. */
async function restartApi(
  ctx: Context,
  cluster: OpenCluster,
  { names, repair }: RebootRequest,
  apply: Change['apply'],
) {
  const { fleet, observed } = cluster;
  const held = await findHeldServers(ctx, fleet, observed);
  const machine = repair && names[0] !== undefined ? machineNamed(fleet, names[0]) : undefined;
  const isHeld = held.some(({ name }) => name === machine?.name);
  if (machine !== undefined && (isHeld || mayBeRebooting(fleet, observed, machine)))
    return apply(cluster, { phases: [restartHeldNodePhase(machine, isHeld)], mode: 'recovery' });
  if (held[0] === undefined) return undefined;
  throw new QuorateError('API_UNREACHABLE', NO_API, { hint: finishHint(held[0].name) });
}

async function refuseOwnHost(ctx: Context, fleet: Fleet, choices: readonly RebootChoice[]): Promise<void> {
  if (fleet.provider !== undefined) return;
  const names = choices.filter(({ action }) => action === 'reboot').map(({ machine }) => machine.name);
  const found = await mapLimit(names, 16, (name) => isOperatorHost(ctx, fleet.machine(name)));
  const own = names[found.indexOf(true)];
  if (own === undefined) return;
  const others = names.filter((name) => name !== own);
  const instead = others.length === 0 ? '' : `, or name the others: quorate machine reboot ${others.join(' ')}`;
  throw new QuorateError('MACHINE_UNFIT', `${own} cannot be rebooted from here: quorate itself runs on it`, {
    hint: `run the command on another host${instead}`,
  });
}

/** Also after a run that was interrupted while the only control plane was down. */
function requireRunning(observed: Observation): Observed {
  if (hasReadApi(observed) && observed.kube !== undefined) return observed;
  const isOff = Object.values(observed.machines).some(({ state }) => state === 'stopped');
  throw new QuorateError('API_UNREACHABLE', NO_API, {
    hint: `run: ${isOff ? 'quorate machine start; ' : ''}quorate health --wait; then the same command again`,
  });
}

export async function run(
  session: Session,
  { args: [names], options }: Invocation<RebootSettings, [names: string[]]>,
): Promise<Result> {
  const { ifRequired, upgradePackages, runtime, repair } = options;
  const spec = await session.spec();
  if (runtime && isOurs(spec, 'runtime'))
    throw new QuorateError(
      'USAGE',
      `--runtime is for adopted clusters: the runtime of ${spec.name} is not from packages`,
      {
        hint: 'name its patch release in spec.versions; this lists them: quorate upgrade',
      },
    );
  if (runtime && !upgradePackages)
    throw new QuorateError('USAGE', '--runtime needs --upgrade-packages', { hint: 'add --upgrade-packages' });
  if (repair && names.length !== 1)
    throw new QuorateError('USAGE', '--repair needs the name of one machine', {
      hint: 'find the broken node: quorate diagnose',
    });
  const request = { names, ifRequired, upgradePackages, runtime, repair };
  const report = await rebootMachines(session.ctx, spec, request, { confirm: confirmPlan(session) });
  const exitCode = report.skipped.length === 0 ? 0 : FAMILIES.incomplete;
  return { data: report, text: (theme) => renderReboots(report, theme), exitCode };
}

/** Machines with the same update share a line. */
function heldBackLines({ machines }: RebootReport): readonly string[] {
  const groups = new Map<string, string[]>();
  for (const { name, heldBack = [] } of machines)
    for (const text of heldBack.map(describeHeldBack)) groups.set(text, [...(groups.get(text) ?? []), name]);
  return [...groups].map(([text, names]) => `${names.join(', ')}: ${text}`);
}

function describeHeldBack({ name, reason, version, available }: HeldBack): string {
  if (reason === 'unpackaged') return `${name} belongs to no package, and was not upgraded: replace the file yourself`;
  const why = {
    excluded: 'to install it, add: --runtime patch',
    minor: 'it is another minor version; to install it, add: --runtime latest',
    kubernetes: 'its minor version has to follow that of Kubernetes',
    hold: `it is on hold; to release it: apt-mark unhold ${name}`,
    dependencies: `to see what blocks it: apt-get --simulate install ${name}`,
  }[reason];
  return `${name} ${available} is held back, and ${version} is installed: ${why}`;
}

export function renderReboots(report: RebootReport, theme: Theme): string {
  const { machines, skipped, durationMs } = report;
  const { style, glyphs, waitedMs } = theme;
  const lines = machines.map(({ name, rebooted, repaired, upgraded, earlier }) => {
    const what = rebooted ? 'rebooted' : earlier === undefined ? 'needs no reboot' : `not rebooted again: ${earlier}`;
    const packages = upgraded === undefined ? '' : `, ${count(upgraded, 'package')} upgraded`;
    return `${style.green(glyphs.ok)} ${name}: ${what}${repaired ? ' and repaired' : ''}${packages}`;
  });
  return [
    ...lines,
    ...heldBackLines(report).map((text) => style.yellow(`${glyphs.warning} ${text}`)),
    ...skipped.map(({ name, reason }) => style.yellow(`${glyphs.warning} ${name} was skipped: ${firstLine(reason)}`)),
    ...rebalanceLines(report, theme),
    `  ${style.dim(formatDuration(waitedMs ?? durationMs))}`,
  ].join('\n');
}
