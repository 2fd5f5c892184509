// Tries the settings of a cluster against the programs of another Kubernetes version.
import type { Observation } from '../cluster/observe/observed.ts';
import type { Context } from '../core/context.ts';
import { etcdExtraFlags } from '../node/etcd.ts';
import { apiServerExtraFlags } from '../node/kube-apiserver.ts';
import type { LayoutComponentName } from '../node/layout.ts';
import { isOurs } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { findEntry, minorOf, UPSTREAM } from '../spec/upstream/table.ts';
import type { RehearsalSite } from './rehearsal-site.ts';

export type Setting = readonly [flag: string, value: string];

/** What the component would be started with, on any machine. `spec` has the new version. */
export function settingsOf(spec: ClusterSpec, { machines }: Observation, component: LayoutComponentName): Setting[] {
  if (isOurs(spec, 'control-plane')) {
    // The checks of cluster.yaml have judged the other components.
    const flags =
      component === 'etcd' ? etcdExtraFlags(spec) : component === 'kube-apiserver' ? apiServerExtraFlags(spec) : {};
    return Object.entries(flags).flatMap(([flag, values]) => [values].flat().map((value) => [flag, value] as const));
  }
  const running = Object.values(machines).flatMap(({ facts }) => [
    ...(facts?.layout.components[component]?.flags ?? []),
  ]);
  const all = running.flatMap(([flag, values]) => values.map((value) => [flag, value] as const));
  // kubeadm writes these itself, as its version needs them.
  const owners = all.filter(
    ([flag]) =>
      component !== 'etcd' || !/^experimental-(initial-corrupt-check|watch-progress-notify-interval)$/.test(flag),
  );
  return [...new Map(owners.map((one) => [one.join('='), one])).values()];
}

const UNKNOWN = /(?:unknown flag: --|flag provided but not defined: -)([\w-]+)/;

/** Asks the program itself. It gets no values, which may be secret, and ends before it starts anything. */
export async function unknownFlags(
  ctx: Context,
  site: RehearsalSite,
  program: string,
  settings: readonly Setting[],
): Promise<string[]> {
  const unknown: string[] = [];
  for (const flag of new Set(settings.map(([name]) => name))) {
    const { stderr } = await site.exec(ctx, [program, `--${flag}=`, '--version'], { allowFailure: true });
    if (UNKNOWN.exec(stderr)?.[1] === flag) unknown.push(flag);
  }
  return unknown;
}

/** By upstream's source, for components that a rehearsal does not start. Pure. */
export function removedSettings(
  component: LayoutComponentName,
  settings: readonly Setting[],
  version: string,
): string[] {
  const gone = (entries: Parameters<typeof findEntry>[0], name: string, title: string) => {
    const { absence, isRemoved } = findEntry(entries, name, minorOf(version));
    return isRemoved ? [`${component}: ${title} ${absence}`] : [];
  };
  return settings.flatMap(([flag, value]) => {
    if (flag !== 'feature-gates') return gone(UPSTREAM.flags[component], flag, `--${flag}`);
    const gates = UPSTREAM.gates[component === 'etcd' ? 'etcd' : 'kubernetes'];
    return value
      .split(',')
      .flatMap((one) => gone(gates, one.replace(/=.*/, '').trim(), `feature gate ${one.replace(/=.*/, '').trim()}`));
  });
}

/** These need no file and no other server, and the rehearsal does not set them itself. */
const TRIED: Readonly<Partial<Record<LayoutComponentName, RegExp>>> = {
  'kube-apiserver':
    /^(feature-gates|runtime-config|(enable|disable)-admission-plugins|allow-privileged|emulated-version|min-compatibility-version|tls-(cipher-suites|min-version)|service-node-port-range|storage-media-type|event-ttl|request-timeout|max-.*|default-.*|goaway-chance)$/,
  etcd: /^(feature-gates|auto-compaction-.*|cipher-suites|snapshot-count|max-(request-bytes|txn-ops))$/,
};

/** These admission plugins do not start without their configuration files. */
const NEEDS_FILE = /^(EventRateLimit|ImagePolicyWebhook)$/;

export function flagsToTry(component: LayoutComponentName, settings: readonly Setting[]): string[] {
  return settings.flatMap(([flag, value]) => {
    const items = value.split(',').filter((item) => !NEEDS_FILE.test(item));
    return TRIED[component]?.test(flag) ? `--${flag}=${items}` : [];
  });
}
