import { createHash } from 'node:crypto';
import { Argument, Option } from 'commander';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import {
  describeReleased,
  type FenceOptions,
  type FenceReport,
  fenceNode,
} from '../../../change/fencing/fence-node.ts';
import { confirmHint } from '../../../change/fencing/switching.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { hasCode, QuorateError } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { runFenceWatch } from '../../operations/fence-watch.ts';
import { parseDuration } from '../../options/duration.ts';
import { nodesNamed } from './scheduling.ts';

interface FenceFlags {
  readonly confirm?: string;
  readonly allowCommand?: string;
  readonly watch?: true;
  readonly after?: number;
  readonly dryRun?: true;
}

const DEFAULT_AFTER_SECONDS = 30;
/** A machine without power cannot recover. This only lets nodes that were lost together show up together. */
const OFF_AFTER_SECONDS = 10;

export const command: CommandDefinition = {
  kind: 'NodeFence',
  description:
    'Gives a dead node the out-of-service taint, frees its leader Leases and deletes its pods, so that they start elsewhere at once, also those of StatefulSets and the only writers of volumes. A pod must not run twice, so it needs evidence that the machine is off: the driver of local machines, a fence device that a watcher has checked, powerOffCommand in cluster.yaml, or the name of the node, typed by you. --yes is no evidence. A node that still answers is refused, unless its disk takes no writes and quorate can switch it off. With --watch it runs until it is stopped, and asks nothing: it switches the machine of an unreachable node off, fences the node, switches the machine on, and unfences the node when it is back (-o json: one document per line).',
  examples: [
    ['quorate node fence worker1', ''],
    ['quorate node fence worker1 --confirm worker1', 'you have seen that it is off'],
    ['quorate node unfence worker1', 'when it has booted again'],
    ['quorate node fence --watch --dry-run', 'report what a watcher would do'],
    ['quorate node fence --watch --after 2m', 'on a host that is always on'],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: [new Argument('[node]', 'its name, as shown by quorate node list')],
  options: [
    new Option('--confirm <node>', 'state that this machine is off; its power is not switched').conflicts('watch'),
    new Option('--allow-command <digest>', 'run powerOffCommand without asking, if it has this digest'),
    new Option('-w, --watch', 'fence and restart every machine that dies or hangs'),
    new Option(
      '--after <duration>',
      `with --watch: how long a node must be unreachable (default: ${DEFAULT_AFTER_SECONDS}s, or ${OFF_AFTER_SECONDS}s if it is off, or no wait if its BMC says so)`,
    ).argParser(parseDuration),
    new Option('--dry-run', 'with --watch: only report'),
  ],
};

/** Asks for what each kind of evidence needs. */
export function fenceQuestion(
  session: Session,
  spec: ClusterSpec,
  node: string,
  flags: FenceFlags,
): FenceOptions['confirm'] {
  return async (evidence, pods, warnings, device) => {
    const moved = `${count(pods.length, 'pod')} will be deleted${pods.length === 0 ? '' : `: ${abbreviateNames(pods)}`}`;
    if (evidence === 'driver' && flags.confirm === undefined)
      return session.confirm(`${node} is off. ${moved}. Fence it?`, { warnings });
    if (device?.isTrusted)
      return session.confirm(`${moved}. Switch ${node} off with ${device.title}, and fence it?`, { warnings });
    if (evidence === 'command') {
      if (flags.allowCommand === undefined && canAsk(session)) {
        const shown = JSON.stringify(spec.powerOffCommand);
        return session.confirm(`${moved}. Run ${shown} on this host to switch ${node} off, and fence it?`, {
          warnings,
        });
      }
      requireAllowedCommand(spec, node, flags);
      return warn(session, warnings);
    }
    const doubt = device ? `no watcher has lately seen ${device.title} report "on" while ${node} was Ready; ` : '';
    const risk = `${doubt}if ${node} still runs, its pods will run twice and can corrupt their data`;
    const claim = device
      ? `you are sure that ${device.title} switches this machine off`
      : 'you have seen that it is off';
    const question = `${moved}. If ${claim}, type ${node}:`;
    await session.confirmName(question, node, flags.confirm, { warnings: [...warnings, risk] }).catch((cause) => {
      if (!hasCode(cause, 'CONFIRMATION_NEEDED')) throw cause;
      const text = `nothing proves that ${node} is off, and --yes does not confirm it: ${risk}`;
      throw new QuorateError('CONFIRMATION_NEEDED', text, { hint: confirmHint(node) });
    });
  };
}

function warn({ ctx }: Session, warnings: readonly string[]): void {
  for (const text of warnings) ctx.emit('warning', { text });
}

function canAsk({ options, io }: Session): boolean {
  return !options.yes && options.output !== 'json' && io.stdin.isTTY === true;
}

/** cluster.yaml may come from a backup or a machine, so its command runs only for someone who has seen it. */
function requireAllowedCommand({ powerOffCommand }: ClusterSpec, target: string, flags: FenceFlags): void {
  if (powerOffCommand === undefined) return;
  const shown = JSON.stringify(powerOffCommand);
  const digest = createHash('sha256').update(shown).digest('hex').slice(0, 32);
  if (flags.allowCommand === digest) return;
  throw new QuorateError(
    'CONFIRMATION_NEEDED',
    `powerOffCommand would run on this host, and is not allowed yet: ${shown}`,
    {
      hint: `if this is your command: quorate node fence ${target} --allow-command ${digest}`,
    },
  );
}

export async function run(
  session: Session,
  { args: [name], options }: Invocation<FenceFlags, [name: string | undefined]>,
): Promise<Result | number> {
  if (options.watch && name === undefined) return watch(session, options);
  if (options.watch || name === undefined)
    throw new QuorateError('USAGE', 'name one node, or pass --watch for all', {
      hint: 'list the nodes: quorate node list',
    });
  if (options.dryRun || options.after !== undefined)
    throw new QuorateError('USAGE', '--dry-run and --after need --watch', {
      hint: 'run: quorate node fence --watch --dry-run',
    });
  const { ctx } = session;
  const spec = await session.spec();
  const fleet = openFleet(ctx, spec);
  const kube = await connectKube(ctx, fleet);
  await nodesNamed(kube, [name]);
  const fencing = { isKnownOff: options.confirm !== undefined, confirm: fenceQuestion(session, spec, name, options) };
  // Without the lock: another run may be waiting for this very machine.
  const report = await changeCluster(ctx, spec, { verb: 'node fence', isMinor: true }, () =>
    fenceNode(ctx, { fleet, kube: async () => kube }, name, fencing),
  );
  return { data: report, text: (theme) => renderFence(report, theme) };
}

async function watch(session: Session, flags: FenceFlags): Promise<number> {
  // It may set the time factor.
  await session.spec();
  await runFenceWatch(session, {
    afterMs: flags.after ?? scaled(DEFAULT_AFTER_SECONDS * 1000),
    offAfterMs: flags.after === undefined ? scaled(OFF_AFTER_SECONDS * 1000) : undefined,
    isDryRun: flags.dryRun === true,
    requireAllowedCommand: (spec) => requireAllowedCommand(spec, '--watch', flags),
  });
  return 0;
}

function renderFence(report: FenceReport, { style, glyphs }: Theme): string {
  const { node } = report;
  return [
    `${style.green(glyphs.ok)} fenced ${node}: ${describeReleased(report)}`,
    `  when it has booted again: ${style.cyan(`quorate node unfence ${node}`)}`,
  ].join('\n');
}
