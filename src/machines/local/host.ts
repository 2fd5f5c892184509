// Prepares this host for a cluster with local machines, and undoes it.

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { withLock } from '../../core/files/lock.ts';
import { runtimeDir } from '../../core/files/paths.ts';
import { hostInstall } from '../../core/package-hints.ts';
import { runCommand } from '../../core/processes/command.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { removeClusterCgroups } from './cgroups.ts';
import { removeTree } from './disk.ts';
import { CGROUP_MOUNT_SOURCE, cgroupV2Root, readHostFacts } from './host-facts.ts';
import {
  hostModules,
  isRoot,
  lowSysctls,
  missingTools,
  raiseSysctls,
  restoreSysctls,
  willLockBpf,
} from './host-needs.ts';
import { areImagesReady } from './images/images.ts';
import { bridgeName, clusterDir } from './layout.ts';
import { ensureNetwork, interfaceNames, isNetworkReady, refuseNetworkConflict, removeNetwork } from './network.ts';
import {
  asRecorded,
  type LocalClusterRecord,
  listLocalClusters,
  listMachineDirs,
  readClusterRecord,
  readMachineRecord,
  writeClusterRecord,
} from './records.ts';

/** Throws NOT_ROOT, or HOST_TOOL_MISSING with the command that installs missing programs. */
export async function requireHostPrerequisites(): Promise<void> {
  if (!isRoot())
    throw new QuorateError('NOT_ROOT', 'local machines need root: they are containers with networks of their own');
  const missing = await missingTools();
  if (missing.length === 0) return;
  const packages = missing.map((tool) => tool.package);
  const names = missing.map(({ tool }) => tool).join(', ');
  throw new QuorateError('HOST_TOOL_MISSING', `not installed on this host: ${names}`, {
    hint: `install it with: ${hostInstall(packages)}`,
    data: { missing },
  });
}

function withHostLock<T>(ctx: Context, work: () => Promise<T>): Promise<T> {
  return withLock(ctx, join(runtimeDir(), 'host.lock'), "this host's network and kernel settings", work);
}

/** Writes the record and sets up kernel and network. Idempotent. Leaves nothing if the network clashes. */
export async function setUpHost(ctx: Context, spec: ClusterSpec): Promise<LocalClusterRecord> {
  return withHostLock(ctx, async () => {
    const earlier = await readClusterRecord(spec.name);
    const bridge = earlier?.bridge ?? (await newBridgeName(ctx, spec));
    const record: LocalClusterRecord = { spec, bridge, createdMs: earlier?.createdMs ?? Date.now() };
    if (earlier === undefined || !isSameSpec(earlier.spec, spec)) await writeClusterRecord(record);
    // modprobe may fail because the module is built in. `doctor` checks the features themselves.
    await runCommand(ctx, ['modprobe', '--quiet', '--all', ...hostModules(spec)], { allowFailure: true }).catch(
      () => {},
    );
    await raiseSysctls(ctx);
    await mountCgroupV2(ctx);
    if (await willLockBpf(spec))
      ctx.emit('note', {
        text: 'Cilium sets kernel.unprivileged_bpf_disabled to 1 on this host, until the host reboots',
      });
    await ensureNetwork(ctx, spec, bridge);
    return record;
  });
}

async function newBridgeName(ctx: Context, spec: ClusterSpec): Promise<string> {
  const others = (await listLocalClusters()).map((cluster) => cluster.bridge);
  const bridge = bridgeName(spec.name, new Set([...(await interfaceNames()), ...others]));
  await refuseNetworkConflict(ctx, spec, bridge);
  return bridge;
}

/** True if this host is set up and the machine images are ready. */
export async function isHostSetUp(ctx: Context, spec: ClusterSpec): Promise<boolean> {
  const record = await readClusterRecord(spec.name);
  if (record === undefined || !isDeepStrictEqual(needsOf(record.spec), needsOf(spec))) return false;
  if (!isRoot() || (await lowSysctls()).length > 0 || !(await areImagesReady(spec))) return false;
  return isNetworkReady(ctx, spec, record.bridge);
}

/** What setUpHost does depends on these. */
function needsOf(spec: ClusterSpec): readonly unknown[] {
  const { cni, podSubnet, podSubnetV6, serviceSubnet } = spec.networking;
  return [spec.machineNetwork?.subnet, cni, podSubnet, podSubnetV6, serviceSubnet, hostModules(spec)];
}

/** A host that needs setUpHost keeps its record, which shows that. */
export async function recordSpec(ctx: Context, spec: ClusterSpec): Promise<void> {
  const record = await readClusterRecord(spec.name);
  if (record === undefined || isSameSpec(record.spec, spec)) return;
  if (isDeepStrictEqual(needsOf(record.spec), needsOf(spec)))
    await withHostLock(ctx, () => writeClusterRecord({ ...record, spec }));
}

/** Throws NETWORK_CLASH. Missing programs are left to the checks of this host. */
export async function refuseUsedNetwork(ctx: Context, spec: ClusterSpec): Promise<void> {
  if ((await readClusterRecord(spec.name)) !== undefined) return;
  await newBridgeName(ctx, spec).catch((error: unknown) => {
    if (hasCode(error, 'NETWORK_CLASH', 'ABORTED')) throw error;
  });
}

/** Ignores the path of the file. */
function isSameSpec(a: ClusterSpec, b: ClusterSpec): boolean {
  const plain = ({ file: _file, ...rest }: ClusterSpec): unknown => JSON.parse(JSON.stringify(asRecorded(rest)));
  return isDeepStrictEqual(plain(a), plain(b));
}

/** Undoes setUpHost after the cluster's last machine. The last cluster restores kernel settings. Idempotent. */
export async function tearDownHost(ctx: Context, cluster: string): Promise<void> {
  const directories = await listMachineDirs(cluster);
  const records = await Promise.all(directories.map((name) => readMachineRecord(cluster, name)));
  if (records.some((record) => record !== undefined)) return;
  await withHostLock(ctx, async () => {
    const record = await readClusterRecord(cluster);
    if (record !== undefined) await removeNetwork(ctx, record.bridge);
    await removeClusterCgroups(await readHostFacts(), cluster);
    await removeTree(ctx, clusterDir(cluster));
    if ((await listLocalClusters()).length > 0) return;
    await restoreSysctls(ctx);
    await unmountCgroupV2(ctx);
  });
}

const treePath = () => join(runtimeDir(), 'cgroup');

/** Idempotent. Kernels without cgroup v2 stay as they are; `doctor` refuses Cilium there. */
export async function mountCgroupV2(ctx: Context): Promise<void> {
  if (cgroupV2Root((await readHostFacts()).cgroup) !== undefined) return;
  await mkdir(treePath(), { recursive: true });
  await runCommand(ctx, ['mount', '-t', 'cgroup2', CGROUP_MOUNT_SOURCE, treePath()], { allowFailure: true });
}

/** Idempotent. */
export async function unmountCgroupV2(ctx: Context): Promise<void> {
  const { cgroup } = await readHostFacts();
  if (cgroup.version === 'v1' && cgroup.hierarchies.some(({ name }) => name === CGROUP_MOUNT_SOURCE))
    await runCommand(ctx, ['umount', treePath()], { allowFailure: true });
}
