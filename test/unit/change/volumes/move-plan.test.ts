// Where local volumes go, and why some cannot.
import { expect, it } from 'vitest';
import { type MoveRequest, planMoves } from '../../../../src/change/volumes/move/plan.ts';
import { replacementOf } from '../../../../src/change/volumes/move/rebind.ts';
import { writeMove } from '../../../../src/change/volumes/move/record.ts';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const ctx = recordingContext();
const HOST = 'kubernetes.io/hostname';
const GIB_IN_KIB = 1024 ** 2;
const APART = {
  podAntiAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: [
      { topologyKey: HOST, labelSelector: { matchLabels: { app: 'db' } } },
    ],
  },
};

/** Each volume has 10 GiB, and each disk 100 GiB. */
class Scene {
  readonly api = new SimulatedApi();
  readonly freeGib: Record<string, number> = { w2: 90, w3: 90 };
  readonly kube: KubeClient;

  constructor() {
    const client = this.api.client(ctx);
    // The simulation knows no dry runs.
    const unlessDry =
      (call: (...args: never[]) => unknown) =>
      async (...args: never[]) =>
        args[1] === 'PersistentVolume' ? {} : call(...args);
    this.kube = { ...client, create: unlessDry(client.create), delete: unlessDry(client.delete) } as KubeClient;
    for (const name of ['w1', 'w2', 'w3']) {
      const status = { allocatable: { pods: '110', cpu: '4' }, conditions: [{ type: 'Ready', status: 'True' }] };
      this.add('Node', { metadata: { name, labels: { [HOST]: name } }, spec: {}, status });
    }
  }

  add(kind: string, object: object): void {
    this.api.objects.add({ apiVersion: 'v1', kind, ...object });
  }

  claim(name: string, node = 'w1', metadata: object = {}): void {
    const nodeSelectorTerms = [{ matchExpressions: [{ key: HOST, operator: 'In', values: [node] }] }];
    this.add('PersistentVolumeClaim', {
      metadata: { namespace: 'shop', name, ...metadata },
      spec: { volumeName: `pvc-${name}` },
    });
    this.add('PersistentVolume', {
      metadata: { name: `pvc-${name}`, annotations: { 'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path' } },
      spec: {
        claimRef: { namespace: 'shop', name },
        accessModes: ['ReadWriteOnce'],
        local: { path: `/opt/volumes/${name}` },
        nodeAffinity: { required: { nodeSelectorTerms } },
      },
      status: { phase: 'Bound' },
    });
  }

  pod(name: string, nodeName: string, claims: readonly string[], spec: object = {}, metadata: object = {}): void {
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: 'db', controller: true }];
    const volumes = claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
    this.add('Pod', {
      metadata: { namespace: 'shop', name, uid: name, labels: { app: 'db' }, ownerReferences, ...metadata },
      spec: { nodeName, containers: [{ name }], volumes, ...spec },
      status: { phase: 'Running' },
    });
  }

  async plan(request: Partial<MoveRequest> = {}) {
    const machine = (name: string) => ({
      name,
      exec: async (_: unknown, argv: readonly string[]) => {
        const room = `${100 * GIB_IN_KIB} ${(this.freeGib[name] ?? 90) * GIB_IN_KIB} 1000 1000\n${100 * GIB_IN_KIB}`;
        return { exitCode: 0, stdout: argv.includes('measure') ? `${10 * GIB_IN_KIB} 5` : room };
      },
    });
    const fleet = { spec: makeSpec({ workers: 4 }), machine } as unknown as Fleet;
    const plan = await planMoves(
      ctx,
      { fleet, kube: async () => this.kube },
      { sources: ['w1'], force: false, ...request },
    );
    const lines = plan.moves.map(
      ({ target, volumes }) => `${volumes.map(({ claim }) => claim).join('+')} to ${target}`,
    );
    return { ...plan, lines: [...lines, ...plan.stuck.map(({ text }) => text)] };
  }
}

function withDatabase(spec: object = {}, metadata: object = {}): Scene {
  const scene = new Scene();
  scene.claim('a');
  scene.pod('db-0', 'w1', ['a'], spec, metadata);
  return scene;
}

it('prefers a node without another replica, and gives the size on the disk', async () => {
  const scene = withDatabase();
  scene.pod('db-1', 'w2', []);
  expect((await scene.plan()).moves).toMatchObject([{ target: 'w3', volumes: [{ bytes: 10 * 1024 ** 3 }] }]);
});

