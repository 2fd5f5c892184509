// Well-typed settings that stop the kubelet from starting (k8s.io/kubernetes, pkg/kubelet/apis/config/validation,
// pkg/kubelet/cm and pkg/kubelet/eviction).

import { assignment } from '../../mistakes/fixes.ts';
import { didYouMean } from '../../mistakes/suggest.ts';
import { formatPath, invalid, type SpecFinding } from '../../problem.ts';
import { NO_SHUTDOWN } from '../../settings/kubelet-values.ts';
import { choiceRule } from '../../shape.ts';
import { durationMs, kindNamed, parseQuantity } from '../../upstream/kinds.ts';
import { type Fields, isMap, isScalar, ownValue } from '../../yaml/values.ts';
import type { NodeSettings } from './node-settings.ts';

export function* checkKubelet(node: NodeSettings): Iterable<SpecFinding> {
  yield* checkChoices(node);
  yield* checkAmounts(node);
  yield* checkEviction(node);
  yield* checkMemoryManager(node);
  for (const rule of RULES) {
    const broken = rule(node.config);
    if (broken) yield invalid(node.placeOf(...broken.fields), `${broken.message}, ${REFUSED}`, broken.fix);
  }
}

const REFUSED = 'or the kubelet does not start';
const entriesOf = (value: unknown) => Object.entries(isMap(value) ? value : {});
const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

/** Enumerations that upstream declares as plain strings. */
const CHOICES: Readonly<Record<string, readonly string[]>> = {
  cpuManagerPolicy: ['none', 'static'],
  memoryManagerPolicy: ['None', 'Static'],
  topologyManagerPolicy: ['none', 'best-effort', 'restricted', 'single-numa-node'],
  topologyManagerScope: ['container', 'pod'],
  hairpinMode: ['promiscuous-bridge', 'hairpin-veth', 'none'],
  'memorySwap.swapBehavior': ['NoSwap', 'LimitedSwap'],
};

function* checkChoices({ config, placeOf }: NodeSettings): Iterable<SpecFinding> {
  for (const [name, known] of Object.entries(CHOICES)) {
    const [field = '', ...inner] = name.split('.');
    const value = ownValue(config, [field, ...inner]);
    if (typeof value !== 'string' || value === '' || known.includes(value)) continue;
    const path = [...placeOf(field), ...inner];
    const fix = choiceRule(value, known);
    yield invalid(path, `${formatPath(path)} must be one of ${known.join(', ')}, not "${value}"`, fix);
  }
}

const THRESHOLDS = ['evictionHard', 'evictionSoft', 'evictionMinimumReclaim'];

/** Quantities that upstream declares as plain strings. */
function* checkAmounts({ config, placeOf }: NodeSettings): Iterable<SpecFinding> {
  const amounts = [
    { path: placeOf('containerLogMaxSize'), value: config.containerLogMaxSize || undefined, isThreshold: false },
    ...['kubeReserved', 'systemReserved', ...THRESHOLDS].flatMap((field) =>
      entriesOf(config[field]).map(([key, value]) => {
        return { path: [...placeOf(field), key], value, isThreshold: THRESHOLDS.includes(field) };
      }),
    ),
  ];
  for (const { path, value, isThreshold } of amounts) {
    if (typeof value !== 'string' || parseQuantity(value) !== undefined || (isThreshold && /^[\d.]+%$/.test(value)))
      continue;
    const meant = kindNamed('quantity')?.repair?.(value);
    const example = path.at(-1) === 'cpu' ? '500m' : '512Mi';
    const fix =
      meant === undefined
        ? 'write a number, with a unit of Kubernetes if it needs one'
        : `write: ${assignment(path, meant)}`;
    yield invalid(path, `${formatPath(path)} must be an amount such as ${example}, not "${value}"`, fix);
  }
}

const SIGNALS = [
  ...['memory', 'allocatableMemory', 'pid'].map((resource) => `${resource}.available`),
  ...['nodefs', 'imagefs', 'containerfs'].flatMap((disk) => [`${disk}.available`, `${disk}.inodesFree`]),
];

function* checkEviction({ config, placeOf }: NodeSettings): Iterable<SpecFinding> {
  for (const field of [...THRESHOLDS, 'evictionSoftGracePeriod']) {
    for (const [signal] of entriesOf(config[field]).filter(([name]) => !SIGNALS.includes(name))) {
      const meant = didYouMean(signal, SIGNALS);
      const fix =
        meant === undefined ? `remove it; the kubelet accepts: ${SIGNALS.join(', ')}` : `did you mean ${meant}?`;
      yield invalid([...placeOf(field), signal], `the kubelet has no eviction signal ${signal}`, fix, { at: 'key' });
    }
  }
}

