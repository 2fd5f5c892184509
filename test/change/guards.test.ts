// The guards on a bad day: a firewall between two followers, and a stale cluster.yaml while the API is down.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { StatusReport } from '../../src/cluster/status.ts';
import { withValues } from '../../src/spec/edit.ts';
import {
  ADDRESSES,
  CLUSTER_FILE,
  CONTROL_PLANES,
  json,
  mustOnMachine,
  onCluster,
  onMachine,
  PREVIOUS_MINOR,
  quorate,
} from '../support/cli.ts';
import { useSharedCluster } from '../support/health.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const onControlPlanes = (command: string) => Promise.all(CONTROL_PLANES.map((name) => mustOnMachine(name, command)));

it('with port 2380 blocked between the followers, status names the leader and its reboot is refused', async () => {
  const leader = (await json<StatusReport>('status')).etcd.find(({ role }) => role === 'leader')?.name ?? '';
  const [one = 'cp1', other = 'cp1'] = CONTROL_PLANES.filter((name) => name !== leader);
  const drops = ['sport', 'dport'].map((port) => `ip saddr ${ADDRESSES[other]} tcp ${port} 2380 drop;`).join(' ');
  await mustOnMachine(one, `nft 'table ip guards { chain input { type filter hook input priority -9; ${drops} }; }'`);
  onTestFinished(async () => void (await mustOnMachine(one, 'nft delete table ip guards')));
  const risk = `the loss of ${leader} stops writes`;
  const { stdout } = await quorate(['status', '-f', CLUSTER_FILE]);
  expect(stdout).toContain('survives no failure');
  expect(stdout).toContain(risk);
  const { stderr } = await quorate(['machine', 'reboot', leader, '--yes', '-f', CLUSTER_FILE]);
  expect(stderr).toContain('ETCD_QUORUM_AT_RISK');
  expect(stderr).toContain(risk);
});

it('with the API down, up refuses a stale file before it writes, and removes the bad flag', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'quorate-guards-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await onControlPlanes(`sed -i 's/^\\( *- \\)--secure-port=.*/&\\n\\1--no-such-flag/' ${MANIFEST}`);
  for (const name of CONTROL_PLANES)
    await until(
      `${name} has no API server`,
      async () => (await onMachine(name, 'pgrep -x kube-apiserver')).stdout === '' || undefined,
    );
  const digests = () => onControlPlanes(`sha256sum ${MANIFEST} /etc/quorate/cluster.yaml /etc/kubernetes/pki/*.crt`);
  const before = await digests();
  for (const [path, value, code] of [
    [['spec', 'networking', 'serviceSubnet'], '10.99.0.0/16', 'IMMUTABLE_CHANGE'],
    [['spec', 'kubernetesVersion'], PREVIOUS_MINOR, 'VERSION_SKEW'],
  ] as const) {
    const file = join(dir, 'cluster.yaml');
    await writeFile(file, withValues(await readFile(CLUSTER_FILE, 'utf8'), [{ path, value }]));
    expect((await quorate(['up', '--yes', '-f', file])).stderr).toContain(code);
  }
  expect(await digests()).toEqual(before);
  await onCluster('up', '--yes');
  expect(await json<StatusReport>('status')).toMatchObject({ quorum: { survives: 1 }, failover: { risks: [] } });
});
