import * as z from 'zod';
import { archOfUname } from '../../artifacts/platform.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { ExecResult } from '../../core/processes/command.ts';
import { type Rows, recordsOf } from '../../core/processes/script.ts';
import { firstLine, fromBase64, parseJson } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { Machine } from '../../machines/machine.ts';
import { HOST_PACKAGES } from '../../machines/packages/packages.ts';
import { parseTimestamp } from '../../machines/systemd.ts';
import { MANAGED_PATHS, OBSERVED_UNITS } from '../../node/catalogue.ts';
import { parseCgroupFacts } from '../../node/facts/cgroup-facts.ts';
import { parseEndpointFacts } from '../../node/facts/endpoint-facts.ts';
import type {
  BackupState,
  MachineFacts,
  RehearsalState,
  RenewalState,
  SuccessfulBackup,
  UnitState,
} from '../../node/facts/facts.ts';
import { STABLE_MS } from '../../node/facts/facts.ts';
import { type HardwareReport, parseHardwareReport } from '../../node/facts/hardware-report.ts';
import { parseHostFacts } from '../../node/facts/host-facts.ts';
import type { JobRecord } from '../../node/facts/jobs.ts';
import { parseAdoptedMark } from '../../node/facts/layout.ts';
import { parseLock } from '../../node/facts/lock-holder.ts';
import { parseRewindMark } from '../../node/facts/rewind-mark.ts';
import { OBSERVED_MODULES, OBSERVED_SYSCTLS } from '../../node/host/kernel-settings.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import type { ObservedMachine } from '../observed.ts';
import { stallError } from './disk-writes.ts';
import factsScript from './facts.sh';
import { parseFileFacts } from './file-facts.ts';
import { type InspectionRequest, inspectionEnvironment, parseInspection } from './inspect-host.ts';
import { DATA_DIRECTORIES, parseKernelFacts, WORKING_DIRECTORIES } from './kernel-facts.ts';
import listTables from './list-tables.sh';
import { parseNetworkFacts } from './network-facts.ts';
import { NEXT_BOOT_SCRIPT, parseNextBoot } from './next-boot.ts';
import { parseComponents, parseStarts } from './process-facts.ts';

export const FACTS_SCRIPT: string = renderScript(factsScript, {
  LIST_TABLES: renderScript(listTables),
  HOST_PACKAGES: HOST_PACKAGES.join(' '),
  DATA_DIRECTORIES: DATA_DIRECTORIES.join(' '),
  WORKING_DIRECTORIES: WORKING_DIRECTORIES.join(' '),
  KERNEL_SETTINGS: OBSERVED_SYSCTLS.join(' ').replaceAll('.', '/'),
  KERNEL_MODULES: OBSERVED_MODULES.join(' '),
});

const backupCopy: z.ZodType<SuccessfulBackup> = z.object({
  machine: z.string(),
  takenAt: z.iso.datetime(),
  archive: z.string(),
  sizeBytes: z.number(),
});

/** See BackupState. Other fields are the writer's own. */
const backupState: z.ZodType<BackupState> = z.object({
  lastAttempt: z.iso.datetime(),
  outcome: z.enum(['running', 'ok', 'failed']),
  lastSuccess: z.iso.datetime().exactOptional(),
  archive: z.string().exactOptional(),
  sizeBytes: z.number().exactOptional(),
  uploadedTo: z.string().exactOptional(),
  error: z.string().exactOptional(),
  isRetry: z.boolean().exactOptional(),
  removedUpTo: z.iso.datetime().exactOptional(),
});

const jobRecord: z.ZodType<JobRecord> = z.object({ attempts: z.number(), retryAt: z.iso.datetime().exactOptional() });

/** See RehearsalState. */
const rehearsalState: z.ZodType<RehearsalState> = z.object({
  at: z.iso.datetime(),
  outcome: z.enum(['ok', 'failed']),
  archive: z.string(),
  takenAt: z.iso.datetime().exactOptional(),
  restoreMs: z.number().exactOptional(),
  error: z.string().exactOptional(),
});

/** Bit of CAP_SYS_RESOURCE in a capability mask (linux/capability.h). */
const CAP_SYS_RESOURCE = 24n;
const UNREADABLE = /(\/(?:etc|opt|usr|var)\/[\w/.@-]+)\W+(?:Input\/output error|Structure needs cleaning)/;

/** Reads the facts in one command. Throws MACHINE_UNREACHABLE and what exec throws. */
export async function readMachineFacts(ctx: Context, machine: Machine): Promise<MachineFacts> {
  return (await inspectMachine(ctx, machine)).facts;
}

