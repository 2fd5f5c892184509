// `quorate backup rehearse`: restores a backup beside the cluster, into a temporary etcd and API server,
// and checks what they contain.

import {
  countDifferences,
  type KeyspaceSummary,
  readKeyspaceSummary,
  resourceName,
} from '../backup-archive/content.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import { DEFAULT_ETCD_PREFIX } from '../change/recovery/rewind/older-api.ts';
import { type HashKV, hashKVArguments, parseHashKV } from '../cluster/etcd/hash-kv.ts';
import type { CheckedCondition } from '../cluster/findings/condition.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { timeoutSignal } from '../core/time/time-factor.ts';
import { formatDuration, throwIfAborted } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { RehearsalState } from '../node/facts/facts.ts';
import { BACKUP_STATE_DIR } from '../node/paths.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { findBackup, type OpenBackup, type OpenBackupOptions, withOpenBackup } from './open-backup.ts';
import { type AvailablePrograms, programsFor } from './programs.ts';
import { chooseRehearsalMachine, openSite } from './rehearsal-machine.ts';
import type { RehearsalSite } from './rehearsal-site.ts';
import { checkSavedMachines, etcdPrefixOf, usesKms } from './saved-machines.ts';
import {
  apiGet,
  countObjects,
  restoreSnapshot,
  runScratchEtcdctl,
  type ScratchCluster,
  scratchEtcdctlArgv,
  startApiServer,
  startEtcd,
  withScratchCluster,
} from './scratch-cluster.ts';

export interface RehearsalReport {
  readonly cluster: string;
  readonly archive: string;
  readonly outcome: 'ok' | 'failed';
  /** When the snapshot was taken, ISO 8601. */
  readonly takenAt: string;
  /** Recovery point: the age of the snapshot. Later changes would be lost. */
  readonly recoveryPointMs: number;
  /** Recovery time: from the decrypted archive to a ready API server. Absent if the API server never became ready. */
  readonly restoreMs?: number;
  readonly snapshotBytes: number;
  readonly kubernetesVersion: string;
  readonly conditions: readonly CheckedCondition[];
  /** The control plane that ran etcd and the API server. Absent for this host. */
  readonly ranOn?: string;
  /** Control planes that stored the result, which `status` shows. */
  readonly recordedOn: readonly string[];
  readonly durationMs: number;
}

/**
 * Failed checks are a result; an archive that cannot be opened is thrown. Both are recorded on the control planes that
 * answer. Throws the errors of findBackup and withOpenBackup.
 */
export async function rehearseBackup(
  ctx: Context,
  spec: ClusterSpec,
  wanted: string,
  options: DriverOptions & OpenBackupOptions & { readonly on?: string } = {},
): Promise<RehearsalReport> {
  const startMs = Date.now();
  const at = new Date(startMs).toISOString();
  const fleet = openFleet(ctx, spec, options);
  const on = await chooseRehearsalMachine(ctx, fleet, options.on);
  let archive = wanted;
  try {
    const found = await findBackup(ctx, fleet, wanted);
    archive = found.name;
    return await withOpenBackup(ctx, fleet, found, options, async (backup) => {
      const available = await programsFor(ctx, spec, backup, options.bundle, on?.arch);
      const site = await openSite(ctx, on, backup.meta.snapshotBytes);
      const { conditions, restoreMs } = await runChecks(ctx, spec, site, backup, available);
      const failures = conditions.filter(({ state }) => state === 'failed');
      const error = failures.map(({ title, detail }) => `${title}: ${detail}`).join('; ');
      const { takenAt, snapshotBytes, kubernetesVersion } = backup.meta;
      const result = {
        archive,
        outcome: failures.length === 0 ? ('ok' as const) : ('failed' as const),
        takenAt,
        restoreMs,
      };
      const state = { at, ...result, ...(error === '' ? {} : { error: error.slice(0, 500) }) };
      return {
        cluster: spec.name,
        ...result,
        recoveryPointMs: startMs - Date.parse(takenAt),
        snapshotBytes,
        kubernetesVersion,
        conditions,
        ranOn: on?.machine.name,
        recordedOn: await record(ctx, fleet, state),
        durationMs: Date.now() - startMs,
      };
    });
  } catch (error) {
    if (!hasCode(error, 'ABORTED', 'USAGE') && !ctx.signal.aborted) {
      const text = `${hasCode(error, 'ARCHIVE_DAMAGED') ? '' : 'the backup was not tested: '}${messageOf(error)}`;
      await record(ctx, fleet, { at, outcome: 'failed', archive, error: ctx.redactor.redact(text) });
    }
    throw error;
  }
}

const RECORD_TIMEOUT_MS = 10_000;

