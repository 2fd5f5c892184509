// PostgreSQL servers whose pods are recreated after a point in time, for the commands that take the API back to it.
import { readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import type { RewindReport } from '../../../src/change/recovery/rewind/phases.ts';
import type { V1Pod } from '../../../src/cluster/kube/api-types.ts';
import { isReady } from '../../../src/cluster/pods/pods.ts';
import { silentContext } from '../../../src/core/context.ts';
import { podsOf } from '../../life/applications/objects.ts';
import { DatabaseClient, postgresContainer } from '../../life/applications/postgres.ts';
import type { Rack } from '../hosts/rack.ts';
import { San } from '../san/driver.ts';
import { postgresImage } from '../upstream/postgres-images.ts';
import { DEADLINE_MS, until } from '../wait.ts';

const NAMESPACE = 'rewind';
/** By name: its node. `local` has a local volume, and the others one of the CSI driver. */
const SERVERS = { local: 'w1', left: 'w1', right: 'w2', stays: 'w1', kept: 'w2' } as const;
type Server = keyof typeof SERVERS;
const NAMES = Object.keys(SERVERS) as readonly Server[];
const RECREATED: readonly Server[] = ['left', 'local', 'right', 'stays'];
const LOCAL_PATH = '/srv/postgres';
const FIRST_PORT = 30_432;
const SLOWLY = { everyMs: 2_000 };

/** PostgreSQL's lock file cannot tell a process of another container from a dead one, but its control file can. */
const NOTE_START = `exec 9>> /data/starts
[ ! -d /data/db ] || echo "$SERVER $(pg_controldata /data/db | sed -n 's/^Database cluster state: *//p')" >&9
`;

type Kubectl = (args: readonly string[], input?: string) => Promise<string>;

export class Databases {
  readonly #rack: Rack;
  readonly #san: San;
  readonly #kubectl: Kubectl;
  readonly #clients: DatabaseClient[] = [];
  #before: readonly V1Pod[] = [];

  /** The cluster has the workers w1 and w2. */
  constructor(rack: Rack, kubectl: Kubectl) {
    this.#rack = rack;
    this.#san = new San(rack, (host) => rack.machine(host).address);
    this.#kubectl = (args, input) => kubectl(['--namespace', NAMESPACE, ...args], input);
  }

  async deploy(): Promise<void> {
    const { reference, archive } = await postgresImage();
    const stdin = await readFile(archive);
    for (const node of ['w1', 'w2']) await this.#on(node, 'ctr -n k8s.io images import -', stdin);
    await this.#on('w1', `install -d -m 0777 ${LOCAL_PATH}`);
    await this.#san.start();
    const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
    await this.#apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE, labels } });
    await this.#apply(holder(reference));
    // In turn, so that `left` and `right` get the same slot on their nodes.
    for (const group of [['local', 'left', 'right'] as const, ['stays', 'kept'] as const]) {
      for (const name of group) {
        const volume = name === 'local' ? localVolume(name) : await this.#san.volume(name, NAMESPACE);
        await this.#apply(...volume, ...server(name, reference));
      }
      await this.#untilReady(group);
    }
    for (const [index, name] of NAMES.entries()) {
      const table = 'create table if not exists writes (n bigint primary key)';
      await until(`${name} has its table`, () => this.#exec(name, 'psql', '-h', '127.0.0.1', '-c', table), SLOWLY);
      this.#clients.push(new DatabaseClient(this.#rack.machine('w1').address, FIRST_PORT + index));
    }
    await this.#untilWritten();
  }

  /** Call it at the point in time that the API will return to. */
  async remember(): Promise<void> {
    this.#before = await this.#untilReady(NAMES);
  }

  /** `local` and `stays` get a new pod on the same node. `left` and `right` swap their nodes, and so their slots. */
  async recreate(): Promise<void> {
    await this.#kubectl(['delete', 'pod', 'local-0', 'stays-0', '--wait=false']);
    await this.#kubectl(['scale', 'statefulset', 'left', 'right', '--replicas=0']);
    const { volumes } = this.#rack;
    const isDetached = async () => !(await volumes.attachedTo('left')) && !(await volumes.attachedTo('right'));
    await until('left and right are detached', isDetached, SLOWLY);
    for (const [name, node] of Object.entries({ left: SERVERS.right, right: SERVERS.left })) {
      const spec = { replicas: 1, template: { spec: { nodeSelector: { 'kubernetes.io/hostname': node } } } };
      await this.#kubectl(['patch', 'statefulset', name, '--type=merge', '-p', JSON.stringify({ spec })]);
    }
    await this.#untilReady(NAMES);
    await this.#restartHolder();
    await this.#untilWritten();
  }

  /** `plan`: what the command prints before it asks. */
  expectNamed(plan: string): void {
    const named = [...plan.matchAll(/rewind\/(\w+)-0 on w\d, grace period 30 s/g)].map(([, name]) => name);
    expect.soft([...new Set(named)].sort()).toEqual(RECREATED);
  }

  async expectRewound({ stoppedPods, movedVolumes }: RewindReport): Promise<void> {
    const stopped = stoppedPods.filter(({ namespace }) => namespace === NAMESPACE).map(({ name }) => name);
    expect.soft(stopped.sort()).toEqual(RECREATED.map((name) => `${name}-0`));
    expect.soft(movedVolumes.toSorted((a, b) => a.name.localeCompare(b.name))).toEqual([
      { name: 'left', from: ['w1'], to: 'w2' },
      { name: 'right', from: ['w2'], to: 'w1' },
    ]);
    for (const client of this.#clients) await client.expectNothingLost();
    const after = await this.#untilReady(NAMES);
    const identity = ({ metadata, spec }: V1Pod) => [metadata?.name, metadata?.uid, spec?.nodeName];
    expect.soft(after.map(identity)).toEqual(this.#before.map(identity));
    for (const name of NAMES) {
      const starts = (await this.#exec(name, 'cat', '/data/starts')).split('\n').filter(Boolean);
      // A start beside another server, or after a kill, would find "in production".
      expect.soft([...new Set(starts)], name).toEqual(RECREATED.includes(name) ? [`${name} shut down`] : []);
      await this.#exec(name, 'pg_amcheck', '-h', '127.0.0.1', '--install-missing', '--heapallindexed', 'postgres');
    }
    expect(await this.#san.takeReports()).toEqual([]);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#san.stop(), ...this.#clients.map((client) => client.stop())]);
  }

  /** A new container copies the mounts of that moment. */
  async #restartHolder(): Promise<void> {
    await this.#on('w2', 'kill $(pgrep -fx "sleep 86399")');
    const device = await this.#rack.volumes.device('left');
    const holds = `grep -q " ${device} " /proc/$(pgrep -fx "sleep 86399")/mountinfo`;
    await until('a pod with a hostPath holds the volume left', () => this.#on('w2', holds), SLOWLY);
  }

  async #untilWritten(): Promise<void> {
    for (const client of this.#clients) await client.untilWritten();
  }

  #untilReady(names: readonly Server[]): Promise<readonly V1Pod[]> {
    const read = async () => {
      const json = await this.#kubectl(['get', 'pod', ...names.map((name) => `${name}-0`), '-o', 'json']);
      const { items } = JSON.parse(json) as { items: readonly V1Pod[] };
      return items.every((pod) => isReady(pod) && !pod.metadata?.deletionTimestamp) && items;
    };
    return until(`${names.join(', ')} are ready`, read, SLOWLY);
  }

  #apply(...items: readonly object[]): Promise<string> {
    return this.#kubectl(['apply', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  }

  #exec(name: Server, ...argv: readonly string[]): Promise<string> {
    return this.#kubectl(['exec', `${name}-0`, '--', ...argv]);
  }

  #on(node: string, script: string, stdin?: Uint8Array): Promise<unknown> {
    return this.#rack.console(node).exec(silentContext(), ['sh', '-ec', script], { stdin, timeoutMs: DEADLINE_MS });
  }
}

function server(name: Server, image: string): readonly object[] {
  const container = { ...postgresContainer(image, NOTE_START), env: [{ name: 'SERVER', value: name }] };
  const spec = podsOf(name, container, {
    nodeSelector: { 'kubernetes.io/hostname': SERVERS[name] },
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
  });
  const ports = [{ port: 5432, nodePort: FIRST_PORT + NAMES.indexOf(name) }];
  return [
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name }, spec },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name },
      spec: { type: 'NodePort', selector: { app: name }, ports },
    },
  ];
}

function localVolume(name: string): readonly object[] {
  const common = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
  const onW1 = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] }] };
  const nodeAffinity = { required: { nodeSelectorTerms: [onW1] } };
  const volume = { ...common, capacity: { storage: '1Gi' }, local: { path: LOCAL_PATH }, nodeAffinity };
  const claim = { ...common, volumeName: name, resources: { requests: volume.capacity } };
  return [
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec: volume },
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec: claim },
  ];
}

/** Like a log agent: /var/lib without mount propagation. */
function holder(image: string): object {
  const command = ['bash', '-c', 'sleep 86399 & wait'];
  const container = { image, command, volumeMounts: [{ name: 'host', mountPath: '/host', readOnly: true }] };
  const spec = podsOf('holder', container, {
    nodeSelector: { 'kubernetes.io/hostname': 'w2' },
    volumes: [{ name: 'host', hostPath: { path: '/var/lib' } }],
  });
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'holder' }, spec };
}
