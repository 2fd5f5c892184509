import { parse } from 'yaml';
import { openFleet } from '../../change/open/open-fleet.ts';
import { withChain } from '../../cluster/certificates/client-trust.ts';
import { caOf, readOperatorKubeconfig } from '../../cluster/kube/operator-kubeconfig.ts';
import type { ApiTarget } from '../../cluster/kube/transport.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { writeYaml } from '../../core/formats/yaml.ts';
import { contextName } from '../../pki/kubeconfig.ts';
import { type ClusterSpec, publicUrl } from '../../spec/types.ts';

/** kubeadm's kubeconfig for administrators, which RBAC applies to, unlike super-admin.conf. */
const ADMIN_KUBECONFIG = '/etc/kubernetes/admin.conf';

export interface Kubeconfig {
  readonly apiVersion: 'v1';
  readonly kind: 'Config';
  readonly clusters: readonly { readonly name: string; readonly cluster: Readonly<Record<string, unknown>> }[];
  readonly users: readonly { readonly name: string; readonly user: Readonly<Record<string, unknown>> }[];
  readonly contexts: readonly { readonly name: string; readonly context: Readonly<Record<string, unknown>> }[];
  readonly 'current-context': string;
}

/** The kubeconfig for administrators, with names that no other cluster uses. `server`: overrides the public URL. */
export function kubeconfigText(ctx: Context, spec: ClusterSpec, server = publicUrl(spec.endpoint)): Promise<string> {
  return kubeconfigTo(ctx, spec, async () => ({ server }));
}

/** `choose` gets the cluster's CA. */
export async function kubeconfigTo(
  ctx: Context,
  spec: ClusterSpec,
  choose: (ca: string) => Promise<Pick<ApiTarget, 'server' | 'serverName'>>,
): Promise<string> {
  const fleet = openFleet(ctx, spec);
  const text = await readOperatorKubeconfig(ctx, fleet, ADMIN_KUBECONFIG);
  const { clusters, users } = parseOrEmpty(text);
  const [cluster, user] = [clusters?.[0]?.cluster, users?.[0]?.user];
  if (cluster === undefined || user === undefined) {
    throw new QuorateError('KUBE_FAILED', `${ADMIN_KUBECONFIG} on the control planes is not a kubeconfig`, {
      hint: 'regenerate it with: quorate certs renew',
    });
  }
  const name = contextName(spec.name);
  const ca = await withChain(ctx, spec, () => fleet, caOf(text));
  const trust = ca === caOf(text) ? {} : { 'certificate-authority-data': Buffer.from(ca).toString('base64') };
  const { server, serverName } = await choose(caOf(text));
  const reached = {
    ...cluster,
    ...trust,
    server,
    ...(serverName === undefined ? {} : { 'tls-server-name': serverName }),
  };
  return writeKubeconfig({ name, cluster: reached }, { name, user });
}

/** One cluster, and one context with the name of its user. */
export function writeKubeconfig(
  cluster: Kubeconfig['clusters'][number],
  user: Kubeconfig['users'][number],
  settings: { readonly namespace?: string } = {},
): string {
  const { name } = user;
  const config: Kubeconfig = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [cluster],
    users: [user],
    contexts: [{ name, context: { cluster: cluster.name, user: name, ...settings } }],
    'current-context': name,
  };
  return writeYaml(config);
}

function parseOrEmpty(text: string): Partial<Kubeconfig> {
  try {
    return (parse(text) as Partial<Kubeconfig> | null) ?? {};
  } catch {
    return {};
  }
}
