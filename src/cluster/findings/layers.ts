// The order of causes: a fault in a lower layer can be the cause of one in a higher layer, never the reverse.

/** The lowest first. src/diagnosis/situations.ts applies this order. */
const LAYERS = [
  // The faults that a killed drill has left. They are always reported first.
  'operation',
  // No other advice is safe beside it, so it hides all higher layers. Example: etcd has split.
  'cluster',
  // Says why etcd has no leader. Example: two of three control planes are switched off.
  'quorum',
  // Any other repair on its machine would fail. Example: a full disk, a lossy link.
  'host',
  // The machine is down, or lacks a service or a resource. Example: MemoryPressure.
  'machine',
  'runtime',
  'kubelet',
  'static-pods',
  'pod-network',
  'add-ons',
  // Requests that cross nodes, so a broken node anywhere can be the cause. Example: DNS queries time out.
  'requests',
] as const;

export type Layer = (typeof LAYERS)[number];

interface Layered {
  readonly layer?: Layer;
}

/** False without a layer. */
export const isAbove = ({ layer }: Layered, other: Layer): boolean =>
  layer !== undefined && LAYERS.indexOf(layer) > LAYERS.indexOf(other);

/** False without a layer. */
export const isBelow = ({ layer }: Layered, other: Layer): boolean =>
  layer !== undefined && LAYERS.indexOf(layer) < LAYERS.indexOf(other);

/** Those that have a layer, the lowest first. Findings of one layer keep their order. */
export function byLayer<T extends Layered>(findings: readonly T[]): readonly T[] {
  return LAYERS.flatMap((layer) => findings.filter((one) => one.layer === layer));
}

export type PublishedLayer = Exclude<Layer, 'operation' | 'cluster' | 'quorum' | 'host' | 'requests'>;

/** JSON names only the six layers of a machine. */
export function publishedLayer(layer: Layer | undefined): PublishedLayer | undefined {
  if (layer === 'operation' || layer === 'cluster' || layer === 'quorum') return undefined;
  return layer === 'host' ? 'machine' : layer === 'requests' ? 'add-ons' : layer;
}
