// Cilium without kube-proxy has no way to the API but the address that it is given.
import { beforeAll, expect, it } from 'vitest';
import { mustRun } from '../../support/cli.ts';
import { clusterFile } from '../../support/clusters.ts';
import { buildForSuite } from '../../support/suite-cluster.ts';
import { until } from '../../support/wait.ts';

const NAME = 'e2e-node-local';
const file = clusterFile(NAME);
const run = async (...args: string[]) => (await mustRun(['-f', file, ...args])).stdout.trim();
const sh = (machine: string, script: string) => run('machine', 'exec', machine, '--', 'sh', '-c', script);
const kubectl = (args: string) =>
  sh('cp1', `kubectl --kubeconfig /etc/kubernetes/admin.conf -s https://10.93.24.11:6443 ${args}`);
const clientsOf = async (address: string) =>
  (await sh('w1', `ss -Htnp state established dst ${address} | cut -d '"' -f 2`)).split('\n');
const BOTH = expect.arrayContaining(['kubelet', 'cilium-agent']);

beforeAll(() => buildForSuite(NAME, file));

it('starts cold without the endpoint', async () => {
  await sh('cp1', 'systemctl disable nginx keepalived && sync');
  await run('machine', 'kill', 'cp1', 'w1', '--yes');
  await run('machine', 'start', 'cp1', 'w1');
  const lookUp =
    'echo nameserver 10.43.0.10 > /run/resolver; unshare -m sh -c "mount --bind /run/resolver /etc/resolv.conf; getent ahostsv4 kubernetes.default.svc.cluster.local."';
  expect(await until('DNS works through its Service', () => sh('w1', lookUp), { everyMs: 5_000 })).toContain(
    '10.43.0.1',
  );
  await kubectl('wait --for condition=Ready nodes --all --timeout 5m');
  expect(await clientsOf('127.0.0.1:7445')).toEqual(BOTH);
  expect(await sh('cp1', 'ip -o address show to 10.93.24.10')).toBe('');
});

it('moves back to the endpoint without a drain, and removes the load balancers', async () => {
  const dnsPods = () => kubectl('-n kube-system get pods -l k8s-app=kube-dns -o name');
  const before = await dnsPods();
  clusterFile(NAME, { loadBalancer: { nodeLocal: false } });
  await run('up', '--yes');
  expect(await clientsOf('10.93.24.10:6443')).toEqual(BOTH);
  expect(await sh('w1', 'pgrep -a haproxy; find /etc -name "*node-balancer*"')).toBe('');
  expect(await dnsPods()).toBe(before);
  expect(JSON.parse(await run('plan', '-o', 'json'))).toMatchObject({ changes: 0 });
});
