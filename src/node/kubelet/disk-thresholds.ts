// How much of a disk has to stay free, or the kubelet evicts pods.
import { parseQuantity } from '../../spec/upstream/kinds.ts';

type Thresholds = Readonly<Record<string, unknown>>;

/** Of a KubeletConfiguration. */
export interface EvictionSettings {
  readonly evictionHard?: Thresholds | null;
  readonly evictionSoft?: Thresholds | null;
}

export type DiskSignal = 'fs.available' | 'fs.inodesFree';

/** The kubelet's (pkg/kubelet/eviction/defaults_linux.go). */
const DEFAULTS = { 'nodefs.available': '10%', 'imagefs.available': '15%', 'nodefs.inodesFree': '5%' };

/** For scripts/lib/backup-space.sh, in the form of --eviction-hard. */
export const DEFAULT_THRESHOLDS: string = Object.entries(DEFAULTS)
  .map((threshold) => threshold.join('<'))
  .join(',');

/** Data that can be spared goes this much before a threshold, in percent of the disk. */
export const MARGIN_PERCENT = 5;

/** The highest thresholds of all the kubelet's file systems, with `further` ones. Both apply. */
export function diskThreshold(
  { evictionHard, evictionSoft }: EvictionSettings,
  signal: DiskSignal,
  further: Thresholds = {},
): readonly [percent: number, amount: number] {
  const thresholds = [{ ...DEFAULTS, ...evictionHard }, evictionSoft ?? {}, further].flatMap(Object.entries);
  // 100% switches a signal off.
  const values = thresholds.flatMap(([name, value]) => (name.endsWith(signal) && value !== '100%' ? value : []));
  const percent = Math.max(0, ...values.filter((value) => /%$/.test(value)).map(Number.parseFloat));
  return [percent, Math.max(0, ...values.map((value) => parseQuantity(value) ?? 0))];
}
