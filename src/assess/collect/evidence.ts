// Adds to a recording what the API does not show: from DNS, and from the nodes themselves.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import type { Records } from '../../core/processes/script.ts';
import { count } from '../../core/terminal/format.ts';
import { firstLine, fromBase64, parseJson } from '../../core/text.ts';
import { timeoutSignal } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import { type FactsOutsideApi, itemsOf, type RecordedNode, type Recording } from '../recording.ts';
import inspectNode from './inspect-node.sh';
import { firstToExpire } from './own-cluster.ts';
import { hostOf } from './values.ts';

const DNS_TIMEOUT_MS = 3000;
const NODES_AT_ONCE = 32;

export { itemsOf };

/** An endpoint's name may stand for one machine. Names that do not resolve are left out. */
export async function withAddresses(recording: Recording): Promise<Recording> {
  const named = [recording, ...itemsOf(recording, 'configMaps'), ...itemsOf(recording, 'pods')];
  const hosts = new Set(named.flatMap(({ apiHost }) => (apiHost && isIP(apiHost) === 0 ? apiHost : [])));
  const signal = timeoutSignal(DNS_TIMEOUT_MS);
  const late = new Promise<[]>((resolve) => signal.addEventListener('abort', () => resolve([])));
  const found = await Promise.all(
    [...hosts].map(async (host) => {
      const addresses = await Promise.race([lookup(host, { all: true }).catch(() => []), late]);
      return addresses.length === 0 ? [] : [[host, addresses.map(({ address }) => address)] as const];
    }),
  );
  const resolved = { ...Object.fromEntries(found.flat()), ...recording.evidence?.resolved };
  return { ...recording, evidence: { ...recording.evidence, resolved } };
}

/**
 * Runs inspect-node.sh on the nodes that have a machine. Evidence that the recording already has stays. Warns of nodes
 * that fail, and throws the first error if all do.
 */
export async function withNodes(
  ctx: Context,
  recording: Recording,
  machineOf: (node: RecordedNode) => Machine | undefined,
): Promise<Recording> {
  const nodes = itemsOf(recording, 'nodes');
  const failures = new Map<string, unknown>();
  const results = await mapLimit(nodes, NODES_AT_ONCE, async (node): Promise<[string, Records][]> => {
    try {
      const machine = machineOf(node);
      return machine === undefined ? [] : [[node.name, (await runScript(ctx, machine, inspectNode)).records]];
    } catch (error) {
      throwIfAborted(ctx);
      failures.set(node.name, error);
      return [];
    }
  });
  const seen = results.flat();
  const [first] = failures.values();
  if (first !== undefined && seen.length === 0) throw first;
  if (first !== undefined) {
    const text = `could not inspect ${count(failures.size, 'node')} (${[...failures.keys()].slice(0, 5).join(', ')})`;
    ctx.emit('warning', { text: `${text}: ${firstLine(messageOf(first))}` });
  }
  const [found, known] = [evidenceFrom(seen, nodes), recording.evidence ?? {}];
  const isKnown = ({ node }: { node?: string }): boolean => known.certificates?.some((c) => c.node === node) ?? false;
  const certificates = [...(known.certificates ?? []), ...(found.certificates ?? []).filter((each) => !isKnown(each))];
  return { ...recording, evidence: { ...found, ...known, certificates } };
}

function evidenceFrom(seen: readonly [string, Records][], nodes: readonly RecordedNode[]): FactsOutsideApi {
  const kubelets = seen.flatMap(([node, lines]) => {
    const host = hostOf(lines('kubelet')[0]?.[0]);
    return host === undefined ? [] : [{ node, host, addresses: lines('address').flat() }];
  });
  const resolved: Record<string, string[]> = {};
  for (const { host, addresses } of kubelets.filter((each) => isIP(each.host) === 0 && each.addresses.length > 0))
    resolved[host] = [...new Set([...(resolved[host] ?? []), ...addresses])];
  const backups = seen.flatMap(([, lines]) => lines('backup'));
  const newestMs = backups.reduce((newest, [seconds]) => Math.max(newest, Number(seconds) * 1000 || 0), 0);
  const result = newestMs > 0 ? { newest: new Date(newestMs).toISOString() } : { unverified: true };
  const members = seen.map(([, lines]) => membersIn(lines('members')[0]?.[0], nodes)).find((list) => list.length > 0);
  return {
    kubeletApiHosts: Object.fromEntries(kubelets.map(({ node, host }) => [node, host])),
    resolved,
    certificates: seen.flatMap(([node, lines]) =>
      firstToExpire(node, Object.fromEntries(lines('certificate').map(([path, pem = '']) => [path, fromBase64(pem)]))),
    ),
    etcdMembers: members,
    // A backup may run elsewhere and leave no trace on these nodes. So if none is found, the field stays unknown.
    backup: backups.length === 0 ? undefined : { scheduled: true, ...result },
  };
}

function membersIn(
  json: string | undefined,
  nodes: readonly RecordedNode[],
): NonNullable<FactsOutsideApi['etcdMembers']> {
  const { members = [] } = (parseJson(json) ?? {}) as {
    members?: { name?: string; peerURLs?: string[]; isLearner?: boolean }[];
  };
  return members.map(({ name, peerURLs = [], isLearner }) => {
    const hosts = peerURLs.flatMap((url) => hostOf(url) ?? []);
    const node = nodes.find((each) => each.name === name || hosts.some((host) => each.addresses.includes(host)));
    // A member that has never started has no name.
    return { name: name || hosts[0] || 'unnamed', node: node?.name ?? hosts[0], learner: isLearner };
  });
}