async function record(ctx: Context, fleet: Fleet, state: RehearsalState): Promise<readonly string[]> {
  const file = { path: `${BACKUP_STATE_DIR}/rehearsal.json`, content: `${JSON.stringify(state)}\n`, mode: 0o644 };
  const signal = AbortSignal.any([ctx.signal, timeoutSignal(RECORD_TIMEOUT_MS)]);
  const names = await Promise.all(
    fleet.controlPlanes.map(async (machine) => {
      try {
        await machine.writeFiles({ ...ctx, signal }, [file]);
        return [machine.name];
      } catch (error) {
        ctx.emit('warning', { text: `the result was not recorded on ${machine.name}: ${messageOf(error)}` });
        return [];
      }
    }),
  );
  return names.flat();
}

interface CheckResult {
  readonly conditions: readonly CheckedCondition[];
  readonly restoreMs?: number;
}

function runChecks(
  ctx: Context,
  spec: ClusterSpec,
  site: RehearsalSite,
  backup: OpenBackup,
  { programs, withoutEtcd, withoutApiServer }: AvailablePrograms,
): Promise<CheckResult> {
  const startMs = Date.now();
  const { meta } = backup;
  const checks = new CheckRunner(ctx, site.name);
  return withScratchCluster(ctx, site, programs, async (cluster) => {
    if (backup.machines !== undefined) {
      const title = 'the backup has the files of every control plane and etcd machine';
      await checks.run('files', title, async () => checkSavedMachines(spec, backup));
    }
    checks.skipRest(withoutEtcd);
    await checks.require('restore', 'the snapshot is restored', async () => {
      await restoreSnapshot(ctx, cluster, backup.snapshotPath);
      return `${meta.snapshotBytes} bytes in ${formatDuration(Date.now() - startMs)}`;
    });
    await checks.require('etcd', 'etcd starts on the restored data', async () => {
      await startEtcd(ctx, cluster, meta.snapshotBytes);
      return `etcd ${meta.etcdVersion} answers at revision ${meta.revision}`;
    });
    // Check the data before an API server writes to etcd.
    const objects = await checkContent(ctx, checks, cluster, backup);
    let restoreMs: number | undefined;
    checks.skipRest(withoutApiServer);
    if (usesKms(backup))
      checks.skipRest('the Secrets are encrypted by a KMS plugin, which only the control planes reach');
    await checks.require('api-server', 'an API server starts on the restored data', async () => {
      const from = Date.now();
      await startApiServer(ctx, cluster, backup);
      restoreMs = Date.now() - startMs;
      return `kube-apiserver ${meta.kubernetesVersion} is ready after ${formatDuration(Date.now() - from)}`;
    });
    await checkApi(checks, cluster, etcdPrefixOf(backup) === DEFAULT_ETCD_PREFIX ? objects : undefined);
    // A machine that has died meanwhile fails checks too, which says nothing about the backup.
    await site.exec(ctx, ['true']);
    return { conditions: checks.results, restoreMs };
  });
}

const NOT_COUNTED = `objects are counted only below ${DEFAULT_ETCD_PREFIX}`;

async function checkContent(
  ctx: Context,
  checks: CheckRunner,
  cluster: ScratchCluster,
  backup: OpenBackup,
): Promise<KeyspaceSummary['objects']> {
  const { meta } = backup;
  let content: KeyspaceSummary | undefined;
  await checks.run('hash-kv', "etcd's hash of keys and values matches the running cluster's", async () => {
    if (meta.hashKV === undefined) throw new Skip('the backup has no hash: large databases are backed up without it');
    return compareHashKV(
      meta.hashKV,
      parseHashKV(await runScratchEtcdctl(ctx, cluster, hashKVArguments(meta.revision))),
    );
  });
  await checks.run('content-hash', 'every key is present, at its revision and version', async () => {
    content = await readKeyspaceSummary(ctx, cluster.site, meta.revision, scratchEtcdctlArgv(cluster));
    if (content.contentHash === meta.contentHash) return `${content.keys} keys`;
    throw new Error(`${content.keys} keys with a different hash; the backup records ${meta.keys}`);
  });
  await checks.run('object-counts', 'the object count of every resource matches', async () => {
    if (content === undefined) throw new Skip('not tried: the keys could not be read');
    if (etcdPrefixOf(backup) !== DEFAULT_ETCD_PREFIX) throw new Skip(NOT_COUNTED);
    return compareCounts(meta.objects, content.objects);
  });
  return content?.objects ?? meta.objects;
}

/** Returns the evidence. Throws if the counts differ, and for an empty etcd, which would pass every comparison. */
export function compareCounts(wanted: KeyspaceSummary['objects'], found: KeyspaceSummary['objects']): string {
  const different = countDifferences(wanted, found);
  if (different.length > 0) throw new Error(different.join('; '));
  if (!found.namespaces) throw new Error('no namespace found: the snapshot is not from a Kubernetes cluster');
  return `${Object.keys(wanted).length} resources`;
}

/** etcd reports -1 for a store that was never compacted. */
function compaction({ compactRevision }: HashKV): string {
  return Number(compactRevision) < 0 ? 'never compacted' : `compacted to revision ${compactRevision}`;
}

