import type { FileContent } from '../core/files/file.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import type { KeyPair } from './certificate.ts';
import { KUBELET_CLIENT_LINK, KUBELET_CONF_PATH } from './names.ts';

/** A kubeconfig with one cluster, one user and one context. */
export interface KubeconfigParams {
  readonly cluster: string;
  readonly user: string;
  /** URL of the API server or endpoint. */
  readonly server: string;
  /** PEM of the cluster's CA. */
  readonly caBundle: string;
  /** An embedded certificate, a PEM file on the machine, or a token. */
  readonly credentials: { readonly pair: KeyPair } | { readonly pemFile: string } | { readonly token: string };
}

/** Keys are in kubectl's order. Embedded data stays on one line. */
export function renderKubeconfig(params: KubeconfigParams): string {
  const { cluster, user, server } = params;
  // As kubeadm names it.
  const context = `${user}@${cluster}`;
  return writeYaml({
    apiVersion: 'v1',
    clusters: [{ cluster: { 'certificate-authority-data': base64(params.caBundle), server }, name: cluster }],
    contexts: [{ context: { cluster, user }, name: context }],
    'current-context': context,
    kind: 'Config',
    users: [{ name: user, user: userData(params.credentials) }],
  });
}

function userData(credentials: KubeconfigParams['credentials']): Record<string, string> {
  if ('token' in credentials) return { token: credentials.token };
  if ('pemFile' in credentials) {
    return { 'client-certificate': credentials.pemFile, 'client-key': credentials.pemFile };
  }
  return certificateUser(credentials.pair);
}

/** A user who signs in with a certificate. */
export function certificateUser({ certificate, privateKey }: KeyPair): Record<string, string> {
  return { 'client-certificate-data': base64(certificate), 'client-key-data': base64(privateKey) };
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

/** The cluster's name in a user's kubeconfig; kind names its clusters the same way. */
export function contextName(clusterName: string): string {
  return `quorate-${clusterName}`;
}

/**
 * The kubelet's kubeconfig as kubeadm leaves it (phase kubelet-finalize). It names the certificate that the kubelet
 * rotates: an embedded one would still be used after it has expired (kubeadm issue 1753).
 */
export function kubeletConf(params: {
  readonly clusterName: string;
  readonly nodeName: string;
  readonly server: string;
  readonly caBundle: string;
}): FileContent {
  const content = renderKubeconfig({
    cluster: params.clusterName,
    user: `system:node:${params.nodeName}`,
    server: params.server,
    caBundle: params.caBundle,
    credentials: { pemFile: KUBELET_CLIENT_LINK.path },
  });
  return { path: KUBELET_CONF_PATH, content, mode: 0o600 };
}
