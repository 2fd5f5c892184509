// The flags of upstream's `hubble observe`. quorate passes them on, and interprets those that span nodes.
import { Option } from 'commander';
import type { UnreachableNode } from '../../../cluster/cilium/hubble/observe.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';

const WHICH = 'Which flows:';
const FILTERS = 'Filters (repeated filters of one kind are combined with OR):';
const OUTPUT = 'Output:';

const VERDICTS = ['FORWARDED', 'DROPPED', 'AUDIT', 'REDIRECTED', 'ERROR', 'TRACED', 'TRANSLATED'];

function group(heading: string, ...options: readonly (readonly [flags: string, text: string, choices?: string[]])[]) {
  return options.map(([flags, text, choices]) => {
    const option = new Option(flags, text).helpGroup(heading);
    return choices === undefined ? option : option.choices(choices);
  });
}

/** For the help and for completion. The other flags of upstream work too. */
export const OBSERVE_FLAGS: readonly Option[] = [
  ...group(
    WHICH,
    ['--last <count>', 'the newest flows across all nodes (default: 20)'],
    ['--first <count>', 'the oldest flows that are still recorded'],
    ['--all', 'all recorded flows'],
    ['--since <time>', 'flows since this time: 30s, 5m, 1h, 2026-01-31T12:00:00Z'],
    ['--until <time>', 'flows until this time'],
    ['-f, --follow', 'keep showing new flows until Ctrl-C'],
  ),
  ...group(
    FILTERS,
    ['--verdict <verdict>', 'flows with this verdict', VERDICTS],
    ['-n, --namespace <name>', 'from or to pods of this namespace'],
    ['--pod <namespace/name>', 'from or to pods with this name prefix'],
    ['--from-pod <namespace/name>', 'from pods with this name prefix'],
    ['--to-pod <namespace/name>', 'to pods with this name prefix'],
    ['--service <namespace/name>', 'from or to a Service'],
    ['-l, --label <key=value>', 'from or to pods with this label'],
    ['--ip <address>', 'from or to an address or a CIDR'],
    ['--fqdn <name>', 'from or to a DNS name, such as "*.example.com"'],
    ['--port <number>', 'from or to this port'],
    ['--protocol <name>', 'tcp, udp, icmp, dns, http'],
    ['-t, --type <type>', 'kind of event', ['drop', 'policy-verdict', 'trace', 'l7', 'capture', 'trace-sock']],
    ['--drop-reason-desc <reason>', 'why it was dropped, such as POLICY_DENIED'],
    ['--node-name <name>', 'seen on this node'],
    ['--not', 'negate the next filter'],
  ),
  ...group(
    OUTPUT,
    ['-o, --output <form>', 'output format (default: compact)', ['compact', 'dict', 'table', 'json', 'jsonpb']],
    ['--print-node-name', 'with the node that saw the packet'],
    ['--print-policy-names', 'with the policies that allowed or denied it; needs --type policy-verdict'],
    ['--time-format <name>', 'timestamp format, such as RFC3339Milli'],
    ['--numeric', 'with addresses instead of names'],
  ),
];

/** Output flags go to the hubble process that prints; all other flags go to the processes that read. */
const PRINTING = [
  'output',
  'print-node-name',
  'print-policy-names',
  'time-format',
  'ip-translation',
  'numeric',
  'color',
];
/** Connection flags, which are refused: quorate manages the connection. */
const CONNECTING = /^(server|tls.*|timeout|port-forward.*|kube.*|basic-auth-.*|config|input-file)$/;

export interface ObserveRequest {
  readonly isFollowing: boolean;
  readonly isJson: boolean;
  readonly limit?: { readonly end: 'first' | 'last'; readonly flows: number };
  readonly filters: readonly string[];
  readonly printing: readonly string[];
}

/** Upstream's own default (hubble/pkg/defaults). */
const DEFAULT_LAST = 20;

