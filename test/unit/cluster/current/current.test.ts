// recorded.ndjson: the API's objects and read-copies.sh beside a real kube-proxy and CoreDNS. `before` has Services of
// most kinds. Then the API was cut off, and the endpoints changed to those of `after`. `@resolvers uid` was added.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { inspectFreshness } from '../../../../src/cluster/current/inspect.ts';
import { parseIpvs } from '../../../../src/cluster/current/proxy-rules.ts';
import { resultOf } from '../../../../src/cluster/findings/condition.ts';
import { isSituation } from '../../../../src/cluster/findings/views.ts';
import { nodesCurrent } from '../../../../src/cluster/health/current.ts';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const lines = readFileSync(`${import.meta.dirname}/recorded.ndjson`, 'utf8').trim();
const { before, after, nftables, iptables, cut, changedAt } = Object.fromEntries(
  lines.split('\n').map((line) => JSON.parse(line)),
);
const whole = makeSpec({ controlPlanes: 1, workers: 1 });
const spec = { ...whole, machines: whole.machines.slice(1) };

interface Case {
  /** What each read of the node prints; the last repeats. */
  readonly reads: readonly string[];
  readonly api?: typeof before;
  readonly secondsLater?: number;
  readonly apiStartedSecondsAgo?: number;
  readonly corefile?: string;
  readonly announced?: string;
}

