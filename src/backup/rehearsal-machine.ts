// A rehearsal on a control plane. No other machine gets a decrypted backup, which has the CA keys.
import { parseDocument } from 'yaml';
import { isLinuxHost } from '../artifacts/platform.ts';
import { openTunnel } from '../cluster/kube/tunnel.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { type BackgroundProcess, inBackground } from '../core/processes/background.ts';
import { hasProcFilesystem } from '../core/processes/process.ts';
import { waitFor } from '../core/time/wait.ts';
import { readArch } from '../machines/commands.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { Machine } from '../machines/machine.ts';
import { diskThreshold } from '../node/kubelet/disk-thresholds.ts';
import { KUBELET_CONFIG_PATH } from '../node/kubelet/kubelet.ts';
import { REHEARSAL_DIR } from '../node/paths.ts';
import { deleteCommand } from '../node/scripts/delete.ts';
import { scriptArgv } from '../node/scripts/script.ts';
import siteScript from './rehearsal-site.sh';
import { LOOPBACK, type RehearsalSite, siteOnThisHost } from './rehearsal-site.ts';

const BINARIES_KIB = 256 * 1024;
const MEMORY_KIB = 1024 * 1024;
const KEPT_LOG_CHARACTERS = 8_000;
/** The cluster's own etcd and API server come first for CPU and memory. */
const YIELDING = ['nice', 'choom', '-n', '1000', '--'];

export interface RehearsalMachine {
  readonly machine: Machine;
  readonly arch: string;
}

/** Undefined for this host. Throws USAGE, MACHINE_NOT_FOUND, MACHINE_UNREACHABLE. */
export async function chooseRehearsalMachine(
  ctx: Context,
  fleet: Fleet,
  wanted?: string,
): Promise<RehearsalMachine | undefined> {
  if (wanted === undefined && isLinuxHost() && hasProcFilesystem()) return undefined;
  if (wanted !== undefined && !fleet.controlPlanes.includes(fleet.machine(wanted))) {
    throw new QuorateError('USAGE', `${wanted} is not a control plane, and must not get the CA keys in a backup`, {
      hint: `use: --on ${fleet.controlPlanes[0]?.name}`,
    });
  }
  const reasons: string[] = [];
  for (const machine of wanted === undefined ? fleet.controlPlanes : [fleet.machine(wanted)]) {
    try {
      return { machine, arch: await readArch(ctx, machine) };
    } catch (error) {
      if (!hasCode(error, 'MACHINE_UNREACHABLE')) throw error;
      reasons.push(messageOf(error));
    }
  }
  throw new QuorateError('MACHINE_UNREACHABLE', `no control plane can run the rehearsal:\n${reasons.join('\n')}`, {
    hint: 'on a Linux host, a rehearsal needs no machine: quorate backup rehearse',
  });
}

export function openSite(
  ctx: Context,
  on: RehearsalMachine | undefined,
  snapshotBytes: number,
): Promise<RehearsalSite> {
  return on ? siteOnMachine(ctx, on.machine, snapshotBytes) : siteOnThisHost(ctx);
}

/** Processes and files end with the connection. Throws MACHINE_UNFIT if the machine has no room. */
export async function siteOnMachine(ctx: Context, machine: Machine, snapshotBytes: number): Promise<RehearsalSite> {
  const kubelet = new TextDecoder().decode(await machine.readFile(ctx, KUBELET_CONFIG_PATH));
  const [percent, bytes] = diskThreshold(parseDocument(kubelet).toJS() ?? {}, 'fs.available');
  const needs = [Math.ceil((3 * snapshotBytes) / 1024) + BINARIES_KIB, MEMORY_KIB, percent, bytes / 1024].map(String);
  const holder = startOn(ctx, machine, 'site', scriptArgv(siteScript, needs));
  return {
    name: machine.name,
    directory: REHEARSAL_DIR,
    ports: await awaitPorts(ctx, machine, holder),
    exec: (own, argv, options) => machine.exec(own, [...YIELDING, ...argv], options),
    write: async (name, content) => {
      const path = `${REHEARSAL_DIR}/${name}`;
      await machine.writeFiles(ctx, [{ path, content, mode: 0o600 }]);
      return path;
    },
    place: async (name, localPath) => {
      // Scripts and drills find the cluster's components by the names of their processes.
      const path = `${REHEARSAL_DIR}/copy-${name}`;
      await machine.upload(ctx, localPath, path, 0o700);
      return path;
    },
    start: async (name, argv, env) => startOn(ctx, machine, name, [...YIELDING, ...argv], env),
    reach: async (port) => (await openTunnel(ctx, [machine], { host: LOOPBACK, port })).port,
    remove: async () => {
      // The holder deletes the directory too, but nothing would wait for it.
      await machine.exec(ctx, deleteCommand(REHEARSAL_DIR)).catch((error: unknown) => {
        const text = `${machine.name} may still have the backup in ${REHEARSAL_DIR}: ${messageOf(error)}`;
        if (!ctx.signal.aborted) ctx.emit('warning', { text });
      });
      await holder.stop();
    },
  };
}

async function awaitPorts(ctx: Context, { name }: Machine, holder: BackgroundProcess): Promise<readonly number[]> {
  const ports = async () => /^ports (\d+) (\d+) (\d{5})$/m.exec(await holder.lastWords())?.slice(1);
  const wait = { condition: `${name} has a directory for the rehearsal`, deadlineMs: 120_000, intervalMs: 100 };
  try {
    await waitFor(ctx, wait, async () => (holder.failure() ?? (await ports())) !== undefined || 'no response');
    const found = await ports();
    if (found !== undefined) return found.map(Number);
    throw new QuorateError(
      'MACHINE_UNFIT',
      `cannot rehearse on ${name}: ${(await holder.lastWords()) || holder.failure()}`,
      {
        hint: 'make room there, or choose another control plane: quorate backup rehearse --on NAME',
      },
    );
  } catch (error) {
    await holder.stop();
    throw error;
  }
}

function startOn(
  ctx: Context,
  machine: Machine,
  name: string,
  argv: readonly string[],
  env?: Readonly<Record<string, string>>,
): BackgroundProcess {
  let log = '';
  const onOutput = (text: string) => {
    log = (log + text).slice(-KEPT_LOG_CHARACTERS);
  };
  const options = { timeoutMs: 0, allowFailure: true, isEndless: true, onOutput, env };
  return inBackground(
    ctx,
    name,
    (own) => machine.exec(own, argv, options),
    async () => log,
  );
}