/** Throws USAGE for what cannot work here. Filters are checked by upstream. */
export function readFlags([first, ...others]: readonly string[]): ObserveRequest {
  if (first !== undefined && /^(agent|debug)-events$/.test(first)) {
    throw new QuorateError('USAGE', `${first} can only be read on a single node`, {
      hint: `run: quorate kubectl -n kube-system exec ds/cilium -c cilium-agent -- hubble observe ${first}`,
    });
  }
  const flags = parseFlags(first === undefined || first === 'flows' || first === '--' ? others : [first, ...others]);
  const given = (name: string) => flags.findLast((flag) => flag.name === name)?.value;
  const isSet = (name: string) => (given(name) ?? 'false') !== 'false';
  const connecting = flags.find(({ name }) => CONNECTING.test(name));
  if (connecting !== undefined) {
    throw new QuorateError('USAGE', `--${connecting.name}: not supported, because quorate manages the connection`, {
      hint: 'name another cluster before the command: quorate -f FILE hubble observe',
    });
  }
  const isFollowing = isSet('follow');
  const output = given('output') ?? 'compact';
  if (isFollowing && output.startsWith('tab'))
    throw new QuorateError('USAGE', '-o table needs all flows at once, and --follow never ends', {
      hint: 'remove --follow, or choose another output format',
    });
  const limit = limitOf(given, isFollowing || ['since', 'until', 'all'].some((name) => given(name) !== undefined));
  const isOurs = ({ name }: Flag) => ['follow', 'last', 'first', 'output'].includes(name);
  return {
    isFollowing,
    isJson: /^json(pb)?$/i.test(output),
    ...(limit === undefined ? {} : { limit }),
    filters: flags.filter((flag) => !isOurs(flag) && !PRINTING.includes(flag.name)).flatMap(({ words: own }) => own),
    printing: flags.filter(({ name }) => PRINTING.includes(name)).flatMap(({ words: own }) => own),
  };
}

function limitOf(given: (name: string) => string | undefined, isUnlimited: boolean): ObserveRequest['limit'] {
  for (const end of ['last', 'first'] as const) {
    const value = given(end);
    if (value === undefined) continue;
    if (!/^[1-9]\d*$/.test(value)) throw new QuorateError('USAGE', `--${end} ${value}: not a number of flows`);
    return { end, flows: Number(value) };
  }
  return isUnlimited ? undefined : { end: 'last', flows: DEFAULT_LAST };
}

interface Flag {
  readonly name: string;
  /** `true` for a flag without a value. */
  readonly value: string;
  /** As typed. */
  readonly words: readonly string[];
}

const LONG: Readonly<Record<string, string>> = { f: 'follow', o: 'output' };
/** Short flags without a value, which can share a dash with others: `-fo json`. */
const SWITCHES = /^-([fA46sD])(.+)$/;

/**
 * As upstream's parser: `--name value`, `--name=value`, `-o json`, `-ojson`. Only flags can follow `observe`, so a word
 * without a dash is a value.
 */
function parseFlags([word, ...rest]: readonly string[]): readonly Flag[] {
  if (word === undefined) return [];
  const [, own, others] = SWITCHES.exec(word) ?? [];
  if (own !== undefined) return [{ ...flagOf(`-${own}`), value: 'true' }, ...parseFlags([`-${others}`, ...rest])];
  const [next] = rest;
  const flag = flagOf(word);
  if (flag.value !== undefined) return [{ ...flag, value: flag.value }, ...parseFlags(rest)];
  if (next === undefined || next.startsWith('-')) return [{ ...flag, value: 'true' }, ...parseFlags(rest)];
  return [{ ...flag, value: next, words: [word, next] }, ...parseFlags(rest.slice(1))];
}

function flagOf(word: string): Omit<Flag, 'value'> & { readonly value: string | undefined } {
  const [, dashes = '', name = word, value] =
    /^(--)([^=]+)(?:=(.*))?$/s.exec(word) ?? /^(-)([^-])(?:=?(.+))?$/s.exec(word) ?? [];
  return { name: dashes === '-' ? (LONG[name] ?? name) : name, value, words: [word] };
}

/** One line for each reason. */
export function warnOfUnreachable(ctx: Context, unreachable: readonly UnreachableNode[]): void {
  for (const reason of new Set(unreachable.map((one) => one.reason))) {
    const nodes = unreachable.filter((one) => one.reason === reason).map(({ node }) => node);
    ctx.emit('warning', { text: `flows are missing from ${nodes.join(', ')}: ${reason}` });
  }
}
