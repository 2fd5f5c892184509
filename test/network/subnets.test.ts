// Hosts over SSH in three routed subnets, without a load balancer: the recipe of docs/get-started/topology.md.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { probeTcp } from '../../src/cluster/kube/connects.ts';
import { serveDns } from '../support/applications/dns-server.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { clusterYaml, type Differences } from '../support/clusters.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { until } from '../support/wait.ts';

const NAME = 'api.subnets.test';
const RESOLVER = '10.93.21.1';
const a = useSshHosts('e2e-rack-a', '10.93.21');
const b = useSshHosts('e2e-rack-b', '10.93.22');
const c = useSshHosts('e2e-rack-c', '10.93.23');
/** Each rack calls its hosts cp1 and w1. */
const HOSTS = {
  cp1: { rack: a, host: 'cp1', address: '10.93.21.11' },
  cp2: { rack: b, host: 'cp1', address: '10.93.22.11' },
  cp3: { rack: c, host: 'cp1', address: '10.93.23.11' },
  w1: { rack: a, host: 'w1', address: '10.93.21.21' },
  w2: { rack: b, host: 'w1', address: '10.93.22.21' },
};
const SPARE = { rack: c, host: 'w1', address: '10.93.23.21' };
const SLOWLY = { everyMs: 3_000 };

const directory = await mkdtemp(join(tmpdir(), 'quorate-subnets-'));
const [file, resolvConf] = [join(directory, 'cluster.yaml'), join(directory, 'resolv.conf')];
const under = ['unshare', '--mount', 'sh', '-c', 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolvConf];
let records: readonly string[] = [];

const print = (line: string) => process.stdout.write(`${line}\n`);
const run = async (...args: string[]) => (await mustRun(['-f', file, ...args], { under })).stdout;
const attempt = async (...args: string[]) => (await quorate(['-f', file, ...args], { under })).stdout;
const sh = async ({ rack, host }: typeof SPARE, script: string) =>
  (await rack.exec(host, ['sh', '-ec', script], { timeoutMs: 120_000 })).stdout.trim();
const kubectl = (args: string) =>
  sh(HOSTS.cp1, `kubectl --kubeconfig /etc/kubernetes/admin.conf -s https://127.0.0.1:7445 ${args}`);
const ready = (node: string, field = 'status') =>
  kubectl(`get node ${node} -o 'jsonpath={.status.conditions[?(@.type=="Ready")].${field}}'`);
const untilReady = (node: string, status: string) =>
  until(`${node} is ${status}`, async () => (await ready(node)) === status, SLOWLY);
const transitions = (...nodes: string[]) => Promise.all(nodes.map((node) => ready(node, 'lastTransitionTime')));

async function describeCluster(hosts: typeof HOSTS, more: Differences = {}): Promise<void> {
  const machines = Object.entries(hosts).map(([name, { rack, address }]) => ({
    name,
    role: name.startsWith('cp') ? 'control-plane' : 'worker',
    ssh: { host: address, user: 'root', keyPath: rack.keyPath },
  }));
  await writeFile(file, clusterYaml('e2e-subnets', { machines }, more));
}

beforeAll(async () => {
  // This host routes between the racks. Untracked packets escape the NAT of each rack.
  const rule = 'ip saddr 10.93.20.0/22 ip daddr 10.93.20.0/22 fib daddr type != local notrack';
  await execa('nft', [`table ip e2e_subnets { chain routed { type filter hook prerouting priority raw; ${rule}; }; }`]);
  await writeFile(resolvConf, `nameserver ${RESOLVER}\n`);
  const resolver = `echo nameserver ${RESOLVER} > /etc/resolver; ln -sf resolver /etc/resolv.conf`;
  for (const [name, host] of [...Object.entries(HOSTS), ['cp3', SPARE] as const])
    await sh(host, `${resolver}; hostname ${name}`);
  return serveDns(RESOLVER, NAME, () => records);
});
afterAll(async () => {
  if (process.env.QUORATE_TEST_KEEP !== undefined) return;
  await execa('nft', ['delete table ip e2e_subnets']);
  await rm(directory, { recursive: true, force: true });
});

it('is built before its name resolves, and says which records it needs', async () => {
  expect(await sh(HOSTS.w1, `ip route get ${HOSTS.cp2.address}`)).toContain('via');
  await describeCluster(HOSTS);
  print(await run('up', '--yes'));
  expect(await attempt('diagnose')).toContain(`${NAME} does not resolve`);
  records = [HOSTS.cp3.address, HOSTS.cp2.address, HOSTS.cp1.address];
  expect(JSON.parse(await run('plan', '-o', 'json'))).toMatchObject({ changes: 0 });
});

