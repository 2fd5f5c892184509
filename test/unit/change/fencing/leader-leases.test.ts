import { expect, it, onTestFinished } from 'vitest';
import { freeLeaderLeases } from '../../../../src/change/fencing/leader-leases.ts';
import { briefSigns } from '../../../../src/change/fencing/signs-of-life.ts';
import type { ObservedNode } from '../../../../src/cluster/observed-kube.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';

const UUID = '0f8fad5b-d9cb-469f-a165-70867728950e';
const at = (seconds: number) => new Date(seconds * 1000).toISOString();
const pod = (namespace: string, name: string, kind: string) => ({
  metadata: { namespace, name, ownerReferences: [{ kind }] },
});
const PODS = [pod('shop', 'db-1', 'Cluster'), pod('operators', 'manager-7d9c5-x2x7k', 'ReplicaSet')];
const fleetOf = (exec: (name: string) => Promise<object>) =>
  ({
    machines: [],
    controlPlanes: ['cp1', 'cp2', 'cp3'].map((name) => ({ name, exec: () => exec(name) })),
  }) as unknown as Fleet;

interface Scene {
  readonly node?: string;
  readonly spec?: object;
  /** Of the control planes that respond. */
  readonly hostNames?: Readonly<Record<string, string>>;
  readonly status?: number;
}

/** The node's last heartbeat was at 100 s. */
async function fence(place: string, holderIdentity: string, scene: Scene = {}) {
  const { node = 'cp1', hostNames = { cp1: 'cp1', cp2: 'host-2', cp3: 'host-3' }, status } = scene;
  const [namespace, name] = place.split('/');
  const spec = { holderIdentity, leaseDurationSeconds: 15, renewTime: at(102), ...scene.spec };
  const ctx = recordingContext();
  const { kube, requests, close } = await startApi(ctx, ({ method, path }) => {
    if (method === 'PATCH') return { status, body: {} };
    if (path.endsWith('/pods')) return { body: { items: PODS } };
    if (path.endsWith('/leases'))
      return { body: { items: [{ metadata: { namespace, name, resourceVersion: '7' }, spec }] } };
    return { body: { spec: { renewTime: at(100), leaseDurationSeconds: 12 } } };
  });
  onTestFinished(close);
  const fleet = fleetOf(async (plane) => ({ stdout: hostNames[plane] ?? (await Promise.reject(new Error('down'))) }));
  const freed = await freeLeaderLeases(ctx, { fleet, kube }, node);
  const patches = requests.flatMap(({ method, body }) => (method === 'PATCH' ? [body] : []));
  return { freed, patches, warnings: ctx.events.filter(({ code }) => code === 'warning').length };
}

const MANAGER = 'kube-system/kube-controller-manager';

it.each<[string, string, string, Scene?]>([
  ["CloudNativePG's primary", 'shop/db', 'db-1'],
  ['controller-runtime', 'operators/db9c8771.cnpg.io', `manager-7d9c5-x2x7k_${UUID}`],
  ['a CSI sidecar', 'operators/external-attacher-leader-disk', 'manager-7d9c5-x2x7k'],
  ["a CSI sidecar in the host's network", 'csi/external-attacher-leader-disk', 'w1', { node: 'w1' }],
  ['cert-manager', 'kube-system/cert-manager-controller', 'manager-7d9c5-x2x7k-external-cert-manager-controller'],
  ['the controller manager', MANAGER, `cp1_${UUID}`],
  ['the same under another host name', MANAGER, `host-1_${UUID}`],
  ["Cilium's operator", 'kube-system/cilium-operator-resource-lock', 'w1-b2c4d6f8g9', { node: 'w1' }],
])('frees the Lease of %s, unless it has changed', async (_, place, holder, scene) => {
  expect(await fence(place, holder, scene)).toEqual({
    freed: [place],
    patches: [{ metadata: { resourceVersion: '7' }, spec: { holderIdentity: '' } }],
    warnings: 0,
  });
});

it.each<[string, string, string, Scene?]>([
  ['a pod with the same name in another namespace', 'blog/db', 'db-1'],
  ['a pod whose name is longer', 'shop/db', 'db-10'],
  ['the kubelet', 'kube-node-lease/db-1', `cp1_${UUID}`],
  ["Longhorn, with the node's name", 'longhorn-system/pvc-1', 'cp1'],
  ['a lock without a duration', 'shop/lock', 'db-1', { spec: { leaseDurationSeconds: undefined } }],
  ['a lock for an hour', 'shop/lock', 'db-1', { spec: { leaseDurationSeconds: 3600 } }],
  ['another control plane', MANAGER, `host-2_${UUID}`],
  ['a clone with the same host name', MANAGER, `cp1_${UUID}`, { hostNames: { cp2: 'cp1', cp3: 'host-3' } }],
  ['what may be a control plane that does not respond', MANAGER, `host-3_${UUID}`, { hostNames: { cp2: 'host-2' } }],
  ['a host that has renewed it after the last heartbeat', MANAGER, `cp1_${UUID}`, { spec: { renewTime: at(104) } }],
  ['an unknown host, when a worker is fenced', MANAGER, `host-1_${UUID}`, { node: 'w1' }],
])('leaves the Lease of %s', async (_, place, holder, scene) => {
  expect(await fence(place, holder, scene)).toEqual({ freed: [], patches: [], warnings: 0 });
});

it('passes over a Lease that has changed, and only warns of another failure', async () => {
  expect(await fence('shop/db', 'db-1', { status: 409 })).toMatchObject({ freed: [], warnings: 0 });
  expect(await fence('shop/db', 'db-1', { status: 403 })).toMatchObject({ freed: [], warnings: 1 });
});

it.each<[string, object | undefined, number, number]>([
  ['times out', { exitCode: 124 }, 0, 3],
  ['finds no neighbour', { stderr: 'connect: No route to host' }, 0, 3],
  ['is reset', { stderr: 'connect: Connection refused' }, 1, 2],
  ['is only accepted', { exitCode: 124, stdout: 'connected' }, 1, 2],
  ['has no link itself', { stderr: 'connect: Network is unreachable' }, 0, 2],
  ['cannot be started', undefined, 0, 2],
])('counts signs of life and witnesses if one of three probes %s', async (_, result, signs, witnesses) => {
  const fleet = fleetOf(async (name) => {
    if (name === 'cp1' && result === undefined) throw new QuorateError('MACHINE_UNREACHABLE', name);
    return { exitCode: 1, stdout: '', stderr: '', ...(name === 'cp1' ? result : { exitCode: 124 }) };
  });
  const found = await briefSigns(recordingContext(), fleet, { name: 'w1', address: '192.0.2.1' } as ObservedNode);
  expect([found.signs.length, found.witnesses]).toEqual([signs, witnesses]);
});

it('does not wait for a login that hangs', async () => {
  const machine = () => ({ exec: () => new Promise(() => {}) });
  const fleet = {
    ...fleetOf(async () => ({ exitCode: 124, stdout: '', stderr: '' })),
    machines: [{ name: 'w1' }],
    machine,
  };
  const node = { name: 'w1', address: '192.0.2.1' } as ObservedNode;
  expect(await briefSigns(recordingContext(), fleet as unknown as Fleet, node)).toEqual({ signs: [], witnesses: 3 });
});
