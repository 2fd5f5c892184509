// Directories of local volumes that others than root can enter on their host.
import { dirname, normalize } from 'node:path/posix';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import { isPresent } from '../../core/reading.ts';
import { abbreviateNames } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { addonsOf } from '../../node/addons/catalogue.ts';
import { LOCAL_PATH_CONFIG, LOCAL_PATH_NAMESPACE, localPath } from '../../node/addons/local-path/local-path.ts';
import { LOCAL_VOLUMES_DIR } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { isNode } from '../../spec/types.ts';
import type { Finding } from '../findings/finding.ts';
import { addonKey } from '../kube/addons.ts';
import type { KubernetesObject } from '../kube/api-types.ts';
import { connectKube } from '../kube/connect.ts';
import type { Observation } from '../observed.ts';
import script from './open-directories.sh';
import { isOnNode, readVolumes } from './volumes.ts';

export interface OpenDirectory {
  readonly machine: string;
  readonly path: string;
  /** own: quorate may close it. shared: it has other uses. unread: the machine or the API did not respond. */
  readonly kind: 'own' | 'shared' | 'unread';
}

/** The absolute paths in the provisioner's config.json, which the user may edit. */
export function configuredPaths(addons: readonly KubernetesObject[]): readonly string[] {
  const key = `ConfigMap/${LOCAL_PATH_NAMESPACE}/${LOCAL_PATH_CONFIG}`;
  const config = addons.find((object) => addonKey(object) === key) as { data?: Record<string, string> } | undefined;
  const written = config?.data?.['config.json']?.match(/(?<=")\/[^"\\]*(?=")/g) ?? [];
  return written.map((path) => normalize(path).replace(/(?<=.)\/$/, ''));
}

/** Asks nothing while the provisioner has only its default directory, and that is closed. Throws only ABORTED. */
export async function readOpenDirectories(
  ctx: Context,
  fleet: Fleet,
  { machines, kube }: Pick<Observation, 'machines' | 'kube'>,
  configured: readonly string[],
): Promise<readonly OpenDirectory[]> {
  if (!isPresent(kube) || !addonsOf(fleet.spec).includes(localPath)) return [];
  const custom = configured.filter((path) => path !== LOCAL_VOLUMES_DIR);
  const nodes = fleet.spec.machines.filter(isNode).filter(({ name }) => {
    const facts = machines[name]?.facts;
    return facts !== undefined && (custom.length > 0 || facts.hasOpenVolumes);
  });
  if (nodes.length === 0) return [];
  const listing = custom.length === 0 ? [] : connectKube(ctx, fleet).then(readVolumes);
  const found = await mapLimit(nodes, MACHINES_AT_ONCE, async ({ name }): Promise<readonly OpenDirectory[]> => {
    try {
      const volumes = (await listing)
        .filter((one) => one.provisioner === localPath.provisioner)
        .filter((one) => one.pins.length === 0 || isOnNode(one, name, findByName(kube.nodes, name)))
        .flatMap(({ path }) => path ?? []);
      return await openDirectoriesOn(ctx, fleet.machine(name), custom, volumes);
    } catch {
      throwIfAborted(ctx);
      return [{ machine: name, path: custom[0] ?? LOCAL_VOLUMES_DIR, kind: 'unread' }];
    }
  });
  return found.flat();
}

/** Throws what exec throws. */
export async function openDirectoriesOn(
  ctx: Context,
  machine: Machine,
  custom: readonly string[],
  volumes: readonly string[],
): Promise<readonly OpenDirectory[]> {
  const roots = [LOCAL_VOLUMES_DIR, ...custom];
  // With a pathPattern, a volume lies deeper, and the directories between are part of the root's content.
  const content = volumes.flatMap((path) => [
    path,
    ...roots.flatMap((root) =>
      path.startsWith(`${root}/`) ? `${root}/${path.slice(root.length + 1).split('/')[0]}` : [],
    ),
  ]);
  const directories = [...new Set([...roots, ...volumes.map((path) => dirname(path))])];
  const args = [...directories, '--', ...new Set(content)];
  const { stdout } = await runScript(ctx, machine, script, args, { timeoutMs: 10_000 });
  return [...stdout.matchAll(/^(own|shared)\t(.+)$/gm)]
    .map(([, kind, path = '']) => ({ machine: machine.name, path, kind: kind as OpenDirectory['kind'] }))
    .filter(({ path }) => directories.includes(path));
}

const ADVICE: Readonly<Record<OpenDirectory['kind'], (path: string) => Pick<Finding, 'title' | 'command'>>> = {
  own: (path) => ({ title: `every user of the host can read the volumes in ${path}`, command: 'quorate up' }),
  shared: (path) => ({
    title: `every user of the host can read the volumes in ${path}, which has other uses; give volumes a directory of their own`,
    command: `quorate kubectl -n ${LOCAL_PATH_NAMESPACE} edit configmap ${LOCAL_PATH_CONFIG}`,
  }),
  unread: (path) => ({ title: `cannot check who can read the volumes in ${path}` }),
};

export function openVolumeNotes({ openVolumeDirectories: all = [] }: Observation): readonly Finding[] {
  const distinct = new Map(all.map((one) => [`${one.kind} ${one.path}`, one]));
  return [...distinct.values()].map(({ kind, path }) => {
    const names = all.flatMap((one) => (one.kind === kind && one.path === path ? one.machine : []));
    const { title, ...more } = ADVICE[kind](path);
    const page = 'docs/guides/storage-and-ingress.md#local-volumes';
    return {
      id: 'volumes-not-private',
      severity: 'note',
      title: `${abbreviateNames(names)}: ${title}`,
      ...more,
      more: page,
    };
  });
}
