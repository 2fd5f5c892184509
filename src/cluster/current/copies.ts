// Reads a node's copies of the cluster's state with one command: Service rules, DNS records and resolvers.
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import type { Machine } from '../../machines/machine.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import useServices from '../network/use-services.pl';
import { type ProxyRules, parseIptables, parseIpvs, parseNftables } from './proxy-rules.ts';
import readCopiesScript from './read-copies.sh';
import type { DnsPod } from './wanted.ts';

export const COPIES_SCRIPT: string = renderScript(readCopiesScript, { USE_SERVICES: useServices });

export interface CopyRequest {
  /** `ADDRESS/PORT` of kube-proxy's health server. Absent where it does not run. */
  readonly livez?: string;
  /** `ip` and `ip6`, if the rules are compared. */
  readonly families: readonly string[];
  readonly names: readonly string[];
  readonly dnsPods: readonly DnsPod[];
  /** Also look for the cause of a difference. */
  readonly isThorough?: boolean;
}

export interface Copies {
  readonly request: CopyRequest;
  /** By family, unless they could not be read. */
  readonly rules: Readonly<Record<string, { readonly mode: string; readonly backends: ProxyRules }>>;
  /** hangs: its health endpoint accepts a connection and does not respond. overdue: it reports an overdue sync. */
  readonly proxy?: 'hangs' | 'overdue' | 'disconnected';
  /** By pod UID, for each of `names`: its addresses, or what happened instead (use-services.pl). */
  readonly records: Readonly<Record<string, readonly string[]>>;
  /** By pod UID. */
  readonly resolvers: Readonly<Record<string, readonly string[]>>;
  /** The file that the kubelet copies into new CoreDNS pods. */
  readonly machineResolvers?: { readonly path: string; readonly servers: readonly string[] };
  /** Process ID of MetalLB's speaker. Only a thorough read has it. */
  readonly speaker?: string;
  /** What could not be read, and why. */
  readonly errors: readonly string[];
}

/** Throws only ABORTED. */
export async function readCopies(ctx: Context, machine: Machine, request: CopyRequest): Promise<Copies> {
  const { livez = '', families, names, dnsPods, isThorough } = request;
  const settings = [livez, families.join(' '), isThorough ? 'thorough' : 'quick', names.join(' ')];
  const args = [...settings, ...dnsPods.map((pod) => `${pod.uid}=${pod.address}`)];
  try {
    const options = { timeoutMs: 20_000, allowFailure: true };
    const { stdout, stderr } = await runScript(ctx, machine, COPIES_SCRIPT, args, options);
    return parseCopies(request, stdout, stderr);
  } catch (error) {
    if (hasCode(error, 'ABORTED')) throw error;
    return parseCopies(request, '', messageOf(error));
  }
}

interface Section {
  readonly kind: string;
  readonly words: readonly string[];
  /** What follows a tab in the heading. */
  readonly fields: readonly string[];
  readonly body: string;
}

/** The output of read-copies.sh. */
export function parseCopies(request: CopyRequest, stdout: string, stderr = ''): Copies {
  const sections = stdout.split(/^@/m).map((text): Section => {
    const [heading = ''] = text.split('\n', 1);
    const [label = '', ...fields] = heading.split('\t');
    const [kind = '', ...words] = label.split(' ');
    return { kind, words, fields, body: text.slice(heading.length + 1).trim() };
  });
  const of = (kind: string) => sections.filter((section) => section.kind === kind);
  if (of('end').length === 0)
    return { request, rules: {}, records: {}, resolvers: {}, errors: [firstLine(stderr) || 'no output'] };
  const rules = request.families.map((family) => [family, rulesOf(sections, family)] as const);
  const { names, dnsPods } = request;
  const results = of('records')[0]?.fields ?? [];
  const records = Object.fromEntries(
    dnsPods.map(({ uid }, index) => [uid, results.slice(index * names.length, (index + 1) * names.length)]),
  );
  const serversIn = ({ body }: Section) => body.split('\n').filter(Boolean);
  const resolvers = Object.fromEntries(of('resolvers').map((section) => [section.words[0] ?? '', serversIn(section)]));
  const machine = of('resolvers').find(({ words }) => words[0] === 'machine');
  return {
    request,
    rules: Object.fromEntries(rules.flatMap(([family, read]) => (typeof read === 'string' ? [] : [[family, read]]))),
    proxy: proxyState(of('livez')[0]?.body, of('connections')[0]?.body),
    records,
    resolvers,
    machineResolvers: machine && { path: machine.words[1] ?? '', servers: serversIn(machine) },
    speaker: /^\d+/.exec(of('speaker')[0]?.body ?? '')?.[0],
    errors: [
      ...rules.flatMap(([, read]) => (typeof read === 'string' ? `kube-proxy's rules: ${read}` : [])),
      ...(of('livez')[0]?.body === NOT_FOUND ? ["kube-proxy's health: bash is not installed"] : []),
      ...(results.length < names.length * dnsPods.length ? [`CoreDNS's records: ${firstLine(stderr)}`] : []),
    ],
  };
}

/** Exit codes of timeout(1). */
const TIMED_OUT = '124';
const NOT_FOUND = '127';

/** The rules, or why they cannot be read. No rules at all are a result only if nothing could hide them. */
function rulesOf(sections: readonly Section[], family: string): Copies['rules'][string] | string {
  const [nft = '', ipvs, iptables] = ['nftables', 'ipvs', 'iptables'].map(
    (mode) => sections.find(({ kind, words }) => kind === mode && words[0] === family)?.body,
  );
  if (ipvs !== undefined && iptables === undefined) return { mode: 'ipvs', backends: parseIpvs(ipvs) };
  if (iptables === undefined)
    return nft.startsWith('table ')
      ? { mode: 'nftables', backends: parseNftables(nft, family) }
      : 'nft printed nothing';
  // An older iptables than kube-proxy's cannot print its targets.
  if (/DNAT (\[unsupported|--to-destination :0)/.test(iptables)) return "this host's iptables is too old to list them";
  if (/^:KUBE-SERVICES /m.test(iptables)) return { mode: 'iptables', backends: parseIptables(iptables, family) };
  if (!nft.includes('No such file or directory')) return /^.*(Error|not found).*/m.exec(nft)?.[0] ?? 'nft failed';
  const trouble = iptables.split('\n').find((line) => /not found|incompatible|denied|^unreadable$/.test(line));
  return trouble ?? { mode: 'none', backends: new Map() };
}

/** `livez`: the HTTP status and the exit code of timeout(1). `connections`: kube-proxy's, from ss(8). */
function proxyState(livez = '', connections?: string): Copies['proxy'] {
  if (livez.endsWith(TIMED_OUT)) return 'hangs';
  if (livez.startsWith('503')) return 'overdue';
  // Its own servers have ports below the ephemeral range.
  const isOutgoing = (line: string) =>
    Number(/:(\d+)\s+\S+:\d+\s/.exec(line)?.[1]) > Number(/:(\d+)\s+users/.exec(line)?.[1]);
  return connections === undefined || connections.split('\n').some(isOutgoing) ? undefined : 'disconnected';
}