/** What to find out besides the usual facts. */
export interface ExtraFactsRequest {
  readonly request?: InspectionRequest | undefined;
  readonly backupDirectory?: string | undefined;
  readonly nextBoot?: boolean | undefined;
  readonly skipPins?: boolean | undefined;
  readonly hostPackages?: readonly string[] | undefined;
  /** See hostFactsRequest. */
  readonly host?: Readonly<Record<string, string>>;
}

/** The facts, and the response to `request`. */
export async function inspectMachine(
  ctx: Context,
  machine: Machine,
  { request, backupDirectory, nextBoot, skipPins, hostPackages, host }: ExtraFactsRequest = {},
): Promise<{ readonly facts: MachineFacts } & Pick<ObservedMachine, 'inspection' | 'ufwRules' | 'boot'>> {
  const before = Date.now();
  const args = [...MANAGED_PATHS, '--', ...OBSERVED_UNITS];
  const env = {
    ...(request === undefined ? {} : inspectionEnvironment(request)),
    ...(backupDirectory === undefined ? {} : { BACKUP_DIRECTORY: backupDirectory }),
    ...(nextBoot ? { NEXT_BOOT: NEXT_BOOT_SCRIPT } : {}),
    ...(skipPins ? { SKIP_PINS: 'yes' } : {}),
    ...(hostPackages === undefined ? {} : { LISTED_PACKAGES: hostPackages.join(' ') }),
    ...host,
  };
  const options = { timeoutMs: 30_000, env };
  const { stdout, stderr } = await runScript(ctx, machine, FACTS_SCRIPT, args, options).catch(withoutRecords);
  refuseIncomplete(machine.name, { stdout, stderr });
  // Uses the whole interval, not the command's own duration: the SSH login can take a second.
  const facts = parseMachineFacts(stdout, machine.address, { fromMs: before, toMs: Date.now() });
  const inspection = request === undefined ? undefined : parseInspection(stdout);
  const ufwRules = request === undefined ? null : stdout.match(/(?<=^ufw\t).+/gm);
  return {
    facts,
    ...(ufwRules === null ? {} : { ufwRules }),
    ...(inspection === undefined ? {} : { inspection }),
    ...(nextBoot ? { boot: parseNextBoot(stdout) ?? null } : {}),
  };
}

/** Anything not listed counts as absent, so truncated output or an unreadable file would give wrong facts. */
function refuseIncomplete(name: string, { stdout, stderr }: Pick<ExecResult, 'stdout' | 'stderr'>): void {
  const path = UNREADABLE.exec(stderr)?.[1];
  if (stdout.includes('fact\tcomplete\tyes') && path === undefined) return;
  const hardware: HardwareReport =
    path === undefined
      ? parseHardwareReport(stdout)
      : { diskWrites: [{ path, state: 'failing', stalledMs: 0, latencyMs: 0 }] };
  throw (
    stallError(name, hardware) ??
    new QuorateError('MACHINE_UNREACHABLE', `cannot collect facts of ${name}: the output is truncated`)
  );
}

/** A failed command's error ends with its output. Records can hold flags, and flags can hold secrets. */
function withoutRecords(error: unknown): never {
  if (!(error instanceof QuorateError) || !error.message.includes('\t')) throw error;
  throw new QuorateError(error.code, firstLine(error.message).replace(/:$/, ''), { hint: error.hint });
}

