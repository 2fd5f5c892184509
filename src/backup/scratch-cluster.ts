import { join } from 'node:path';
import { savedFile } from '../backup-archive/machine-files.ts';
import { databaseDeadlineMs, LARGE_REQUEST_FLAG, LARGE_REQUEST_OPTIONS } from '../cluster/etcd/deadline.ts';
import type { KubernetesObject } from '../cluster/kube/api-types.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import { createKubeClient, httpStatus } from '../cluster/kube/client.ts';
import { paginate } from '../cluster/kube/pages.ts';
import { listAt, METADATA_ONLY } from '../cluster/kube/resources.ts';
import type { ApiRequest, ApiResponse } from '../cluster/kube/transport.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { hostPort } from '../core/network/host-port.ts';
import type { BackgroundProcess } from '../core/processes/background.ts';
import { scaled, scaledFlags } from '../core/time/time-factor.ts';
import { waitFor } from '../core/time/wait.ts';
import { flagOf } from '../node/facts/layout.ts';
import { createCa, loadCa } from '../pki/certificate.ts';
import { renderKubeconfig } from '../pki/kubeconfig.ts';
import { PAGE, PAGE_TIMEOUT_MS } from './objects/catalogue.ts';
import type { OpenBackup } from './open-backup.ts';
import type { BackupPrograms } from './programs.ts';
import { LOOPBACK, type RehearsalSite } from './rehearsal-site.ts';
import { API_SERVER_MANIFEST, etcdPrefixOf, makerOf, ownApiServerFlags } from './saved-machines.ts';

export interface ScratchCluster {
  readonly site: RehearsalSite;
  readonly programs: BackupPrograms;
  readonly ports: { readonly client: number; readonly peer: number; readonly api: number };
  readonly api: KubeClient;
  /** For this host. Its user can only read. */
  readonly readerKubeconfig: string;
  /** What has been started, in order. */
  readonly running: BackgroundProcess[];
}

const TTL_MS = 24 * 3_600_000;
/** Above etcd's largest recommended database of 8 GiB, so that no quota stops the rehearsal. */
const QUOTA_BYTES = 16 * 1024 ** 3;
/** Without a limit, Go's garbage doubles what etcd and the API server need. */
const MEMORY = { GOMEMLIMIT: '1GiB' };
/** An API server takes 5 s on an idle host and a minute on a busy one. */
const READY_DEADLINE_MS = 300_000;
/** Reads may fail in the first seconds, before the API server has connected to etcd. */
const UNREADABLE_MS = 20_000;

const READER = 'quorate-reader';
const READER_POLICY = {
  apiVersion: 'abac.authorization.kubernetes.io/v1beta1',
  kind: 'Policy',
  spec: { user: READER, readonly: true, apiGroup: '*', namespace: '*', resource: '*', nonResourcePath: '*' },
};

/** Always stops the processes and removes the site. */
export async function withScratchCluster<T>(
  ctx: Context,
  site: RehearsalSite,
  programs: BackupPrograms,
  work: (scratch: ScratchCluster) => Promise<T>,
): Promise<T> {
  let scratch: ScratchCluster | undefined;
  try {
    scratch = await prepareScratchCluster(ctx, site, programs);
    return await work(scratch);
  } finally {
    for (const program of scratch?.running.toReversed() ?? []) await program.stop();
    await site.remove();
  }
}

/** Makes certificates and chooses ports. Nothing runs yet. */
async function prepareScratchCluster(
  ctx: Context,
  site: RehearsalSite,
  local: BackupPrograms,
): Promise<ScratchCluster> {
  const nowMs = Date.now();
  const ca = await createCa('quorate-rehearsal-ca', nowMs);
  const issue = await loadCa(ca);
  const sans = [LOOPBACK, 'localhost'];
  const usages = ['server', 'client'] as const;
  // system:masters bypasses RBAC.
  const client = await issue(
    { commonName: 'quorate-rehearsal', organizations: ['system:masters'], sans: [], usages: ['client'], ttlMs: TTL_MS },
    nowMs,
  );
  const pairs = {
    etcd: await issue({ commonName: 'etcd', organizations: [], sans, usages, ttlMs: TTL_MS }, nowMs),
    apiserver: await issue({ commonName: 'kube-apiserver', organizations: [], sans, usages, ttlMs: TTL_MS }, nowMs),
    client,
  };
  await site.write('pki/ca.crt', ca.certificate);
  for (const [name, pair] of Object.entries(pairs)) {
    await site.write(`pki/${name}.crt`, pair.certificate);
    await site.write(`pki/${name}.key`, pair.privateKey);
  }
  const [clientPort = 0, peer = 0, port = 0] = site.ports;
  const server = `https://${hostPort(LOOPBACK, await site.reach(port))}`;
  const api = await createKubeClient(ctx, {
    server,
    ca: ca.certificate,
    cert: client.certificate,
    key: client.privateKey,
  });
  const programs = { ...local };
  for (const name of Object.keys(local) as (keyof BackupPrograms)[])
    programs[name] = await site.place(name, local[name]);
  const pair = await issue(
    { commonName: READER, organizations: [], sans: [], usages: ['client'], ttlMs: TTL_MS },
    nowMs,
  );
  const readerKubeconfig = renderKubeconfig({
    cluster: 'backup',
    user: READER,
    server,
    caBundle: ca.certificate,
    credentials: { pair },
  });
  return { site, programs, ports: { client: clientPort, peer, api: port }, api, readerKubeconfig, running: [] };
}

