import { createHash } from 'node:crypto';
import { Argument, Option } from 'commander';
import { changeCluster } from '../../../change/change-cluster.ts';
import { type FenceOptions, type FenceReport, fenceNode } from '../../../change/machine/fence-node.ts';
import { openFleet } from '../../../change/open-cluster.ts';
import { abbreviateNames } from '../../../cluster/health/condition.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { hasCode, QuorateError } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { nodesNamed } from './scheduling.ts';

interface FenceFlags {
  readonly confirm?: string;
  readonly allowCommand?: string;
}

export const command: CommandDefinition = {
  kind: 'NodeFence',
  description:
    'Gives a dead node the out-of-service taint and deletes its pods, so that they start elsewhere at once, also those of StatefulSets. A pod must not run twice, so it needs evidence that the machine is off: the driver of local machines, powerOffCommand in cluster.yaml, or the name of the node, typed by you. --yes is no evidence. A node that still answers is refused.',
  examples: [
    ['quorate node fence worker1', ''],
    ['quorate node fence worker1 --confirm worker1', 'you have seen that it is off'],
    ['quorate node unfence worker1', 'when it has booted again'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<node>', 'its name, as shown by quorate node list')],
  options: [
    new Option('--confirm <node>', 'state that this machine is off; powerOffCommand is not run'),
    new Option('--allow-command <digest>', 'run powerOffCommand without asking, if it has this digest'),
  ],
};

/** Asks for what each kind of evidence needs. */
export function fenceQuestion(
  session: Session,
  { powerOffCommand }: ClusterSpec,
  node: string,
  flags: FenceFlags,
): FenceOptions['confirm'] {
  return async (evidence, pods, warnings) => {
    const moved = `${count(pods.length, 'pod')} will be deleted${pods.length === 0 ? '' : `: ${abbreviateNames(pods)}`}`;
    if (evidence === 'driver' && flags.confirm === undefined)
      return session.confirm(`${node} is off. ${moved}. Fence it?`, { warnings });
    if (evidence === 'command') {
      const shown = JSON.stringify(powerOffCommand);
      if (isAllowed(session, shown, node, flags)) return warn(session, warnings);
      return session.confirm(`${moved}. Run ${shown} on this host to switch ${node} off, and fence it?`, { warnings });
    }
    const risk = `if ${node} still runs, its pods will run twice and can corrupt their data`;
    const question = `${moved}. If you have seen that it is off, type ${node}:`;
    await session.confirmName(question, node, flags.confirm, { warnings: [...warnings, risk] }).catch((cause) => {
      if (!hasCode(cause, 'CONFIRMATION_NEEDED')) throw cause;
      const text = `nothing proves that ${node} is off, and --yes is no evidence: ${risk}`;
      throw new QuorateError('CONFIRMATION_NEEDED', text, {
        hint: `check its power, then: quorate node fence ${node} --confirm ${node}`,
      });
    });
  };
}

function warn({ ctx }: Session, warnings: readonly string[]): void {
  for (const text of warnings) ctx.emit('warning', { text });
}

/**
 * cluster.yaml may come from a backup or a machine, so its command runs only for someone who has seen it. False: the
 * question will show it.
 */
function isAllowed({ options, io }: Session, shown: string, node: string, flags: FenceFlags): boolean {
  const digest = createHash('sha256').update(shown).digest('hex').slice(0, 32);
  if (flags.allowCommand === digest) return true;
  if (flags.allowCommand === undefined && !options.yes && options.output !== 'json' && io.stdin.isTTY) return false;
  throw new QuorateError(
    'CONFIRMATION_NEEDED',
    `powerOffCommand would run on this host, and is not allowed yet: ${shown}`,
    {
      hint: `if this is your command: quorate node fence ${node} --allow-command ${digest}`,
    },
  );
}

export async function run(
  session: Session,
  { args: [name], options }: Invocation<FenceFlags, [name: string]>,
): Promise<Result> {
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

function renderFence({ node, deleted }: FenceReport, { style, glyphs }: Theme): string {
  return [
    `${style.green(glyphs.ok)} fenced ${node}: ${count(deleted.length, 'pod')} deleted`,
    `  when it has booted again: ${style.cyan(`quorate node unfence ${node}`)}`,
  ].join('\n');
}
