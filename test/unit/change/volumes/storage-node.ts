// The node w1, whose pods and volumes leave in the order of the kubelet and the attach-detach controller.
import { createHash } from 'node:crypto';
import { type Outage, takeOut } from '../../../../src/change/lifecycle/out-of-service.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { stopApplications } from '../../../../src/change/power/shutdown/stop-applications.ts';
import type { V1Pod } from '../../../../src/cluster/kube/api-types.ts';
import { mergePatch } from '../../../helpers/api/merge-patch.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import type { Json } from '../../../helpers/simulated-cluster/objects.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const SPEC = makeSpec();
const DRIVER = 'san.test';

/** Its time is the number of requests for pods, so the host's speed does not matter. */
export class StorageNode {
  readonly api = new SimulatedApi(['w1', 'w2']);
  readonly log: string[] = [];
  ctx = recordingContext();
  staged: () => string = () => '';
  /** What follows the end of a pod's containers, by its name. Default: it is deleted at once. */
  readonly teardown: Record<string, readonly (() => void)[]> = {};
  #due: (() => void)[] = [];
  #polls = 0;

  constructor(...pods: V1Pod[]) {
    this.api.objects.set('Pod', pods);
    this.api.onEviction = (pod) => this.#evict(pod);
    this.api.onRequest = (line) => line === 'GET /api/v1/pods' && this.#poll();
    this.patch({ metadata: { annotations: { 'csi.volume.kubernetes.io/nodeid': `{"${DRIVER}":"w1"}` } } });
  }

  patch(change: Record<string, unknown>): void {
    mergePatch(this.api.nodes.w1 as Record<string, unknown>, change);
  }

  /** The volume `pv-1` of a claim. */
  bind(claim: string, source: object = { csi: { driver: DRIVER, volumeHandle: 'lun^1' } }): this {
    const spec = { ...source, claimRef: { namespace: 'shop', name: claim } };
    this.api.objects.set('PersistentVolume', [{ metadata: { name: 'pv-1' }, spec }]);
    return this;
  }

  attach(status: object = {}, source: object = { persistentVolumeName: 'pv-1' }): this {
    const name = `csi-${createHash('sha256').update(`lun^1${DRIVER}w1`).digest('hex')}`;
    this.api.objects.set('VolumeAttachment', [{ metadata: { name }, spec: { nodeName: 'w1', source }, status }]);
    this.patch({ status: { volumesInUse: [`kubernetes.io/csi/${DRIVER}^lun^1`] } });
    return this;
  }

  readonly unpublish = (): void => {
    const { objects } = this.api;
    objects.delete(...objects.ofKind('Pod').filter(({ metadata }) => metadata.deletionTimestamp !== undefined));
    this.log.push('unpublished');
  };

  readonly unstage = (): void => {
    this.patch({ status: { volumesInUse: null } });
    this.staged = () => '';
    this.log.push('unstaged');
  };

  readonly detach = (): void => {
    this.api.objects.set('VolumeAttachment', []);
    this.log.push('detached');
  };

  get warnings(): readonly string[] {
    return this.ctx.events.flatMap(({ code, data }) => (code === 'warning' ? data.text : []));
  }

  async drain(more: Partial<Outage> = {}): Promise<void> {
    const outage = { machine: { name: 'w1', role: 'worker' }, what: 'reboot', drain: { deadlineMs: 150_000 } } as const;
    const tools = this.#begin();
    await takeOut(this.ctx, tools, { ...outage, ...more });
  }

  async shutDown(): Promise<void> {
    const tools = this.#begin();
    await stopApplications(this.ctx, await tools.kube(this.ctx), tools.fleet);
  }

  #begin(): Toolbox {
    this.ctx = recordingContext();
    const kube = this.api.client(this.ctx);
    return { ...recordingTools(SPEC, () => this.staged()).tools, kube: async () => kube };
  }

  #poll(): void {
    if (this.#due.length > 0 && ++this.#polls % 10 === 0) this.#due.shift()?.();
  }

  #evict(pod: Json): void {
    const { name } = pod.metadata;
    const deleted = { deletionTimestamp: new Date(Date.now()).toISOString(), deletionGracePeriodSeconds: 30 };
    const steps = this.teardown[name];
    if (steps === undefined) this.api.objects.delete(pod);
    else Object.assign(pod, { metadata: { ...pod.metadata, ...deleted }, status: { phase: 'Succeeded' } });
    this.#due.push(...(steps ?? []));
    this.log.push(`evict ${name}`);
  }
}
