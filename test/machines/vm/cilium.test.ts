// The default cluster for hosts, on Debian's own kernel. The VM is a worker, and a container is its control plane.
// Each step needs the one before it.

import { readFile } from 'node:fs/promises';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { shellJoin } from '../../../src/core/text.ts';
import { readMachineReport } from '../../../src/diagnosis/gather/machine-report.ts';
import type { MachineReport } from '../../../src/diagnosis/reports/types.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { NODE_BALANCER_UNIT } from '../../../src/node/load-balancers/node-balancer.ts';
import { DEFAULTS } from '../../../src/spec/defaults.ts';
import { useSshHosts } from '../../support/hosts/ssh-hosts.ts';
import { until } from '../../support/wait.ts';
import { addImagesOf } from './support/preload.ts';
import { addRemoteClang, serveClang } from './support/remote-clang.ts';
import { expectToOutliveRunaway, RUNAWAY } from './support/runaway.ts';
import { useServer } from './support/server.ts';
import { VM_DEADLINE } from './support/vm.ts';
import { expectWeb, GREETING, NODE_PORT, WEB_IMAGE } from './support/web.ts';

// Building the cluster can take more than an hour.
vi.setConfig({ testTimeout: 3 * 3_600_000 });

const PREFIX = '10.93.8';
const [THIS_HOST, CONTROL_PLANE] = [`${PREFIX}.1`, `${PREFIX}.11`];
/** Only the VM dials it, and the VM's gateway has no uplink. */
const DEAD_ENDPOINT = '192.0.2.1';
const CONNECTIONS = 20;

const hosts = useSshHosts('vm-bpf', PREFIX, { workers: 0 });
const server = useServer('vm-cilium', {
  name: 'cilium',
  prefix: PREFIX,
  bridge: 'q-vm-bpf',
  keyPath: hosts.keyPath,
  // With the real clock, periodic work leaves a slow host too little CPU to start a sandbox within the kubelet's limit.
  clock: 'slow, dated',
  add: async (root) => {
    await addImagesOf('vm-cilium')(root);
    await addRemoteClang(root, THIS_HOST);
  },
});

let stopClang = () => {};
beforeAll(() => {
  stopClang = serveClang(THIS_HOST, (argv, stdin) => hosts.exec('cp1', argv, { stdin, timeoutMs: 600_000 }));
});
afterAll(() => stopClang());

const kubectl = (words: string) => server().operator.kubectl(words.split(' '));
const apply = (object: object) =>
  server().operator.kubectl(['apply', '--validate=false', '-f', '-'], JSON.stringify(object));
const get = async (url: string) => (await fetch(url, { signal: AbortSignal.timeout(10_000) })).text();
const podAddress = () => kubectl('get pods -l app=web -o jsonpath={..status.podIP}');

const untilServed = (url: string) =>
  until(`${url} serves the pod`, async () => (await get(url)) === GREETING, VM_DEADLINE);

async function untilGatewayServes(): Promise<void> {
  await untilServed(`http://${await kubectl('-n traefik get service traefik -o jsonpath={..ingress[0].ip}')}/`);
}

const OTHER_NODE_PORT = `http://${CONTROL_PLANE}:${NODE_PORT}/`;
const isNodePortDropped = () =>
  get(OTHER_NODE_PORT).then(
    () => false,
    (error: Error) => error.name === 'TimeoutError',
  );

async function admitOnlyGateway(): Promise<void> {
  const from = [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'traefik' } } }];
  const spec = { podSelector: { matchLabels: { app: 'web' } }, ingress: [{ from }] };
  await apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'web' }, spec });
  await until('the NodePort of the other node times out', isNodePortDropped, VM_DEADLINE);
}