const pki = ({ site }: ScratchCluster, file: string): string => join(site.directory, 'pki', file);
const clientURL = ({ ports }: ScratchCluster): string => `https://${hostPort(LOOPBACK, ports.client)}`;
const peerURL = ({ ports }: ScratchCluster): string => `https://${hostPort(LOOPBACK, ports.peer)}`;

/** Flags that etcdutl and etcd both need. */
function identityFlags(scratch: ScratchCluster): readonly string[] {
  return [
    '--name=rehearsal',
    `--data-dir=${join(scratch.site.directory, 'etcd')}`,
    `--initial-cluster=rehearsal=${peerURL(scratch)}`,
    `--initial-advertise-peer-urls=${peerURL(scratch)}`,
  ];
}

/** The revision stays the same, so that etcd's own hash can be compared. Throws COMMAND_FAILED. */
export async function restoreSnapshot(ctx: Context, scratch: ScratchCluster, snapshotPath: string): Promise<void> {
  const snapshot = await scratch.site.place('snapshot.db', snapshotPath);
  const argv = [scratch.programs.etcdutl, 'snapshot', 'restore', snapshot, ...identityFlags(scratch)];
  await scratch.site.exec(ctx, argv, LARGE_REQUEST_OPTIONS);
}

/** Returns once etcd responds. Throws COMMAND_FAILED with the end of its log. */
export async function startEtcd(
  ctx: Context,
  scratch: ScratchCluster,
  snapshotBytes: number,
  flags: readonly string[] = [],
): Promise<BackgroundProcess> {
  const secure = (prefix: string) => [
    `--${prefix}cert-file=${pki(scratch, 'etcd.crt')}`,
    `--${prefix}key-file=${pki(scratch, 'etcd.key')}`,
    `--${prefix}trusted-ca-file=${pki(scratch, 'ca.crt')}`,
    `--${prefix}client-cert-auth`,
  ];
  const argv = [
    scratch.programs.etcd,
    ...flags,
    ...identityFlags(scratch),
    `--listen-client-urls=${clientURL(scratch)}`,
    `--advertise-client-urls=${clientURL(scratch)}`,
    `--listen-peer-urls=${peerURL(scratch)}`,
    ...secure(''),
    ...secure('peer-'),
    `--quota-backend-bytes=${QUOTA_BYTES}`,
    '--log-level=warn',
    // The data is temporary, so fsync is not needed.
    '--unsafe-no-fsync',
  ];
  const etcd = await scratch.site.start('etcd', argv, MEMORY);
  scratch.running.push(etcd);
  // etcd reads its whole database before it serves.
  const deadlineMs = READY_DEADLINE_MS + databaseDeadlineMs(snapshotBytes);
  return untilReady(ctx, etcd, { condition: "the rehearsal's etcd answers", deadlineMs }, async () => {
    // With a short deadline, an etcd that has failed is noticed between two attempts.
    await runScratchEtcdctl(ctx, scratch, ['endpoint', 'health', '--command-timeout=10s']);
    return true;
  });
}

/** The etcdctl command line, without the subcommand. */
export function scratchEtcdctlArgv(scratch: ScratchCluster): readonly string[] {
  return [
    scratch.programs.etcdctl,
    `--endpoints=${clientURL(scratch)}`,
    `--cacert=${pki(scratch, 'ca.crt')}`,
    `--cert=${pki(scratch, 'client.crt')}`,
    `--key=${pki(scratch, 'client.key')}`,
    LARGE_REQUEST_FLAG,
  ];
}

/** Returns standard output. Throws COMMAND_FAILED. */
export async function runScratchEtcdctl(
  ctx: Context,
  scratch: ScratchCluster,
  args: readonly string[],
): Promise<string> {
  return (await scratch.site.exec(ctx, scaledFlags([...scratchEtcdctlArgv(scratch), ...args]), LARGE_REQUEST_OPTIONS))
    .stdout;
}

