// Chooses the cluster that `quorate assess` is about, and records it.

import { isIP } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { itemsOf, withAddresses, withNodes } from '../../assess/collect/evidence.ts';
import { readRecording } from '../../assess/collect/files.ts';
import { recordOwnCluster } from '../../assess/collect/own-cluster.ts';
import { type RecordOptions, recordCluster } from '../../assess/collect/record.ts';
import type { RecordedCertificate, RecordedNode, Recording } from '../../assess/recording.ts';
import { openFleet } from '../../change/open/open-fleet.ts';
import { httpStatus } from '../../cluster/kube/client.ts';
import { chooseContext, invalidKubeconfig, type UserContext } from '../../cluster/kube/kubeconfig/parse.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Context } from '../../core/context.ts';
import { amended, hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { shellJoin } from '../../core/text.ts';
import { readClusterRecord } from '../../machines/local/index.ts';
import type { Machine } from '../../machines/machine.ts';
import { createSshDriver } from '../../machines/ssh/driver.ts';
import { certificatesIn, tryParseCertificate } from '../../pki/inspect.ts';
import { DEFAULTS } from '../../spec/defaults.ts';
import { demoSpec } from '../../spec/init.ts';
import { type UserClient, userClient } from '../kubeconfig/user-client.ts';
import { type ContextFlags, kubeconfigPaths, readKubeconfigs } from '../kubeconfig/user-context.ts';
import { mayBeClusterFile } from '../options/cluster-file.ts';
import { DEFAULT_FILE } from '../options/global-options.ts';
import type { Session } from '../session.ts';
import { withDefaultSignals } from '../signals.ts';

export interface SourceFlags extends ContextFlags {
  readonly from?: readonly string[];
  readonly ssh?: string;
  readonly namespace?: readonly string[];
}

export interface Recorded {
  readonly recording: Recording;
  /** The command that reaches this cluster. */
  readonly kubectl: readonly string[];
}

/** A client certificate that is valid for less is a login, and says nothing about the cluster's certificates. */
const LONG_LIVED_MS = 180 * 86_400_000;

/** Without a flag: quorate's ./cluster.yaml, else the user's kubeconfig, else the running demo. */
export async function record(session: Session, flags: SourceFlags): Promise<Recorded> {
  const { ctx, io, options } = session;
  const isNamed = options.file !== undefined || options.cluster !== undefined;
  const other = (['from', 'kubeconfig', 'context', 'ssh'] as const).find((name) => flags[name] !== undefined);
  if (isNamed && other !== undefined) {
    const hint = other === 'from' ? 'name only one of them' : `leave out --${other}: cluster.yaml has the credentials`;
    throw new QuorateError('USAGE', `--${other} cannot be used with ${options.file ? '-f' : '--cluster'}`, { hint });
  }
  const { from } = flags;
  if (from)
    return { recording: await withDefaultSignals(() => readRecording(ctx, from, io.stdin)), kubectl: ['kubectl'] };
  if (isNamed || (other === undefined && (await mayBeClusterFile(DEFAULT_FILE)))) return ownCluster(session);
  const paths = kubeconfigPaths(flags, io.env);
  const files = await readKubeconfigs(paths);
  if (files.length > 0) return userCluster(session, chooseContext(files, flags.context), flags);
  const demo = other === undefined && !io.env.KUBECONFIG && (await readClusterRecord(demoSpec().name).catch(() => {}));
  if (demo) return ownCluster(session);
  const hint = "pass --kubeconfig FILE, a cluster.yaml with -f FILE, or kubectl's output with --from FILE";
  throw invalidKubeconfig(`no kubeconfig at ${paths.join(', ')}`, hint);
}

async function ownCluster({ ctx, options, spec: readSpec }: Session): Promise<Recorded> {
  const spec = await readSpec().catch((error: unknown) => {
    if (!hasCode(error, 'SPEC_INVALID') || options.file === undefined) throw error;
    const from = shellJoin(['quorate', 'assess', '--from', options.file]);
    throw amended(error, { hint: `-f names a cluster.yaml; for a recording or the output of kubectl, run: ${from}` });
  });
  const fleet = openFleet(ctx, spec);
  const recording = await withProgress(ctx, spec.name, async (progress) => {
    const observed = await observe(ctx, fleet, { parts: ['etcd'] });
    const recorded = await recordOwnCluster(ctx, fleet, observed, progress);
    return withNodes(ctx, recorded, ({ name }) => (observed.machines[name]?.facts ? fleet.machine(name) : undefined));
  });
  const named = options.file ? ['-f', options.file] : options.cluster ? ['--cluster', options.cluster] : [];
  return { recording: await withAddresses(recording), kubectl: ['quorate', ...named, 'kubectl'] };
}

async function userCluster(session: Session, context: UserContext, flags: SourceFlags): Promise<Recorded> {
  const { ctx, io, options } = session;
  const kubectl = [
    'kubectl',
    ...(flags.kubeconfig ? ['--kubeconfig', flags.kubeconfig] : []),
    '--context',
    context.name,
  ];
  const isAttended = options.output !== 'json';
  const isInteractive = isAttended && io.stdin.isTTY === true;
  const client = await userClient(ctx, context, {
    env: io.env,
    isInteractive,
    ...(isAttended && { stderr: io.stderr }),
  });
  const namespaces = [...(flags.namespace ?? [context.namespace ?? 'default']), 'kube-system'];
  const read = await withProgress(ctx, context.name, async (progress) => {
    const recording = await recordCluster(ctx, client.connect, { ...progress, namespaces }).catch((error: unknown) => {
      throw explained(error, context, shellJoin([...kubectl, 'get', 'nodes']));
    });
    requirePodsOrNodes(recording, context);
    return flags.ssh === undefined ? recording : withNodes(ctx, recording, sshMachines(recording, flags.ssh));
  });
  const certificates = [...(read.evidence?.certificates ?? []), ...certificatesOf(client, context)];
  const recording = await withAddresses({ ...read, name: context.name, evidence: { ...read.evidence, certificates } });
  return { recording, kubectl };
}

async function withProgress<T>(ctx: Context, name: string, work: (options: RecordOptions) => Promise<T>): Promise<T> {
  const start = Date.now();
  const report = (state: 'running' | 'ok' | 'failed', detail?: string): void =>
    ctx.emit('condition.changed', {
      condition: `the objects of ${name} are read`,
      state,
      detail,
      elapsedMs: Date.now() - start,
    });
  // Pages are garbage at once, and V8 would let the heap grow to four times what is in use.
  setFlagsFromString('--heap-growing-percent=30');
  report('running');
  const result = await work({ onProgress: (objects) => report('running', `${count(objects, 'object')} so far`) });
  report('ok');
  return result;
}

/** The client's hints are for clusters that quorate operates. Exit code 7 is kept for findings. */
function explained(error: unknown, { name, user }: UserContext, test: string): unknown {
  if (httpStatus(error) === 401) {
    const hint = `log in again, and test the credentials: ${test}`;
    return new QuorateError('API_AUTH_FAILED', `context ${name}: the API server rejects user "${user.name}"`, { hint });
  }
  if (!hasCode(error, 'API_UNREACHABLE', 'KUBE_FAILED')) return error;
  const hint = `test the connection: ${test}`;
  return new QuorateError('API_UNREACHABLE', `context ${name}: ${messageOf(error)}`, { hint, cause: error });
}

function requirePodsOrNodes({ objects: { nodes, pods } }: Recording, { name, user }: UserContext): void {
  if (nodes?.seen || pods?.seen) return;
  if (pods?.why === 'failed')
    throw new QuorateError('API_UNREACHABLE', `context ${name}: ${pods.detail}`, { hint: 'try again' });
  throw new QuorateError('API_AUTH_FAILED', `context ${name}: user "${user.name}" may list neither nodes nor pods`, {
    hint: 'ask for the ClusterRole that this prints: quorate assess --print-role; or name a namespace with -n',
  });
}

function certificatesOf({ ca = '', certificate }: UserClient, { user }: UserContext): RecordedCertificate[] {
  // During a rotation, a bundle still holds the old CA.
  const pems = [
    ["the cluster's CA", 'handshake', certificatesIn(ca).length === 1 ? ca : undefined],
    [`user ${user.name}`, 'kubeconfig', certificate],
  ] as const;
  return pems.flatMap(([name, source, pem]) => {
    const { notBefore, notAfter } = tryParseCertificate(pem) ?? {};
    if (!notBefore || !notAfter || notAfter.getTime() - notBefore.getTime() < LONG_LIVED_MS) return [];
    return [{ name, notAfter: notAfter.toISOString(), source }];
  });
}

/** Nodes are reached at their first IP address; the user's ssh_config can add a port, a key or a jump host. */
function sshMachines(recording: Recording, user: string): (node: RecordedNode) => Machine | undefined {
  if (itemsOf(recording, 'nodes').length === 0)
    throw new QuorateError('USAGE', '--ssh needs permission to list nodes', {
      hint: 'run: quorate assess --print-role',
    });
  const [driver, spec] = [createSshDriver(), demoSpec()];
  return ({ name, addresses, ready }) => {
    const address = addresses.find((each) => isIP(each) !== 0);
    if (address === undefined || !ready) return undefined;
    const ssh = { host: address, user, port: DEFAULTS.sshPort };
    return driver.machine(spec, { name, address, role: 'worker', labels: {}, taints: [], driver: 'ssh', ssh });
  };
}