it.each([
  [{ nodeSelector: { disk: 'ssd' } }, {}, "w2 does not match the pod's nodeSelector or node affinity"],
  [{ containers: [{ name: 'db', resources: { requests: { cpu: '5' } } }] }, {}, 'w3 has too little cpu'],
  [{}, { ownerReferences: [] }, 'pod shop/db-0 has no controller'],
  [{}, { managedFields: [{ fieldsV1: { 'f:spec': { 'f:nodeName': {} } } }] }, 'sets nodeName'],
])('refuses a pod with %j %j', async (spec, metadata, why) => {
  expect((await withDatabase(spec, metadata).plan()).lines).toEqual([expect.stringContaining(why)]);
});

it('counts earlier moves for anti-affinity, and gives nothing to a node that leaves too', async () => {
  const scene = withDatabase({ affinity: APART });
  scene.claim('b', 'w2');
  scene.pod('db-1', 'w2', ['b'], { affinity: APART });
  const sources = ['w1', 'w2'];
  expect((await scene.plan({ sources })).lines).toEqual([
    'shop/a to w3',
    'claim shop/b cannot leave w2: w3 is ruled out by pod anti-affinity',
  ]);
  expect((await scene.plan({ sources, joining: ['w4'] })).lines).toEqual(['shop/a to w3', 'shop/b to w4']);
});

it("counts earlier moves and the kubelet's threshold for the room", async () => {
  const scene = withDatabase();
  scene.claim('b');
  Object.assign(scene.freeGib, { w2: 20, w3: 30 });
  expect((await scene.plan()).lines).toEqual([
    'shop/a to w3',
    expect.stringMatching(
      /shop\/b .* w2 has room for 5 GiB .* needs 11 GiB and w3 has room for 15 GiB .* needs 22 GiB/,
    ),
  ]);
});

it('moves volumes together if pods connect them, and leaves an ephemeral one', async () => {
  const scene = new Scene();
  for (const name of ['a', 'b', 'c']) scene.claim(name);
  scene.claim('scratch', 'w1', { ownerReferences: [{ kind: 'Pod', name: 'one' }] });
  scene.pod('one', 'w1', ['a', 'c']);
  scene.pod('two', 'w1', ['b', 'c']);
  expect((await scene.plan()).lines).toEqual(['shop/a+shop/b+shop/c to w2']);
});

it('follows the template of a workload that is scaled to zero', async () => {
  const scene = new Scene();
  scene.claim('data-db-0');
  const template = { spec: { containers: [{ name: 'db' }], nodeSelector: { [HOST]: 'w3' } } };
  const spec = { replicas: 0, selector: {}, template, volumeClaimTemplates: [{ metadata: { name: 'data' } }] };
  scene.add('StatefulSet', { apiVersion: 'apps/v1', metadata: { namespace: 'shop', name: 'db' }, spec });
  expect((await scene.plan()).lines).toEqual(['shop/data-db-0 to w3']);
});

it("uses the provisioner's directory for the target", async () => {
  const scene = withDatabase();
  const nodePathMap = Object.entries({ w1: ['/opt/volumes'], w2: [], w3: ['/mnt/ssd'] }).map(([node, paths]) => ({
    node,
    paths,
  }));
  const metadata = { namespace: 'local-path-storage', name: 'local-path-config' };
  scene.add('ConfigMap', { metadata, data: { 'config.json': JSON.stringify({ nodePathMap }) } });
  expect((await scene.plan()).moves).toMatchObject([{ target: 'w3', volumes: [{ targetPath: '/mnt/ssd/a' }] }]);
});

it('keeps a verified move as it is recorded, unless its target was removed before the switch', async () => {
  const scene = withDatabase();
  const [move = expect.fail()] = (await scene.plan()).moves;
  const node = await scene.kube.get('Node', { name: 'w2' });
  const replacements = [
    replacementOf(await scene.kube.get('PersistentVolume', { name: 'pvc-a' }), node, '/opt/volumes/a'),
  ];
  await writeMove(scene.kube, { ...move, replacements });
  scene.freeGib.w2 = 0;
  expect((await scene.plan()).moves).toMatchObject([
    { target: 'w2', replacements: [{ spec: { claimRef: { name: 'a' } } }] },
  ]);
  await scene.kube.delete('', 'Node', { name: 'w2' });
  expect((await scene.plan()).lines).toEqual(['shop/a to w3']);
});