/** Without the retry rules, half of the connections would fail. */
async function expectRetries(): Promise<void> {
  const name = 'half-dead';
  await apply({ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: { ports: [{ port: 80 }] } });
  await apply({
    ...{ apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', addressType: 'IPv4' },
    metadata: { name, labels: { 'kubernetes.io/service-name': name } },
    ports: [{ port: 8080 }],
    endpoints: [await podAddress(), DEAD_ENDPOINT].map((address) => ({ addresses: [address] })),
  });
  const address = await kubectl(`get service ${name} -o jsonpath={.spec.clusterIP}`);
  const connect = async (count: number) => {
    const script = `for _ in $(/busybox seq ${count}); do /busybox timeout 30 /busybox wget -qO- ${address}; done; true`;
    const output = await server().operator.kubectl(['exec', 'daemonset/web', '--', '/busybox', 'sh', '-c', script]);
    return output.split(GREETING).length - 1;
  };
  await until('the Service is known', async () => (await connect(1)) === 1, VM_DEADLINE);
  expect(await connect(CONNECTIONS)).toBeGreaterThanOrEqual(CONNECTIONS - 2);
}

/** The VM's gateway is the neighbour, and routes the cluster's addresses to the VM. */
async function expectClosedToNeighbour(): Promise<void> {
  const { vm } = server();
  const [pod, service] = [await podAddress(), await kubectl('get service web -o jsonpath={.spec.clusterIP}')];
  const curl = (target: string) => ['curl', '-sSf', '--noproxy', '*', '-m', '15', `http://${target}/`];
  const fromNeighbour = async (target: string) =>
    (await execa('ip', ['netns', 'exec', vm.namespace, ...curl(target)], { reject: false })).stdout;
  for (const address of [pod, service])
    await execa('ip', ['-n', vm.namespace, 'route', 'replace', address, 'via', vm.address]);
  const isServed = async () => (await fromNeighbour(`${vm.address}:${NODE_PORT}`)) === GREETING;
  await until('the neighbour reaches the NodePort', isServed, VM_DEADLINE);
  for (const target of [`${pod}:8080`, service]) {
    await until(`the other node reaches ${target}`, () => hosts.inside('cp1', ...curl(target)), VM_DEADLINE);
    expect(await fromNeighbour(target), target).toBe('');
  }
}

/** Begins and ends with the policy in force. */
function checkNetwork(): void {
  it('admits the gateway, and drops what the policy forbids', async () => {
    await untilGatewayServes();
    expect(await isNodePortDropped()).toBe(true);
    await kubectl('delete networkpolicy web');
    await untilServed(OTHER_NODE_PORT);
  });
  it('resolves Services and outside names', () => expectWeb(server().operator.kubectl, server().vm.gateway));
  it('gets connections past a dead endpoint', expectRetries);
  it('keeps a neighbour from pods and ClusterIPs', expectClosedToNeighbour);
  it('enforces a new policy', admitOnlyGateway);
}

describe('Debian 13 as a worker with Cilium', () => {
  it('joins a healthy cluster, with cgroup v2', async () => {
    const { vm, up } = server();
    await hosts.exec('cp1', ['tee', '/etc/resolv.conf'], { stdin: `nameserver ${vm.gateway}\n` });
    await execa('ip', ['-n', vm.namespace, 'route', 'add', 'blackhole', DEAD_ENDPOINT]);
    await up('w1');
    expect(await vm.must('stat -fc %T /sys/fs/cgroup')).toBe('cgroup2fs');
  });

  it('keeps its DHCP lease while the other node checks for address conflicts', async () => {
    const { vm, operator } = server();
    await operator.must(['health', '--wait', '30m']);
    expect(await vm.must('journalctl --identifier dhcpcd')).toMatch(/^(?!.* claims ).* leased /s);
  });

  it('runs a pod under AppArmor, behind the gateway', async () => {
    const { vm, startPod } = server();
    await startPod('w1');
    expect(await vm.must('cat /proc/$(pgrep -ox busybox)/attr/current')).toBe('cri-containerd.apparmor.d (enforce)');
    const spec = {
      parentRefs: [{ name: 'traefik', namespace: 'traefik' }],
      rules: [{ backendRefs: [{ name: 'web', port: 80 }] }],
    };
    await apply({ apiVersion: 'gateway.networking.k8s.io/v1', kind: 'HTTPRoute', metadata: { name: 'web' }, spec });
    await admitOnlyGateway();
  });

  checkNetwork();
});

describe("with Ubuntu's sysctl files", () => {
  it('reloads them', async () => {
    const { vm } = server();
    const ubuntuSysctls = await readFile(new URL('../../support/hosts/ubuntu-sysctls.conf', import.meta.url), 'utf8');
    await vm.must('cat > /etc/sysctl.d/10-network-security.conf && systemctl restart systemd-sysctl', ubuntuSysctls);
    await untilGatewayServes();
  });

  checkNetwork();
});

describe('after a reboot', () => {
  it('is healthy, and has nothing to change', async () => {
    const { vm, operator } = server();
    await vm.reboot();
    expect(await operator.must(['health', '--wait', '30m'])).toContain('is healthy');
    expect(await operator.must(['plan'])).toContain('nothing to change');
  });

  checkNetwork();
});

describe('memory', () => {
  async function report(): Promise<MachineReport> {
    const exec = async (_: unknown, argv: readonly string[]) => ({ stdout: await server().vm.must(shellJoin(argv)) });
    return readMachineReport(silentContext(), { name: 'w1', exec } as unknown as Machine, []);
  }

  it('is read from cgroup v2, with the limits of a container, its pod and the machine', async () => {
    const { vm } = server();
    const cgroup = '/sys/fs/cgroup$(cut -d: -f3 /proc/$(pgrep -x kube-proxy)/cgroup)';
    await vm.must(`echo 1G > ${cgroup}/memory.max`);
    const total = 1024 * Number(await vm.must("awk '/^MemTotal/ { print $2 }' /proc/meminfo"));
    const used = expect.toSatisfy((amount: number) => amount > 0);
    expect((await report()).gauges).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ component: 'kube-proxy', resource: 'memory', used, limit: 1024 ** 3 }),
        expect.objectContaining({ component: 'kube-proxy', resource: 'tasks', used, limit: DEFAULTS.podPidsLimit }),
        expect.objectContaining({ component: 'machine', resource: 'memory', used, limit: total }),
      ]),
    );
  });

  it("runs out because of a critical pod, and the node's balancer and sshd outlive it", async () => {
    const container = { name: 'dd', image: WEB_IMAGE, imagePullPolicy: 'Never', command: ['/busybox', ...RUNAWAY] };
    const critical = { priorityClassName: 'system-node-critical', hostNetwork: true, restartPolicy: 'Never' };
    const pod = {
      ...{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'runaway', namespace: 'kube-system' } },
      spec: { ...critical, nodeName: 'w1', containers: [container] },
    };
    await expectToOutliveRunaway(server().vm, [NODE_BALANCER_UNIT, 'ssh', 'containerd', 'kubelet'], () => apply(pod));
    const { exits } = await report();
    process.stdout.write(`${JSON.stringify(exits)}\n`);
    // No container has exceeded a limit of its own.
    expect(exits.filter(({ how, isMachineFull }) => how === 'oom' && !isMachineFull)).toEqual([]);
  });
});
