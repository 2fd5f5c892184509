// Runs of drills on this host: a directory for each, with its manifest, histories and reports. They outlive clusters.
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { writeAtomic } from '../../core/files/atomic-file.ts';
import { clusterDrillsDir, drillsDir } from '../../core/files/paths.ts';
import type { ProcessIdentity } from '../../core/processes/process.ts';
import type { Profile, Scenario } from '../scenarios/scenario.ts';

/** Incremented when older releases can no longer read a manifest. */
const MANIFEST_VERSION = 1;

export interface StoredRepetition {
  readonly repetition: number;
  readonly seed: number;
  /** File name of its history. */
  readonly history: string;
  /** Why it ended early. */
  readonly error?: string;
  /** The cluster did not become healthy again. */
  readonly isUnrecovered?: boolean;
}

/** A scenario as it was when it ran: later releases may have changed it. */
export interface StoredScenario {
  readonly definition: Scenario;
  readonly repetitions: readonly StoredRepetition[];
  /** Why it did not run. */
  readonly skipped?: string;
  /** Part of a group such as --all, and cluster.yaml rules it out. Any other skip keeps the run from passing. */
  readonly notApplicable?: true;
}

/** running: it has not ended, or was killed. stopped: the cluster did not come back, or --no-keep-going. */
export type RunState = 'running' | 'done' | 'stopped' | 'aborted';

/** run.json. Times are ISO 8601. */
export interface RunManifest {
  readonly version: typeof MANIFEST_VERSION;
  /** Name of its directory, unique on this host: `20261121T213600Z-demo`. */
  readonly id: string;
  readonly cluster: string;
  /** cluster.yaml; absent for the built-in demo. */
  readonly file?: string;
  readonly profile: Profile;
  readonly kubernetesVersion: string;
  readonly environment: string;
  readonly seed: number;
  readonly repeat: number;
  readonly scenarios: readonly StoredScenario[];
  readonly startedAt: string;
  readonly endedAt?: string;
  readonly outcome: RunState;
  /** Why it ended early. */
  readonly reason?: string;
  readonly operator: ProcessIdentity;
}

export interface StoredRun {
  readonly manifest: RunManifest;
  readonly directory: string;
}

export const RUN_FILES = {
  manifest: 'run.json',
  html: 'report.html',
  json: 'report.json',
  junit: 'junit.xml',
} as const;

/** The whole catalogue writes about 100 MB, so 20 runs of it need 2 GB. */
export const KEPT_RUNS = 20;

/** `api-server-kill-3.ndjson` */
export const historyName = (scenario: string, repetition: number) => `${scenario}-${repetition}.ndjson`;

/** The cluster before the fault, for `quorate assess --from`: `worker-power-off-1.cluster.json`. */
export const recordingPathOf = (historyPath: string): string => historyPath.replace(/(\.ndjson)?$/, '.cluster.json');

/** Replaces a file, mode 0600. It survives a power cut once this returns. */
export async function writeDurably(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await writeAtomic(path, text, 0o600);
}

export type ManifestInput = Omit<RunManifest, 'version' | 'id' | 'outcome' | 'endedAt' | 'reason'>;

/** Creates the directory of a new run, with its manifest. */
export async function createRun(input: ManifestInput): Promise<StoredRun> {
  const parent = clusterDrillsDir(input.cluster);
  await mkdir(parent, { recursive: true, mode: 0o700 });
  const stamp = input.startedAt.replace(/[-:]|\.\d+/g, '');
  for (let attempt = 1; ; attempt++) {
    // Two runs may start in one second.
    const id = `${stamp}-${input.cluster}${attempt === 1 ? '' : `-${attempt}`}`;
    const directory = join(parent, id);
    try {
      await mkdir(directory, { mode: 0o700 });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EEXIST') continue;
      throw error;
    }
    const run: StoredRun = { directory, manifest: { ...input, version: MANIFEST_VERSION, id, outcome: 'running' } };
    await saveManifest(run);
    return run;
  }
}

