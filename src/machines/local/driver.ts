// Machines that quorate creates on this host: systemd-nspawn containers that boot an operating system.
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { once } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { exists, readTextOrUndefined } from '../../core/files/file.ts';
import { runCommand } from '../../core/processes/command.ts';
import { count } from '../../core/terminal/format.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type LogOptions, reportLog } from '../log.ts';
import type { MachineDriver, MachineProvider, MachineStatus } from '../machine.ts';
import { debianCodename } from '../packages/debian.ts';
import { allCgroups, cgroupPids } from './cgroups.ts';
import { keepEtcdData, keepMovedVolumes, makeDisk, removeTree } from './disk.ts';
import {
  isHostSetUp,
  recordSpec,
  refuseUsedNetwork,
  requireHostPrerequisites,
  setUpHost,
  tearDownHost,
} from './host.ts';
import { readHostFacts } from './host-facts.ts';
import { layersOf, prepareImages } from './images/images.ts';
import { releaseImages, retainImage } from './images/kept-images.ts';
import type { NodeImage } from './images/node-image.ts';
import { pruneNodeImages } from './images/prune-images.ts';
import { ensureBaseImage } from './images/rootfs.ts';
import { machineLayout } from './layout.ts';
import { initPid, joinCgroupArgv, localMachine, nsenterArgv } from './local-machine.ts';
import { isNetworkReady } from './network.ts';
import { bootMachine, forcePowerOff, kill, shutDown } from './power.ts';
import {
  type LocalClusterRecord,
  listMachineDirs,
  type MachineRecord,
  readClusterRecord,
  readMachineRecord,
} from './records.ts';
import { stopDeadlineOf } from './start-plan.ts';
import { liveSupervisor } from './supervisor.ts';

export interface LocalOptions {
  /** Makes the node image for new machines. Without it they have only the operating system. */
  readonly nodeImage?: () => Promise<NodeImage>;
}

export function createLocalDriver(options: LocalOptions = {}): MachineDriver {
  return { kind: 'local', machine: localMachine, provider: createProvider(options) };
}

function createProvider(options: LocalOptions): MachineProvider {
  const nodeImage = once(options.nodeImage ?? (async () => undefined));
  const hosts = new Map<string, Promise<LocalClusterRecord>>();
  /** Machines that start in parallel set up this host once. */
  const readyHost = (ctx: Context, spec: ClusterSpec): Promise<LocalClusterRecord> => {
    const running = hosts.get(spec.name) ?? repairHost(ctx, spec).finally(() => hosts.delete(spec.name));
    hosts.set(spec.name, running);
    return running;
  };
  return {
    prepareHost: async (ctx, spec) => {
      await requireHostPrerequisites();
      await setUpHost(ctx, spec);
      await prepareImages(ctx, spec, nodeImage);
      await pruneNodeImages(ctx);
    },
    isHostPrepared: isHostSetUp,
    refuseUsedNetwork,
    recordSpec,
    create: async (ctx, spec, machine) => {
      if ((await readMachineRecord(spec.name, machine.name)) !== undefined) return;
      await requireHostPrerequisites();
      const release = await debianCodename(machine.local?.os);
      const [rootfs, image] = [await ensureBaseImage(ctx, release), await nodeImage()];
      await forcePowerOff(ctx, spec.name, machine.name);
      await retainImage(ctx, await makeDisk(ctx, spec.name, machine.name, { rootfs, release }, image));
      ctx.emit('machine.changed', { machine: machine.name, state: 'made' });
    },
    start: async (ctx, spec, machine) => {
      await requireHostPrerequisites();
      const record = await requireRecord(spec, machine);
      const { bridge } = await readyHost(ctx, spec);
      await bootMachine(ctx, spec, machine, await layersOf(ctx, record, nodeImage), bridge);
    },
    stop: (ctx, spec, machine, timeoutMs = stopDeadlineOf(spec, machine)) =>
      shutDown(ctx, spec.name, machine.name, timeoutMs),
    kill: (ctx, spec, machine) => kill(ctx, spec.name, machine.name),
    destroy: (ctx, spec, machine, { keepsEtcdData } = {}) => destroy(ctx, spec.name, machine.name, keepsEtcdData),
    status: (_ctx, spec) => {
      const local = spec.machines.filter(({ driver }) => driver === 'local');
      return Promise.all(local.map((machine) => statusOf(spec.name, machine)));
    },
    releaseHost: async (ctx, spec) => {
      const named = new Set(spec.machines.map(({ name }) => name));
      const unnamed = (await listMachineDirs(spec.name)).filter((name) => !named.has(name));
      for (const name of unnamed) await destroy(ctx, spec.name, name);
      await tearDownHost(ctx, spec.name);
      await pruneNodeImages(ctx);
    },
    logs: (ctx, spec, machine, logOptions) => reportLogs(ctx, spec.name, machine, logOptions),
    filesOf: (spec, name) => machineLayout(spec.name, name).upper,
    shellArgv: async (_ctx, spec, machine) => {
      const leader = await initPid(spec.name, machine.name);
      const options = { cwd: '/root', terminal: process.env.TERM ?? 'dumb' };
      return [...(await joinCgroupArgv(spec, leader)), ...nsenterArgv(leader, ['/bin/bash', '--login'], options)];
    },
  };
}

