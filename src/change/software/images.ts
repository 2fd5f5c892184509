// The images of a cluster on its nodes. They are pinned: the kubelet would delete unused ones from a disk that fills
// up, and a node may not reach a registry when it needs them.

import { allArtifacts, requiredArtifacts } from '../../artifacts/catalog.ts';
import { compressedCopy } from '../../artifacts/compressed.ts';
import { forArch } from '../../artifacts/platform.ts';
import type { Artifact, ImageArtifact } from '../../artifacts/types.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { count } from '../../core/terminal/format.ts';
import type { Machine } from '../../machines/machine.ts';
import { UPLOAD_DEADLINE_MS } from '../../machines/remote-files.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { runScript, scriptArgv } from '../../node/scripts/script.ts';
import { specOn } from '../../spec/settings/held-workers.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import gunzipIntoScript from './gunzip-into.sh';
import labelImagesScript from './label-images.sh';
import { courierOf } from './transfer/courier.ts';

const IMAGES = ['ctr', '-n', 'k8s.io', 'images'];
/** `ctr import` reads no compressed archives, so they are piped through gzip, which every Debian and Ubuntu has. */
export const IMPORT: readonly string[] = [...IMAGES, 'import', '--local', '--sync-fs', '-'];

/** One import uses the link, a CPU and the disk in turn. Several keep them all busy. */
const IMPORTS_AT_ONCE = 3;
/** Beyond this, they would take all of the SSH driver's processes. */
const MAX_MACHINES_FOR_PARALLEL_IMPORTS = 8;

const STATIC_PODS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'etcd'];

/** The control plane's version decides the images of pods, and the machine's own version that of the sandbox. */
function imagesOn(spec: ClusterSpec, machine: MachineSpec): ImageArtifact[] {
  const images = requiredArtifacts(spec).filter(isImage);
  const own = specOn(spec, machine);
  const sandbox = (own === spec ? [] : requiredArtifacts(own).filter(isImage)).filter(({ name }) => name === 'pause');
  return [...images, ...sandbox.filter((one) => !images.some(({ reference }) => reference === one.reference))];
}

export function wantedImages(spec: ClusterSpec, machine: MachineSpec): ImageArtifact[] {
  const images = isNode(machine) ? imagesOn(spec, machine) : [];
  return machine.role === 'worker' ? images.filter(({ name }) => !STATIC_PODS.includes(name)) : images;
}

/** While containerd is not running, all images count as missing. */
export function missingImages(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): ImageArtifact[] {
  return wantedImages(spec, machine).filter(({ reference }) => !facts.images.includes(reference));
}

export function imageSteps(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): Step[] {
  const missing = missingImages(spec, machine, facts);
  const unpinned = wantedImages(spec, machine).filter(({ reference }) => !facts.pinnedImages.includes(reference));
  if (missing.length + unpinned.length === 0) return [];
  const isKnown = facts.units['containerd.service']?.active === true;
  const list = (images: readonly ImageArtifact[]) =>
    `${count(images.length, 'image')} (${images.map(({ name }) => name).join(', ')})`;
  const words = !isKnown
    ? { title: 'load images', why: 'any that are missing once containerd runs' }
    : missing.length > 0
      ? { title: `load ${list(missing)}`, why: 'not in its image store' }
      : { title: `pin ${list(unpinned)}`, why: 'the kubelet may delete images that are not pinned' };
  const run: Step['run'] = async (ctx, tools) => {
    const remote = tools.fleet.machine(machine.name);
    await loadImages(ctx, tools, remote, forArch(missing, facts.arch), importsAtOnce(spec, facts));
    await label(ctx, remote, 'pinned', [...new Set([...missing, ...unpinned].map(({ reference }) => reference))]);
  };
  const targets = [...new Set([...missing, ...unpinned])].map(({ reference: name }) => ({ name, from: undefined }));
  return [{ id: `${machine.name}/images`, lane: machine.name, machine: machine.name, ...words, targets, run }];
}

/** Unpins quorate's unused images, such as those of the previous version, so that the kubelet may delete them. */
export function unpinSteps(spec: ClusterSpec, machine: MachineSpec, { pinnedImages }: MachineFacts): Step[] {
  if (pinnedImages.length === 0 || !isNode(machine)) return [];
  const wanted = imagesOn(spec, machine).map(({ reference }) => reference);
  const repository = (reference: string) => reference.slice(0, reference.lastIndexOf(':'));
  const known = allArtifacts(spec.kubernetesVersion).flatMap((one) => (isImage(one) ? [one.reference] : []));
  // Users pin other tags of general images such as busybox for their own workloads.
  const isOwn = (image: string) =>
    image.startsWith('docker.io/library/') ? known.includes(image) : known.map(repository).includes(repository(image));
  const unused = pinnedImages.filter((image) => !wanted.includes(image) && isOwn(image));
  if (unused.length === 0) return [];
  return [
    {
      id: `${machine.name}/unpin`,
      lane: machine.name,
      machine: machine.name,
      title: `unpin ${count(unused.length, 'image')}`,
      why: 'not in use, so the kubelet may delete them',
      isImplied: 'follow-up',
      run: (ctx, { fleet }) => label(ctx, fleet.machine(machine.name), '', unused),
    },
  ];
}

/** An empty value removes the label. */
async function label(ctx: Context, machine: Machine, value: string, references: readonly string[]): Promise<void> {
  await runScript(ctx, machine, labelImagesScript, [value, ...references]);
}

/** An etcd member may share the disk, and must not wait for it. */
function importsAtOnce({ machines }: ClusterSpec, { hasEtcdData }: MachineFacts): number {
  return hasEtcdData || machines.length > MAX_MACHINES_FOR_PARALLEL_IMPORTS ? 1 : IMPORTS_AT_ONCE;
}

/** Another step may have loaded some images since the observation. */
async function loadImages(
  ctx: Context,
  tools: Pick<Toolbox, 'artifacts' | 'fleet'>,
  machine: Machine,
  images: readonly ImageArtifact[],
  atOnce: number,
): Promise<void> {
  if (images.length === 0) return;
  const present = (await machine.exec(ctx, [...IMAGES, 'ls', '-q'])).stdout.split('\n');
  const missing = images.filter(({ reference }) => !present.includes(reference));
  if (missing.length === 0) return;
  const largestFirst = [...(await tools.artifacts(ctx, missing))].sort((a, b) => b.sizeBytes - a.sizeBytes);
  await mapLimit(largestFirst, atOnce, async (archive) => {
    if (await courierOf(tools.fleet).deliver(ctx, machine, archive, IMPORT)) return;
    const compressed = machine.isDistant ? await compressedCopy(ctx, archive) : undefined;
    const argv = compressed === undefined ? IMPORT : scriptArgv(gunzipIntoScript, IMPORT);
    // From standard input, so that the archive takes no space on the machine.
    await machine.exec(ctx, argv, {
      stdin: { file: (compressed ?? archive).path },
      // The imports share the link.
      timeoutMs: atOnce * UPLOAD_DEADLINE_MS,
    });
  });
}

function isImage(artifact: Artifact): artifact is ImageArtifact {
  return artifact.kind === 'image';
}
