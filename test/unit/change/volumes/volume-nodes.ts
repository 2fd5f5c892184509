// Three nodes that run the real scripts in chroots, and an API that a test can take back in time.
import { cpSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { endArrivals, keepSource, switchVolumes } from '../../../../src/change/volumes/move/finish.ts';
import { onSite } from '../../../../src/change/volumes/move/host.ts';
import { clearTheWay } from '../../../../src/change/volumes/move/outdated.ts';
import { readReplacements } from '../../../../src/change/volumes/move/plan.ts';
import { removeMove, writeMove } from '../../../../src/change/volumes/move/record.ts';
import type { Observed } from '../../../../src/cluster/observed.ts';
import type { Move } from '../../../../src/cluster/volumes/move-progress.ts';
import { toClaimedVolume } from '../../../../src/cluster/volumes/volumes.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { HELPER_SCRIPTS, localPath } from '../../../../src/node/addons/local-path/local-path.ts';
import { KEPT_DIR_NAME, KEPT_ENABLED_PATH, LOCAL_VOLUMES_DIR } from '../../../../src/node/paths.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { ChrootMachine } from '../../../helpers/machines/chroot-machine.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import type { Json } from '../../../helpers/simulated-cluster/objects.ts';

const HOST = 'kubernetes.io/hostname';
export const NAMES = ['w1', 'w2', 'w3'];
export const VOLUME = 'pvc-1';
/** A move is killed after one of these. */
export const STAGES = ['copying', 'hidden', 'verified', 'placed', 'unbound', 'switched', 'kept', 'done'] as const;
export type Stage = (typeof STAGES)[number];

export class VolumeNodes {
  readonly ctx = recordingContext();
  readonly api = new SimulatedApi();
  readonly kube = this.api.client(this.ctx);
  readonly down = new Set<string>();
  readonly spec = { storage: { keepDeleted: '1d' }, machines: NAMES.map((name) => ({ name, role: 'worker' })) };
  readonly fleet = { spec: this.spec, machine: (name: string) => this.#machine(name) } as unknown as Fleet;
  readonly tools = { fleet: this.fleet, kube: async () => this.kube };
  readonly #roots = new Map(NAMES.map((name) => [name, new ChrootMachine()]));
  readonly path: string;
  /** What the pod has written last. */
  rows = 0;

  /** The claim shop/db, with a pod on w1. */
  constructor(type: 'local' | 'hostPath' = 'local', path = `${LOCAL_VOLUMES_DIR}/${VOLUME}_shop_db`) {
    this.path = path;
    for (const name of NAMES) {
      this.#add('Node', { metadata: { name, labels: { [HOST]: name } }, spec: {} });
      this.node(name).put(KEPT_ENABLED_PATH);
      this.node(name).put('/teardown', HELPER_SCRIPTS.teardown);
      this.node(name).put('/user-scripts/teardown', 'rm -rf "$VOL_DIR"');
      this.node(name).fake('sync', '');
    }
    const metadata = { namespace: 'shop', name: 'db', uid: 'claim' };
    this.#add('PersistentVolumeClaim', { metadata, spec: { volumeName: VOLUME }, status: { phase: 'Bound' } });
    const nodeSelectorTerms = [{ matchExpressions: [{ key: HOST, operator: 'In', values: ['w1'] }] }];
    this.#add('PersistentVolume', {
      metadata: { name: VOLUME, annotations: { 'pv.kubernetes.io/provisioned-by': localPath.provisioner } },
      spec: { claimRef: metadata, [type]: { path }, nodeAffinity: { required: { nodeSelectorTerms } } },
      status: { phase: 'Bound' },
    });
    const volumes = [{ persistentVolumeClaim: { claimName: 'db' } }];
    const pod = { metadata: { namespace: 'shop', name: 'db-0' }, spec: { nodeName: 'w1', volumes } };
    this.#add('Pod', { ...pod, status: { phase: 'Pending' } });
    this.write();
    this.sh('w1', 'chmod 777 "$1"', path);
  }

  node(name: string): ChrootMachine {
    return this.#roots.get(name) as ChrootMachine;
  }

  get pinnedTo(): string | undefined {
    return toClaimedVolume(this.api.objects.get('PersistentVolume', VOLUME) ?? {})?.pins[0];
  }

  /** What a pod would find now. */
  get served(): number | undefined {
    const file = join(this.node(this.pinnedTo ?? 'w1').root, this.path, 'rows');
    return this.pinnedTo && existsSync(file) ? Number(readFileSync(file, 'utf8')) : undefined;
  }

  get observed(): Observed {
    const machines = this.spec.machines.map(({ name }) => [
      name,
      { name, facts: this.down.has(name) ? undefined : {} },
    ]);
    const nodes = this.spec.machines.map(({ name }) => ({ name, labels: { [HOST]: name } }));
    return { machines: Object.fromEntries(machines), kube: { nodes } } as unknown as Observed;
  }

  sh(name: string, script: string, ...args: readonly string[]): string {
    const { exitCode, stdout, stderr } = this.node(name).run(['sh', '-ec', script, 'sh', ...args]);
    if (exitCode !== 0) throw new Error(stderr);
    return stdout;
  }

  write(): void {
    this.node(this.pinnedTo ?? '').put(`${this.path}/rows`, String(++this.rows));
  }

  /** The function takes the API back to now. */
  backUp(): () => void {
    const saved = structuredClone(this.api.objects.all);
    return () => {
      this.api.objects.all = structuredClone(saved);
    };
  }

  /** As the provisioner does it. */
  deleteClaim(): void {
    this.sh(this.pinnedTo ?? '', 'POD_NAME=helper-pod-delete-$1 VOL_DIR=$2 sh /teardown', VOLUME, this.path);
    const { objects } = this.api;
    objects.delete(...['Pod', 'PersistentVolumeClaim', 'PersistentVolume'].flatMap((kind) => objects.ofKind(kind)));
  }

  /** The steps of a move, with a plain copy for rsync. `isOld`: without the steps that older releases lack. */
  async move(target: string, last: Stage = 'done', isOld = false): Promise<void> {
    const { ctx, tools, kube, path } = this;
    if (!isOld) await endArrivals(ctx, tools, this.pinnedTo ?? '');
    const source = this.pinnedTo ?? '';
    const { isCreatedIfMissing = false } =
      toClaimedVolume(this.api.objects.get('PersistentVolume', VOLUME) ?? {}) ?? {};
    const volume = { name: VOLUME, claim: 'shop/db', size: '1Gi', path, targetPath: path, bytes: 1, inodes: 1 };
    const planned: Move = { source, target, volumes: [{ ...volume, isCreatedIfMissing }] };
    const move = { ...planned, replacements: await readReplacements(kube, planned) };
    const site = (name: string) => ({ host: this.fleet.machine(name), name: VOLUME, path });
    const store = join(path, '..', KEPT_DIR_NAME);
    const partial = join(store, `arriving_${VOLUME}/copy`);
    const steps: Record<Stage, () => Promise<unknown>> = {
      copying: async () => {
        if (!isOld) await clearTheWay(ctx, tools, planned);
        await writeMove(kube, planned);
        mkdirSync(join(this.node(target).root, partial), { recursive: true });
        cpSync(join(this.node(source).root, path), join(this.node(target).root, partial), { recursive: true });
        this.sh(target, 'chmod 777 "$1"', partial);
        this.write();
      },
      hidden: async () => {
        this.api.objects.set('Pod', []);
        await onSite(ctx, site(source), 'hide', isCreatedIfMissing ? 'block' : 'plain');
      },
      verified: async () => {
        this.node(target).put(`${partial}/rows`, String(this.rows));
        await writeMove(kube, move);
      },
      placed: () => onSite(ctx, site(target), 'place'),
      unbound: async () => this.api.objects.set('PersistentVolume', []),
      switched: async () => {
        await switchVolumes(ctx, tools, move);
        if (isOld) this.sh(source, 'rm "$1"/leaving_*/.moved-to', store);
        Object.assign(this.api.objects.get('PersistentVolume', VOLUME) ?? {}, { status: { phase: 'Bound' } });
        this.write();
      },
      kept: () => keepSource(ctx, tools, move),
      done: () => removeMove(kube, move),
    };
    for (const stage of STAGES.slice(0, STAGES.indexOf(last) + 1)) await steps[stage]();
  }

  remove(): void {
    for (const root of this.#roots.values()) root.remove();
  }

  #add(kind: string, object: Json): void {
    this.api.objects.add({ apiVersion: 'v1', kind, ...object });
  }

  #machine(name: string): Machine {
    const exec: Machine['exec'] = async (_ctx, argv, { stdin = '', allowFailure } = {}) => {
      if (this.down.has(name)) throw new QuorateError('MACHINE_UNREACHABLE', `${name} is off`);
      this.node(name).put('/stdin', String(stdin));
      const result = this.node(name).run(['sh', '-c', '"$@" < /stdin', 'exec', ...argv]);
      if (result.exitCode !== 0 && !allowFailure) throw new QuorateError('COMMAND_FAILED', result.stderr);
      return result as Awaited<ReturnType<Machine['exec']>>;
    };
    return { name, exec } as Machine;
  }
}
