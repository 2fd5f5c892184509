// Saves the images of a node that nothing makes again, and checks first that its disk has room for that.

import { requiredArtifacts } from '../../../artifacts/catalog.ts';
import { forArch } from '../../../artifacts/platform.ts';
import type { CachedArtifact } from '../../../artifacts/types.ts';
import { readMachineFacts } from '../../../cluster/machines/machine-facts.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { bytes } from '../../../core/terminal/format.ts';
import { shellJoin } from '../../../core/text.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { scriptArgv } from '../../../node/scripts/script.ts';
import { isOurs } from '../../../spec/owners.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { wantedImages } from '../../software/images.ts';
import { evictionThreshold, type Need, type Threshold } from '../../software/transfer/room.ts';
import carryImages from './carry-images.sh';
import { type ImagePlan, type ImageStore, parseImageStore, planImages } from './image-store.ts';

export const CARRY_IMAGES: readonly string[] = scriptArgv(carryImages);
const INSPECT_TIMEOUT_MS = 120_000;
/** A loaded image takes the space of its blobs, and about twice that for its unpacked layers. */
const LOADED_FACTOR = 3;

interface CheckedImages extends ImagePlan {
  /** The images that quorate loads again. */
  readonly cached: readonly CachedArtifact[];
  readonly needs: readonly Need[];
}

/** Changes nothing on the machine. Throws DISK_FULL, MACHINE_UNFIT, and the errors of downloads. */
export async function checkImages(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<CheckedImages> {
  const { spec } = tools.fleet;
  const remote = tools.fleet.machine(machine.name);
  const facts = await readMachineFacts(ctx, remote);
  const isBuilt = isOurs(spec, 'runtime');
  const own = isBuilt ? wantedImages(spec, machine) : [];
  // No image is deleted unless this host can load it again.
  const cached = await tools.artifacts(ctx, forArch(own, facts.arch));
  const { stdout } = await remote.exec(ctx, [...CARRY_IMAGES, 'inspect'], { timeoutMs: INSPECT_TIMEOUT_MS });
  const store = parseImageStore(stdout);
  // A local worker has the control plane's images too. It does not need them, and quorate loads them for a promotion.
  const references = isBuilt
    ? requiredArtifacts(spec).flatMap((one) => (one.kind === 'image' ? one.reference : []))
    : [];
  const plan = planImages(store, references, imagesOfControlPlane(store, facts));
  const whyKept = isBuilt ? plan.whyKept : ['quorate has not installed containerd', ...plan.whyKept];
  const loadedBytes = cached.reduce((sum, { sizeBytes }) => sum + sizeBytes, plan.returningBytes);
  // A store that is deleted makes room for what is loaded again.
  const neededBytes = plan.archiveBytes + (whyKept.length === 0 ? 0 : LOADED_FACTOR * loadedBytes);
  if (neededBytes > 0) requireRoom(machine.name, store, neededBytes, await evictionThreshold(ctx, remote, facts));
  return { ...plan, whyKept, cached, needs: [{ directory: store.root, sizeBytes: neededBytes }] };
}

/** A registry may run in the cluster, or be unreachable without it. */
function imagesOfControlPlane({ images }: ImageStore, { layout }: MachineFacts): readonly string[] {
  const ofPods = Object.values(layout.components).flatMap(({ image }) => image ?? []);
  const ofSandbox = images.flatMap(({ name }) => (/\/pause[:@]/.test(name) ? name : []));
  return ofPods.length === 0 ? [] : [...ofPods, ...ofSandbox];
}

function requireRoom(name: string, { root, disk }: ImageStore, neededBytes: number, [percent, least]: Threshold): void {
  const onMachine = (...argv: string[]) => `quorate machine exec ${name} -- ${shellJoin(argv)}`;
  if (disk === undefined)
    throw new QuorateError('MACHINE_UNFIT', `${name} cannot be repaired: the free space of ${root} is unknown`, {
      hint: `check its disk: ${onMachine('df', root)}`,
    });
  const { sizeBytes, freeBytes } = disk;
  const reservedBytes = Math.ceil(Math.max(least, (sizeBytes * percent) / 100));
  const missingBytes = neededBytes + reservedBytes - freeBytes;
  if (missingBytes <= 0) return;
  const text =
    `${name} has no room for a repair: its images need ${bytes(neededBytes)} more in ${root}, ` +
    `${bytes(freeBytes)} are free, and the kubelet evicts pods below ${bytes(reservedBytes)}`;
  throw new QuorateError('DISK_FULL', text, {
    hint: `free ${bytes(missingBytes)}, then run the same command again; to find unused images: ${onMachine('ctr', '-n', 'k8s.io', 'images', 'ls')}`,
    data: { machine: name, neededBytes, freeBytes, reservedBytes },
  });
}

/** The standard input of `carry-images.sh save`. */
export function namesAndLabels({ carried }: ImagePlan): string {
  const lines = carried.flatMap(({ name, labels }) => [
    name,
    ...Object.entries(labels).map(([key, value]) => `${name} ${key}=${value}`),
  ]);
  return lines.join('\n');
}
