// A CSI driver for the hosts of a rack. It runs in the test's process, so it needs no image and no pod network.
import { setTimeout as sleep } from 'node:timers/promises';
import { targetOf } from '../../../src/cluster/kube/credentials.ts';
import { createTransport, type Transport } from '../../../src/cluster/kube/transport.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { readTextOrUndefined } from '../../../src/core/files/file.ts';
import { API_SERVER_PORT } from '../../../src/spec/network/ports.ts';
import type { Rack } from '../hosts/rack.ts';
import { syncAttachments } from './attacher.ts';
import { DRIVER, type NodePlugin, startNodePlugin } from './node-plugin.ts';

const ATTACHMENTS_MS = 1_000;
const HOSTS_MS = 3_000;

export class San {
  readonly #rack: Rack;
  readonly #addressOf: (host: string) => string;
  readonly #reports: string[] = [];
  /** By loop: why its last pass has failed. */
  readonly #failures = new Map<string, string>();
  #ending = new AbortController();
  #loops: Promise<unknown> | undefined;

  constructor(rack: Rack, addressOf: (host: string) => string) {
    this.#rack = rack;
    this.#addressOf = addressOf;
  }

  /** Idempotent. */
  async start(): Promise<void> {
    if (this.#loops !== undefined) return;
    this.#ending = new AbortController();
    this.#loops = Promise.all([this.#attach(), ...this.#rack.machines.map(({ name }) => this.#serve(name))]);
  }

  /** Volumes stay mounted. */
  async stop(): Promise<void> {
    this.#ending.abort();
    await this.#loops;
    this.#loops = undefined;
  }

  /** Makes the volume unless it exists, and returns the objects for a claim of that name. */
  async volume(name: string, namespace = 'default'): Promise<readonly object[]> {
    await this.#rack.volumes.create(name);
    const size = { storage: '1Gi' };
    const common = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
    const volume = { ...common, capacity: size, csi: { driver: DRIVER, volumeHandle: name, fsType: 'ext4' } };
    const claim = { ...common, volumeName: name, resources: { requests: size } };
    return [
      {
        apiVersion: 'storage.k8s.io/v1',
        kind: 'CSIDriver',
        metadata: { name: DRIVER },
        spec: { attachRequired: true },
      },
      { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec: volume },
      { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name, namespace }, spec: claim },
    ];
  }

  mountedOn(volume: string): Promise<readonly string[]> {
    return this.#rack.volumes.mountedOn(volume);
  }

  /** Since the last call: double mounts, wrong disks, and planned stops with a mounted volume. */
  async takeReports(): Promise<readonly string[]> {
    return [...this.#reports.splice(0), ...(await this.#rack.volumes.takeEarlyStops())];
  }

  /** For the output of a test. */
  async describe(volume: string): Promise<string> {
    const attached = (await this.#rack.volumes.attachedTo(volume)) ?? 'no host';
    const mounted = (await this.mountedOn(volume)).join(' and ') || 'no host';
    const failures = [...this.#failures].map(([loop, why]) => `; ${loop} fails: ${why}`);
    return `volume ${volume} is attached to ${attached} and mounted on ${mounted}${failures.join('')}`;
  }

  async #serve(host: string): Promise<void> {
    const { volumes } = this.#rack;
    const report = (text: string): void => void this.#reports.push(text);
    const served: { bootId?: string; plugin?: NodePlugin } = {};
    await this.#repeat(`the plugin of ${host}`, HOSTS_MS, async () => {
      const boot = await this.#rack.bootOf(host);
      if (boot?.id !== served.bootId) {
        served.plugin?.stop();
        served.plugin = undefined;
        served.bootId = boot?.id;
      }
      if (boot === undefined) return;
      served.plugin ??= await startNodePlugin({ boot, machine: this.#rack.console(host), volumes, report });
      await served.plugin.register();
    });
    served.plugin?.stop();
  }

  async #attach(): Promise<void> {
    let api: Transport | undefined;
    let turn = 0;
    await this.#repeat('the attacher', ATTACHMENTS_MS, async () => {
      try {
        api ??= await this.#connect(turn++);
        await syncAttachments(api, this.#rack.volumes);
      } catch (error) {
        api = undefined;
        throw error;
      }
    });
  }

  /** To the running control planes in turn, with the credentials that each has now. */
  async #connect(turn: number): Promise<Transport> {
    const planes: { readonly host: string; readonly kubeconfig: string }[] = [];
    for (const { host, pid } of await this.#rack.running()) {
      const kubeconfig = await readTextOrUndefined(`/proc/${pid}/root/etc/kubernetes/admin.conf`);
      if (kubeconfig !== undefined) planes.push({ host, kubeconfig });
    }
    const plane = planes[turn % planes.length];
    if (plane === undefined) throw new Error('no control plane runs');
    const server = `https://${this.#addressOf(plane.host)}:${API_SERVER_PORT}`;
    return createTransport({ ...targetOf(plane.kubeconfig), server }, 'kept');
  }

  /** Passes fail whenever a test takes a host or the API away. */
  async #repeat(loop: string, pauseMs: number, pass: () => Promise<void>): Promise<void> {
    while (!this.#ending.signal.aborted) {
      await pass().then(
        () => this.#failures.delete(loop),
        (error: unknown) => this.#failures.set(loop, messageOf(error)),
      );
      await sleep(pauseMs);
    }
  }
}
