// Finds what a cluster has in the fields that cluster.yaml omits. The control planes' copies say it without the API.
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import { copyPlaces } from '../../../cluster/observe/stored.ts';
import type { Observation } from '../../../cluster/observed.ts';
import { clusterView } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { writeAtomic } from '../../../core/files/atomic-file.ts';
import { readTextOrUndefined } from '../../../core/files/file.ts';
import { cacheDir } from '../../../core/files/paths.ts';
import { parseJson } from '../../../core/text.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { readClusterRecord } from '../../../machines/local/index.ts';
import type { Machine } from '../../../machines/machine.ts';
import { CLUSTER_FILE_PATH, WRITTEN_DIR } from '../../../node/paths.ts';
import { runScript } from '../../../node/scripts/script.ts';
import { clusterFileText } from '../../../spec/export.ts';
import { type FieldValues, isAdoptedFile, storedValuesOf, withStoredValues } from '../../../spec/omitted-fields.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { isMap, ownValue } from '../../../spec/yaml/values.ts';
import { knownRecord } from '../known-state.ts';
import { type DriverOptions, openFleet } from '../open-fleet.ts';
import printCopy from './print-copy.sh';

/** A control plane that was down during a change has an older copy, so the first response does not decide. */
const OTHERS_MS = 1_000;
/** If this host remembers the values, control planes that are down hold a command up no longer than this. */
const REMEMBERED_MS = 3_000;

interface Options extends DriverOptions {
  /** Contacts no machine, and uses what this host has seen last. */
  readonly isOffline?: boolean;
}

/** For the start of a command. Throws ABORTED, and SPEC_INVALID if the file does not fit the cluster's pod network. */
export async function withClusterValues(ctx: Context, spec: ClusterSpec, options: Options = {}): Promise<ClusterSpec> {
  if (spec.omitted === undefined) return spec;
  const stored = spec.machineNetwork === undefined ? await ofHosts(ctx, spec, options) : await ofLocalCluster(spec);
  return stored === undefined ? spec : withStoredValues(spec, stored);
}

/** For a change, which must not rely on memory: control planes may have come up since the command began. */
export async function withObservedValues(ctx: Context, fleet: Fleet, observed: Observation): Promise<ClusterSpec> {
  const { spec } = fleet;
  if (spec.omitted === undefined) return spec;
  for (const { name, path } of copyPlaces(spec, observed)) {
    const content = await fleet
      .machine(name)
      .readFile(ctx, path)
      .catch(() => undefined);
    const stored = valuesIn(spec, Buffer.from(content ?? '').toString());
    if (stored !== undefined) return withStoredValues(spec, stored);
  }
  const record = knownRecord(observed);
  const { stored } = spec.omitted;
  if (record !== undefined) return withStoredValues(spec, { ...stored, 'networking.cni': record.cni ?? 'flannel' });
  const isOfEarlierCluster = stored !== undefined && clusterView(spec, observed).life === 'new';
  return isOfEarlierCluster ? withStoredValues(spec, {}) : spec;
}

/** Undefined for a damaged copy, and for that of another cluster. */
function valuesIn({ name }: ClusterSpec, text: string): FieldValues | undefined {
  try {
    const copy: unknown = parse(text, { logLevel: 'error' });
    // The machines come last, so a copy that has them is whole.
    const isWhole = ownValue(copy, ['spec', 'machines']) !== undefined;
    const isOurs = ownValue(copy, ['metadata', 'name']) === name && !isAdoptedFile(copy);
    return isWhole && isOurs ? storedValuesOf(copy) : undefined;
  } catch {
    return undefined;
  }
}

/** Only root can read the record, and only root can act on local machines. */
async function ofLocalCluster(spec: ClusterSpec): Promise<FieldValues | undefined> {
  const record = await readClusterRecord(spec.name).catch(() => undefined);
  return record && valuesIn(spec, clusterFileText(record.spec));
}

async function ofHosts(ctx: Context, spec: ClusterSpec, options: Options): Promise<FieldValues | undefined> {
  const path = join(cacheDir(), 'settings', `${spec.name}@${spec.endpoint.host}.json`);
  const text = await readTextOrUndefined(path).catch(() => undefined);
  const parsed = parseJson(text ?? '');
  const remembered = isMap(parsed) ? { ...storedValuesOf({}), ...parsed } : undefined;
  if (options.isOffline) return remembered;
  const answers = await askControlPlanes(ctx, openFleet(ctx, spec, options), remembered && REMEMBERED_MS);
  const [newest] = answers.flatMap((one) => (one?.values ? one : [])).sort((a, b) => b.mtime - a.mtime);
  if (newest === undefined && answers.includes(undefined)) return remembered;
  const seen = newest && JSON.stringify(newest.values);
  // The cache may be read-only.
  if (seen !== text) await remember(path, seen).catch(() => {});
  return newest?.values;
}

async function remember(path: string, text: string | undefined): Promise<void> {
  if (text === undefined) return rm(path, { force: true });
  await mkdir(dirname(path), { recursive: true });
  await writeAtomic(path, text, 0o644);
}

interface Answer {
  readonly mtime: number;
  readonly values: FieldValues | undefined;
}

/** Undefined for each that has not responded. */
async function askControlPlanes(
  ctx: Context,
  { spec, controlPlanes }: Fleet,
  limitMs: number | undefined,
): Promise<readonly (Answer | undefined)[]> {
  const stop = new AbortController();
  const own = { ...ctx, signal: AbortSignal.any([ctx.signal, stop.signal]) };
  const timers: NodeJS.Timeout[] = [];
  const stopAfter = (ms: number) => timers.push(setTimeout(() => stop.abort(), scaled(ms)));
  if (limitMs !== undefined) stopAfter(limitMs);
  const ask = async (machine: Machine): Promise<Answer> => {
    const args = [CLUSTER_FILE_PATH, WRITTEN_DIR + CLUSTER_FILE_PATH];
    const [mtime = '', ...lines] = (await runScript(own, machine, printCopy, args)).stdout.split('\n');
    const values = valuesIn(spec, lines.join('\n'));
    if (values !== undefined) stopAfter(OTHERS_MS);
    return { mtime: Number(mtime), values };
  };
  // The command itself reports a machine that it cannot reach.
  const answers = await Promise.all(controlPlanes.map((machine) => ask(machine).catch(() => undefined)));
  for (const timer of timers) clearTimeout(timer);
  throwIfAborted(ctx);
  return answers;
}
