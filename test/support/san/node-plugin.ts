// The CSI node service and its registration with the kubelet, for one boot of a host.
import { rm, symlink } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { silentContext } from '../../../src/core/context.ts';
import { protobufField as field } from '../../../src/core/formats/protobuf.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { DEADLINE_MS } from '../wait.ts';
import { type Method, serveGrpc } from './grpc.ts';
import script from './mount.sh';
import { type Boot, shutdownMark, type Volumes } from './volumes.ts';

export const DRIVER = 'san.example.test';
/** A socket on the host's disk would keep that disk in use after a power cut. */
const SOCKET = '/run/san.sock';
const REGISTRATION = '/var/lib/kubelet/plugins_registry/san.sock';
/** As for a large flush, so that an operation that does not wait for it is caught. */
const UNSTAGE_MS = 5_000;
/** NodeServiceCapability.RPC with the type STAGE_UNSTAGE_VOLUME. */
const STAGES = field(1, 1);

export interface PluginHost {
  readonly boot: Boot;
  readonly machine: Pick<Machine, 'exec'>;
  readonly volumes: Volumes;
  report(text: string): void;
}

export interface NodePlugin {
  /** Call it again and again: the kubelet makes its directory when it first starts, and a reset deletes it. */
  register(): Promise<void>;
  stop(): void;
}

export async function startNodePlugin(host: PluginHost): Promise<NodePlugin> {
  const root = `/proc/${host.boot.pid}/root`;
  // The kubelet notices only a new link.
  for (const path of [REGISTRATION, SOCKET]) await rm(root + path, { force: true });
  const register = () =>
    symlink(SOCKET, root + REGISTRATION).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST' && error.code !== 'ENOENT') throw error;
    });
  return { register, stop: await serveGrpc(root + SOCKET, methodsOf(host)) };
}

/** The numbers are those of csi.proto, and of the kubelet's pluginregistration/v1/api.proto. */
export function methodsOf({ boot, machine, volumes, report }: PluginHost): Readonly<Record<string, Method>> {
  const run = async (...args: readonly string[]): Promise<readonly Buffer[]> => {
    await machine.exec(silentContext(), ['sh', '-c', script, 'san', ...args], { timeoutMs: DEADLINE_MS });
    return [];
  };
  return {
    GetInfo: async () => [field(1, 'CSIPlugin'), field(2, DRIVER), field(3, SOCKET), field(4, '1.0.0')],
    NotifyRegistrationStatus: async () => [],
    NodeGetInfo: async () => [field(1, boot.host)],
    NodeGetCapabilities: async () => [field(1, field(1, STAGES))],
    NodeStageVolume: async (text) => {
      // The slot is the only value of publish_context. Like Azure's driver, this one trusts it.
      const volume = (await volumes.inSlot(boot.host, text(2, 2))) ?? text(1);
      if (volume !== text(1)) report(`${boot.host} has mounted volume ${volume} instead of ${text(1)}`);
      const before = await volumes.heldOn(volume);
      await volumes.requireAccess(volume, boot.host);
      await run('stage', text(3), await volumes.device(volume), shutdownMark(boot.id));
      await volumes.markStaged(volume, boot);
      const hosts = new Set([...before, ...(await volumes.mountedOn(volume))]);
      if (hosts.size > 1) report(`volume ${volume} is mounted on ${[...hosts].join(' and ')}`);
      return [];
    },
    NodePublishVolume: (text) => run('publish', text(4), text(3)),
    NodeUnpublishVolume: (text) => run('unmount', text(2)),
    NodeUnstageVolume: async (text) => {
      const volume = text(1);
      if ((await volumes.mountedOn(volume)).includes(boot.host)) await sleep(UNSTAGE_MS);
      await run('unmount', text(2));
      await volumes.markUnstaged(volume, boot);
      return [];
    },
  };
}
