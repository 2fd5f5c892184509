// extraVolumes, and files that flags and configurations name: a component sees only what is mounted.
import { basename, dirname } from 'node:path/posix';
import { assignment } from '../../mistakes/fixes.ts';
import { invalid, type SpecFinding, type SpecPath, warning } from '../../problem.ts';
import { findEntry, UPSTREAM } from '../../upstream/table.ts';
import { isMap } from '../../yaml/values.ts';
import type { SpecView } from '../view.ts';
import { OWNED_FLAGS } from './owned.ts';

const CERTIFICATES = {
  'k8s-certs': '/etc/kubernetes/pki',
  'ca-certs': '/etc/ssl/certs',
  'etc-ca-certificates': '/etc/ca-certificates',
  'usr-local-share-ca-certificates': '/usr/local/share/ca-certificates',
  'usr-share-ca-certificates': '/usr/share/ca-certificates',
} as const;

/** What quorate mounts, by name of the volume. A test compares it with the manifests. */
export const OWN_MOUNTS = {
  apiServer: {
    ...CERTIFICATES,
    'audit-log': '/var/log/kubernetes/audit',
    'apiserver-config': '/etc/kubernetes/kube-apiserver',
    'encryption-config': '/etc/kubernetes/enc',
  },
  controllerManager: { ...CERTIFICATES, kubeconfig: '/etc/kubernetes/controller-manager.conf' },
  scheduler: { kubeconfig: '/etc/kubernetes/scheduler.conf', 'scheduler-config': '/etc/kubernetes/kube-scheduler' },
} as const satisfies Record<string, Readonly<Record<string, string>>>;

type Section = keyof typeof OWN_MOUNTS;

const COMPONENTS: Readonly<Record<Section, string>> = {
  apiServer: 'kube-apiserver',
  controllerManager: 'kube-controller-manager',
  scheduler: 'kube-scheduler',
};

export function* checkVolumes({ spec }: SpecView, minor: number): Iterable<SpecFinding> {
  for (const section of Object.keys(OWN_MOUNTS) as Section[]) {
    const settings = spec[section];
    if (!settings) continue;
    const path: SpecPath = ['spec', section];
    const mounts = new Map<string, string>(Object.entries(OWN_MOUNTS[section]));
    for (const [index, volume] of (settings.extraVolumes ?? []).entries()) {
      const { name, mountPath } = volume ?? {};
      if (typeof name !== 'string' || typeof mountPath !== 'string') continue;
      const place = [...path, 'extraVolumes', index];
      if (mounts.has(name)) {
        const message = `${COMPONENTS[section]} already has a volume called ${name}`;
        yield invalid([...place, 'name'], message, `write another name, for example: name: extra-${name}`);
      }
      const hidden = [...mounts.values()].find((own) => isBelow(own, mountPath) || isBelow(mountPath, own));
      if (hidden !== undefined) {
        const message = `mountPath ${mountPath} overlaps ${hidden}, which ${COMPONENTS[section]} needs`;
        const fix = `write another path, for example: mountPath: /etc/${name}`;
        yield invalid([...place, 'mountPath'], message, fix);
      }
      mounts.set(name, mountPath);
    }
    const named = [
      ...filesOfFlags(settings.extraArgs ?? {}, section, minor),
      ...('admission' in settings ? filesIn(settings.admission, ['admission']) : []),
      ...('configuration' in settings ? filesIn(settings.configuration, ['configuration']) : []),
    ];
    yield* checkFiles(section, named, mounts);
  }
  yield* checkEtcdFiles(spec);
}

function* checkFiles(
  section: Section,
  named: readonly NamedFile[],
  mounts: Map<string, string>,
): Iterable<SpecFinding> {
  const present = [...mounts.values()];
  for (const { at, file, isOptional } of named) {
    if (present.some((mount) => isBelow(file, mount))) continue;
    const message = `${COMPONENTS[section]} cannot use ${file}: no volume contains the file`;
    const fix =
      at.at(-1) === 'audit-log-path'
        ? `write: audit-log-path: ${OWN_MOUNTS.apiServer['audit-log']}/${basename(file)}`
        : `add to ${section}: ${assignment(['extraVolumes'], [volumeFor(file, mounts)])}`;
    yield (isOptional ? warning : invalid)(['spec', section, ...at], message, fix);
  }
}