/** The interval in which the machine read its clock, in epoch milliseconds by this host's clock. */
export interface ClockReadInterval {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Parses the script's records. */
export function parseMachineFacts(text: string, address: string, at: ClockReadInterval): MachineFacts {
  const of = recordsOf(text);
  const lines = (kind: string) => of(kind).flatMap(([line]) => (line ? [line] : []));
  const facts = Object.fromEntries(of('fact').map(([name = '', value = '']) => [name, value]));
  const number = (name: string) => Number(facts[name] ?? 0);
  const network = parseNetworkFacts(of, address);
  const mtu = Number(of('mtu').find(([device]) => device === network.interface)?.[1]);
  const admitted = of('admitted').map(([name = '', address = '']) => ({ name, address }));
  const foreign = of('foreign').map(([name = '', place = '']) => ({ name, place }));
  const clockSkewMs = skewOf(number('now') / 1e6, number(facts.end === undefined ? 'now' : 'end') / 1e6, at);
  return {
    hostname: facts.hostname ?? '',
    os: { id: facts['os-id'] ?? '', versionId: facts['os-version'] ?? '', name: facts['os-name'] ?? '' },
    kernel: facts.kernel ?? '',
    arch: archOfUname(facts.arch ?? ''),
    machineId: facts['machine-id'] ?? '',
    bootId: facts['boot-id'] ?? '',
    cpus: number('cpus'),
    memoryBytes: number('memory-kib') * 1024,
    ...parseKernelFacts(of),
    ...parseHardwareReport(text),
    ...parseCgroupFacts(of('cgroup')),
    hasCapSysResource: ((BigInt(`0x${facts.capabilities || '0'}`) >> CAP_SYS_RESOURCE) & 1n) === 1n,
    nofileHard: facts.nofile === 'unlimited' ? 1_048_576 : number('nofile'),
    ...network,
    ...(mtu > 0 ? { mtu, interfaces: of('mtu').map(([device = '']) => device) } : {}),
    clockSkewMs,
    ...(clockSkewMs === 0 ? {} : { clockSlackMs: at.toMs - at.fromMs }),
    ...etcdUserOf(of('etcd-user')[0]),
    ...parseFileFacts(of),
    ...parseHostFacts(of('host')),
    units: parseUnits(
      of('unit').map(([line = '']) => line),
      number('now') / 1e6,
    ),
    ...parsePodNetwork(lines),
    ...(facts['manifests-changed'] ? { manifestsChangedMs: Math.round(number('manifests-changed') * 1000) } : {}),
    certificates: { ...certificateFiles(of('certificate')), ...decoded(of('pem')) },
    embeddedCas: decoded(of('authority')),
    ...parseImages(lines),
    backends: parseBackends(of('haproxy').map(([line = '']) => line)),
    ...parseVrrp(of('vrrp'), facts['vrrp-socket']),
    packages: of('package').flatMap(([name = '', status]) => (status === 'installed' ? [name] : [])),
    ...(facts.cluster ? { cluster: facts.cluster } : {}),
    ...(foreign.length > 0 && { foreign }),
    ...(of('adopted').length === 0 ? {} : { adopted: parseAdoptedMark(fromBase64(of('adopted')[0]?.[0] ?? '')) }),
    ...(admitted.length > 0 && { admitted }),
    ...parseComponents(of),
    ...(facts.tools === 'missing' && { lacksTools: true }),
    ...(lines('running').includes('etcd') && of('etcd-key').length > 0 && { missingEtcdKeys: lines('etcd-key') }),
    hasEtcdData: facts['etcd-data'] === 'yes',
    isEtcdDiskAway: facts['etcd-disk'] === 'away' || undefined,
    ...renewalOf(of('renewal')[0]?.[0]),
    running: [...new Set(of('running').map(([name = '']) => name))],
    ...parseStarts(of('started'), number('now') / 1e6),
    ...(facts.envoy === undefined ? {} : { hasEnvoy: facts.envoy === 'yes' }),
    ...parseEndpointFacts(of('endpoint')),
    ...parseBackup(of('backup'), of('missing-backup').flat()),
    ...parseJobs(of('job')),
    ...marksOfRuns(lines('rewind')[0], of('lock')[0]),
  };
}

function parseVrrp(states: Rows, socket?: string): Pick<MachineFacts, 'vrrpStates' | 'lacksVrrpSocket'> {
  return {
    ...(states.length === 0 ? {} : { vrrpStates: Object.fromEntries(states) }),
    ...(socket === 'missing' ? { lacksVrrpSocket: true } : {}),
  };
}

/** A user without a group of the same name does not count. */
function etcdUserOf([uid, gid]: readonly string[] = []): Pick<MachineFacts, 'etcdUser'> {
  return uid && gid ? { etcdUser: { uid: Number(uid), gid: Number(gid) } } : {};
}

/** Values in base64 by path. */
function decoded(records: Rows): Record<string, string> {
  return Object.fromEntries(records.map(([path = '', data = '']) => [path, fromBase64(data)]));
}

/** PEM by path, from its lines. */
function certificateFiles(lines: Rows): Record<string, string> {
  const files: Record<string, string> = {};
  for (const [path = '', line = ''] of lines) files[path] = `${files[path] ?? ''}${line}\n`;
  return files;
}

/** Ignores a damaged state file: the next attempt replaces it. */
function parseBackup(
  records: Rows,
  missingBackups: readonly string[],
): Pick<MachineFacts, 'backup' | 'backupCopy' | 'missingBackups' | 'rehearsal'> {
  const texts = new Map(records.map(([name = '', data = '']) => [name, fromBase64(data)]));
  const backup = backupState.safeParse(parseJson(texts.get('state')));
  const copy = backupCopy.safeParse(parseJson(texts.get('copy')));
  const rehearsal = rehearsalState.safeParse(parseJson(texts.get('rehearsal')));
  return {
    ...(backup.success ? { backup: backup.data } : {}),
    ...(copy.success ? { backupCopy: copy.data } : {}),
    ...(missingBackups.length > 0 ? { missingBackups } : {}),
    ...(rehearsal.success ? { rehearsal: rehearsal.data } : {}),
  };
}

function parseJobs(records: Rows): Pick<MachineFacts, 'jobs'> {
  const jobs = records.flatMap(([file = '', data = '']) => {
    const record = jobRecord.safeParse(parseJson(fromBase64(data)));
    return record.success ? [[file.replace(/\.json$/, ''), record.data] as const] : [];
  });
  return jobs.length === 0 ? {} : { jobs: Object.fromEntries(jobs) };
}

function marksOfRuns(rewind?: string, lock?: readonly string[]): Pick<MachineFacts, 'rewind' | 'lock'> {
  return { ...(rewind !== undefined && { rewind: parseRewindMark(fromBase64(rewind)) }), ...parseLock(lock) };
}

/** Ignores a truncated state, for example after a full disk. */
function renewalOf(data: string | undefined): Pick<MachineFacts, 'renewal'> {
  if (data === undefined) return {};
  try {
    return { renewal: JSON.parse(fromBase64(data)) as RenewalState };
  } catch {
    return {};
  }
}

/** Only a difference beyond the duration of the reading is certain to be skew. */
function skewOf(firstMs: number, lastMs: number, { fromMs, toMs }: ClockReadInterval): number {
  if (firstMs < fromMs) return Math.round(firstMs - fromMs);
  return lastMs > toMs ? Math.round(lastMs - toMs) : 0;
}

/** `systemctl show` prints a block of Key=value lines per unit; Id may stand anywhere in it. */
function parseUnits(lines: readonly string[], nowMs: number): Record<string, UnitState> {
  const blocks = lines.join('\n').split(/\n\n+/);
  const units: Record<string, UnitState> = {};
  for (const block of blocks) {
    const values = Object.fromEntries(
      block.split('\n').map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
    );
    if (!values.Id) continue;
    units[values.Id] = {
      active: values.ActiveState === 'active',
      enabled: values.UnitFileState === 'enabled',
      ...(values.UnitFileState === 'disabled' && { isDisabled: true }),
      activeSinceMs: parseTimestamp(values[readingTime(values)]),
      state: values.ActiveState ?? 'unknown',
      ...startOf(values, nowMs),
    };
  }
  return units;
}

/** Fewer restarts are usual while a machine boots. */
const CRASH_LOOP = 3;

function startOf(values: Readonly<Record<string, string>>, nowMs: number): Pick<UnitState, 'crashes' | 'isQueued'> {
  const { ActiveState: state, NRestarts, Job } = values;
  const isNew = state === 'active' && nowMs - parseTimestamp(values.ActiveEnterTimestamp) < scaled(STABLE_MS);
  if (Number(NRestarts) >= CRASH_LOOP && (isNew || state === 'activating' || state === 'deactivating'))
    return { crashes: Number(NRestarts) };
  return Job && state !== 'active' ? { isQueued: true } : {};
}

function parseImages(
  lines: (kind: string) => string[],
): Pick<MachineFacts, 'images' | 'pinnedImages' | 'runtimeFault'> {
  return {
    // 124 is the exit code of timeout(1).
    ...(lines('ctr-exit').length > 0 && { runtimeFault: lines('ctr-exit')[0] === '124' ? 'timeout' : 'error' }),
    images: lines('image'),
    pinnedImages: lines('pinned'),
  };
}

function parsePodNetwork(lines: (kind: string) => string[]): Pick<MachineFacts, 'flannelRoutes' | 'podAddresses'> {
  const [routes, reserved, used] = [lines('flannel-route'), lines('reserved'), new Set(lines('pod-address'))];
  const unused = reserved.filter((address) => !used.has(address)).length;
  return {
    ...(routes.length === 0 ? {} : { flannelRoutes: routes }),
    ...(reserved.length === 0 ? {} : { podAddresses: { reserved: reserved.length, unused } }),
  };
}

/**
 * The property that says when a unit last read its configuration. A reload does not change ActiveEnterTimestamp.
 * ExecReload would be exact, but systemd forgets its times at each daemon-reload.
 */
function readingTime({ CanReload }: Readonly<Record<string, string>>): string {
  return CanReload === 'yes' ? 'StateChangeTimestamp' : 'ActiveEnterTimestamp';
}

// HAProxy's view of the API servers.

/** HAProxy checks the servers of this backend only. */
const CHECKED = 'kube-apiserver';

/**
 * The status of every server by its name. `show stat` is CSV with a header; the rows of servers (not FRONTEND or
 * BACKEND) carry each one's status.
 */
export function parseBackends(lines: readonly string[]): Record<string, string> {
  const header = (lines[0] ?? '').replace(/^# /, '').split(',');
  const name = header.indexOf('svname');
  const status = header.indexOf('status');
  const rows = lines.slice(1).map((line) => line.split(','));
  const backend = header.indexOf('pxname');
  const servers = rows.filter(
    (row) => row.length > status && row[backend] === CHECKED && !['FRONTEND', 'BACKEND'].includes(row[name] ?? ''),
  );
  return Object.fromEntries(servers.map((row) => [row[name] ?? '', row[status] ?? '']));
}
