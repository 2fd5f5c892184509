// Gets a chart from the cache, a bundle or its repository, in this order. A published version does not change.
import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type BundleOpener, copyFromBundle } from '../artifacts/bundle/open.ts';
import { readRegistryAccess } from '../artifacts/download/registry-access.ts';
import { entryPath } from '../cluster/named-files/files.ts';
import type { Context } from '../core/context.ts';
import { hasCode, QuorateError } from '../core/errors.ts';
import { writeAtomic } from '../core/files/atomic-file.ts';
import { exists } from '../core/files/file.ts';
import { cacheDir, workDir } from '../core/files/paths.ts';
import { createScratchDir } from '../core/files/scratch.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { fromBase64 } from '../core/text.ts';
import { type AddonEntry, OCI_SCHEME, type RemoteChart, remoteChartOf } from '../spec/settings/charts.ts';
import { registryOf } from '../spec/settings/registries.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { type FindHelm, type Helm, withHelm } from './helm.ts';

export interface ChartSources {
  readonly helm: FindHelm;
  readonly bundle?: BundleOpener;
  readonly timeoutMs?: number;
}

/** Large repositories have an index of tens of megabytes. */
const TIMEOUT_MS = 300_000;

/** Below the cache, and in a bundle. */
export function chartFile({ repository, name, version }: RemoteChart): string {
  return join('charts', createHash('sha256').update(repository).digest('hex').slice(0, 16), `${name}-${version}.tgz`);
}

/** Returns the chart's path on this host. Throws ARTIFACT_UNAVAILABLE, ARTIFACT_CORRUPT, CREDENTIALS_UNREADABLE. */
export async function obtainChart(
  ctx: Context,
  spec: ClusterSpec,
  entry: AddonEntry,
  { helm: find, bundle: open, timeoutMs = TIMEOUT_MS }: ChartSources,
): Promise<string> {
  const chart = remoteChartOf(entry);
  if (chart === undefined) return entryPath(spec, entry.chart ?? '');
  const path = join(cacheDir(), chartFile(chart));
  const bundle = await open?.(ctx).catch(async (error: unknown) => {
    if (!hasCode(error, 'ARTIFACT_UNAVAILABLE') || !(await exists(path))) throw error;
  });
  const store = async (from: string) => {
    await mkdir(dirname(path), { recursive: true });
    await writeAtomic(path, await readFile(from), 0o600);
  };
  // A plan may have downloaded the chart, but only the bundle's copy has been signed.
  if (bundle?.sums.has(chartFile(chart))) {
    const scratch = await createScratchDir(workDir(), 'helm');
    const copy = join(scratch.path, 'chart.tgz');
    await copyFromBundle(bundle, chartFile(chart), copy)
      .then(() => store(copy))
      .finally(scratch.remove);
  } else if (!(await exists(path))) {
    const access = await accessOf(ctx, spec, entry, chart);
    await withHelm(ctx, find, {}, async (helm) => store(await pull(helm, entry, chart, access, timeoutMs)));
  }
  return path;
}

interface Access {
  /** `user:password` in base64. */
  readonly credential?: string;
  readonly ca?: string;
}

async function accessOf(ctx: Context, spec: ClusterSpec, entry: AddonEntry, chart: RemoteChart): Promise<Access> {
  const host = registryOf(chart.repository);
  const { credentialsFile, caFile } = entry;
  const unreadable = (text: string) =>
    new QuorateError('CREDENTIALS_UNREADABLE', `add-on ${entry.name}: ${text}`, {
      hint: `caFile is PEM, and credentialsFile is {"auths": {"${host}": {"username": "USER", "password": "PASSWORD"}}}`,
    });
  const files = {
    credentialsFile: credentialsFile && entryPath(spec, credentialsFile),
    caFiles: caFile === undefined ? {} : { [host]: entryPath(spec, caFile) },
  };
  const { credentials, caBundles } = await readRegistryAccess(files, ctx).catch((error: unknown) => {
    throw hasCode(error, 'CREDENTIALS_UNREADABLE') ? unreadable(error.message) : error;
  });
  const place = `${host}${new URL(chart.repository).pathname.replace(/\/$/, '')}/`;
  const [key = ''] = [...credentials.keys()]
    .filter((one) => place.startsWith(`${one}/`))
    .sort()
    .reverse();
  if (credentialsFile !== undefined && key === '') throw unreadable(`${credentialsFile} has no password for ${host}`);
  return { credential: credentials.get(key), ca: caBundles.get(host) };
}

async function pull(helm: Helm, entry: AddonEntry, chart: RemoteChart, access: Access, timeoutMs: number) {
  const { repository, name, version } = chart;
  const run = async (...args: readonly string[]) => {
    const { error, stdout } = await helm.run(args, timeoutMs);
    if (error === undefined) return stdout;
    throw new QuorateError('ARTIFACT_UNAVAILABLE', `cannot get chart ${name} ${version} from ${repository}: ${error}`, {
      hint: `check the entry ${entry.name} of spec.addons and the network, or pass --bundle DIR made on another host`,
      data: { addon: entry.name },
    });
  };
  const destination = join(helm.directory, 'pulled');
  await mkdir(destination);
  const wanted = [`--version=${version}`, `--destination=${destination}`];
  const caFile = access.ca && (await helm.file('ca.crt', access.ca));
  if (repository.startsWith(OCI_SCHEME)) {
    const { host } = new URL(repository);
    // Docker Hub's credentials have this key in every tool.
    const key = registryOf(host) === 'docker.io' ? 'https://index.docker.io/v1/' : host;
    if (access.credential)
      await helm.file('registry.json', JSON.stringify({ auths: { [key]: { auth: access.credential } } }));
    const tls = [...(caFile ? [`--ca-file=${caFile}`] : []), ...(entry.plainHTTP ? ['--plain-http'] : [])];
    await run('pull', `${repository}/${name}`, ...wanted, ...tls);
  } else {
    const [, username, password] = /^([^:]*):(.*)$/s.exec(fromBase64(access.credential ?? '')) ?? [];
    const repositories = [{ name: 'repository', url: repository, username, password, caFile }];
    await helm.file('repositories.yaml', writeYaml({ repositories }));
    await run('repo', 'update');
    await run('pull', `repository/${name}`, ...wanted);
  }
  const path = join(destination, (await readdir(destination))[0] ?? '');
  // A proxy's login page must not stay in the cache as the chart.
  await run('show', 'chart', path);
  return path;
}
