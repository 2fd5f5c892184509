// Reads the kubeconfig of a control plane.

import { readFileSync } from 'node:fs';
import type tls from 'node:tls';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { clientContext } from '../../core/network/tls.ts';
import { fromBase64 } from '../../core/text.ts';
import { type ExecCredential, runPlugin } from './kubeconfig/exec-plugin.ts';
import { chooseContext, type ExecPlugin, parseKubeconfig, type UserContext } from './kubeconfig/parse.ts';
import type { ApiTarget, CredentialPlugin } from './transport.ts';

/** The current context. Throws KUBE_FAILED. */
export function targetOf(kubeconfig: string): ApiTarget {
  try {
    const context = chooseContext([{ ...parseKubeconfig(kubeconfig), path: 'the file' }], undefined);
    const { cluster, user } = context;
    return {
      server: (cluster.server ?? '').replace(/\/$/, ''),
      serverName: cluster['tls-server-name'],
      proxy: cluster['proxy-url'],
      ca: dataOrFile(cluster['certificate-authority-data'], cluster['certificate-authority']),
      isInsecure: cluster['insecure-skip-tls-verify'] === 'true',
      cert: dataOrFile(user['client-certificate-data'], user['client-certificate']),
      key: dataOrFile(user['client-key-data'], user['client-key']),
      token: user.token ?? dataOrFile(undefined, user.tokenFile)?.trim() ?? user['auth-provider']?.config?.['id-token'],
      username: user.username,
      password: user.password,
      impersonate: user.as,
      plugin: user.exec && pluginOf(context, user.exec),
    };
  } catch (error) {
    throw new QuorateError('KUBE_FAILED', `cannot use the kubeconfig on the control plane: ${messageOf(error)}`);
  }
}

function pluginOf(context: UserContext, exec: ExecPlugin): CredentialPlugin {
  // Requests share the credential, so the end of one request must not end the plugin.
  const unending = { signal: new AbortController().signal };
  let credential: ExecCredential | undefined;
  return {
    // Other programs need a boolean where the parser has kept text.
    exec: { ...exec, provideClusterInfo: exec.provideClusterInfo === 'true' },
    apply: async (options) => {
      if (credential === undefined || Date.parse(credential.expirationTimestamp ?? '') <= Date.now())
        credential = await runPlugin(unending, context, exec, context.cluster['certificate-authority-data'], {
          env: {},
        });
      const { token, clientCertificateData: cert, clientKeyData: key } = credential;
      if (cert) Object.assign(options, { cert, key });
      if (token) options.headers = { ...options.headers, authorization: `Bearer ${token}` };
    },
    forget: () => {
      credential = undefined;
    },
  };
}

function dataOrFile(data: string | undefined, file: string | undefined): string | undefined {
  if (data) return fromBase64(data);
  return file ? readFileSync(file, 'utf8') : undefined;
}

/** The reverse of targetOf, for programs such as Helm. */
export function kubeconfigOf(target: ApiTarget): string {
  const { server, token, username, password } = target;
  const base64 = (text?: string) => text && Buffer.from(text).toString('base64');
  const cluster = {
    server,
    'tls-server-name': target.serverName,
    'proxy-url': target.proxy,
    'certificate-authority-data': base64(target.ca),
    'insecure-skip-tls-verify': target.isInsecure,
  };
  const pair = { 'client-certificate-data': base64(target.cert), 'client-key-data': base64(target.key) };
  const user = { ...pair, token, username, password, as: target.impersonate, exec: target.plugin?.exec };
  const name = 'quorate';
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster }],
    users: [{ name, user }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  });
}

/** A kubeconfig's TLS context, for probes. Parsing certificates costs more than a handshake. Throws KUBE_FAILED. */
export function apiIdentity(kubeconfig: string): tls.SecureContext {
  return clientContext(targetOf(kubeconfig));
}
