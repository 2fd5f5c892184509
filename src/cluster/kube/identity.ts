import tls from 'node:tls';
import { parse } from 'yaml';
import { QuorateError } from '../../core/errors.ts';

/**
 * Builds a kubeconfig's TLS context once: parsing certificates per connection would cost more than the handshakes.
 * Throws KUBE_FAILED if the kubeconfig has no cluster or no user.
 */
export function apiIdentity(kubeconfig: string): tls.SecureContext {
  const { clusters, users } = parse(kubeconfig) as {
    clusters: { cluster: { 'certificate-authority-data': string } }[];
    users: { user: { 'client-certificate-data': string; 'client-key-data': string } }[];
  };
  const [cluster, user] = [clusters[0]?.cluster, users[0]?.user];
  if (cluster === undefined || user === undefined)
    throw new QuorateError('KUBE_FAILED', "the operator's kubeconfig names no cluster or no user");
  const decoded = (text: string) => Buffer.from(text, 'base64');
  return tls.createSecureContext({
    ca: decoded(cluster['certificate-authority-data']),
    cert: decoded(user['client-certificate-data']),
    key: decoded(user['client-key-data']),
  });
}