/** With servers that never answer, every discovery would be incomplete. */
const API_SERVICES = '/apiregistration.k8s.io/apiservices/';

/** Connections to webhooks, kubelets and Services go to a socket that does not exist. */
function noEgress({ site }: ScratchCluster): string {
  const connection = { proxyProtocol: 'HTTPConnect', transport: { uds: { udsName: join(site.directory, 'nowhere') } } };
  const egressSelections = ['cluster', 'controlplane'].map((name) => ({ name, connection }));
  return JSON.stringify({
    apiVersion: 'apiserver.k8s.io/v1beta1',
    kind: 'EgressSelectorConfiguration',
    egressSelections,
  });
}

/**
 * Starts an API server on the restored etcd, with the backup's encryption and service account keys. It calls no other
 * server. Returns once it is ready. Throws ARCHIVE_DAMAGED for a missing file, COMMAND_FAILED with the end of its log.
 */
export async function startApiServer(
  ctx: Context,
  scratch: ScratchCluster,
  backup: OpenBackup,
  flags: readonly string[] = [],
  keepsApiServices = false,
): Promise<BackgroundProcess> {
  if (!keepsApiServices)
    await runScratchEtcdctl(ctx, scratch, ['del', '--prefix', etcdPrefixOf(backup) + API_SERVICES]);
  const argv = [scratch.programs['kube-apiserver'], ...flags, ...(await apiServerFlags(scratch, backup, flags))];
  const server = await scratch.site.start('kube-apiserver', argv, MEMORY);
  scratch.running.push(server);
  const wait = { condition: "the rehearsal's API server is ready", deadlineMs: READY_DEADLINE_MS };
  let unreadableSinceMs: number | undefined;
  return untilReady(ctx, server, wait, async () => {
    const { status, text } = await apiGet(scratch.api, '/readyz').catch((cause: unknown) => {
      throw new Error('it is starting', { cause });
    });
    if (status === 200) return true;
    // An API server that cannot decrypt Secrets never becomes ready.
    const secrets = await apiGet(scratch.api, '/api/v1/secrets', { ...METADATA_ONLY, query: { limit: PAGE } });
    unreadableSinceMs = secrets.status === 500 ? (unreadableSinceMs ?? Date.now()) : undefined;
    if (unreadableSinceMs !== undefined && Date.now() - unreadableSinceMs > scaled(UNREADABLE_MS)) {
      const message = 'cannot decrypt the Secrets in etcd: the encryption keys in the archive do not match';
      throw new QuorateError('KUBE_FAILED', message, { hint: 'use another backup' });
    }
    return `HTTP ${status}: ${text.split('\n').find((line) => line.startsWith('[-]')) ?? ''}`;
  });
}

/** The keys and settings of a cluster that quorate built. */
async function ownFlags(scratch: ScratchCluster, { files }: OpenBackup): Promise<readonly string[]> {
  const fromBackup = async (name: string) => {
    const content = files.get(name);
    if (content === undefined) throw new QuorateError('ARCHIVE_DAMAGED', `the archive lacks ${name}`);
    return scratch.site.write(name, content);
  };
  const flags = ownApiServerFlags({ files });
  const settingOf = (name: string) => {
    const value = flags.find((flag) => flag.startsWith(`--${name}=`))?.replace(/^.*?=/, '');
    if (value !== undefined) return value;
    throw new QuorateError('ARCHIVE_DAMAGED', `${API_SERVER_MANIFEST} in the archive has no flag --${name}`);
  };
  return [
    `--encryption-provider-config=${await fromBackup('etc/kubernetes/enc/enc.yaml')}`,
    `--service-account-key-file=${await fromBackup('etc/kubernetes/pki/sa.pub')}`,
    `--service-account-signing-key-file=${await fromBackup('etc/kubernetes/pki/sa.key')}`,
    `--service-account-issuer=${settingOf('service-account-issuer')}`,
    `--service-cluster-ip-range=${settingOf('service-cluster-ip-range')}`,
  ];
}

/** The keys and settings of the API server whose machine made the backup. */
async function kubeadmFlags(scratch: ScratchCluster, backup: OpenBackup): Promise<readonly string[]> {
  const maker = makerOf(backup);
  const { apiServer, components } = maker.layout;
  const path = apiServer?.encryptionFile;
  const encryption = savedFile(maker, path)?.content;
  if (path !== undefined && encryption === undefined) {
    throw new QuorateError('ARCHIVE_DAMAGED', `the archive lacks ${path} of ${maker.name}`);
  }
  const copied = ['service-cluster-ip-range', 'etcd-prefix'].flatMap((name) => {
    const value = flagOf(components['kube-apiserver'], name);
    return value === undefined ? [] : [`--${name}=${value}`];
  });
  return [
    ...(encryption ? [`--encryption-provider-config=${await scratch.site.write('enc.yaml', encryption)}`] : []),
    // No token is used, and the owner's signer may be an external one.
    `--service-account-key-file=${pki(scratch, 'apiserver.key')}`,
    `--service-account-signing-key-file=${pki(scratch, 'apiserver.key')}`,
    '--service-account-issuer=https://kubernetes.default.svc',
    ...copied,
  ];
}

