// The TCP timeouts of machines, and the retry rules of nodes, in network namespaces without an uplink.
// All cases run side by side, for eleven minutes.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { Duplex, Readable, Writable } from 'node:stream';
import { execa } from 'execa';
import { beforeAll, describe, expect, it } from 'vitest';
import { silentContext } from '../../src/core/context.ts';
import { openChecks } from '../../src/drills/watched/probes.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import { sysctlSettings, tuneConnectionsScript } from '../../src/node/host/kernel-settings.ts';
import loadPodRules from '../../src/node/network/load-pod-rules.sh';
import { podRetryRules, retryRules } from '../../src/node/network/retry-rules.ts';
import { renderScript } from '../../src/node/scripts/script.ts';
import { demoSpec } from '../../src/spec/init.ts';
import { until } from '../support/wait.ts';
import { machineOf } from '../unit/node/helpers.ts';

interface Case {
  readonly title: string;
  readonly address: string;
  readonly fault: 'none' | 'outage' | 'power' | 'loss' | 'large replies' | 'dead endpoint' | 'late endpoint';
  readonly kinds: readonly string[];
  /** Connections of each kind. */
  readonly count: number;
  readonly seconds: number;
  /** Seconds between the requests of a busy connection. */
  readonly pause?: number;
  /** Sets up both ends as machines instead of pods. */
  readonly host?: string;
  /** In place of the node's retry rules. */
  readonly rules?: string;
  /** Retry rules in the client's pod. */
  readonly podRules?: string;
  readonly expected: 'works' | 'ETIMEDOUT' | 'ECONNRESET';
}

interface Ending {
  readonly kind: string;
  readonly result: string;
  readonly seconds: number;
}

const spec = demoSpec();
const APP = { address: spec.networking.dnsServiceIP };
const API = { address: spec.networking.apiServiceIP };
const QUIET = ['idle', 'query', 'stopped reader', 'stopped reader of small writes'];
const TEN_MINUTES = { seconds: 600, count: 3, expected: 'works' } as const;
const OUTAGE = { fault: 'outage', seconds: 40, count: 11, expected: 'works' } as const;
const WATCH = { ...API, ...OUTAGE, fault: 'large replies', kinds: ['watch'] } as const;
const POWER = { fault: 'power', seconds: 40, count: 11 } as const;

/** Shows the script only what a kernel before 6.15 has. The default cap is that kernel's constant. */
const WITHOUT_CAP = `PROC_SYS=$(mktemp -d -p /run); mkdir -p $PROC_SYS/net/ipv4
ln -s /proc/sys/net/ipv4/tcp_*retries* $PROC_SYS/net/ipv4`;
const KERNELS: Readonly<Record<string, string>> = {
  'this kernel': tuneConnectionsScript(),
  'a kernel without tcp_rto_max_ms': tuneConnectionsScript().replace(/^PROC_SYS=.*$/m, () => WITHOUT_CAP),
};

/** A machine with NGINX has the shortest timeouts. */
function hostCases(kernel: string, script: string): readonly Case[] {
  const settings = sysctlSettings({ ...spec, loadBalancer: { type: 'nginx' } }, machineOf(spec, 'cp1'));
  const host = `echo '${settings.match(/^-?net\.ipv4\.tcp_.*/gm)?.join('\n')}' | sysctl -p -\n${script}`;
  const kinds = ['busy', 'idle', 'query', 'stopped reader', 'connecting', 'closing'];
  const dead = { ...POWER, kinds: ['busy', 'query'], expected: 'ETIMEDOUT' } as const;
  return [
    { title: `a host is cut off for 10 s, on ${kernel}`, ...APP, ...OUTAGE, count: 5, host, kinds },
    { title: `a host has a dead peer, on ${kernel}`, ...APP, ...dead, host },
  ];
}

/** Without its rules, the node keeps the endpoint of each source port, as Cilium does. */
const IN_POD = { rules: '', podRules: podRetryRules(spec) };
const NEW = { ...APP, kinds: ['new'], seconds: 0, count: 11 } as const;
const DEAD_API = { ...API, ...POWER, kinds: ['busy', 'upload'], expected: 'ECONNRESET' } as const;

const RETRY_CASES: readonly Case[] = [
  { title: 'a dead API server', ...DEAD_API },
  { title: "an API server's large packets are lost for 4 s", ...WATCH },
  { title: 'the link to an API server is down for 10 s', ...API, ...OUTAGE, kinds: ['idle', 'query', 'watch'] },
  { title: 'the first endpoint is dead', ...NEW, fault: 'dead endpoint', expected: 'works' },
  { title: 'the first endpoint responds after the retry', ...NEW, fault: 'late endpoint', expected: 'works' },
];