/** The default if neither cluster.yaml nor quorate sets a value. */
const DEFAULT_MEMORY_THRESHOLD = '100Mi';
const MIB = 2 ** 20;

function* checkMemoryManager({ config, placeOf }: NodeSettings): Iterable<SpecFinding> {
  if (config.memoryManagerPolicy !== 'Static') return;
  const hasDefault = config.evictionHard === undefined || config.mergeDefaultEvictionSettings !== false;
  const parts = [
    ownValue(config, ['kubeReserved', 'memory']) ?? 0,
    ownValue(config, ['systemReserved', 'memory']) ?? 0,
    ownValue(config, ['evictionHard', 'memory.available']) ?? (hasDefault ? DEFAULT_MEMORY_THRESHOLD : 0),
  ];
  // NaN for a percentage, which depends on the machine.
  const sumOf = (values: readonly unknown[]) =>
    values.reduce<number>((sum, one) => sum + (parseQuantity(one) ?? NaN), 0);
  const needed = sumOf(parts);
  const nodes = listOf(config.reservedMemory);
  const reserved = sumOf(nodes.map((node) => ownValue(node, ['limits', 'memory']) ?? 0));
  if (isScalar(config.reservedMemory) || (reserved !== 0 && !(Math.abs(needed - reserved) >= 1))) return;
  const memory = needed % MIB === 0 ? `${needed / MIB}Mi` : String(Math.ceil(needed));
  const sum = "the sum of the memory in kubeReserved, systemReserved and evictionHard's memory.available";
  const message = `memoryManagerPolicy Static needs reservedMemory that equals ${sum}, ${REFUSED}`;
  const path = placeOf('reservedMemory', 'memoryManagerPolicy');
  if (!(needed > 0)) yield invalid(path, message, 'add: evictionHard: { memory.available: 100Mi }');
  else if (nodes.length > 0) yield invalid(path, message, `change limits.memory of its entries to ${memory} in total`);
  else yield invalid(path, message, `add: ${assignment(['reservedMemory'], [{ numaNode: 0, limits: { memory } }])}`);
}

/** `fields`: the problem is reported at the first of these fields that the file sets. */
interface Broken {
  readonly fields: readonly string[];
  readonly message: string;
  readonly fix: string;
}

type Rule = (config: Fields) => Broken | false;

const add = (fields: Fields): string =>
  `add: ${Object.entries(fields)
    .map(([name, value]) => assignment([name], value))
    .join(', ')}`;
const msOf = (value: unknown): number => durationMs(value) ?? NaN;
const isSet = (value: unknown): boolean => value !== undefined && value !== '';
const hasShutdown = (config: Fields): boolean => Object.keys(NO_SHUTDOWN).some((field) => msOf(config[field]) > 0);

function reservesCpu(config: Fields): boolean {
  const amounts = ['kubeReserved', 'systemReserved'].map((field) => ownValue(config, [field, 'cpu']) ?? 0);
  const isUnread = isScalar(config.kubeReserved) || isScalar(config.systemReserved);
  return isUnread || isSet(config.reservedSystemCPUs) || amounts.some((amount) => parseQuantity(amount) !== 0);
}

const needsCgroup =
  (name: string): Rule =>
  (config) =>
    listOf(config.enforceNodeAllocatable).some((entry) => String(entry).startsWith(`${name}-reserved`)) &&
    !isSet(config[`${name}ReservedCgroup`]) && {
      fields: ['enforceNodeAllocatable'],
      message: `enforceNodeAllocatable with ${name}-reserved needs ${name}ReservedCgroup`,
      fix: `add a cgroup that exists, for example: ${name}ReservedCgroup: /system.slice`,
    };

