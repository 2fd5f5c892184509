// Client certificates that the cluster signs (API group certificates.k8s.io). Only public keys are sent.

import type { Context } from '../../../core/context.ts';
import { hasCode, QuorateError } from '../../../core/errors.ts';
import { waitFor } from '../../../core/time/wait.ts';
import { certificateRequest, type KeyPair, type LeafRequest, newPrivateKey } from '../../../pki/certificate.ts';
import type { V1CertificateSigningRequest } from '../api-types.ts';
import type { KubeClient } from '../client.ts';

const SIGNER = 'kubernetes.io/kube-apiserver-client';
/** The API rejects a shorter TTL (pkg/apis/certificates/validation). */
export const MIN_TTL_MS = 10 * 60_000;
/** From this TTL on, the signer subtracts the backdate from the expiry (authority/policies.go: Short, Backdate). */
const LONG_TTL_MS = 8 * 3_600_000;
const BACKDATE_MS = 5 * 60_000;
const DEADLINE_MS = 60_000;

/**
 * Creates a key and has it signed. `name` names the CSR, which is deleted afterwards. The cluster's
 * --cluster-signing-duration caps the TTL. Throws KUBE_FAILED, API_UNREACHABLE, WAIT_TIMED_OUT.
 */
export async function newClientCertificate(
  ctx: Context,
  kube: KubeClient,
  name: string,
  identity: Pick<LeafRequest, 'commonName' | 'organizations'> & { readonly ttlMs: number },
): Promise<KeyPair> {
  const privateKey = await newPrivateKey();
  ctx.redactor.add(Buffer.from(privateKey).toString('base64'));
  const ttlMs = identity.ttlMs < LONG_TTL_MS ? identity.ttlMs : identity.ttlMs + BACKDATE_MS;
  const body: V1CertificateSigningRequest = {
    metadata: { name },
    spec: {
      request: Buffer.from(await certificateRequest(privateKey, identity)).toString('base64'),
      signerName: SIGNER,
      usages: ['digital signature', 'client auth'],
      expirationSeconds: Math.ceil(ttlMs / 1000),
    },
  };
  const made = await kube.create(`request the certificate ${name}`, 'CertificateSigningRequest', body);
  try {
    await approve(kube, name, made);
    return { certificate: await signed(ctx, kube, name), privateKey };
  } finally {
    // Kubernetes itself deletes it after an hour.
    await kube.delete(`delete ${name}`, 'CertificateSigningRequest', { name }).catch(() => {});
  }
}

async function approve(kube: KubeClient, name: string, request: V1CertificateSigningRequest): Promise<void> {
  const condition = {
    type: 'Approved',
    status: 'True',
    reason: 'QuorateAccess',
    message: 'an administrator ran quorate kubeconfig --for',
    lastUpdateTime: new Date().toISOString(),
  };
  const body = { ...request, status: { ...request.status, conditions: [condition] } };
  await kube.replace(
    `approve the certificate ${name}`,
    'CertificateSigningRequest',
    { name, subresource: 'approval' },
    body,
  );
}

async function signed(ctx: Context, kube: KubeClient, name: string): Promise<string> {
  let certificate = '';
  const wait = {
    condition: 'the controller manager signs the certificate',
    deadlineMs: DEADLINE_MS,
    isFinal: (error: unknown) => hasCode(error, 'KUBE_FAILED'),
  };
  await waitFor(ctx, wait, async () => {
    const { status } = await kube.get('CertificateSigningRequest', { name });
    const refusal = status?.conditions?.find(({ type }) => type === 'Failed' || type === 'Denied');
    if (refusal !== undefined) {
      throw new QuorateError('KUBE_FAILED', `the cluster did not sign the certificate: ${refusal.message}`);
    }
    certificate = Buffer.from(status?.certificate ?? '', 'base64').toString();
    return certificate === '' ? 'the request is approved, but not signed yet' : true;
  });
  return certificate;
}
