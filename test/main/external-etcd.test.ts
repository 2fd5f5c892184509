// External etcd on three machines of its own, and two machines with NGINX that share the virtual IP. Machines are
// lost and replaced.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectHealthy, untilStatus } from '../support/checks/health.ts';
import { countPromotions } from '../support/checks/learners.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { clusterFile } from '../support/clusters.ts';
import { etcdOwner, secretFiles } from '../support/hosts/other-users.ts';
import { variant } from '../support/variant.ts';
import { until } from '../support/wait.ts';

const FILE = clusterFile('e2e-ext');
const on = (...args: readonly string[]) => mustRun([...args, '-f', FILE]);
const inside = async (machine: string, command: string) =>
  (await mustRun(['machine', 'exec', '-f', FILE, machine, '--', 'sh', '-c', command])).stdout.trim();

beforeAll(async () => {
  await on('down', '--yes');
  await on('up', '--yes');
});
afterAll(() => on('down', '--yes'));

describe('a cluster with external etcd and load balancers of its own', () => {
  it('is healthy, and a second up finds nothing to do', async () => {
    await expectHealthy(FILE);
    expect((await on('up', '--yes')).stdout).toContain('nothing to do');
    await untilStatus({ quorum: { voters: 3, up: 3 } }, FILE);
  });

  it('keeps the key of etcd’s authority on etcd’s machines, and etcd off the control planes', async () => {
    expect(await inside('etcd1', 'ls /etc/kubernetes/pki/etcd/ca.key')).toContain('ca.key');
    expect(await inside('cp1', 'ls /etc/kubernetes/pki/etcd')).not.toContain('ca.key');
    expect(await inside('cp1', 'ls /etc/kubernetes/manifests')).not.toContain('etcd');
    expect(await inside('cp1', 'grep etcd-servers /etc/kubernetes/manifests/kube-apiserver.yaml')).toContain(
      'https://10.94.0.31:2379,https://10.94.0.32:2379,https://10.94.0.33:2379',
    );
    expect(await inside('etcd1', 'systemctl is-active etcd')).toBe('active');
    expect(await inside('lb1', 'command -v kubelet || echo none')).not.toContain('kubelet.service');
  });

  it('runs etcd as a user of its own, and no other user can read its data and keys', async () => {
    for (const name of ['etcd1', 'etcd2', 'etcd3']) {
      expect(await etcdOwner(name, FILE)).toBe('etcd etcd:etcd 700');
      const { all, open } = await secretFiles(name, FILE);
      expect(all).toContain('/run/quorate/etcd/server.key');
      expect(open).toEqual([]);
    }
  });

  it('replaces an etcd machine that is dead for good, with a learner first', async () => {
    const before = await countPromotions(FILE, ['etcd1', 'etcd3']);
    await on('machine', 'kill', 'etcd2', '--yes');
    await on('machine', 'replace', 'etcd2', '--yes');
    await untilStatus({ quorum: { voters: 3, up: 3 } }, FILE);
    expect(await countPromotions(FILE, ['etcd1', 'etcd3'])).toBe(before + 1);
  });

  it('goes on without the load balancer that held the virtual IP', async () => {
    const { endpoint } = await untilStatus({ endpoint: { vipHolders: [expect.stringMatching(/^lb[12]$/)] } }, FILE);
    const [holder = ''] = endpoint.vipHolders;
    await on('machine', 'kill', holder, '--yes');
    await until('the other one answers', async () => {
      const { stdout } = await mustRun(['-f', FILE, 'kubectl', 'get', '--raw', '/readyz', '--request-timeout=30s']);
      return stdout === 'ok' ? true : undefined;
    });
    await on('machine', 'start', holder);
  });
});

// Also shows that the file of a variant is the one that is read.
it('refuses to move its members onto the control planes', async () => {
  const file = await variant((document) => document.setIn(['spec', 'etcd', 'topology'], 'stacked'), FILE);
  const run = await quorate(['plan', '-f', file]);
  expect(run.exitCode).toBe(2);
  expect(run.stderr).toContain('machines of role etcd');
});
