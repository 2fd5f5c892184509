// Reads the kubeconfig of a control plane. The library's KubeConfig class would load all generated clients.

import { readFileSync } from 'node:fs';
import type tls from 'node:tls';
import { newClusters, newContexts, newUsers, type User } from '@kubernetes/client-node/dist/config_types.js';
import { ExecAuth } from '@kubernetes/client-node/dist/exec_auth.js';
import { parse } from 'yaml';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { clientContext } from '../../core/network/tls.ts';
import { fromBase64 } from '../../core/text.ts';
import type { ApiTarget, CredentialPlugin } from './transport.ts';

/** The current context. Throws KUBE_FAILED. */
export function targetOf(kubeconfig: string): ApiTarget {
  try {
    // A pretty error would quote the line, which may hold the key.
    const file = parse(kubeconfig, { prettyErrors: false, merge: true, logLevel: 'error' }) ?? {};
    const context = newContexts(file.contexts).find(({ name }) => name === file['current-context']);
    const cluster = newClusters(file.clusters).find(({ name }) => name === context?.cluster);
    const user = newUsers(file.users).find(({ name }) => name === context?.user);
    if (!cluster || !user) throw new Error(`it names no current ${cluster ? 'user' : 'cluster'}`);
    return {
      server: cluster.server,
      serverName: cluster.tlsServerName,
      proxy: cluster.proxyUrl,
      ca: pem(cluster.caData, cluster.caFile),
      isInsecure: cluster.skipTLSVerify,
      cert: pem(user.certData, user.certFile),
      key: pem(user.keyData, user.keyFile),
      token: user.token ?? user.authProvider?.config?.['id-token'],
      username: user.username,
      password: user.password,
      impersonate: user.impersonateUser,
      plugin: user.exec ? pluginOf(user) : undefined,
    };
  } catch (error) {
    throw new QuorateError('KUBE_FAILED', `cannot use the kubeconfig on the control plane: ${messageOf(error)}`);
  }
}

function pluginOf(user: User): CredentialPlugin {
  let cache = new ExecAuth();
  return {
    exec: user.exec,
    apply: (options) => cache.applyAuthentication(user, options),
    forget: () => {
      cache = new ExecAuth();
    },
  };
}

function pem(data: string | undefined, file: string | undefined): string | undefined {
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
