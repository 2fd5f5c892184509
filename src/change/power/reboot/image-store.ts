// What containerd has on a node, and which of it a repair has to save because nothing makes it again. Pure.
import { abbreviateNames } from '../../../core/text.ts';
import { PINNED_LABEL } from '../../../node/facts/facts.ts';

type Labels = Readonly<Record<string, string>>;

export interface StoredImage {
  readonly name: string;
  readonly digest: string;
  /** Without the one that containerd sets itself. */
  readonly labels: Labels;
}

export interface ImageStore {
  /** containerd's directory. */
  readonly root: string;
  readonly disk?: { readonly sizeBytes: number; readonly freeBytes: number };
  /** False if containerd did not list all of the following. */
  readonly isListed: boolean;
  readonly namespaces: readonly string[];
  readonly images: readonly StoredImage[];
  /** By digest. */
  readonly blobs: ReadonlyMap<string, { readonly sizeBytes: number; readonly labels: Labels }>;
  /** Those that belong to no pod. */
  readonly otherContainers: readonly string[];
  /** The names of the images that pods use. */
  readonly used: readonly string[];
}

export interface ImagePlan {
  /** All names that go into the archive. */
  readonly carried: readonly StoredImage[];
  readonly archiveBytes: number;
  /** Of the carried images and of those that pods pull again. */
  readonly returningBytes: number;
  /** Why the store is set aside. If there is no reason, it is deleted. */
  readonly whyKept: readonly string[];
}

const NAMESPACE = 'k8s.io';
const MANAGED_LABEL = 'io.cri-containerd.image';
/** With a registry's host: the repositories from which a blob was pulled. An import does not set it. */
const SOURCE_LABEL = 'containerd.io/distribution.source.';
const CHILD_LABEL = 'containerd.io/gc.ref.content.';
/** REF TYPE DIGEST SIZE PLATFORMS LABELS */
const IMAGE_ROW = /^(\S+)\s+\S+\s+(\w+:\w+)\s+\S+ \S+\s+\S+\s+(.+)$/;
/** DIGEST SIZE AGE LABELS */
const BLOB_ROW = /^(\w+:\w+)\t+([\d.]+) ?([kMGT]?)B\t+[^\t]+\t+(.+)$/;
/** CONTAINER IMAGE RUNTIME */
const CONTAINER_ROW = /^(\S+)\s+(\S+)/;

/** A value may have commas. */
function parseLabels(text: string): Labels {
  const pairs = text.split(/,(?=[^,=]+=)/).map((pair) => /^([^=]+)=(.*)$/.exec(pair) ?? []);
  return Object.fromEntries(
    pairs.flatMap(([, key, value = '']) => (key && key !== MANAGED_LABEL ? [[key, value]] : [])),
  );
}

/** The output of `carry-images.sh inspect`. */
export function parseImageStore(output: string): ImageStore {
  const sections = output.split(/^@/m).map((text) => text.split('\n').flatMap((line) => line.trim() || []));
  const of = (name: string) => sections.find(([head]) => head === name)?.slice(1);
  const rows = (name: string, pattern: RegExp) => (of(name) ?? []).slice(1).map((line) => pattern.exec(line) ?? []);
  const [images, blobs] = [rows('images', IMAGE_ROW), rows('content', BLOB_ROW)];
  const [, size, free] = /\s(\d+)\s+\d+\s+(-?\d+)\s+\S+%/.exec(of('disk')?.[0] ?? '') ?? [];
  const ofPods = new Map(rows('pod-containers', CONTAINER_ROW).map(([, id, image = '']) => [id, image]));
  return {
    root: /^@root (.+)$/m.exec(output)?.[1] ?? '/var/lib/containerd',
    disk: size === undefined ? undefined : { sizeBytes: Number(size) * 1024, freeBytes: Number(free) * 1024 },
    isListed: of('complete') !== undefined && [...images, ...blobs].every((row) => row.length > 0),
    namespaces: of('namespaces') ?? [],
    images: images.flatMap(([, name, digest = '', labels = '']) =>
      name === undefined ? [] : { name, digest, labels: parseLabels(labels) },
    ),
    blobs: new Map(
      blobs.map(([, digest = '', number = 0, prefix = '', labels = '']) => [
        digest,
        { sizeBytes: Number(number) * 1000 ** ['', 'k', 'M', 'G', 'T'].indexOf(prefix), labels: parseLabels(labels) },
      ]),
    ),
    otherContainers: (of('containers') ?? []).filter((id) => !ofPods.has(id)),
    used: [...ofPods.values()],
  };
}