const CASES: readonly Case[] = [
  ...RETRY_CASES,
  ...RETRY_CASES.map((one) => ({ ...one, ...IN_POD, title: `${one.title}, with the rules in the pod` })),
  {
    title: 'the first endpoint is dead, without the rules',
    ...NEW,
    fault: 'dead endpoint',
    rules: '',
    expected: 'ETIMEDOUT',
  },
  ...Object.entries(KERNELS).flatMap(([kernel, script]) => hostCases(kernel, script)),
  { title: "an API server's large packets are lost for 4 s, without the rules", ...WATCH, rules: '' },
  { title: 'ten minutes with an API server', ...API, ...TEN_MINUTES, fault: 'none', kinds: ['busy', ...QUIET] },
  // The pause is that of a lease's renewals.
  {
    title: '5 % packet loss to an API server',
    ...API,
    ...TEN_MINUTES,
    count: 1,
    pause: 2,
    fault: 'loss',
    kinds: ['busy', 'idle', 'query'],
  },
];

const runs = new Map<Case, Promise<{ readonly stdout: string; readonly stderr: string }>>();

function start(): void {
  const node = {
    rules: retryRules(spec),
    podPlugin: renderScript(loadPodRules, { RULES_PATH: '/run/pod-rules' }),
  };
  const argv = ['--net', '--mount', 'python3', join(import.meta.dirname, 'tcp-timeouts/connections.py')];
  for (const one of CASES)
    runs.set(one, execa('unshare', argv, { input: JSON.stringify({ ...node, pause: 0.2, ...one }), reject: false }));
}

describe('connections', () => {
  beforeAll(start);

  it.each(CASES)('$title: $expected', async (one) => {
    const { stdout = '', stderr } = (await runs.get(one)) ?? {};
    expect(stderr).toBe('');
    const endings = JSON.parse(stdout) as readonly Ending[];
    for (const kind of one.kinds) {
      const own = endings.filter((ending) => ending.kind === kind);
      const seconds = own.map((ending) => ending.seconds);
      const results = own.map(({ result }) => result);
      const range = `${Math.min(...seconds)} to ${Math.max(...seconds)} s`;
      process.stdout.write(`${one.title}, ${kind}: ${[...new Set(results)].join(', ')} after ${range}\n`);
      expect.soft(results, kind).toEqual(Array(one.count).fill(one.expected));
    }
  });
});

it("a new network namespace does not inherit a host's TCP settings", async () => {
  const show = "sysctl -a -r 'tcp_.*(retries|rto_max)'";
  const after = async (script: string, command: string) =>
    (await execa('unshare', ['--net', 'sh', '-ec', `sh -s; ${command}`], { input: script })).stdout;
  const stock = await after('', show);
  expect(await after(tuneConnectionsScript(), show)).not.toBe(stock);
  expect(await after(tuneConnectionsScript(), `unshare --net ${show}`)).toBe(stock);
});

/** A pod at 192.0.2.2, and a server that leaves its connections in the backlog. It ends with its standard input. */
const NODE = `mount -t tmpfs tmpfs /run
for name in cni-another cni-pod; do ip netns add $name; done
ip link add pod type veth peer eth0 netns cni-pod
ip address add 192.0.2.1/24 dev pod; ip link set pod up
ip -n cni-pod address add 192.0.2.2/24 dev eth0; ip -n cni-pod link set eth0 up
exec python3 -c 'import socket, subprocess, sys; server = socket.create_server(("", 80)); subprocess.run(sys.argv[1:])' "$@"`;

it.concurrent.each([
  ['failed', true],
  ['hung', false],
])("a drill's kept connections have %s if their node closes them: %s", async (expected, isClosed) => {
  let pid = 0;
  const open = async (_: unknown, argv: readonly string[]) => {
    const args = ['--net', '--mount', 'sh', '-ec', NODE, 'node', ...argv];
    const child = spawn('unshare', args, { stdio: ['pipe', 'pipe', 'inherit'] });
    pid = child.pid ?? 0;
    return Duplex.fromWeb({ readable: Readable.toWeb(child.stdout), writable: Writable.toWeb(child.stdin) });
  };
  const watch = { name: 'db', namespace: 'shop', service: 'db', address: '192.0.2.1', portNumber: 80 };
  const fleet = { machine: () => ({ open }) } as unknown as Fleet;
  const { checks, close } = openChecks(silentContext(), fleet, { watches: [watch], node: 'w1', pod: '192.0.2.2' });
  const next = (...states: readonly string[]) =>
    until(states.join(' or '), async () => {
      const state = await checks[0]?.kept();
      return states.find((one) => one === state);
    });
  try {
    await next('open');
    const drop = 'table ip dead { chain input { type filter hook input priority 0; policy drop; }; }';
    await execa('nsenter', ['--target', String(pid), '--net', 'nft', drop]);
    const inPod = ['--target', String(pid), '--mount', '--net', 'ip', 'netns', 'exec', 'cni-pod'];
    if (isClosed) await execa('nsenter', [...inPod, 'ss', '-Kt', 'dst', '192.0.2.1']);
    else await next('waiting');
    expect(await next('failed', 'hung')).toBe(expected);
  } finally {
    close();
  }
});
