// One archive for a bug report: collected by allow list, redacted, and searched for the secrets of the cluster.

import { open, rm } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import { evaluate } from '../cluster/findings/condition.ts';
import { HEALTH_CONDITIONS } from '../cluster/health/health.ts';
import { apiOf } from '../cluster/kube/client.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import { inspect } from '../cluster/observe/inspect-cluster.ts';
import type { Observation } from '../cluster/observed.ts';
import { statusReport } from '../cluster/status/status.ts';
import { mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { exists } from '../core/files/file.ts';
import { packFiles } from '../core/formats/tar.ts';
import { findByName } from '../core/per-object.ts';
import { ifPresent } from '../core/reading.ts';
import { count } from '../core/terminal/format.ts';
import { firstLine } from '../core/text.ts';
import type { Fleet } from '../machines/fleet.ts';
import { type CleanFiles, Collection, type Unread } from './collection.ts';
import { API_SECRETS, collectFromApi, learnFromApi } from './from-api.ts';
import { collectFromHost, learnFromHost } from './from-host.ts';
import { collectFromMachine } from './from-machine.ts';

export interface SupportOptions {
  readonly path: string;
  /** Default: all, but at most DEFAULT_WORKERS workers. */
  readonly machines?: readonly string[];
  /** Of each log. */
  readonly lines: number;
  /** quorate's version and platform. */
  readonly version: object;
  /** Gives the content of recover.yaml. */
  readonly diagnose: (observed: Observation) => Promise<object>;
}

export interface SupportReport {
  readonly cluster: string;
  readonly path: string;
  readonly sizeBytes: number;
  readonly files: readonly string[];
  /** The machines that logs were requested from. */
  readonly machines: readonly string[];
  /** How many values the files were searched for. */
  readonly searchedSecrets: number;
  readonly unread: readonly Unread[];
}

export const DEFAULT_WORKERS = 20;
const MACHINES_AT_ONCE = 8;

/** A part that cannot be read is listed in the report. Throws FILE_EXISTS, USAGE, MACHINE_NOT_FOUND, ABORTED. */
export async function writeSupportBundle(ctx: Context, fleet: Fleet, options: SupportOptions): Promise<SupportReport> {
  const { spec } = fleet;
  const { path, lines } = options;
  for (const name of options.machines ?? []) fleet.machine(name);
  if (await exists(path))
    throw new QuorateError('FILE_EXISTS', `${path} exists`, { hint: 'pass another file with --out' });
  const collection = new Collection(ctx);
  collection.add('version.yaml', options.version);
  await learnFromHost(collection, spec);
  await collectFromHost(collection, spec);
  const observed = await collection.attempt('status.yaml', () => inspect(ctx, fleet, { skipPins: false }));
  if (observed !== undefined) await collectStatus(collection, fleet, observed, options);
  const machines = options.machines ?? defaultMachines(fleet, observed);
  await mapLimit(machines, MACHINES_AT_ONCE, async (name) => {
    const { state = 'running', facts, error } = observed?.machines[name] ?? {};
    if (error !== undefined) collection.miss(`machines/${name}/facts.yaml`, firstLine(error.message));
    if (state === 'stopped' || state === 'absent') collection.miss(`machines/${name}`, `the machine is ${state}`);
    else await collectFromMachine(ctx, collection, fleet.machine(name), facts, { lines });
  });
  const kube = await collection.attempt(`api, and ${API_SECRETS}`, () => connectKube(ctx, fleet));
  if (kube !== undefined) {
    const api = apiOf(ctx, () => kube);
    await collectFromApi(collection, api);
    // Last, so that it includes the Secrets that were created while logs were read.
    await learnFromApi(collection, api);
  }
  const clean = collection.clean();
  const sizeBytes = await writeArchive(path, clean);
  const { unread, files } = clean;
  const searchedSecrets = collection.secrets.size;
  return { cluster: spec.name, path, sizeBytes, files: [...files.keys()], machines, searchedSecrets, unread };
}

async function collectStatus(
  collection: Collection,
  fleet: Fleet,
  observed: Observation,
  { diagnose }: SupportOptions,
): Promise<void> {
  const parts: Readonly<Record<string, () => object | Promise<object>>> = {
    'status.yaml': () => statusReport(fleet.spec, observed),
    'health.yaml': () => evaluate(HEALTH_CONDITIONS, fleet.spec, observed),
    'recover.yaml': () => diagnose(observed),
    'releases.yaml': () => observed.charts?.revisions ?? [],
  };
  for (const [name, read] of Object.entries(parts))
    await collection.attempt(name, async () => collection.add(name, await read()));
}

/** Workers that are not Ready come first. */
function defaultMachines({ machines }: Fleet, observed: Observation | undefined): readonly string[] {
  const isReady = (name: string) => Number(findByName(ifPresent(observed?.kube)?.nodes, name)?.ready === true);
  const named = (isWorker: boolean) =>
    machines.filter(({ role }) => (role === 'worker') === isWorker).map(({ name }) => name);
  const workers = named(true).sort((a, b) => isReady(a) - isReady(b));
  return [...named(false), ...workers.slice(0, DEFAULT_WORKERS)];
}

function readme({ files, unread }: CleanFiles): string {
  return [
    `A support bundle of quorate, made at ${new Date().toISOString()}. It has ${count(files.size, 'file')}.`,
    'Keys, tokens and passwords are replaced with [redacted]. Names and addresses are not.',
    ...(unread.length === 0 ? [] : ['', 'Could not be read:', ...unread.map(({ what, why }) => `  ${what}: ${why}`)]),
    '',
  ].join('\n');
}

/** Returns the size. Nothing reaches the disk before it is redacted. */
async function writeArchive(path: string, clean: CleanFiles): Promise<number> {
  const entries = [['README.txt', readme(clean)] as const, ...clean.files];
  const archive = gzipSync(
    await packFiles(entries.map(([name, content]) => ({ name: `quorate-support/${name}`, mode: 0o600, content }))),
  );
  const unwritable = (cause: unknown) =>
    new QuorateError('USAGE', `cannot write ${path}: ${messageOf(cause)}`, {
      cause,
      hint: 'pass another file with --out',
    });
  const file = await open(path, 'wx', 0o600).catch((cause: unknown) => {
    throw unwritable(cause);
  });
  try {
    await file.writeFile(archive);
  } catch (cause) {
    await rm(path, { force: true });
    throw unwritable(cause);
  } finally {
    await file.close();
  }
  return archive.length;
}
