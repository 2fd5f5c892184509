// Mirrors, certificates and credentials of registries. containerd and the kubelet read them when they pull an image.
import { upstreamRegistries } from '../../artifacts/catalog.ts';
import type { RegistryAccess } from '../../artifacts/download/registry-access.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { DOCKER_HUB, mirrorsOf, registryOf } from '../../spec/settings/registries.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type Component, PLACEMENTS } from '../component.ts';
import { rootFile, textFile } from '../file.ts';

/** A directory for each registry; see docs/hosts.md of containerd. */
const HOSTS_DIR = '/etc/containerd/certs.d';
/** The kubelet reads it every five minutes (k8s.io/kubernetes pkg/credentialprovider, NewDefaultDockerKeyring). */
const CREDENTIALS_PATH = '/var/lib/kubelet/config.json';

export const registries: Component = {
  id: 'registries',
  part: 'runtime',
  what: 'registry settings',
  about: 'Mirrors, credentials and CA certificates of container registries. The next pull uses them.',
  runsOn: PLACEMENTS.nodes,
  files: [],
  chosen: { places: [`${HOSTS_DIR}/`, CREDENTIALS_PATH], files: memoizeByObject(registryFiles) },
  change: 'in place',
};

function registryFiles(spec: ClusterSpec) {
  const { credentialsFile, caFiles = {} } = spec.registries ?? {};
  return [
    // CA files are written before the files that refer to them.
    ...Object.keys(caFiles).map((name) =>
      textFile(caPath(name), ({ registryAccess }: Input) => registryAccess?.caBundles.get(name)),
    ),
    ...[...mirrored(spec)].map(([name, mirrors]) =>
      rootFile(
        `${HOSTS_DIR}/${name}/hosts.toml`,
        ({ registryAccess }: Input) => registryAccess && hostsFile(name, mirrors, registryAccess),
      ),
    ),
    ...(credentialsFile === undefined
      ? []
      : [
          rootFile(
            CREDENTIALS_PATH,
            ({ registryAccess }: Input) => registryAccess && credentialsConfig(spec, registryAccess),
          ),
        ]),
  ];
}

interface Input {
  readonly registryAccess?: RegistryAccess;
}

function caPath(registry: string): string {
  return `${HOSTS_DIR}/${registry}/ca.crt`;
}

/** API roots of mirrors by registry, for those that have any. */
function mirrored(spec: ClusterSpec): ReadonlyMap<string, readonly string[]> {
  const settings = spec.registries ?? {};
  const ours = upstreamRegistries(spec);
  const names = new Set([...Object.keys(settings.mirrors ?? {}), ...(settings.default === undefined ? [] : ours)]);
  return new Map([...names].sort().map((name) => [name, mirrorsOf(settings, name, ours.includes(name))]));
}

/**
 * The mirrors that containerd tries, in order, before the registry itself. Credentials are headers, because the
 * kubelet would send a registry's credentials to each of its mirrors.
 */
function hostsFile(registry: string, mirrors: readonly string[], access: RegistryAccess): string {
  return [
    '# Written by quorate from registries in cluster.yaml.',
    ...caLines(registry, access),
    ...headerLines('header', registry, access),
    ...mirrors.flatMap((root) => {
      const [url, name] = [root.replace(/\/v2$/, ''), registryOf(root)];
      return [
        '',
        `[host.'${url}']`,
        "capabilities = ['pull', 'resolve']",
        // Otherwise containerd adds /v2.
        ...(url === root ? ['override_path = true'] : []),
        ...caLines(name, access),
        ...headerLines(`host.'${url}'.header`, name, access),
      ];
    }),
    '',
  ].join('\n');
}

function caLines(registry: string, { caBundles }: RegistryAccess): readonly string[] {
  return caBundles.has(registry) ? [`ca = '${caPath(registry)}'`] : [];
}

function headerLines(table: string, registry: string, { credentials }: RegistryAccess): readonly string[] {
  const credential = credentials.get(registry);
  return credential === undefined ? [] : ['', `[${table}]`, `Authorization = 'Basic ${credential}'`];
}

/** Docker's format, without the credentials that hostsFile has. */
function credentialsConfig(spec: ClusterSpec, { credentials }: RegistryAccess): string {
  const others = [...credentials].filter(([name]) => !mirrored(spec).has(name)).sort(([a], [b]) => (a < b ? -1 : 1));
  const auths = Object.fromEntries(
    others.map(([name, auth]) => [name === DOCKER_HUB ? 'https://index.docker.io/v1/' : name, { auth }]),
  );
  return `${JSON.stringify({ auths }, null, 2)}\n`;
}
