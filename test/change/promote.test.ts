// Two workers become control planes by an edit of their roles, and their pods keep running.
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, vi } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { PlanReport } from '../../src/change/engine/plan.ts';
import type { V1Node, V1Pod } from '../../src/cluster/kube/api-types.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { CLUSTER_FILE, mustOnMachine, mustRun, quorate, VERSION } from '../support/cli.ts';
import { apply, get, kubectl, type List } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'promote'));

const file = join(mkdtempSync(join(tmpdir(), 'promote-')), 'cluster.yaml');
const edited = readFileSync(CLUSTER_FILE, 'utf8').replaceAll('role: worker', 'role: control-plane');
const promoted = edited.replace(/name: w(\d),/g, '$& address: 10.170.0.2$1,');
const pod = async () => {
  const { metadata, spec, status } = await get<V1Pod>('pod', 'notes');
  return { uid: metadata?.uid, node: spec?.nodeName ?? '', restarts: status?.containerStatuses?.[0]?.restartCount };
};
const inVolume = async (command: string) =>
  mustOnMachine(
    (await pod()).node,
    `for p in $(pgrep -x pause); do if cd /proc/$p/root/data 2> /dev/null; then ${command}; fi; done`,
  );

async function expectNoJoinWhileSeparated(): Promise<void> {
  const chain = 'type filter hook input priority 0; ip saddr 10.170.0.21 tcp dport 2380 drop;';
  await mustOnMachine('w2', `echo 'table ip owner { chain in { ${chain} }; }' | nft -f -`);
  const { stderr } = await quorate(['up', '--yes', '-f', file]);
  expect(stderr).toContain('no etcd member was added: w1 does not reach port 2380 of w2\n');
  const { stdout, exitCode } = await quorate(['doctor', '-f', file]);
  process.stdout.write(`${stderr}\n${stdout}\n`);
  expect.soft([exitCode, stdout]).toEqual([3, expect.stringContaining('w2 is unreachable from w1 on port 2380\n')]);
  await mustOnMachine('w2', 'nft delete table ip owner');
}

beforeAll(() => buildForSuite('promote', CLUSTER_FILE));

it('refuses while addresses would change, or control planes would be tainted', async () => {
  writeFileSync(file, edited);
  expect((await quorate(['up', '--yes', '-f', file])).stderr).toContain('{ name: w1, address: 10.170.0.21,');
  writeFileSync(file, promoted);
  const { stderr } = await quorate(['up', '--yes', '-f', file]);
  expect(stderr).toContain('allowSchedulingOnControlPlanes: true');
});

it('keeps pods and volumes, and then survives the loss of the first machine', async () => {
  const metadata = { name: 'notes' };
  const container = {
    ...metadata,
    image: imageReference('pause', VERSION),
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  await apply(
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata,
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } },
    },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { containers: [container], volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'notes' } }] },
    },
  );
  await kubectl(['wait', 'pod/notes', '--for=condition=Ready', '--timeout=600s']);
  await inVolume('echo kept > note');
  const before = await pod();
  writeFileSync(file, `${promoted}  allowSchedulingOnControlPlanes: true\n`);
  await expectNoJoinWhileSeparated();
  process.stdout.write((await mustRun(['up', '--yes', '-f', file])).stderr);
  await expectHealthy(file);
  expect([await pod(), (await inVolume('cat note')).trim()]).toEqual([before, 'kept']);
  const { items } = await get<List<V1Node>>('nodes', '-l', 'node-role.kubernetes.io/control-plane');
  expect(items.map(({ spec }) => spec?.taints)).toEqual([undefined, undefined, undefined]);
  expect((JSON.parse((await mustRun(['plan', '-f', file, '-o', 'json'])).stdout) as PlanReport).changes).toBe(0);
  await mustRun(['machine', 'kill', 'cp1', '--yes', '-f', file]);
  await until('the API takes a write', () => kubectl(['label', 'namespace', 'default', 'cp1=off', '--overwrite']));
});
