// Builds the images of a cluster's machines before they are needed, and rebuilds deleted images.
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { ClusterSpec, LocalSystem, MachineSpec } from '../../../spec/types.ts';
import { debianCodename } from '../../packages/debian.ts';
import { type MachineRecord, readMachineRecord, writeMachineRecord } from '../records.ts';
import { machineLayers, retainImage } from './kept-images.ts';
import type { NodeImage } from './node-image.ts';
import { ensureBaseImage, hasBaseImage } from './rootfs.ts';

/** The node image for new machines; undefined if they have only the operating system. */
type MakeNodeImage = () => Promise<NodeImage | undefined>;

/** Machines that were not created yet have no record. */
function localMachines(spec: ClusterSpec): Promise<readonly (readonly [MachineSpec, MachineRecord | undefined])[]> {
  const machines = spec.machines.filter(({ driver }) => driver === 'local');
  return Promise.all(machines.map(async (machine) => [machine, await readMachineRecord(spec.name, machine.name)]));
}

/** True if prepareImages has nothing to do, except for the node image of new machines. */
export async function areImagesReady(spec: ClusterSpec): Promise<boolean> {
  const ready = (await localMachines(spec)).map(async ([{ local }, record]) =>
    record === undefined ? hasBaseImage(await debianCodename(local?.os)) : (await machineLayers(record)) !== undefined,
  );
  return !(await Promise.all(ready)).includes(false);
}

/** Builds images for new machines, and moves the images of existing machines out of the deletable cache. */
export async function prepareImages(ctx: Context, spec: ClusterSpec, nodeImage: MakeNodeImage): Promise<void> {
  const machines = await localMachines(spec);
  for (const [{ local }, record] of machines) {
    if (record === undefined) await ensureBaseImage(ctx, await debianCodename(local?.os));
    else await layersOf(ctx, record, nodeImage);
    if (record !== undefined && local?.os !== undefined) await warnOfOtherRelease(ctx, record, local.os);
  }
  if (machines.some(([, record]) => record === undefined)) await nodeImage();
}

/**
 * The read-only layers of a machine's root, topmost first. Rebuilds deleted layers: the machine's data and its
 * upgrades are not part of them.
 */
export async function layersOf(
  ctx: Context,
  record: MachineRecord,
  nodeImage: MakeNodeImage,
): Promise<readonly string[]> {
  const { name } = record;
  const missing = await retainImage(ctx, record);
  if (missing.length === 0) return (await machineLayers(record)) ?? [];
  ctx.emit('warning', {
    text: `the image of machine ${name} was deleted; rebuilding it. The machine keeps its data`,
  });
  const rootfs = missing.includes('rootfs') ? await ensureBaseImage(ctx, await releaseFor(record)) : record.rootfs;
  const image = missing.includes('layers') ? (await nodeImage())?.id : record.image;
  const complete = { ...record, rootfs, ...(image === undefined ? {} : { image }) };
  await writeMachineRecord(complete);
  await retainImage(ctx, complete);
  const layers = await machineLayers(complete);
  if (layers !== undefined) return layers;
  throw new QuorateError('MACHINE_FAILED', `the image of machine ${name} was deleted and could not be rebuilt`, {
    hint: 'rebuild the image and start the machine with: quorate up',
  });
}

async function warnOfOtherRelease(ctx: Context, record: MachineRecord, os: LocalSystem): Promise<void> {
  if ((await releaseFor(record)) === (await debianCodename(os))) return;
  const { name } = record;
  ctx.emit('warning', {
    text: `${name} does not run ${os} yet; to recreate the machine: quorate machine replace ${name}`,
  });
}

async function releaseFor({ release }: MachineRecord): Promise<string> {
  return release ?? debianCodename(undefined);
}