/** containerd names each image after its ID too, and does so again after an import. */
const isId = ({ name }: StoredImage) => /^sha256:[0-9a-f]+$/.test(name);

function isPulled({ blobs }: ImageStore, { name, digest }: StoredImage): boolean {
  const [, host, repository = ''] = /^([^/]+?)(?::\d+)?\/([^:@]+)/.exec(name) ?? [];
  return blobs.get(digest)?.labels[`${SOURCE_LABEL}${host}`]?.split(',').includes(repository) === true;
}

/** `own`: the images that quorate loads and pins again. `needed`: images to save even if a registry has them. */
export function planImages(store: ImageStore, own: readonly string[], needed: readonly string[] = []): ImagePlan {
  const toSave = (digest: string): readonly StoredImage[] => {
    const all = store.images.filter((image) => image.digest === digest);
    const named = all.some((image) => !isId(image)) ? all.filter((image) => !isId(image)) : all;
    const others = named.filter(
      ({ name, labels }) => !own.includes(name) || Object.keys(labels).some((key) => key !== PINNED_LABEL),
    );
    // A pull sets no label, and only one tag: a second one may exist nowhere else.
    const isPulledAgain =
      others.filter(({ name }) => !name.includes('@')).length <= 1 &&
      others.every((one) => isPulled(store, one) && Object.keys(one.labels).length === 0 && !needed.includes(one.name));
    return isPulledAgain ? [] : others;
  };
  const wanted = [...new Set(store.images.map(({ digest }) => digest))].flatMap(toSave);
  // An export leaves such an image out without an error.
  const incomplete = wanted.filter(({ digest }) => !store.blobs.has(digest));
  const carried = wanted.filter((image) => !incomplete.includes(image));
  const reason = (text: string, names: readonly string[]) =>
    names.length === 0 ? [] : `${text}: ${abbreviateNames(names)}`;
  const whyKept = store.isListed
    ? [
        reason(
          'it has namespaces that are not of Kubernetes',
          store.namespaces.filter((name) => name !== NAMESPACE),
        ),
        reason('it has containers that belong to no pod', store.otherContainers),
        reason(
          'it has images that cannot be exported',
          incomplete.map(({ name }) => name),
        ),
      ].flat()
    : ['containerd does not list what it has'];
  const ownDigests = store.images.flatMap(({ name, digest }) => (own.includes(name) ? digest : []));
  const used = store.images.filter(({ name, digest }) => store.used.includes(name) && !ownDigests.includes(digest));
  return {
    carried,
    archiveBytes: sizeOf(store, carried),
    returningBytes: sizeOf(store, [...carried, ...used]),
    whyKept,
  };
}

/** An archive has each blob once, whichever images share it. */
function sizeOf({ blobs }: ImageStore, images: readonly StoredImage[]): number {
  const digests = new Set(images.map(({ digest }) => digest));
  let sum = 0;
  for (const digest of digests) {
    const { sizeBytes = 0, labels = {} } = blobs.get(digest) ?? {};
    sum += sizeBytes;
    for (const [key, child] of Object.entries(labels)) if (key.startsWith(CHILD_LABEL)) digests.add(child);
  }
  return Math.ceil(sum);
}
