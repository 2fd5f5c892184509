// The two jq programs, on the formats of the API, ss, conntrack and cilium-dbg.
import { execaSync } from 'execa';
import { describe, expect, it } from 'vitest';
import deadSockets from '../../../../../src/node/network/lost-nodes/dead-sockets.jq';
import nodeEvents from '../../../../../src/node/network/lost-nodes/node-events.jq';
import { hasProgram } from '../../../../helpers/machines/programs.ts';

const jq = (args: readonly string[], lines: readonly string[]): readonly string[] =>
  execaSync('jq', ['-nr', ...args], { input: lines.join('\n'), lines: true }).stdout;

/** The source ports of a pod's sockets that are closed. The node was lost 20 s ago. */
function closedPorts(networks: string, cilium: readonly string[], pod: readonly string[]): readonly number[] {
  const values = ['--arg', 'scope', 'all', '--arg', 'networks', networks, '--argjson', 'since', '980'];
  const lines = ['netns /proc/1/ns/net 1000.00 1.00', ...cilium, 'netns /run/netns/cni-a 1000.00 1.00', ...pod];
  const filters = jq(['-R', ...values, '--argjson', 'ownPorts', '[]', deadSockets], lines).join('\n');
  return [...filters.matchAll(/src \S+:(\d+)/g)].map(([, port]) => Number(port));
}

const socket = (local: string, peer: string, times = 'lastrcv:60000 lastack:60000'): string =>
  `ESTAB 0      0      ${local} ${peer} \t cubic wscale:7,7 rto:204 lastsnd:60000 ${times} pacing_rate 4Gbps`;

const entry = (kind: string, from: string, to: string, service: number, flags = 'SeenNonSyn'): string =>
  `TCP ${kind} ${from} -> ${to} expires=9000 Packets=0 Bytes=0 RxFlagsSeen=0x1b LastRxReport=900 TxFlagsSeen=0x1b LastTxReport=900 Flags=0x0010 [ ${flags} ] RevNAT=${service} SourceSecurityID=5 BackendID=0 NatPort=0 `;

describe.skipIf(!hasProgram('jq'))('the sockets to close', () => {
  const [LOST, POD, DB] = ['192.0.2.12 10.244.1.0/24 fd00:244:0:1::/64', '10.244.0.5', '10.96.0.9:5432'];
  const [DEAD, LIVE] = ['10.244.1.7:5432', '10.244.2.7:5432'];
  const through = (port: number, backend: string, flags?: string) => [
    entry('SVC', `${POD}:${port}`, DB, 4),
    entry('OUT', `${POD}:${port}`, backend, 4, flags),
  ];
  const retried = (from: number, to: number) =>
    `tcp      6 86000 ESTABLISHED src=${POD} dst=10.96.0.9 sport=${from} dport=5432 src=10.96.0.9 dst=${POD} sport=5432 dport=${to} [ASSURED] mark=0 use=1`;

  it.each<[string, readonly string[], readonly string[], readonly number[]]>([
    ['a dead backend', through(1, DEAD), [], [1]],
    ['a live backend', through(1, LIVE), [], []],
    ['a retry that reached a live backend', [...through(1, DEAD), ...through(2, LIVE)], [retried(1, 2)], []],
    ['a retry that reached the dead backend', [...through(1, LIVE), ...through(2, DEAD)], [retried(1, 2)], [1]],
    [
      'an ended connection from the same port',
      [...through(1, LIVE), ...through(1, DEAD, 'RxClosing SeenNonSyn')],
      [],
      [],
    ],
    ['another Service from the same port', [...through(1, LIVE), entry('OUT', `${POD}:1`, DEAD, 5)], [], []],
  ])('with Cilium and %s', (_what, cilium, conntrack, ports) => {
    expect(closedPorts(LOST, cilium, [...conntrack, socket(`${POD}:1`, DB)])).toEqual(ports);
  });

  it('with Cilium and IPv6', () => {
    const cilium = [
      entry('SVC', 'fd00:244::5:1', 'fd00:96::9:80', 4),
      entry('OUT', 'fd00:244::5:1', 'fd00:244:0:1::7:80', 4),
    ];
    expect(closedPorts(LOST, cilium, [socket('[fd00:244::5]:1', '[fd00:96::9]:80')])).toEqual([1]);
  });

  it.each([
    ['10.244.1.128/25', ['10.244.1.128', '10.244.1.255', '[::ffff:10.244.1.200]'], ['10.244.1.127', '10.244.2.128']],
    ['10.128.0.0/14', ['10.128.0.0', '10.131.255.255'], ['10.132.0.0', '10.127.255.255', '[a80::]']],
    ['192.0.2.1', ['192.0.2.1'], ['192.0.2.10', '192.0.2.0']],
    ['fd00:0:0:a::/63', ['[fd00:0:0:a::1]', '[fd00::b:1:2:3:4]'], ['[fd00::a]', '[fd00:0:0:c::]', '253.0.0.0']],
  ])('have a peer in %s', (network, inside, outside) => {
    const sockets = [...inside, ...outside].map((peer, index) => socket(`${POD}:${index}`, `${peer}:80`));
    expect(closedPorts(network, [], sockets)).toEqual(inside.map((_, index) => index));
  });

  it('have received nothing since the loss', () => {
    const times = [
      'lastrcv:60000 lastack:21000',
      'lastrcv:60000 lastack:5000',
      'lastrcv:5000 lastack:60000',
      'lastack:60000',
    ];
    const sockets = times.map((one, index) => socket(`${POD}:${index}`, DEAD, one));
    expect(closedPorts(LOST, [], sockets)).toEqual([0]);
  });

  it('can be more than one filter holds', () => {
    const ports = Array.from({ length: 250 }, (_, index) => index + 1);
    expect(
      closedPorts(
        LOST,
        [],
        ports.map((port) => socket(`${POD}:${port}`, DEAD)),
      ),
    ).toEqual(ports);
  });
});

it.skipIf(!hasProgram('jq'))('a kubelet cannot claim a network, or add a line, through the status of its Node', () => {
  const node = (addresses: readonly string[], word: string) => ({
    kind: 'Node',
    metadata: { name: 'w1' },
    spec: { podCIDRs: ['10.244.1.0/24'] },
    status: {
      addresses: addresses.map((address) => ({ type: 'InternalIP', address })),
      conditions: [{ type: 'Ready', status: word }],
      nodeInfo: { bootID: word },
    },
  });
  const objects = [
    node(['0.0.0.0/0', 'example.test', '192.0.2.1\n', '192.0.2.12', 'fd00::12'], 'a\nDELETED w2'),
    node(['192.0.2.12'], 'a\n'),
    node([], 'a'),
    { kind: 'Status' },
  ];
  const events = objects.map((object) => JSON.stringify({ type: 'MODIFIED', object }));
  expect(jq(['--arg', 'own', 'cp1', nodeEvents], events)).toEqual([
    'listing',
    'MODIFIED w1 Unknown - 192.0.2.12 fd00::12 10.244.1.0/24',
    'MODIFIED w1 Unknown - 192.0.2.12 10.244.1.0/24',
  ]);
});