async function apiServerFlags(
  scratch: ScratchCluster,
  backup: OpenBackup,
  others: readonly string[],
): Promise<readonly string[]> {
  // A plugin cannot be both enabled and disabled. These would refuse the API server's own writes.
  const disabled = ['MutatingAdmissionWebhook', 'ValidatingAdmissionWebhook', 'ValidatingAdmissionPolicy'].filter(
    (name) => !others.some((flag) => flag.includes(name)),
  );
  return [
    `--bind-address=${LOOPBACK}`,
    `--advertise-address=${LOOPBACK}`,
    `--secure-port=${scratch.ports.api}`,
    '--endpoint-reconciler-type=none',
    `--etcd-servers=${clientURL(scratch)}`,
    `--etcd-cafile=${pki(scratch, 'ca.crt')}`,
    `--etcd-certfile=${pki(scratch, 'client.crt')}`,
    `--etcd-keyfile=${pki(scratch, 'client.key')}`,
    `--client-ca-file=${pki(scratch, 'ca.crt')}`,
    `--tls-cert-file=${pki(scratch, 'apiserver.crt')}`,
    `--tls-private-key-file=${pki(scratch, 'apiserver.key')}`,
    ...(await (backup.machines === undefined ? ownFlags : kubeadmFlags)(scratch, backup)),
    // Unlike RBAC, it adds no objects to what is shown.
    '--authorization-mode=ABAC',
    `--authorization-policy-file=${await scratch.site.write('reader.json', JSON.stringify(READER_POLICY))}`,
    `--egress-selector-config-file=${await scratch.site.write('egress.json', noEgress(scratch))}`,
    '--anonymous-auth=false',
    `--disable-admission-plugins=${disabled}`,
    // Reads go to etcd, so that what is decrypted is what is stored.
    '--watch-cache=false',
    '--profiling=false',
  ];
}

/** Stops waiting if the process exits, and kills a process that does not become ready. */
async function untilReady(
  ctx: Context,
  program: BackgroundProcess,
  wait: { readonly condition: string; readonly deadlineMs: number },
  probe: () => Promise<true | string>,
): Promise<BackgroundProcess> {
  const isFinal = (error: unknown) => program.failure() !== undefined || hasCode(error, 'KUBE_FAILED');
  try {
    await waitFor(ctx, { ...wait, intervalMs: 300, isFinal }, probe);
    return program;
  } catch (error) {
    const how = program.failure() ?? messageOf(error);
    const log = await program.lastWords();
    await program.stop();
    if (ctx.signal.aborted) throw error;
    throw new QuorateError('COMMAND_FAILED', `${program.name} of the rehearsal: ${how}\n${log}`, { cause: error });
  }
}

/** Returns a response of any status. */
export function apiGet(api: KubeClient, path: string, request?: ApiRequest): Promise<ApiResponse> {
  return api.attempt(`GET ${path}`, path, { ...request, timeoutMs: PAGE_TIMEOUT_MS });
}

/**
 * How many objects a path has, and the first one as `namespace/name`. With `readsAll` the server reads every object
 * (and decrypts it, for Secrets), not only the first. Throws KUBE_FAILED.
 */
export async function countObjects(
  api: KubeClient,
  path: string,
  readsAll: boolean,
): Promise<{ readonly count: number; readonly first?: string }> {
  let count = 0;
  let first: string | undefined;
  const pages = paginate((after) => {
    const request = {
      ...METADATA_ONLY,
      query: { limit: readsAll ? PAGE : 1, continue: after },
      timeoutMs: PAGE_TIMEOUT_MS,
    };
    return listAt<KubernetesObject>(api.request, path, request).catch((error: unknown) => {
      const status = httpStatus(error);
      // The message of an error may quote what was read.
      throw status ? new QuorateError('KUBE_FAILED', `GET ${path}: HTTP ${status}`, { data: { status } }) : error;
    });
  });
  for await (const { items, metadata } of pages) {
    count += items.length;
    const item = items[0]?.metadata;
    first ??= item && `${item.namespace ?? ''}/${item.name}`;
    if (!readsAll) return { count: count + (metadata?.remainingItemCount ?? 0), first };
  }
  return { count, first };
}
