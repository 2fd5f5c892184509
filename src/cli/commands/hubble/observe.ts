import { Argument } from 'commander';
import { openFleet } from '../../../change/open/open-fleet.ts';
import type { Flow } from '../../../cluster/cilium/hubble/flow.ts';
import { type Hubble, openHubble, requireHubble } from '../../../cluster/cilium/hubble/hubble.ts';
import { followFlows, readFlows, type UnreachableNode } from '../../../cluster/cilium/hubble/observe.ts';
import { type FlowPrinter, openPrinter } from '../../../cluster/cilium/hubble/print.ts';
import type { Context } from '../../../core/context.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { ownSequences } from '../../../core/terminal/escape.ts';
import { wantsColour } from '../../../core/terminal/style.ts';
import type { CommandDefinition, Invocation, Session } from '../../command.ts';
import { abortOnSignals } from '../../signals.ts';
import { OBSERVE_FLAGS, type ObserveRequest, readFlags, warnOfUnreachable } from './flags.ts';

export const command: CommandDefinition = {
  kind: 'HubbleObserve',
  description:
    "Shows the connections of all nodes in chronological order, as upstream's hubble prints them. It takes all flags of `hubble observe`; the most useful ones are below. A packet between two nodes is listed once, where it arrived. If a node is unreachable, the others are shown, and the command says which one is missing. quorate's own options go before `hubble`.",
  examples: [
    ['quorate hubble observe --verdict DROPPED --last 50', 'the newest blocked packets'],
    [
      'quorate hubble observe --type policy-verdict --print-policy-names',
      'which policy allowed or denied a connection',
    ],
    ['quorate hubble observe -f --to-pod shop/web', 'who connects to these pods, live'],
    ['quorate hubble observe --since 10m --not --namespace kube-system -o json', 'as JSON, one flow per line'],
  ],
  arguments: [new Argument('[flags...]', 'the flags of hubble observe')],
  options: OBSERVE_FLAGS,
  isPassThrough: true,
  isInteractive: true,
};

export async function run(session: Session, { args: [words] }: Invocation<object, [words: string[]]>): Promise<number> {
  const { options, spec } = session;
  const asked = readFlags(options.output === 'json' ? [...words, '--output=json'] : words);
  const cluster = await spec();
  requireHubble(cluster);
  using stop = abortOnSignals();
  const ctx: Context = { ...session.ctx, signal: AbortSignal.any([session.ctx.signal, stop.signal]) };
  try {
    const hubble = openHubble(ctx, openFleet(ctx, cluster));
    return await (asked.isFollowing ? follow : list)(ctx, hubble, asked, outputOf(session, asked, ctx, hubble));
  } catch (error) {
    if (stop.signal.aborted) return FAMILIES.aborted;
    throw error;
  }
}

type Output = Pick<FlowPrinter, 'print' | 'end' | 'done'>;

/** JSON is printed unchanged. */
function outputOf(
  { io, options }: Session,
  { isJson, printing }: ObserveRequest,
  ctx: Context,
  hubble: Hubble,
): Output {
  if (isJson) {
    const print = (flows: readonly Flow[]) => io.stdout.write(flows.map(({ line }) => `${line}\n`).join(''));
    return { print, end: () => {}, done: Promise.resolve() };
  }
  const { isTTY = false } = io.stdout;
  const colour = wantsColour({ isTTY, env: io.env, flag: options.color }) ? ['--color=always'] : [];
  return openPrinter(ctx, hubble, [...colour, ...printing], (chunk) => io.stdout.write(ownColours(chunk.toString())));
}

async function list(ctx: Context, hubble: Hubble, asked: ObserveRequest, output: Output): Promise<number> {
  const { flows, silent } = await readFlows(ctx, hubble, asked);
  if (flows.length > 0) output.print(flows);
  output.end();
  await output.done;
  warnOfUnreachable(ctx, silent);
  if (flows.length === 0) ctx.emit('note', { text: 'no recorded flow matches' });
  return silent.length === 0 ? 0 : FAMILIES.incomplete;
}

async function follow(ctx: Context, hubble: Hubble, asked: ObserveRequest, output: Output): Promise<number> {
  let before: readonly UnreachableNode[] = [];
  const onUnreachable = (silent: readonly UnreachableNode[]) => {
    const isIn = (nodes: readonly UnreachableNode[]) => (one: UnreachableNode) =>
      nodes.some(({ node }) => node === one.node);
    warnOfUnreachable(
      ctx,
      silent.filter((one) => !isIn(before)(one)),
    );
    const back = before.filter((one) => !isIn(silent)(one)).map(({ node }) => node);
    if (back.length > 0) ctx.emit('warning', { text: `receiving flows again from ${back.join(', ')}` });
    before = silent;
  };
  const failed = output.done.then(() => new Promise<never>(() => {}));
  await Promise.race([followFlows(ctx, hubble, asked, { onFlows: output.print, onUnreachable }), failed]);
  return FAMILIES.aborted;
}

/** Hubble colours its lines itself. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: a colour begins with ESC
const ownColours = (text: string): string => text.replace(/\u001b\[[\d;]*m/g, ownSequences);