/** Returns the evidence if the hashes match. Throws if they differ, and throws Skip if they cannot be compared. */
export function compareHashKV(wanted: HashKV, found: HashKV): string {
  if (wanted.compactRevision !== found.compactRevision) {
    throw new Skip(`etcd was compacted in between (cluster: ${compaction(wanted)}; snapshot: ${compaction(found)})`);
  }
  if (wanted.hash === found.hash) return `${found.hash}, ${compaction(found)}`;
  throw new Error(`the hash is ${found.hash}; the running cluster had ${wanted.hash}`);
}

/** Resources that a starting API server does not add to, by their name in etcd. */
const COUNTED: readonly (readonly [resource: string, path: string])[] = [
  ['namespaces', '/api/v1/namespaces'],
  ['minions', '/api/v1/nodes'],
  ['pods', '/api/v1/pods'],
  ['serviceaccounts', '/api/v1/serviceaccounts'],
  ['deployments', '/apis/apps/v1/deployments'],
  ['daemonsets', '/apis/apps/v1/daemonsets'],
];

async function checkApi(
  checks: CheckRunner,
  { api }: ScratchCluster,
  objects: KeyspaceSummary['objects'] | undefined,
): Promise<void> {
  await checks.run('api-counts', 'the object counts of the API match etcd', async () => {
    if (objects === undefined) throw new Skip(NOT_COUNTED);
    const found: Record<string, number> = {};
    for (const [resource, path] of COUNTED) found[resource] = (await countObjects(api, path, false)).count;
    const wanted = Object.fromEntries(COUNTED.map(([resource]) => [resource, objects[resource] ?? 0]));
    const different = countDifferences(wanted, found);
    if (different.length > 0) throw new Error(different.join('; '));
    return Object.entries(found)
      .map(([resource, count]) => `${count} ${resourceName(resource)}`)
      .join(', ');
  });
  await checks.run('secrets', 'every Secret can be decrypted', async () => {
    const { count, first } = await countObjects(api, '/api/v1/secrets', true);
    const wanted = objects === undefined ? count : (objects.secrets ?? 0);
    if (count !== wanted) throw new Error(`${count} Secrets instead of ${wanted}`);
    if (first === undefined) throw new Skip('the archive contains no Secret');
    const [namespace, name] = first.split('/');
    const { status } = await apiGet(api, `/api/v1/namespaces/${namespace}/secrets/${name}`);
    if (status !== 200) throw new Error(`${first}: HTTP ${status}`);
    return `${count} listed, and ${first} read individually`;
  });
}

const HOST_FAULT = /no space left on device|cannot allocate memory|too many open files|address already in use/i;

/** A check that cannot be made, which is not a failure. */
export class Skip extends Error {}

/** Runs checks in order. A check returns its evidence, or throws to fail. */
export class CheckRunner {
  readonly results: CheckedCondition[] = [];
  readonly #ctx: Context;
  readonly #site: string;
  #blocked: string | undefined;

  constructor(ctx: Context, site = 'this host') {
    this.#site = site;
    this.#ctx = ctx;
  }

  /** With a reason, all later checks are skipped. */
  skipRest(reason: string | undefined): void {
    this.#blocked ??= reason;
  }

  /** If a required check fails, all later checks are skipped. */
  async require(id: string, title: string, work: () => Promise<string>): Promise<void> {
    if ((await this.run(id, title, work)) === 'failed') this.#blocked ??= `${title}: failed`;
  }

  /** Throws ABORTED, and HOST_UNFIT or MACHINE_UNREACHABLE where the site is to blame and not the backup. */
  async run(id: string, title: string, work: () => Promise<string>): Promise<CheckedCondition['state']> {
    throwIfAborted(this.#ctx);
    const start = Date.now();
    const add = (state: CheckedCondition['state'], detail: string) => {
      this.results.push({ id, title, state, detail: this.#ctx.redactor.redact(detail) });
      this.#ctx.emit('condition.changed', { condition: title, state, detail, elapsedMs: Date.now() - start });
      return state;
    };
    if (this.#blocked !== undefined) return add('skipped', `not tried: ${this.#blocked}`);
    this.#ctx.emit('condition.changed', { condition: title, state: 'running', elapsedMs: 0 });
    try {
      return add('ok', await work());
    } catch (error) {
      if (hasCode(error, 'ABORTED', 'MACHINE_UNREACHABLE')) throw error;
      throwIfAborted(this.#ctx);
      if (hasCode(error, 'DISK_FULL', 'COMMAND_NOT_FOUND') || HOST_FAULT.test(messageOf(error))) {
        const hint = `free disk space and memory on ${this.#site}, or rehearse on another one`;
        throw new QuorateError('HOST_UNFIT', `cannot rehearse on ${this.#site}: ${messageOf(error)}`, {
          hint,
          cause: error,
        });
      }
      return error instanceof Skip ? add('skipped', error.message) : add('failed', messageOf(error));
    }
  }
}