async function verdict({ reads, api = before, secondsLater = 100, apiStartedSecondsAgo = 999, ...more }: Case) {
  const takenAtMs = Date.parse(changedAt) + 1000 * secondsLater;
  const startedMs = { 'kube-proxy': 0, 'kube-apiserver': takenAtMs - 1000 * apiStartedSecondsAgo };
  const machines = { w1: { facts: { startedMs, units: {} } } };
  const observed = { takenAtMs, machines, kube: { nodes: [{ name: 'w1', ready: true }] } } as unknown as Observation;
  const lists: Record<string, object[]> = {
    ...api,
    Node: [{ metadata: { name: 'w1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } }],
    Pod: [{ metadata: { name: 'dns' }, spec: { dnsPolicy: 'Default' } }],
    ServiceL2Status: [{ status: { node: more.announced, serviceNamespace: 'default', serviceName: 'lb' } }],
  };
  const kube = {
    list: async (kind: string) => ({ items: lists[kind] }),
    get: async () => ({ data: { Corefile: more.corefile ?? 'forward . /etc/resolv.conf' } }),
  } as unknown as KubeClient;
  const outputs = [...reads];
  // The recording has the results by name, because the names that are asked depend on their age.
  const exec = async (_: unknown, argv: readonly string[]) => {
    const text = (outputs.length > 1 ? outputs.shift() : outputs[0]) ?? '';
    const results = argv[7]?.split(' ').map((name) => new RegExp(`\t${name}=(\\S+)`).exec(text)?.[1]);
    return { stdout: text.replace(/^@records.*/m, ['@records', ...(results ?? [])].join('\t')), stderr: '' };
  };
  const fleet = { spec, machine: () => ({ exec }) } as unknown as Fleet;
  const seen = {
    ...observed,
    inspection: { freshness: await inspectFreshness(silentContext(), fleet, observed, kube) },
  };
  const { state, detail } = resultOf(nodesCurrent, spec, seen);
  const findings = nodesCurrent
    .find(spec, seen)
    .filter(isSituation)
    .flatMap(({ title, found, command }) => [title, ...found, command]);
  return [state, ...(findings.length > 0 ? findings : [detail])].join('\n');
}

const stale = { reads: [cut], api: after };
const edited = (from: string | RegExp, to: string, text = nftables) => ({ reads: [text.replace(from, to)] });
const moved = edited(/(@resolvers machine.*\n).*/, '$1192.0.2.2');
const lbMoved = JSON.parse(
  JSON.stringify(before)
    .replace('"10.42.1.6"],', '"10.42.2.66"],')
    .replace(/(2\.66.*?)"w1"/, '$1"w2"'),
);

describe('a node', { concurrent: true }, () => {
  it.each<[string, Case, RegExp]>([
    ['with current nftables', { reads: [nftables] }, /^ok\nkube-proxy on 1 node; 1 CoreDNS pod$/],
    ['with current iptables', { reads: [iptables] }, /^ok/],
    ['just after a change', { ...stale, secondsLater: 5 }, /^ok/],
    ['that catches up between two reads', { reads: [nftables.replace('1.5 . 8080', '1.4 . 8080'), nftables] }, /^ok/],
    ['just after an outage of the API', { ...stale, apiStartedSecondsAgo: 30 }, /^unknown\nw1: still catching up/],
    [
      'that is cut off',
      stale,
      /^failed\nkube-proxy on w1 is cut off.*one \(10.43.0.22:80\/udp\) to 10.42.2.8:8080, which is no endpoint/s,
    ],
    ['with old records', stale, /resolves db.default.svc.cluster.local to 10.42.1.7, 10.42.2.9, not to 10.42.1.99/],
    [
      'with old iptables',
      { reads: [iptables], api: after },
      /web \(10.43.0.20:80\/tcp\) to 10.42.1.5:8080, not to 10.42.1.99/,
    ],
    ['whose kube-proxy is frozen', edited('200 0', ' 124'), /hangs.*delete pod -l k8s-app=kube-proxy .*nodeName=w1/s],
    ['whose syncs fail', edited('200 0', '503 0'), /cannot write its rules/],
    ['with a flushed hook', edited(/(chain nat-output \{.*?)jump services/s, '$1'), /has no rule for default\//],
    ['with a flushed iptables hook', edited(/-A PREROUTING.*/, '', iptables), /has no rule for default\//],
    ['with a rule that drops', edited(/chain service-\S+near.*\n/, '$&\t\tdrop\n'), /no rule for default\/near/],
    [
      'with a wrong IPv6 rule',
      edited('fd42::5 . 8080', 'fd42::6 . 8080'),
      /\[fd43::20\]:80\/tcp\) to \[fd42::6\]:8080/,
    ],
    ['without a NodePort', edited(/elements = \{ tcp . 30080.*/, ''), /no rule for default\/lb \(NodePort 30080/],
    ['with a new resolver', moved, /forwards to 192.0.2.1, but \S+ of the machine has 192.0.2.2\n.*rollout restart/],
    ['with a new resolver that CoreDNS ignores', { ...moved, corefile: 'forward . 192.0.2.9' }, /^ok/],
    ['with a resolver that would loop', edited(/(@resolvers machine.*\n).*/, '$1127.0.0.53'), /^ok/],
    [
      'that announces without an endpoint',
      { reads: [nftables], api: lbMoved, announced: 'w1' },
      /announces default\/lb.*component=speaker/s,
    ],
    ['that prints nothing', { reads: [''] }, /^unknown\nw1: cannot check: no output/],
    [
      'without nft',
      edited(/^Error.*?(?=@nftables ip6)/ms, 'nft: not found\n@iptables ip\n', iptables),
      /^unknown.*nft: not found/s,
    ],
    ['without the resolv.conf of its pod', edited(/@resolvers uid\n.*\n/, ''), /^unknown.*resolv.conf was not found/s],
  ])('%s', async (_title, given, expected) => {
    expect(await verdict(given)).toMatch(expected);
  });
});

it('reads IPVS, without the backends that are being drained', () => {
  const text =
    'UDP  0A2B000A:0035 rr \n  -> 0A2A0102:0035      Masq    1      0   0\n  -> 0A2A0103:0035      Masq    0      0   2\n';
  expect([...parseIpvs(text)]).toEqual([['10.43.0.10:53/udp', ['10.42.1.2:53']]]);
});
