// The configuration that a machine will boot with, as next-boot.sh prints it.
import { basename } from 'node:path/posix';
import { recordsOf } from '../../core/processes/script.ts';
import { renderScript } from '../../node/scripts/script.ts';
import nextBootScript from './next-boot.sh';

export const NEXT_BOOT_SCRIPT: string = renderScript(nextBootScript);

export interface ConfigLine {
  readonly file: string;
  /** From 1. */
  readonly number: number;
  /** With single spaces between words. */
  readonly text: string;
}

/** A line of /proc/self/mountinfo. */
export interface Mount {
  /** Major and minor number. */
  readonly device: string;
  /** The directory of the file system that is mounted. */
  readonly root: string;
  readonly target: string;
  readonly type: string;
  readonly source: string;
}

export interface FstabEntry extends ConfigLine {
  readonly source: string;
  readonly target: string;
  readonly type: string;
  readonly options: readonly string[];
}

export interface NextBoot {
  /** In the order in which they are applied. */
  readonly sysctls: readonly ConfigLine[];
  /** `blacklist` and `install` lines. */
  readonly modprobe: readonly ConfigLine[];
  /** Without `noauto` entries. */
  readonly fstab: readonly FstabEntry[];
  /** Mount points of enabled mount units. */
  readonly mountUnits: readonly string[];
  /** Names of enabled swap units. */
  readonly swapUnits: readonly string[];
  /** Current mounts, the oldest first. */
  readonly mounts: readonly Mount[];
  /** Paths of block devices that exist. */
  readonly devices: readonly string[];
  /** Firewall units that are enabled, and whose rules are not loaded. */
  readonly stoppedFirewalls: readonly string[];
  readonly isContainer: boolean;
  /** Why the machine needs a reboot. */
  readonly rebootRequired?: string;
  /** unattended-upgrades may reboot the machine. */
  readonly rebootsUnattended?: boolean;
  /** For how long logind delays a shutdown for the kubelet. Absent if logind did not respond in time. */
  readonly inhibitSeconds?: number;
}

/** Undefined if the script did not run to its end. */
export function parseNextBoot(output: string): NextBoot | undefined {
  const of = recordsOf(recordsOf(output)('boot'));
  const lines = (kind: string) => of(kind).map(([file = '', n, text = '']) => ({ file, number: Number(n), text }));
  const words = (kind: string) => of(kind).map(([word = '']) => word);
  if (of('complete').length === 0) return undefined;
  return {
    sysctls: lines('sysctl').sort((a, b) => Number(turnOf(a) > turnOf(b)) - Number(turnOf(a) < turnOf(b))),
    modprobe: lines('modprobe'),
    fstab: lines('fstab')
      .map(fstabEntry)
      .filter(({ options }) => !options.includes('noauto')),
    mountUnits: lines('unit').flatMap(({ text }) => (text.startsWith('Where=') ? [plainPath(text.slice(6))] : [])),
    swapUnits: lines('unit').flatMap(({ file }) => (file.endsWith('.swap') ? [basename(file)] : [])),
    mounts: lines('mount').map(mountOf),
    devices: words('device'),
    stoppedFirewalls: words('firewall'),
    isContainer: of('container').length > 0,
    rebootRequired: words('required')[0],
    rebootsUnattended: of('unattended').length > 0,
    inhibitSeconds: words('inhibited').map((microseconds) => Number(microseconds) / 1e6)[0],
  };
}

/** Files in sysctl.d apply in name order; other files apply after them. */
const turnOf = ({ file }: ConfigLine): string => (file.includes('/sysctl.d/') ? `0${basename(file)}` : `1${file}`);

/** fstab and mountinfo write a space as \040. */
function plainPath(path: string): string {
  const unescaped = path.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));
  return unescaped.replace(/(?<=.)\/+$/, '');
}

function fstabEntry(line: ConfigLine): FstabEntry {
  const [source = '', target = '', type = '', options = ''] = line.text.split(' ');
  return { ...line, source, target: plainPath(target), type, options: options.split(',') };
}

/** See proc_pid_mountinfo(5). */
function mountOf({ text }: ConfigLine): Mount {
  const fields = text.split(' ');
  const [, , device = '', root = '', target = ''] = fields;
  const [type = '', source = ''] = fields.slice(fields.indexOf('-') + 1);
  return { device, root: plainPath(root), target: plainPath(target), type, source };
}
