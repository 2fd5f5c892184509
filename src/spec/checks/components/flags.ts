// Checks extraArgs: unknown flags, flags that quorate sets, and values that the component would reject.
import { assignment, withDroppedFields } from '../../mistakes/fixes.ts';
import { didYouMean } from '../../mistakes/suggest.ts';
import { formatPath, invalid, type SpecFinding, type SpecPath } from '../../problem.ts';
import { describeValue } from '../../shape.ts';
import { kindNamed, parseQuantity } from '../../upstream/kinds.ts';
import { flagAsField } from '../../upstream/kubelet-flags.ts';
import { findEntry, namesIn, UPSTREAM } from '../../upstream/table.ts';
import { isMap, isScalar, nestAtPath } from '../../yaml/values.ts';
import { ownedSettingFix } from './fields.ts';
import { isOidcFlag, oidcFinding } from './oidc.ts';
import { OWNED_FLAGS, removedFlagFix } from './owned.ts';

export type ComponentName = 'kube-apiserver' | 'kube-controller-manager' | 'kube-scheduler' | 'etcd';

/** A component with flags in cluster.yaml. */
export interface FlagSet {
  readonly component: ComponentName;
  /** spec.apiServer.extraArgs */
  readonly path: SpecPath;
  readonly args: Readonly<Record<string, unknown>>;
  readonly minor: number;
}

/** Where each component's flags are. */
export const EXTRA_ARGS: Readonly<Record<ComponentName, SpecPath>> = {
  'kube-apiserver': ['spec', 'apiServer', 'extraArgs'],
  'kube-controller-manager': ['spec', 'controllerManager', 'extraArgs'],
  'kube-scheduler': ['spec', 'scheduler', 'extraArgs'],
  etcd: ['spec', 'etcd', 'extraArgs'],
};

/** `hasProviders`: apiServer.authentication has OIDC providers. */
export function* checkFlags(flags: FlagSet, hasProviders: boolean): Iterable<SpecFinding> {
  const oidc = flags.component === 'kube-apiserver' ? Object.keys(flags.args).filter(isOidcFlag) : [];
  if (oidc.length > 0) yield oidcFinding(flags, oidc, hasProviders);
  for (const [name, value] of Object.entries(flags.args)) {
    if (!oidc.includes(name)) yield* checkFlag(flags, name, value);
  }
}

function* checkFlag(flags: FlagSet, name: string, value: unknown): Iterable<SpecFinding> {
  const { component, minor } = flags;
  const path = [...flags.path, name];
  const owned = OWNED_FLAGS[component] ?? {};
  const { kind, absence } = findEntry(UPSTREAM.flags[component], name, minor);
  const own = Object.hasOwn(owned, name) ? owned[name] : undefined;
  if (own !== undefined) {
    const message = `quorate sets --${name} of ${component} itself: ${own.why}`;
    yield invalid(path, message, ownedSettingFix(own, value), { at: 'key' });
  } else if (kind !== undefined) yield* checkArgument(component, value, kind, path);
  else if (absence !== undefined) {
    const message = `--${name} of ${component} ${absence}, and the cluster has v1.${minor}`;
    yield invalid(path, message, removedFlagFix(name, value) ?? 'remove it', { at: 'key' });
  } else {
    yield invalid(path, `${component} v1.${minor} has no flag --${name}`, fixOf(flags, name, value), { at: 'key' });
  }
}

function fixOf({ component, minor, args }: FlagSet, name: string, value: unknown): string {
  const former = removedFlagFix(name, value);
  if (former !== undefined) return former;
  const known = namesIn(UPSTREAM.flags[component], minor);
  const plain = name.replace(/^-+/, '');
  if (known.includes(plain) && Object.hasOwn(args, plain)) return `merge it into ${plain}, which is already set`;
  if (known.includes(plain)) return `write it without dashes: ${assignment([plain], value)}`;
  const home = Object.keys(EXTRA_ARGS).find(
    (other) => findEntry(UPSTREAM.flags[other], plain, minor).kind !== undefined,
  );
  if (home !== undefined) {
    return `it is a flag of ${home}: move it to ${formatPath(EXTRA_ARGS[home as ComponentName])}`;
  }
  const field = flagAsField(plain, value, 'KubeletConfiguration', minor);
  if ('path' in field) return `write ${assignment(['kubelet'], nestAtPath(field.path, field.value))}`;
  const meant = didYouMean(
    name,
    known.filter((candidate) => !Object.hasOwn(args, candidate)),
  );
  return meant === undefined ? `remove it; see ${component} --help` : `did you mean ${meant}?`;
}

export function* checkArgument(component: string, value: unknown, type: string, path: SpecPath): Iterable<SpecFinding> {
  const isList = type === 'list' || type === 'any';
  if (isMap(value)) {
    const text = Object.entries(value).map(
      ([key, entry]) => `${key}=${isScalar(entry) ? entry : assignment([], entry)}`,
    );
    yield invalid(path, `${formatPath(path)} must be text, not a map`, `write: ${assignment(path, text.join(','))}`);
    return;
  }
  if (Array.isArray(value) && !isList) {
    const message = `--${path.at(-1)} of ${component} takes one value, not a list`;
    const lost = value.slice(0, -1).map((one) => assignment([], one));
    yield invalid(path, message, withDroppedFields(`write: ${assignment(path, value.at(-1) ?? '')}`, lost));
    return;
  }
  const kind = kindNamed(type);
  for (const item of Array.isArray(value) ? value : [value]) {
    if (isScalar(item) && (kind === undefined || kind.pattern.test(String(item)))) continue;
    const meant = isScalar(item) ? (kind?.repair?.(String(item)) ?? bytesOf(path, String(item))) : undefined;
    const rule = isInBytes(path) ? 'the number of bytes, without a unit' : (kind?.what ?? 'text');
    const fix = meant === undefined ? `write ${rule}` : `write: ${assignment(path, meant)}`;
    yield invalid(path, `${formatPath(path)} must be ${kind?.what ?? 'text'}, not ${describeValue(item)}`, fix);
  }
}

const isInBytes = (path: SpecPath): boolean => /-bytes\b/.test(String(path.at(-1)));

/** A flag for bytes takes no unit. */
function bytesOf(path: SpecPath, text: string): number | undefined {
  const bytes = isInBytes(path) ? parseQuantity(kindNamed('quantity')?.repair?.(text) ?? text) : undefined;
  // To Docker and Java, m is a mebibyte.
  return Number.isSafeInteger(bytes) && !/[num]$/.test(text) ? bytes : undefined;
}