const RULES: readonly Rule[] = [
  (config) =>
    config.cpuManagerPolicy === 'static' &&
    !reservesCpu(config) && {
      fields: ['cpuManagerPolicy'],
      message: 'cpuManagerPolicy static needs CPU in reservedSystemCPUs, kubeReserved or systemReserved',
      fix: add({ reservedSystemCPUs: '0' }),
    },
  (config) =>
    entriesOf(config.cpuManagerPolicyOptions).length > 0 &&
    (!isSet(config.cpuManagerPolicy) || config.cpuManagerPolicy === 'none') && {
      fields: ['cpuManagerPolicyOptions'],
      message: 'cpuManagerPolicyOptions needs the policy static',
      fix: add({ cpuManagerPolicy: 'static' }),
    },
  ({ reservedSystemCPUs, systemReservedCgroup, kubeReservedCgroup }) =>
    isSet(reservedSystemCPUs) &&
    [systemReservedCgroup, kubeReservedCgroup].some(isSet) && {
      fields: ['reservedSystemCPUs'],
      message: 'reservedSystemCPUs must not be set with systemReservedCgroup or kubeReservedCgroup',
      fix: 'remove it, and reserve an amount of CPU in systemReserved',
    },
  ({ evictionSoft, evictionSoftGracePeriod: periods }) => {
    const lacking = entriesOf(evictionSoft).filter(
      ([signal, limit]) =>
        SIGNALS.includes(signal) && !/^(?:0|100)%$/.test(String(limit)) && ownValue(periods, [signal]) === undefined,
    );
    if (lacking.length === 0 || isScalar(periods)) return false;
    const fix = add({ evictionSoftGracePeriod: Object.fromEntries(lacking.map(([signal]) => [signal, '1m30s'])) });
    const message = 'each signal of evictionSoft needs a grace period';
    return { fields: ['evictionSoft'], message, fix };
  },
  needsCgroup('system'),
  needsCgroup('kube'),
  ({ cgroupsPerQOS, enforceNodeAllocatable }) =>
    cgroupsPerQOS === false &&
    listOf(enforceNodeAllocatable).some((entry) => entry !== 'none') && {
      fields: ['cgroupsPerQOS'],
      message: 'without cgroupsPerQOS, enforceNodeAllocatable must be empty',
      fix: add({ enforceNodeAllocatable: [] }),
    },
  ({ systemCgroups, cgroupRoot }) =>
    isSet(systemCgroups) &&
    !isSet(cgroupRoot) && {
      fields: ['systemCgroups'],
      message: 'systemCgroups needs cgroupRoot',
      fix: add({ cgroupRoot: '/' }),
    },
  ({ imageGCLowThresholdPercent: low, imageGCHighThresholdPercent: high }) =>
    Number(low) >= Number(high) && {
      fields: ['imageGCLowThresholdPercent', 'imageGCHighThresholdPercent'],
      message: `imageGCLowThresholdPercent ${low} must be less than imageGCHighThresholdPercent ${high}`,
      fix: add({ imageGCLowThresholdPercent: Math.max(0, Number(high) - 5) }),
    },
  ({ imageMaximumGCAge: most, imageMinimumGCAge: least }) =>
    msOf(most) > 0 &&
    msOf(most) <= (msOf(least) || 120_000) && {
      fields: ['imageMaximumGCAge'],
      message: 'imageMaximumGCAge must be more than imageMinimumGCAge',
      fix: 'write, for example: imageMaximumGCAge: 168h',
    },
  ({ shutdownGracePeriod: whole, shutdownGracePeriodCriticalPods: part }) =>
    msOf(part) > msOf(whole) && {
      fields: ['shutdownGracePeriodCriticalPods', 'shutdownGracePeriod'],
      message: `shutdownGracePeriodCriticalPods ${part} must not be more than shutdownGracePeriod ${whole}`,
      fix: add({ shutdownGracePeriodCriticalPods: whole }),
    },
  (config) =>
    listOf(config.shutdownGracePeriodByPodPriority).length > 0 &&
    hasShutdown(config) && {
      fields: ['shutdownGracePeriodByPodPriority'],
      message:
        'with shutdownGracePeriodByPodPriority, shutdownGracePeriod and shutdownGracePeriodCriticalPods must be 0s',
      fix: add(NO_SHUTDOWN),
    },
  ({ serializeImagePulls, maxParallelImagePulls }) =>
    serializeImagePulls === true &&
    Number(maxParallelImagePulls) > 1 && {
      fields: ['serializeImagePulls'],
      message: 'with maxParallelImagePulls above 1, serializeImagePulls must be false',
      fix: 'write: serializeImagePulls: false',
    },
  ({ containerLogMaxFiles }) =>
    Number(containerLogMaxFiles) < 2 && {
      fields: ['containerLogMaxFiles'],
      message: 'containerLogMaxFiles must be at least 2',
      fix: 'write: containerLogMaxFiles: 2',
    },
];
