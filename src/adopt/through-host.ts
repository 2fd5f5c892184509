// Reads through a control plane what the user's kubeconfig cannot show.
import { toHex } from '../cluster/etcd/etcdctl.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import { parseJson } from '../core/text.ts';
import { createFleet } from '../machines/fleet.ts';
import { caHashesOf } from '../node/facts/joined.ts';
import { apiPortOf } from '../node/facts/layout.ts';
import { resolveSpec } from '../spec/resolve.ts';
import { adoptedSchema } from '../spec/schema.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../spec/versions/releases.ts';
import { type ApiView, declined, readApi } from './api.ts';
import type { AccessOptions, ReachedHost } from './hosts.ts';
import type { ControlPlaneHost, Survey, SurveyedMachine } from './surveyed.ts';

const UNKNOWN_ID = '00000000-0000-0000-0000-000000000000';

/** With the host's admin.conf, and over SSH if the API's port is closed. Throws the errors of readApi. */
export async function readApiThrough(ctx: Context, access: AccessOptions, host: ControlPlaneHost): Promise<ApiView> {
  const { facts, ssh } = host;
  const { bindAddress, advertiseAddress } = facts.layout.apiServer ?? {};
  const address = [bindAddress, advertiseAddress, ...facts.addresses].find((one) =>
    facts.addresses.includes(one ?? ''),
  );
  const [ca] = caHashesOf(facts);
  if (address === undefined || ca === undefined)
    throw declined(`${ssh.host} has no IPv4 address, or no CA certificate`);
  const file = adoptedSchema.parse({
    apiVersion: 'quorate/v1alpha1',
    kind: 'Cluster',
    metadata: { name: 'kubernetes' },
    spec: {
      adopted: { id: UNKNOWN_ID, ca, level: 'operate', apiServerPort: apiPortOf(facts.layout) },
      kubernetesVersion: DEFAULT_KUBERNETES_VERSION,
      machines: [{ name: address, role: 'control-plane', address, ssh }],
    },
  });
  const kube = await connectKube(ctx, createFleet(resolveSpec(file), access.drivers));
  return readApi(ctx, async () => kube);
}

/** In protobuf: the name kube-system, empty fields for generateName, namespace and selfLink, then the UID. */
const STORED_UID = String.raw`\x0bkube-system\x12\x00\x1a\x00\x22\x00\x2a\x24\K[0-9a-f-]{36}`;

/** With expired certificates, neither the API nor etcd responds. Throws API_UNREACHABLE. */
export async function readIdFromDisk(
  ctx: Context,
  machines: readonly SurveyedMachine[],
  apiProblem = '',
): Promise<string> {
  for (const { facts, remote } of machines) {
    const directory = facts?.layout.member?.dataDir;
    if (remote === undefined || directory === undefined) continue;
    const argv = ['grep', '-aoP', STORED_UID, '--', `${directory}/member/snap/db`];
    const { stdout } = await remote.exec(ctx, argv, { allowFailure: true, timeoutMs: 120_000, env: { LC_ALL: 'C' } });
    const [id, ...others] = new Set(stdout.split('\n').filter(Boolean));
    if (id !== undefined && others.length === 0) return id;
  }
  throw new QuorateError(
    'API_UNREACHABLE',
    `cannot read the UID of kube-system from the API or etcd's data: ${apiProblem}`,
    {
      hint: 'if certificates have expired, run on a control plane: kubeadm certs renew all; then restart its static pods',
    },
  );
}

/** The endpoint's name may be only in /etc/hosts of the machines. Names that do not resolve are left out. */
export async function resolveNames(
  ctx: Context,
  { remote }: Pick<ControlPlaneHost, 'remote'>,
  names: readonly string[],
): Promise<Survey['resolved']> {
  const resolved: Record<string, readonly string[]> = {};
  for (const name of names) {
    const { stdout } = await remote.exec(ctx, ['getent', 'ahostsv4', name], { allowFailure: true });
    const addresses = new Set(stdout.match(/^[\d.]+/gm));
    if (addresses.size > 0) resolved[name] = [...addresses];
  }
  return resolved;
}

interface GatewayMember {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs?: readonly string[];
  readonly isLearner?: boolean;
}

/** A host whose etcd is a service may have no etcdctl before the adoption. The members' health stays unknown. */
export async function readMembersByHttp(ctx: Context, machines: readonly ReachedHost[]): Promise<Survey['members']> {
  for (const { facts, remote } of machines) {
    const { localUrl, caFile, client } = facts?.layout.member ?? {};
    if (remote === undefined || localUrl === undefined) continue;
    const tls = [
      ...(caFile ? ['--cacert', caFile] : []),
      ...(client ? ['--cert', client.certificate, '--key', client.key] : []),
    ];
    const argv = ['curl', '-fsS', '--noproxy', '*', ...tls, '-d', '{}', `${localUrl}/v3/cluster/member/list`];
    const { stdout } = await remote.exec(ctx, argv, { allowFailure: true, timeoutMs: 15_000 });
    const { members } = (parseJson(stdout) ?? {}) as { members?: readonly GatewayMember[] };
    if (members === undefined) continue;
    return members.map(({ ID, name = '', peerURLs = [], isLearner = false }) => ({
      id: toHex(ID),
      name,
      peerURLs,
      clientURLs: [],
      isLearner,
    }));
  }
  return undefined;
}
