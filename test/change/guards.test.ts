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
  PREVIOUS_MINOR,
  quorate,
} from '../support/cli.ts';
import { useSharedCluster } from '../support/health.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

const MANIFESTS = '/etc/kubernetes/manifests';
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

it('with the API down, up refuses a stale file before it writes, and removes a bad flag', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'quorate-guards-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const upWith = async (value: string, ...path: readonly string[]) => {
    const file = join(dir, 'cluster.yaml');
    await writeFile(file, withValues(await readFile(CLUSTER_FILE, 'utf8'), [{ path: ['spec', ...path], value }]));
    return (await quorate(['up', '--yes', '-f', file])).stderr;
  };
  const stop = (program: string) =>
    onControlPlanes(`mv ${MANIFESTS}/${program}.yaml /root/ && while pgrep -x ${program}; do sleep 2; done`);
  const digests = () =>
    onControlPlanes(`ls ${MANIFESTS}/kube-*; sha256sum /etc/quorate/cluster.yaml /etc/kubernetes/pki/*.crt`);

  await stop('kube-apiserver');
  const before = await digests();
  expect(await upWith('10.99.0.0/16', 'networking', 'serviceSubnet')).toContain('IMMUTABLE_CHANGE');
  await stop('etcd');
  expect(await upWith(PREVIOUS_MINOR, 'kubernetesVersion')).toContain('VERSION_SKEW');
  expect(await digests()).toEqual(before);

  await onControlPlanes(`cd /root && sed -i 's/--secure-port=/--no-such-flag=/' kube-apiserver.yaml &&
    mv kube-apiserver.yaml etcd.yaml ${MANIFESTS}/`);
  await until('etcd answers', () => onCluster('etcd', 'status'), { everyMs: 5_000 });
  await onCluster('up', '--yes');
  expect(await json<StatusReport>('status')).toMatchObject({ quorum: { survives: 1 }, failover: { risks: [] } });
});
