// The options of `quorate kubeconfig --for`, and the kubeconfig that they make.
import { Option } from 'commander';
import { type Access, type AccessRequest, GROUP_PREFIX, isSystemName } from '../../cluster/kube/access/access.ts';
import { MIN_TTL_MS } from '../../cluster/kube/access/client-certificate.ts';
import { QuorateError } from '../../core/errors.ts';
import type { KeyPair } from '../../pki/certificate.ts';
import { certificateUser, contextName } from '../../pki/kubeconfig.ts';
import { type ClusterSpec, publicUrl } from '../../spec/types.ts';
import { parseDuration } from '../options/duration.ts';
import { writeKubeconfig } from './of-cluster.ts';

const DEFAULT_ROLE = 'view';
const DEFAULT_TTL = '8h';
/** ub-common-name and ub-organization-name in RFC 5280. */
const MAX_NAME_LENGTH = 64;

export interface UserAccessFlags {
  readonly for?: string;
  readonly role?: string;
  readonly namespace?: readonly string[];
  readonly group?: readonly string[];
  readonly expires?: number;
}

export const USER_ACCESS_OPTIONS: readonly Option[] = [
  new Option('--for <name>', 'for this person, with a key and a certificate of their own'),
  new Option('--role <role>', 'view, edit, admin, cluster-admin or another ClusterRole (default: view)'),
  new Option('-n, --namespace <namespaces...>', 'grant the role only in these namespaces (default: cluster-wide)'),
  new Option('--group <groups...>', "the person's groups; without --role, permissions come from these groups only"),
  new Option('--expires <duration>', `how long it is valid: 30m, 8h, 7d (default: ${DEFAULT_TTL})`).argParser(
    parseDuration,
  ),
];

/** What was asked for; undefined without --for. Throws USAGE. */
export function accessRequest(flags: UserAccessFlags): AccessRequest | undefined {
  const { for: user, role, namespace = [], group = [], expires = parseDuration(DEFAULT_TTL) } = flags;
  if (user === undefined) {
    const others = (['role', 'namespace', 'group', 'expires'] as const).filter((name) => flags[name] !== undefined);
    if (others.length === 0) return undefined;
    const hint = 'name the person: quorate kubeconfig --for alice --role view';
    throw new QuorateError('USAGE', `--${others[0]} needs --for`, { hint });
  }
  for (const name of [user, ...group]) requireName(name);
  if (expires < MIN_TTL_MS) {
    throw new QuorateError('USAGE', 'Kubernetes does not sign certificates valid for less than 10 minutes', {
      hint: 'pass --expires 10m, and revoke the access sooner with: quorate kubeconfig revoke',
    });
  }
  const wanted = role ?? (group.length === 0 ? DEFAULT_ROLE : undefined);
  const groups = [...new Set(group)];
  const namespaces = [...new Set(namespace)];
  return { user, groups, ...(wanted === undefined ? {} : { role: wanted }), namespaces, ttlMs: expires };
}

/** Certificates with these names would get the permissions of Kubernetes components, which cannot be revoked. */
function requireName(name: string): void {
  const isReserved = isSystemName(name) || name.startsWith('kubeadm:') || name.startsWith(GROUP_PREFIX);
  if (isReserved) {
    throw new QuorateError('USAGE', `"${name}" is reserved for Kubernetes components`, {
      hint: 'for an administrator, pass --role cluster-admin',
    });
  }
  if (name.trim() === '' || name.length > MAX_NAME_LENGTH || /\p{Cc}/u.test(name)) {
    throw new QuorateError('USAGE', `"${name}" cannot be a name in a certificate`, {
      hint: `it needs 1 to ${MAX_NAME_LENGTH} characters, without line breaks`,
    });
  }
}

/** The context is named alice@quorate-demo, to coexist with the administrator's context. */
export function userKubeconfig(spec: ClusterSpec, ca: string, access: Access, pair: KeyPair): string {
  const cluster = {
    'certificate-authority-data': Buffer.from(ca).toString('base64'),
    server: publicUrl(spec.endpoint),
  };
  const name = contextName(spec.name);
  const [namespace] = access.namespaces;
  return writeKubeconfig(
    { name, cluster },
    { name: `${access.user}@${name}`, user: certificateUser(pair) },
    namespace === undefined ? {} : { namespace },
  );
}