/** Adds the volume to `mounts`, so that the volumes of all fixes are consistent. */
function volumeFor(file: string, mounts: Map<string, string>): object {
  const isTaken = [...mounts.values()].some((mount) => isBelow(mount, dirname(file)));
  const [known] = [...mounts].filter(([, mount]) => isBelow(file, mount));
  const names = ['extra', ...[...mounts.keys()].map((_, index) => `extra-${index + 2}`)];
  const [name, path] = known ?? [names.find((one) => !mounts.has(one)) ?? '', isTaken ? file : dirname(file)];
  mounts.set(name, path);
  return { name, hostPath: path, mountPath: path, readOnly: true };
}

/** The etcd pod mounts only its data and certificates. External etcd members see all files of their machine. */
function* checkEtcdFiles({ etcd }: SpecView['spec']): Iterable<SpecFinding> {
  if (etcd?.topology === 'external') return;
  for (const [name, value] of Object.entries(etcd?.extraArgs ?? {})) {
    if (Object.hasOwn(OWNED_FLAGS.etcd ?? {}, name)) continue;
    for (const file of pathsIn(value).filter((path) => !isBelow(path, '/var/lib/etcd') && !isBelow(path, '/dev'))) {
      const message = `etcd cannot use ${file}: no volume of the etcd pod contains the file`;
      yield warning(['spec', 'etcd', 'extraArgs', name], message, 'remove it, or use a path in /var/lib/etcd');
    }
  }
}

/** In a flag such as `/a.crt,/a.key:example.com`. */
function pathsIn(value: unknown): readonly string[] {
  const words = [value].flat().flatMap((text) => (typeof text === 'string' ? text.split(/[,=]|:(?!\/)/) : []));
  return words.filter((word) => word.startsWith('/'));
}

function isBelow(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directory === '/' ? '/' : `${directory}/`);
}

interface NamedFile {
  /** Below the component's section. */
  readonly at: SpecPath;
  readonly file: string;
  /** The component can start without the file. */
  readonly isOptional?: boolean;
}

function filesOfFlags(args: Readonly<Record<string, unknown>>, section: Section, minor: number): readonly NamedFile[] {
  const component = COMPONENTS[section];
  return Object.entries(args).flatMap(([name, value]): NamedFile[] => {
    const isFile = typeof value === 'string' && value.startsWith('/') && /(?:file|path|kubeconfig)$/.test(name);
    const isOwned = Object.hasOwn(OWNED_FLAGS[component] ?? {}, name);
    const isKnown = findEntry(UPSTREAM.flags[component], name, minor).kind === 'text';
    const at = ['extraArgs', name];
    if (isOwned) return [];
    if (isFile && isKnown) return [{ at, file: value }];
    const hasPaths = /-(?:config|dir|manifest|cert-key)$|-filepath-/.test(name);
    return hasPaths ? pathsIn(value).map((file) => ({ at, file, isOptional: true })) : [];
  });
}

/** `kubeConfigFile: /etc/webhook/kubeconfig.yaml` at any depth. */
function filesIn(value: unknown, at: SpecPath): readonly NamedFile[] {
  if (Array.isArray(value)) return value.flatMap((item, index) => filesIn(item, [...at, index]));
  if (!isMap(value)) return [];
  return Object.entries(value).flatMap(([key, entry]): readonly NamedFile[] => {
    const isFile = typeof entry === 'string' && entry.startsWith('/') && /(?:file|path)$/i.test(key);
    if (key.endsWith('Dir')) return pathsIn(entry).map((file) => ({ at: [...at, key], file, isOptional: true }));
    return isFile ? [{ at: [...at, key], file: entry }] : filesIn(entry, [...at, key]);
  });
}
