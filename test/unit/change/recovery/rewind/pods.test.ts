import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { QuorateError } from '../../../../../src/core/errors.ts';
import { useDirectory } from '../../../../helpers/system/directory.ts';
import { withDead } from '../../up/scenario.ts';
import { healthy, type Pod, Stage, uid } from './stage.ts';

const directory = useDirectory();
const GRACE = 'io.kubernetes.pod.terminationGracePeriod';
const HOOK = 'io.kubernetes.container.preStopHandler';
const PORTS = 'io.kubernetes.container.ports';
const DB: Pod = { name: 'db-0', uid: uid(1), node: 'w1', annotations: { [GRACE]: '600' } };
const localVolume = (pod: Pod) => `pods/${pod.uid}/volumes/kubernetes.io~local-volume/data`;
let stage: Stage;

const keep = (...pods: readonly Pod[]): void => {
  stage.older = { ...stage.older, pods: new Map(pods.map((pod) => [`${pod.namespace ?? 'shop'}/${pod.name}`, pod])) };
};
const done = () => stage.log.filter((line) => !line.endsWith('restart kubelet'));
const plan = () => stage.stepOf().explain?.(stage.ctx, stage.tools);

beforeEach(() => {
  // The time that is left of a grace period must not depend on this host.
  vi.useFakeTimers({ toFake: ['Date'] });
  stage = new Stage(directory);
});
afterEach(() => void vi.useRealTimers());

it('stops a recreated pod with its own grace period, after its kubelet has forgotten it, and then unmounts', async () => {
  stage.run(DB);
  stage.mount('w1', [localVolume(DB), `pods/${DB.uid}/volumes/kubernetes.io~projected/token`]);
  keep({ ...DB, uid: uid(2) });
  expect(await plan()).toEqual(['shop/db-0 on w1, grace period 600 s']);
  expect(stage.log).toEqual([]);
  expect((await stage.rewind()).stoppedPods).toEqual([{ namespace: 'shop', name: 'db-0', node: 'w1' }]);
  expect(stage.log.filter((line) => line.startsWith('w1'))).toEqual([
    'w1: restart kubelet',
    'w1: stop db-0 within 600 s',
    `w1: unmount ${localVolume(DB)}`,
  ]);
});

it('leaves the pods of the older API and static pods alone, also with a volume that a newer pod shares', async () => {
  const newer = { name: 'job', uid: uid(2), node: 'w1' };
  const staged = 'plugins/kubernetes.io/iscsi/iface-default/lun-0';
  stage.run(DB, newer, { name: 'proxy', uid: '3'.repeat(32), node: 'w1', isStatic: true });
  stage.mount('w1', [staged, localVolume(DB), localVolume(newer)]);
  keep(DB);
  await stage.rewind();
  expect(done()).toEqual(['w1: stop job within 30 s', `w1: unmount ${localVolume(newer)}`]);
});

it('stops a pod that the older API has yet to schedule', async () => {
  stage.run(DB);
  keep({ ...DB, node: '' });
  expect((await stage.rewind()).stoppedPods).toHaveLength(1);
});

it('releases the volumes of a newer pod that has already ended', async () => {
  const staged = 'plugins/kubernetes.io/iscsi/iface-default/lun-0';
  stage.mount('w2', [staged, localVolume(DB)]);
  await stage.rewind();
  expect(done()).toEqual([`w2: unmount ${localVolume(DB)}`, `w2: unmount ${staged}`]);
});

it('stops applications before an NFS server, and that before a CSI plugin, on whichever node they run', async () => {
  const plugin = { name: 'plugin', uid: uid(2), node: 'w1', namespace: 'storage' };
  const nfs = { name: 'nfs', uid: uid(3), node: 'w1', annotations: { [PORTS]: '[{"containerPort":2049}]' } };
  const client = { ...DB, node: 'w2' };
  stage.run(plugin, nfs, client);
  stage.makePlugin(plugin);
  stage.mount('w2', [localVolume(client)]);
  await stage.rewind();
  expect(done().map((line) => line.replace(/ within.*| pods.*/, ''))).toEqual([
    'w2: stop db-0',
    'w2: unmount',
    'w1: stop nfs',
    'w1: stop plugin',
  ]);
});

it('runs the preStop command first, and stops the pod even if that fails', async () => {
  stage.run({ ...DB, annotations: { [HOOK]: '{"exec":{"command":["pg_ctl","stop","--password=hush"]}}' } });
  stage.hookExitCode = 3;
  await stage.rewind();
  expect(done()).toEqual(['w1: exec pg_ctl stop --password=hush in db-0', 'w1: stop db-0 within 30 s']);
  expect(stage.said()).toContain('the preStop hook of shop/db-0 failed: its command exited with 3');
  expect(stage.said()).not.toContain('hush');
});

it('sends a preStop request to a named port of the pod', async () => {
  const server = createServer(({ url, headers }, response) => {
    stage.log.push(`GET ${url} ${headers['x-why']}`);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const ports = [{ name: 'admin', containerPort: (server.address() as AddressInfo).port }];
  const httpGet = { path: 'drain', port: 'admin', httpHeaders: [{ name: 'X-Why', value: 'stop' }] };
  stage.run({ ...DB, annotations: { [HOOK]: JSON.stringify({ httpGet }), [PORTS]: JSON.stringify(ports) } });
  await stage.rewind();
  expect(done()).toEqual(['GET /drain stop', 'w1: stop db-0 within 30 s']);
});

it('keeps an encrypted pod only if its controller never uses a name twice', async () => {
  stage.run(DB, { name: 'web-abc', uid: uid(2), node: 'w1', labels: { 'pod-template-hash': 'abc' } });
  stage.older = { ...stage.older, pods: new Map(['db-0', 'web-abc'].map((name) => [`shop/${name}`, undefined])) };
  expect(await plan()).toEqual([expect.stringContaining('db-0'), { warning: expect.stringContaining('encrypted') }]);
  await stage.rewind();
  expect(done()).toEqual(['w1: stop db-0 within 600 s']);
});

it('fails, and unmounts nothing, while a pod still runs', async () => {
  stage.run({ ...DB, survivesKill: true });
  stage.mount('w1', [localVolume(DB)]);
  await expect(stage.rewind()).rejects.toThrow(
    'w1 cannot stop pods and unmount their volumes: still running: shop/db-0',
  );
  expect(done()).toEqual(['w1: stop db-0 within 600 s']);
});

it('fails if a volume hangs, and says how to go on', async () => {
  stage.mount('w2', [localVolume(DB)]);
  stage.releaseError = new QuorateError('COMMAND_TIMED_OUT', 'timed out');
  await expect(stage.rewind()).rejects.toMatchObject({
    hint: expect.stringContaining('the API stays down; reboot w2'),
  });
});

it('declares that it frees the pods of an unreachable node', async () => {
  stage.observed = withDead(healthy, 'w2');
  expect(await stage.stepOf().irreversible?.(stage.ctx, stage.tools, false)).toMatchObject([{ name: 'w2' }]);
});
