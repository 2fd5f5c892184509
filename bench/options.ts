import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf, QuorateError } from '../src/core/errors.ts';
import { isOlder } from '../src/spec/versions/versions.ts';
import { USUAL_PODS } from '../test/support/applications/used-cluster.ts';
import { PAGE } from './report.ts';
import { PREVIOUS_MINOR, VERSION } from './spec.ts';

export const PARTS = [
  'build',
  'idle',
  'daily',
  'outages',
  'applications',
  'evictions',
  'heartbeats',
  'upgrade',
  'size',
  'ssh',
  'capacity',
  'used',
] as const;
export type Part = (typeof PARTS)[number];
/** The other parts are only printed: their figures support no choice of a reader. */
export const PARTS_WITH_TABLE: readonly Part[] = PARTS.filter(
  (part) => !['idle', 'heartbeats', 'size', 'ssh'].includes(part),
);
const USED_SIZES = [0, 5 * USUAL_PODS].join();
const TOOLS = ['stock', 'tuned', 'quorate'] as const;
/** The first is the default of hosts over SSH. */
const POD_NETWORKS = ['cilium', 'flannel'] as const;

export interface BenchOptions {
  readonly help: boolean;
  readonly rounds: number;
  readonly parts: readonly Part[];
  readonly tools: readonly string[];
  readonly cni: (typeof POD_NETWORKS)[number];
  /** The launcher of another checkout, which takes the place of kubeadm. */
  readonly peer?: string;
  /** The version that an upgrade starts with. */
  readonly from: string;
  readonly machines: readonly number[];
  readonly hosts: readonly number[];
  readonly pods: readonly number[];
  /** false: print the results only. */
  readonly write: boolean;
}

export const USAGE = `Usage: make bench [ARGS="options"]

Measures quorate and kubeadm on local machines, and rewrites ${PAGE}. Needs root and an idle host.

  --only PARTS     some of ${PARTS.join(',')}
  --rounds N       default 3
  --tool COLUMNS   some of ${TOOLS.join(',')}; stock and tuned are kubeadm.
                   Other columns stay if their hardware is the same
  --cni NAME       the pod network of build, idle, outages, applications and upgrade:
                   cilium (default), or flannel, which implies --no-write. Other parts run flannel
  --from VERSION   where the part upgrade starts (default ${PREVIOUS_MINOR}); implies --no-write
  --peer DIR       compare with another checkout of quorate instead of kubeadm; implies --no-write
  --machines LIST  cluster sizes of the part size (default 30)
  --hosts LIST     cluster sizes of the part ssh (default 20)
  --pods LIST      cluster sizes of the part used (default ${USED_SIZES})
  --no-write       only print the results; also works on a busy host

Example: make bench ARGS="--only build,outages --tool tuned,quorate --rounds 1"
`;

const FLAGS = {
  help: { type: 'boolean', default: false },
  rounds: { type: 'string', default: '3' },
  only: { type: 'string', default: PARTS.join(',') },
  tool: { type: 'string', default: TOOLS.join(',') },
  cni: { type: 'string', default: POD_NETWORKS[0] },
  peer: { type: 'string' },
  from: { type: 'string', default: PREVIOUS_MINOR },
  machines: { type: 'string', default: '30' },
  hosts: { type: 'string', default: '20' },
  pods: { type: 'string', default: USED_SIZES },
  'no-write': { type: 'boolean', default: false },
} as const;

/** Throws USAGE. */
export function parseOptions(args: readonly string[]): BenchOptions {
  try {
    const { values } = parseArgs({ args: [...args], options: FLAGS });
    const sizes = (flag: string, list: string) => list.split(',').map((text) => whole(flag, text, 5, 230));
    return {
      help: values.help,
      rounds: whole('--rounds', values.rounds, 1, 100),
      parts: chosen('--only', values.only, PARTS),
      tools: chosen('--tool', values.tool, TOOLS),
      cni: one('--cni', values.cni, POD_NETWORKS),
      from: olderVersion(values.from),
      ...(values.peer && { peer: launcherIn(values.peer) }),
      machines: sizes('--machines', values.machines),
      hosts: sizes('--hosts', values.hosts),
      pods: values.pods.split(',').map((text) => whole('--pods', text, 0, 100 * USUAL_PODS)),
      write: !values['no-write'] && values.from === PREVIOUS_MINOR && values.cni === POD_NETWORKS[0] && !values.peer,
    };
  } catch (cause) {
    throw new QuorateError('USAGE', messageOf(cause), { hint: 'list the options: make bench ARGS=--help' });
  }
}

function launcherIn(checkout: string): string {
  const launcher = resolve(checkout, 'quorate');
  if (existsSync(launcher)) return launcher;
  throw new RangeError(`--peer ${checkout}: expected a checkout of quorate`);
}

function olderVersion(version: string): string {
  if (isOlder(version, VERSION)) return version;
  throw new RangeError(`--from ${version}: expected a version before ${VERSION}`);
}

function whole(flag: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  throw new RangeError(`${flag} ${text}: expected a whole number from ${least} to ${most}`);
}

function one<T extends string>(flag: string, text: string, known: readonly T[]): T {
  const found = known.find((name) => name === text);
  if (found !== undefined) return found;
  throw new RangeError(`${flag} ${text}: expected one of ${known.join(', ')}`);
}

function chosen<T extends string>(flag: string, list: string, known: readonly T[]): readonly T[] {
  const wanted = list.split(',').map((text) => one(flag, text, known));
  return known.filter((name) => wanted.includes(name));
}
