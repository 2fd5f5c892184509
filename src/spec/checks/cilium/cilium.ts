// networking.cilium, compared with what the pinned Cilium accepts. Cilium itself ignores keys that it does not know.
import { DEFAULTS } from '../../defaults.ts';
import { assignment } from '../../mistakes/fixes.ts';
import { didYouMean } from '../../mistakes/suggest.ts';
import { invalid, type SpecFinding, type SpecPath, warning } from '../../problem.ts';
import { CILIUM_UPSTREAM, MAX_CLUSTERS, MAX_CLUSTERS_KEY } from '../../upstream/cilium.ts';
import { isMap, isScalar } from '../../yaml/values.ts';
import { ownedSettingFix } from '../components/fields.ts';
import { checkArgument } from '../components/flags.ts';
import type { SpecView } from '../view.ts';
import { CILIUM_KEY_NEEDS, OWNED_CILIUM_KEYS } from './keys.ts';

const CILIUM: SpecPath = ['spec', 'networking', 'cilium'];
const EXTRA_CONFIG: SpecPath = [...CILIUM, 'extraConfig'];

type Config = Readonly<Record<string, unknown>>;

export function* checkCilium({ spec, clusterName: ownName }: SpecView): Iterable<SpecFinding> {
  const { extraConfig, clusterName = DEFAULTS.ciliumClusterName, clusterID } = spec.networking?.cilium ?? {};
  const config = isMap(extraConfig) ? extraConfig : {};
  for (const [key, value] of Object.entries(config)) yield* checkKey(config, key, value);
  if (typeof clusterID !== 'number' || clusterID === 0) return;
  const path = [...CILIUM, 'clusterID'];
  if (clusterName === DEFAULTS.ciliumClusterName) {
    const name = ownName === undefined || ownName === clusterName ? 'east' : ownName;
    const message = `a clusterID needs a clusterName other than "${clusterName}", or Cilium does not start`;
    yield invalid(path, message, `write: ${assignment(['clusterName'], name)}`);
  }
  const [usual, largest] = MAX_CLUSTERS;
  if (clusterID > Number(usual) && String(config[MAX_CLUSTERS_KEY]) !== largest) {
    const fix = `use 1 to ${usual}, or in a new cluster write extraConfig: { ${MAX_CLUSTERS_KEY}: ${largest} }`;
    yield invalid(path, `clusterID ${clusterID} is above ${usual}, so Cilium does not start`, fix);
  }
}

function* checkKey(config: Config, key: string, value: unknown): Iterable<SpecFinding> {
  const path = [...EXTRA_CONFIG, key];
  const [owned, kind] = [entryOf(OWNED_CILIUM_KEYS, key), entryOf(CILIUM_UPSTREAM.settings, key)];
  if (owned !== undefined) {
    yield invalid(path, `quorate sets ${key} of Cilium itself: ${owned.why}`, ownedSettingFix(owned, value), {
      at: 'key',
    });
  } else if (kind === undefined) {
    yield invalid(path, `Cilium ${CILIUM_UPSTREAM.version} has no setting ${key}`, fixOf(config, key), { at: 'key' });
  } else if (key === MAX_CLUSTERS_KEY && !MAX_CLUSTERS.some((size) => isScalar(value) && size === String(value))) {
    yield invalid(
      path,
      `${key} must be ${MAX_CLUSTERS.join(' or ')}`,
      `write: ${key}: ${MAX_CLUSTERS[1]}, or remove it`,
    );
  } else {
    yield* checkArgument('Cilium', value, kind, path);
    if (!/^(false|f|0|)$/i.test(String(value))) yield* checkFeature(key, path);
  }
}

/** Warnings only: the cluster's owner can add some of these objects. */
function* checkFeature(key: string, path: SpecPath): Iterable<SpecFinding> {
  const needed = entryOf(CILIUM_KEY_NEEDS, key);
  if (needed !== undefined) {
    const message = `${key} also needs ${needed}, which quorate does not install`;
    yield warning(path, message, 'remove it, or see docs/guides/pod-networks.md#ciliums-features', { at: 'key' });
  } else if (key === 'policy-audit-mode') {
    yield warning(path, `with ${key}, no network policy blocks anything`, 'remove it after your audit', { at: 'key' });
  }
}

function fixOf(config: Config, key: string): string {
  const known = Object.keys(CILIUM_UPSTREAM.settings).filter((name) => !Object.hasOwn(config, name));
  // Helm writes bandwidthManager for enable-bandwidth-manager.
  const meant = known.find((name) => letters(name) === letters(`enable-${key}`)) ?? didYouMean(key, known);
  if (meant === undefined) return "remove it; keys are those of the ConfigMap cilium-config, not Helm's values";
  const owned = entryOf(OWNED_CILIUM_KEYS, meant);
  return owned === undefined ? `did you mean ${meant}?` : `remove it; quorate sets ${meant} itself: ${owned.why}`;
}

const letters = (text: string): string => text.toLowerCase().replaceAll(/\.enabled$|[-_.]/g, '');

function entryOf<T>(entries: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(entries, key) ? entries[key] : undefined;
}