it('serves a node port on every worker, and keeps internal ports closed', async () => {
  await kubectl('-n kube-system expose deployment coredns --name web --type NodePort --port 8080');
  const port = await kubectl(`-n kube-system get service web -o 'jsonpath={.spec.ports[0].nodePort}'`);
  for (const { address } of [HOSTS.w1, HOSTS.w2]) {
    const get = async () =>
      (await execa('curl', ['-sf', '-m', '30', '--noproxy', '*', `http://${address}:${port}/health`])).stdout;
    await until(`${address} serves the node port`, get, SLOWLY);
    for (let request = 0; request < 10; request++) expect(await get()).toBe('OK');
  }
  const probes = [22, 2379, 2380, 6443, 7445, 10250, 10256].map((port) =>
    probeTcp({ host: HOSTS.cp1.address, port }, AbortSignal.timeout(5_000)).then(
      () => [port],
      () => [],
    ),
  );
  expect((await Promise.all(probes)).flat()).toEqual([22, 6443]);
});

it('keeps all other nodes Ready when a control plane loses power', async () => {
  const timeKubectl = async (when: string) => {
    const start = Date.now();
    await sh(HOSTS.cp1, 'kubectl --kubeconfig /etc/kubernetes/admin.conf get --raw /version');
    print(`kubectl by name, ${when}: ${Date.now() - start} ms`);
  };
  await timeKubectl('all alive');
  const before = await transitions('cp1', 'cp2', 'w1', 'w2');
  await c.cutPower('cp1');
  await timeKubectl('first record without a response');
  await untilReady('cp3', 'Unknown');
  await timeKubectl('later');
  expect(await run('kubectl', 'get', '--raw', '/version')).toContain('gitVersion');
  expect(await transitions('cp1', 'cp2', 'w1', 'w2')).toEqual(before);
});

it('replaces it at another address while a worker is off, and that worker returns', async () => {
  await b.cutPower('w1');
  await describeCluster({ ...HOSTS, cp3: SPARE });
  const { exitCode, stdout, stderr } = await quorate(['-f', file, 'machine', 'replace', 'cp3', '--yes'], { under });
  print(`machine replace: exit code ${exitCode}\n${stdout}\n${stderr.slice(-800)}`);
  expect(await sh(HOSTS.w1, 'cat /etc/quorate/node-balancer.cfg')).toContain(`server cp3 ${SPARE.address}`);
  await untilReady('cp3', 'True');
  await untilReady('w2', 'Unknown');
  await b.switchOn('w1');
  await sh(HOSTS.w2, 'hostname w2; systemctl start ssh');
  await untilReady('w2', 'True');

  const fallback = 'echo show stat | socat stdio /run/quorate-node-balancer/stats | grep _endpoint | grep :6443';
  await until('w2 has resolved the endpoint', () => sh(HOSTS.w2, fallback), { ...SLOWLY, deadlineMs: 90_000 });
  const plan = await run('plan');
  expect.soft(plan).toContain('w2: write node-local load balancer');
  expect.soft(plan).toContain(`- server cp3 ${HOSTS.cp3.address}`);
  const diagnosis = await attempt('diagnose');
  expect.soft(diagnosis).toContain(`w2 has a stale list, without cp3 at ${SPARE.address}`);
  expect.soft(diagnosis).toContain(`delete the record ${NAME}. A ${HOSTS.cp3.address}`);
  records = [HOSTS.cp1.address, HOSTS.cp2.address, SPARE.address];
});

it('fails no request of a node while every API server restarts', async () => {
  const errors = async () =>
    (await kubectl('get --raw /api/v1/nodes/w1/proxy/metrics | grep ^rest_client_requests_total'))
      .split('\n')
      .filter((line) => /code="(<error>|5)/.test(line));
  const before = [await errors(), await transitions(...Object.keys(HOSTS))];
  const request =
    'curl -s -m 30 -o /dev/null -w "%{http_code}\\n" --cacert /etc/kubernetes/pki/ca.crt -E /var/lib/kubelet/pki/kubelet-client-current.pem https://127.0.0.1:7445/api/v1/nodes/w1';
  await sh(
    HOSTS.w1,
    `cat > /run/client <<'EOF'\nwhile sleep 0.5; do ${request}; done > /run/codes\nEOF\nsystemd-run -u client sh /run/client`,
  );
  await describeCluster({ ...HOSTS, cp3: SPARE }, { apiServer: { extraArgs: { 'event-ttl': '2h' } } });
  await run('up', '--yes');
  const codes = await sh(HOSTS.w1, 'systemctl stop client; sort /run/codes | uniq -c');
  print(`responses on w1: ${codes}`);
  const log = await sh(HOSTS.w1, 'journalctl -u quorate-node-balancer -n 25');
  expect.soft(codes, log).toMatch(/^\d+ 200$/);
  expect([await errors(), await transitions(...Object.keys(HOSTS))], log).toEqual(before);
});

it('leaves no load balancer on the hosts', async () => {
  await run('down', '--yes');
  expect(
    await sh(HOSTS.w1, 'pgrep -a haproxy || find /etc /run -name "*node-balancer*" -not -path "/run/systemd/*"'),
  ).toBe('');
});
