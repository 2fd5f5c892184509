// A restore and a quorum recovery are killed half-way, and finished with the command that `diagnose` prints.

import { basename } from 'node:path';
import { expect, it } from 'vitest';
import type { SaveReport } from '../../src/backup/save-backup.ts';
import type { Diagnosis } from '../../src/diagnosis/diagnose.ts';
import { useSharedCluster } from '../support/checks/health.ts';
import { CLUSTER, CLUSTER_FILE, CONTROL_PLANES, json, mustOnMachine, onMachine, quorate } from '../support/cli.ts';
import { expectMustListAgain, killAfter, removeLocks, untilSituation } from '../support/faults/recover.ts';
import { kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

const CONFIRM = ['--confirm', CLUSTER];
const attempt = (...args: readonly string[]) => quorate([...args, '-f', CLUSTER_FILE]);
const configMaps = async () =>
  (await kubectl(['get', 'configmaps', '-o', 'name'])).split('\n').map((one) => basename(one));

async function runPod(name: string, more: object = {}): Promise<void> {
  const overrides = JSON.stringify({ spec: { nodeName: 'w1', terminationGracePeriodSeconds: 1, ...more } });
  await kubectl(['run', name, '--image=busybox:1.37.0-musl', `--overrides=${overrides}`, '--', 'sleep', '31415']);
}

async function expectRefused(code: string, command: string, ...args: readonly string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await attempt(...args, '-o', 'json');
  const error = { code, data: { command } };
  expect.soft({ exitCode, ...JSON.parse(stdout || stderr) }, args.join(' ')).toMatchObject({ exitCode: 3, error });
}

it('a restore is finished with its own backup, and keeps what its API has accepted', async () => {
  await kubectl(['create', 'configmap', 'precious']);
  const backup = (await json<SaveReport>('backup', 'save')).archive.replace('.tar.age', '');
  await kubectl(['delete', 'configmap', 'precious']);
  await runPod('newer');
  await kubectl(['wait', '--for=condition=Ready', 'pod/newer', '--timeout=5m']);
  await json('backup', 'save');

  const [restore, command] = [['restore', backup, ...CONFIRM], `quorate restore ${backup}`];
  await killAfter('Stop the old control plane', restore);
  expect.soft(await untilSituation('restore-unfinished')).toMatchObject({ command });
  expect.soft((await attempt('status')).stdout).toContain(command);
  await expectRefused('RESTORE_UNFINISHED', command, 'restore', 'latest', ...CONFIRM);
  await expectRefused('RESTORE_UNFINISHED', command, 'backup', 'save');
  await expectRefused('RESTORE_UNFINISHED', command, 'backup', 'prune', '--keep', '1', '--yes');

  await killAfter('Restore the etcd members', restore);
  await expectRefused('RESTORE_UNFINISHED', command, 'up', '--yes');

  await killAfter('Start the API servers', restore);
  expect.soft((await onMachine('w1', "pgrep -f '^sleep 31415'")).stdout).toBe('');
  await until('the API takes a write', () => kubectl(['create', 'configmap', 'meanwhile']));
  const stale = await mustOnMachine('cp3', 'base64 -w0 /var/lib/quorate/unfinished.json');
  expect(await json(...restore)).toMatchObject({ isContinued: true });
  expect(await configMaps()).toEqual(expect.arrayContaining(['precious', 'meanwhile']));

  // As if cp3 had been down at the end.
  await mustOnMachine('cp3', `echo ${stale} | base64 -d > /var/lib/quorate/unfinished.json`);
  expect(await json('up', '--yes')).toMatchObject({ phases: [{ id: 'remove-rewind-marks', steps: 1 }] });
  await kubectl(['delete', 'configmap', 'precious', 'meanwhile']);
});

it('a quorum recovery keeps damaged data, makes clients list again, and does not wait for a stuck pod', async () => {
  const [survivor, ...lost] = CONTROL_PLANES;
  const missing = { name: 'missing', configMap: { name: 'missing' } };
  const container = {
    name: 'stuck',
    image: 'busybox:1.37.0-musl',
    volumeMounts: [{ name: 'missing', mountPath: '/m' }],
  };
  await runPod('stuck', { volumes: [missing], containers: [container] });
  await kubectl(['wait', '--for=condition=Ready=false', 'pod/stuck', '--timeout=5m']);
  await kubectl(['create', 'configmap', 'kept']);
  const stop =
    'systemctl stop kubelet; pkill -KILL -x kube-apiserver; pkill -x etcd; while pgrep -x etcd; do sleep 0.2; done';
  await mustOnMachine(survivor, stop);
  // Far more revisions than the recovery itself writes.
  const tls = '--cacert ca.crt --cert healthcheck-client.crt --key healthcheck-client.key';
  const put = `curl -fsS ${tls} -d '{"key":"bG9zdA=="}' 'https://127.0.0.1:2379/v3/kv/put?n=[1-2000]'`;
  await until('the others write', () => mustOnMachine(lost[0], `cd /etc/kubernetes/pki/etcd && ${put} | wc -c`));
  const seen = await until('the others take a write', () =>
    kubectl(['create', 'configmap', 'lost', '-o', 'jsonpath={.metadata.resourceVersion}']),
  );
  await Promise.all(lost.map((name) => mustOnMachine(name, stop.replace('pkill -x', 'pkill -KILL -x'))));
  for (const name of lost) await mustOnMachine(name, 'yes damaged | head -c 8192 1<> /var/lib/etcd/member/snap/db');
  for (const name of CONTROL_PLANES) await mustOnMachine(name, 'systemctl start kubelet');

  const { command } = await untilSituation('quorum-lost-for-good', 'cp2 and cp3 is damaged');
  const recover = [...command.split(' ').slice(1), ...CONFIRM];
  await killAfter("Raise etcd's revision", recover);
  await removeLocks();
  const { situations } = JSON.parse((await attempt('diagnose', '-o', 'json')).stdout) as Diagnosis;
  expect.soft(situations[0]).toMatchObject({ id: 'quorum-recovery-unfinished', command });
  await expectRefused('QUORUM_RECOVERY_UNFINISHED', command, 'up', '--yes');
  const { exitCode, stderr } = await attempt(...recover, '-o', 'plain');
  expect(exitCode, stderr).toBe(0);

  expect.soft(stderr).not.toContain('default/stuck');
  await expectMustListAgain(seen);
  expect((await configMaps()).filter((name) => ['kept', 'lost'].includes(name))).toEqual(['kept']);
  for (const name of lost)
    expect(await mustOnMachine(name, 'head -qn 1 /var/lib/etcd/removed-*/snap/db')).toContain('damaged');
  await kubectl(['delete', 'pod/stuck', 'configmap/kept']);
});