/** After a reboot, this host has neither bridge nor firewall rules. */
async function repairHost(ctx: Context, spec: ClusterSpec): Promise<LocalClusterRecord> {
  const record = await readClusterRecord(spec.name);
  if (record !== undefined && (await isNetworkReady(ctx, spec, record.bridge))) return record;
  return setUpHost(ctx, spec);
}

/** An image that no other machine uses moves back to the cache. */
async function destroy(ctx: Context, cluster: string, machine: string, keepsEtcdData = false): Promise<void> {
  await forcePowerOff(ctx, cluster, machine);
  await keepMovedVolumes(ctx, cluster, machine);
  if (keepsEtcdData) await keepEtcdData(ctx, cluster, machine);
  await removeTree(ctx, machineLayout(cluster, machine).dir);
  await releaseImages(ctx);
}

async function requireRecord(spec: ClusterSpec, machine: MachineSpec): Promise<MachineRecord> {
  const record = await readMachineRecord(spec.name, machine.name);
  if (record !== undefined) return record;
  throw new QuorateError('MACHINE_FAILED', `machine ${machine.name} has no disk yet`, {
    hint: 'create it with: quorate up',
  });
}

async function statusOf(cluster: string, { name, address }: MachineSpec): Promise<MachineStatus> {
  const { supervisor: file, killed } = machineLayout(cluster, name);
  const supervisor = await liveSupervisor(file);
  if (supervisor !== undefined) return { name, address, state: 'running', pid: supervisor.pid };
  if ((await readMachineRecord(cluster, name)) === undefined) return { name, address, state: 'absent' };
  const detail = await orphans(cluster, name, file);
  return { name, address, state: 'stopped', detail, ...((await exists(killed)) && { wasKilled: true }) };
}

/** If only systemd-nspawn was killed, the processes of its machine run on until it is started or killed. */
async function orphans(cluster: string, machine: string, supervisorFile: string): Promise<string | undefined> {
  if ((await readTextOrUndefined(supervisorFile)) === undefined) return undefined;
  const groups = allCgroups(await readHostFacts(), cluster, machine);
  const pids = new Set((await Promise.all(groups.map(cgroupPids))).flat());
  return pids.size === 0
    ? undefined
    : `${count(pids.size, 'process', 'processes')} without a supervisor; start or kill the machine`;
}

/**
 * The console of the last boot, then the machine's journal, or the log of one component. All are read from its disk.
 */
async function reportLogs(ctx: Context, cluster: string, machine: MachineSpec, options: LogOptions): Promise<void> {
  const { console: consoleLog, upper, dir } = machineLayout(cluster, machine.name);
  if (!(await exists(dir)))
    throw new QuorateError('MACHINE_NOT_FOUND', `machine ${machine.name} of cluster ${cluster} was never created`);
  const boot = options.component === undefined ? ((await readTextOrUndefined(consoleLog)) ?? '').trimEnd() : '';
  const lines = boot === '' ? [] : boot.split('\n').slice(-options.lines);
  for (const line of lines) ctx.emit('note', { text: stripVTControlCharacters(line).replaceAll('\r', '') });
  if (!(await exists(join(upper, 'var/log/journal')))) return;
  await reportLog(ctx, machine, options, (argv, exec) => runCommand(ctx, argv, exec), upper);
}
