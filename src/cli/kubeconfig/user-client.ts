// A client for a context of the user's own kubeconfig.

import { resolve } from 'node:path';
import tls from 'node:tls';
import { createKubeClient, type KubeClient } from '../../cluster/kube/client.ts';
import { type ExecCredential, type PluginHost, runPlugin } from '../../cluster/kube/kubeconfig/exec-plugin.ts';
import { invalidKubeconfig, type UserContext } from '../../cluster/kube/kubeconfig/parse.ts';
import type { ApiTarget, Credentials } from '../../cluster/kube/transport.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { readUserText } from '../../core/files/user-file.ts';
import { proxyFor, proxyPasswords } from '../../core/network/proxy.ts';
import { trustedCas } from '../../core/network/tls.ts';
import { fromBase64 } from '../../core/text.ts';
import { certificatesIn } from '../../pki/inspect.ts';

export interface UserClient {
  /** Runs the credential plugin again once its credentials have expired. Throws API_AUTH_FAILED. */
  connect(): Promise<KubeClient>;
  /** PEM, from the kubeconfig. */
  readonly ca?: string;
  readonly certificate?: string;
}

const base64 = (text: string | undefined): string | undefined => text && Buffer.from(text).toString('base64');

/** Sends no request. Throws KUBECONFIG_INVALID, API_AUTH_FAILED. */
export async function userClient(ctx: Context, context: UserContext, host: PluginHost): Promise<UserClient> {
  const { cluster, user } = context;
  const ca = await dataOrFile(cluster, cluster['certificate-authority-data'], cluster['certificate-authority']);
  if (ca !== undefined && certificatesIn(ca).length === 0)
    throw invalidKubeconfig(`the certificate-authority of cluster ${cluster.name} is not a PEM certificate`);
  const reached = clusterEntry(ctx, context, ca, host);
  // Like kubectl, which sends no credentials without TLS.
  const isPlain = reached.server.startsWith('http:');
  const stored = isPlain ? {} : await storedCredential(context);
  const plugin = isPlain || stored.token || stored.clientCertificateData || user.username ? undefined : user.exec;
  const open = async (): Promise<{ readonly kube: KubeClient; readonly expiresMs: number }> => {
    const credential = plugin ? await runPlugin(ctx, context, plugin, base64(ca), host) : stored;
    const kube = await createKubeClient(ctx, { ...reached, ...(!isPlain && userEntry(ctx, context, credential)) });
    return { kube, expiresMs: Date.parse(credential.expirationTimestamp ?? '') };
  };
  let current = Promise.resolve(await open());
  return {
    connect: async () => {
      current = current.then((known) => (known.expiresMs <= Date.now() ? open() : known));
      return (await current).kube;
    },
    ca,
    certificate: stored.clientCertificateData,
  };
}

function clusterEntry(ctx: Context, { cluster }: UserContext, ca: string | undefined, { env }: PluginHost): ApiTarget {
  const typed = cluster.server?.includes('://') ? cluster.server : `https://${cluster.server}`;
  const url = /^https?:/.test(typed) && URL.canParse(typed) ? new URL(typed) : undefined;
  if (url === undefined) throw invalidKubeconfig(`the server of cluster ${cluster.name} is not an https:// URL`);
  let proxy: string | undefined;
  try {
    proxy = cluster['proxy-url'] || proxyFor(url, env)?.href;
  } catch (error) {
    throw invalidKubeconfig(messageOf(error), `for a SOCKS proxy, set proxy-url in cluster ${cluster.name}`);
  }
  if (proxy !== undefined && !(/^(https?|socks5h?):\/\//.test(proxy) && URL.canParse(proxy)))
    throw invalidKubeconfig(`the proxy-url of cluster ${cluster.name} is not an http, https or socks5 URL`);
  for (const password of proxyPasswords({ HTTPS_PROXY: proxy })) ctx.redactor.add(password);
  return {
    server: `${url.origin}${url.pathname.replace(/\/$/, '')}`,
    ca: ca ?? trustedCas(env),
    isInsecure: cluster['insecure-skip-tls-verify'] === 'true',
    serverName: cluster['tls-server-name'],
    proxy,
  };
}

function userEntry(ctx: Context, { user }: UserContext, credential: ExecCredential): Credentials {
  const { token, clientCertificateData: cert, clientKeyData: key } = credential;
  for (const secret of [token, user.password]) ctx.redactor.add(secret ?? '');
  try {
    if (cert) tls.createSecureContext({ cert, key: key || 'missing' });
  } catch {
    throw invalidKubeconfig(`the client certificate and key of user ${user.name} are not a matching pair in PEM`);
  }
  const { username, password, as } = user;
  return { token, cert, key, username, password, impersonate: as };
}

async function storedCredential({ user }: UserContext): Promise<ExecCredential> {
  const provider = user['auth-provider'];
  // The ID token is never refreshed here: that could revoke the refresh token in the user's file.
  const idToken = provider?.config?.['id-token'];
  const isImpersonating = user['as-groups']?.length || user['as-uid'];
  const unsupported = isImpersonating
    ? 'as-groups or as-uid'
    : provider && !idToken && `auth-provider ${provider.name}`;
  if (unsupported) {
    const hint = 'use another context, or save the objects with kubectl and pass --from: docs/guides/assess.md';
    throw invalidKubeconfig(`user ${user.name} has ${unsupported}, which quorate does not support`, hint);
  }
  return {
    token: ((await dataOrFile(user, undefined, user.tokenFile)) ?? user.token ?? idToken)?.trim(),
    clientCertificateData: await dataOrFile(user, user['client-certificate-data'], user['client-certificate']),
    clientKeyData: await dataOrFile(user, user['client-key-data'], user['client-key']),
  };
}

async function dataOrFile(
  { name, directory }: UserContext['user' | 'cluster'],
  data: string | undefined,
  file: string | undefined,
): Promise<string | undefined> {
  if (data) return fromBase64(data);
  if (!file) return undefined;
  return readUserText(resolve(directory, file)).catch((error: unknown) => {
    throw invalidKubeconfig(`cannot read a file that the kubeconfig names for ${name}: ${messageOf(error)}`);
  });
}
