// The steps of a walk. They follow from the seed alone, so a seed replays its walk on any version of quorate.
import { Random } from '../../helpers/drills/random.ts';

/** What cluster.yaml says. */
export interface Shape {
  readonly planes: readonly string[];
  readonly workers: readonly string[];
  /** Each change of a setting adds one. */
  readonly kubeletSetting: number;
  readonly apiSetting: number;
}

export const FIRST_SHAPE: Shape = { planes: ['cp1'], workers: ['w1'], kubeletSetting: 0, apiSetting: 0 };
/** Its first two steps split the cluster of quorate 0.1.0. */
export const SPLIT_BRAIN_SEED = 137;

const ALL_PLANES = ['cp1', 'cp2', 'cp3'] as const;

const OPERATIONS = ['grow', 'shrink', 'replace', 'restore', 'recover-quorum', 'renew', 'setting'] as const;
const MISHAPS = ['power-cut', 'missing-disk', 'empty-disk', 'full-disk', 'partition', 'flushed-firewall'] as const;
export const KINDS = [...OPERATIONS, ...MISHAPS, 'killed-operator'] as const;
export type Operation = (typeof OPERATIONS)[number];
export type Mishap = (typeof MISHAPS)[number];

interface About {
  readonly machines: readonly string[];
  /** Afterwards. */
  readonly shape: Shape;
}

export interface OperationStep extends About {
  readonly operation: Operation;
  /** The operator is killed when so many steps of the plan have ended. */
  readonly killedAfter?: number;
}

export interface MishapStep extends About {
  /** They happen at the same time. */
  readonly mishaps: readonly Mishap[];
}

export type Step = OperationStep | MishapStep;

/** Kinds are drawn without putting them back, so that a short walk has most of them. */
export function planWalk(seed: number, count: number): readonly Step[] {
  const random = new Random(seed);
  const steps: Step[] = [];
  let left: (typeof KINDS)[number][] = [];
  while (steps.length < count) {
    const shape = steps.at(-1)?.shape ?? FIRST_SHAPE;
    const possible = left.filter((kind) => isPossible(kind, shape));
    // Most of what can go wrong needs three members.
    const kind = shape.planes.length === 1 && random.chance(0.5) ? 'grow' : random.pick(possible);
    left = kind === undefined ? [...KINDS] : left.filter((other) => other !== kind);
    if (kind === 'killed-operator') steps.push(killedStep(random, shape));
    else if (kind !== undefined)
      steps.push(isMishap(kind) ? mishapStep(random, shape, kind) : step(random, shape, kind));
  }
  return steps;
}

const isMishap = (kind: string): kind is Mishap => MISHAPS.some((mishap) => mishap === kind);

function isPossible(kind: string, { planes }: Shape): boolean {
  if (kind === 'grow') return planes.length === 1;
  return planes.length > 1 || !['shrink', 'recover-quorum', 'empty-disk'].includes(kind);
}

const one = (random: Random, names: readonly string[]): string => random.pick(names) ?? '';

function step(random: Random, shape: Shape, operation: Operation): OperationStep {
  const { planes, workers, kubeletSetting, apiSetting } = shape;
  const kept = one(random, planes);
  const others = ALL_PLANES.filter((name) => name !== kept);
  const about: Record<Operation, () => About> = {
    grow: () => ({ machines: others, shape: { ...shape, planes: ALL_PLANES } }),
    shrink: () => ({ machines: others, shape: { ...shape, planes: [kept] } }),
    replace: () => ({ machines: planes.length > 1 && random.chance(0.75) ? [kept] : workers, shape }),
    restore: () => ({ machines: [], shape }),
    'recover-quorum': () => ({ machines: others, shape }),
    renew: () => ({ machines: [kept], shape }),
    setting: () => ({
      machines: [],
      shape: {
        ...shape,
        ...(random.chance(0.5) ? { apiSetting: apiSetting + 1 } : { kubeletSetting: kubeletSetting + 1 }),
      },
    }),
  };
  return { operation, ...about[operation]() };
}

function killedStep(random: Random, shape: Shape): OperationStep {
  const operation = random.pick(
    shape.planes.length === 1 ? (['grow'] as const) : (['shrink', 'replace', 'replace'] as const),
  );
  return { ...step(random, shape, operation), killedAfter: random.whole(1, operation === 'replace' ? 4 : 8) };
}

function mishapStep(random: Random, shape: Shape, mishap: Mishap): MishapStep {
  const all = [...shape.planes, ...shape.workers];
  if (mishap === 'power-cut' && random.chance(0.5)) return { mishaps: [mishap], machines: all, shape };
  const machines = [one(random, mishap.endsWith('-disk') ? shape.planes : all)];
  // A machine that boots first after a power failure is alone too.
  const isAlone = ['missing-disk', 'empty-disk'].includes(mishap) && shape.planes.length > 1 && random.chance(0.6);
  return { mishaps: isAlone ? ['partition', mishap] : [mishap], machines, shape };
}

/** `partition and missing-disk cp1` */
export function describeStep(step: Step): string {
  if ('mishaps' in step) return `${step.mishaps.join(' and ')} ${step.machines.join(' ')}`;
  const killed = step.killedAfter === undefined ? '' : `, killed after ${step.killedAfter} steps`;
  return `${[step.operation, ...step.machines].join(' ')}${killed}`;
}
