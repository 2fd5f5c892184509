// Who changed the cluster, when, and with which quorate. It is in the cluster, so that every operator sees it.

import { hostname, userInfo } from 'node:os';
import * as z from 'zod';
import manifest from '../../../package.json' with { type: 'json' };
import { httpStatus, type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { unreadableEntry } from '../../cluster/kube/progress-map.ts';
import type { Context } from '../../core/context.ts';
import { failureOutcome, messageOf, QuorateError } from '../../core/errors.ts';
import { firstLine, parseJson } from '../../core/text.ts';
import { timeoutSignal } from '../../core/time/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { RUNS_NAME } from '../../node/cluster-record.ts';
import { isOlder, parseVersion } from '../../spec/versions/versions.ts';

const PLACE = { namespace: 'kube-system', name: RUNS_NAME };
export const KEPT_RUNS = 100;
const LONGEST_TEXT = 300;
const WRITE_TIMEOUT_MS = 15_000;

const entry = z.looseObject({
  startedAt: z.string(),
  who: z.string(),
  verb: z.string(),
  quorate: z.string(),
  /** unfinished: it is running, or was killed. */
  outcome: z.string(),
  /** The titles of its phases. */
  what: z.string().optional(),
});
export type SharedRun = z.infer<typeof entry>;

export interface History {
  /** The newest quorate that has changed the cluster. */
  readonly version?: string;
  /** Newest first. */
  readonly runs: readonly SharedRun[];
}

export const operatorName = (): string => `${userInfo().username}@${hostname()}`;

export function parseHistory(data: Readonly<Record<string, string>> = {}): History {
  const runs = (data.runs ?? '').split('\n').flatMap((line) => entry.safeParse(parseJson(line)).data ?? []);
  return { version: data.version, runs };
}

export async function readHistory(kube: KubeClient): Promise<History> {
  return parseHistory((await unlessMissing(kube.get('ConfigMap', PLACE)))?.data);
}

const isBehind = (own: string, other: string | undefined): boolean =>
  other !== undefined && isOlder(`v${own}`, `v${other}`);

/** A run replaces its own earlier entry. Pure. */
export function withRun({ version, runs }: History, run: SharedRun): Required<History> {
  const others = runs.filter(({ startedAt, who }) => startedAt !== run.startedAt || who !== run.who);
  const short = { ...run, who: run.who.slice(0, LONGEST_TEXT), what: run.what?.slice(0, LONGEST_TEXT) };
  return {
    version: version && isBehind(run.quorate, version) ? version : run.quorate,
    runs: [short, ...others].slice(0, KEPT_RUNS),
  };
}

/** An older quorate would write its older files and add-ons. Pure. Throws QUORATE_TOO_OLD, RECORD_UNREADABLE. */
export function refuseOlderQuorate({ version, runs }: History, own: string = manifest.version): void {
  if (version !== undefined && parseVersion(`v${version}`) === undefined) throw unreadableEntry(RUNS_NAME, 'version');
  if (!isBehind(own, version)) return;
  const run = runs.find(({ quorate }) => quorate === version);
  const by = run ? ` (${run.who}, ${run.startedAt})` : '';
  throw new QuorateError(
    'QUORATE_TOO_OLD',
    `quorate ${version} has changed this cluster${by}, and this quorate ${own} would undo its work`,
    {
      hint: `install quorate ${version} or later: docs/guides/upgrade-quorate.md`,
      data: { version },
    },
  );
}

async function store(kube: KubeClient, run: SharedRun): Promise<void> {
  const old = await unlessMissing(kube.get('ConfigMap', PLACE));
  const { version, runs } = withRun(parseHistory(old?.data), run);
  const data = { ...old?.data, version, runs: runs.map((one) => JSON.stringify(one)).join('\n') };
  const body = { metadata: { ...old?.metadata, ...PLACE }, data };
  const what = `write ${RUNS_NAME}`;
  await (old ? kube.replace(what, 'ConfigMap', PLACE, body) : kube.create(what, 'ConfigMap', body));
}

function storeOrRetry(kube: KubeClient, run: SharedRun): Promise<void> {
  return store(kube, run).catch((error: unknown) =>
    httpStatus(error) === 409 ? store(kube, run) : Promise.reject(error),
  );
}

function startedNow(): Pick<SharedRun, 'startedAt' | 'who' | 'quorate'> {
  return { startedAt: new Date().toISOString(), who: operatorName(), quorate: manifest.version };
}

/** One line of a command that keeps running. Throws API_UNREACHABLE, KUBE_FAILED. */
export function recordMoment(kube: KubeClient, line: Pick<SharedRun, 'verb' | 'outcome' | 'what'>): Promise<void> {
  return storeOrRetry(kube, { ...startedNow(), ...line });
}

/** Records the run before and after `work`. A cluster without an API stays repairable, so no failure stops it. */
export async function withHistory<T>(
  ctx: Context,
  fleet: Fleet,
  { verb, what, hasApi }: { readonly verb: string; readonly what?: string; readonly hasApi: boolean },
  work: () => Promise<T>,
): Promise<T> {
  const run = { ...startedNow(), verb, what };
  const record = async (outcome: string) => {
    // Also after Ctrl-C.
    const own = { ...ctx, signal: timeoutSignal(WRITE_TIMEOUT_MS) };
    try {
      const kube = await connectKube(own, fleet);
      await storeOrRetry(kube, { ...run, outcome });
    } catch (error) {
      if (hasApi) ctx.emit('note', { text: `the run is not in the cluster's history: ${firstLine(messageOf(error))}` });
    }
  };
  if (hasApi) await record('unfinished');
  try {
    const result = await work();
    await record('ok');
    return result;
  } catch (error) {
    if (hasApi) await record(failureOutcome(error));
    throw error;
  }
}