export async function saveManifest({ directory, manifest }: StoredRun): Promise<void> {
  await writeDurably(join(directory, RUN_FILES.manifest), `${JSON.stringify(manifest, null, 2)}\n`);
}

/** Adds a repetition to the manifest, or replaces its earlier entry. */
export async function saveRepetition(run: StoredRun, scenario: string, added: StoredRepetition): Promise<StoredRun> {
  const scenarios = run.manifest.scenarios.map((stored) => {
    if (stored.definition.name !== scenario) return stored;
    const others = stored.repetitions.filter(({ repetition }) => repetition !== added.repetition);
    return { ...stored, repetitions: [...others, added] };
  });
  const saved = { directory: run.directory, manifest: { ...run.manifest, scenarios } };
  await saveManifest(saved);
  return saved;
}

/** Ids of the runs of a cluster, or of all, the newest first. */
export async function runIds(cluster?: string): Promise<readonly string[]> {
  return (await locate(cluster)).map(({ id }) => id);
}

async function locate(
  cluster: string | undefined,
): Promise<readonly { readonly id: string; readonly directory: string }[]> {
  const clusters = cluster === undefined ? await directoriesIn(drillsDir()) : [cluster];
  const found = await Promise.all(
    clusters.map(async (name) =>
      (await directoriesIn(clusterDrillsDir(name))).map((id) => ({ id, directory: join(clusterDrillsDir(name), id) })),
    ),
  );
  return found.flat().sort((a, b) => (a.id < b.id ? 1 : -1));
}

async function directoriesIn(path: string): Promise<string[]> {
  try {
    const entries = await readdir(path, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** Finds a run by id, id prefix or `latest`. Throws DRILL_RUN_NOT_FOUND, DRILL_RUN_DAMAGED. */
export async function findRun(wanted: string, cluster?: string): Promise<StoredRun> {
  const runs = await locate(cluster);
  const exact = runs.filter(({ id }) => id === wanted);
  const matching = exact.length > 0 ? exact : runs.filter(({ id }) => id.startsWith(wanted));
  const [found, ...more] = wanted === 'latest' ? runs.slice(0, 1) : matching;
  if (found === undefined) {
    const whose = cluster === undefined ? '' : ` of cluster ${cluster}`;
    const newest = runs.slice(0, 3).map(({ id }) => id);
    throw new QuorateError('DRILL_RUN_NOT_FOUND', `no run "${wanted}"${whose} is stored in ${drillsDir()}`, {
      ...(newest.length === 0 ? {} : { hint: `the newest are: ${newest.join(', ')}` }),
    });
  }
  if (more.length > 0) {
    const names = matching.map(({ id }) => id).join(', ');
    throw new QuorateError('DRILL_RUN_NOT_FOUND', `"${wanted}" matches ${matching.length} runs: ${names}`, {
      hint: 'give a longer prefix of the run id, or use latest',
    });
  }
  return { directory: found.directory, manifest: await readManifest(found.directory) };
}

async function readManifest(directory: string): Promise<RunManifest> {
  const path = join(directory, RUN_FILES.manifest);
  try {
    const manifest = JSON.parse(await readFile(path, 'utf8')) as Partial<RunManifest>;
    if (manifest.version !== MANIFEST_VERSION)
      throw new Error(`this release cannot read manifest version ${manifest.version}`);
    if (!Array.isArray(manifest.scenarios)) throw new Error('the list of scenarios is missing');
    return manifest as RunManifest;
  } catch (error) {
    throw new QuorateError('DRILL_RUN_DAMAGED', `${path}: ${messageOf(error)}`, { data: { path } });
  }
}

/** Removes the oldest runs of a cluster beyond KEPT_RUNS, but never `own`. */
export async function pruneRuns(cluster: string, own?: string): Promise<readonly string[]> {
  const others = (await locate(cluster)).filter(({ id }) => id !== own);
  const old = others.slice(own === undefined ? KEPT_RUNS : KEPT_RUNS - 1);
  for (const { directory } of old) await rm(directory, { recursive: true, force: true });
  return old.map(({ id }) => id);
}
