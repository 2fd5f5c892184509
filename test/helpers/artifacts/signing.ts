// Sigstore signatures by generated keys. Not for unit tests that share modules: its library changes the global Reflect.
import { generateKeyPairSync, sign, X509Certificate } from 'node:crypto';
import { initializeCA, initializeCTLog } from '@sigstore/mock/dist/fulcio/index.js';
import { TrustedRoot } from '@sigstore/protobuf-specs';
import { vi } from 'vitest';

const newKeys = () => generateKeyPairSync('ec', { namedCurve: 'P-256' });
const bytesOf = (view: ArrayBufferView) => Buffer.from(view.buffer, view.byteOffset, view.byteLength);

/** Its certificates expired long ago, as those of real releases have. */
export async function newCa({ hasLog = true } = {}) {
  const clock = new Date('2024-01-01T00:00:00Z');
  const log = await initializeCTLog(newKeys(), clock);
  // The root certificate takes its dates from the system's clock.
  vi.setSystemTime(clock);
  const ca = await initializeCA(newKeys(), hasLog ? log : undefined, clock).finally(() => vi.useRealTimers());
  const raw = (view: ArrayBufferView) => ({ rawBytes: bytesOf(view).toString('base64') });
  const root = TrustedRoot.fromJSON({
    certificateAuthorities: [{ certChain: { certificates: [raw(ca.rootCertificate)] } }],
    ctlogs: [{ logId: { keyId: raw(log.logID).rawBytes }, publicKey: raw(log.publicKey) }],
  });
  const signer = async (identity: string, issuer: string): Promise<TestSigner> => {
    const { publicKey, privateKey } = newKeys();
    const der = await ca.issueCertificate({
      publicKey: new Uint8Array(publicKey.export({ format: 'der', type: 'spki' })),
      subjectAltName: identity,
      extensions: [{ oid: '1.3.6.1.4.1.57264.1.8', value: issuer }],
    });
    return {
      certificate: new X509Certificate(bytesOf(der)),
      sign: (content) => sign('sha256', Buffer.from(content), privateKey).toString('base64'),
    };
  };
  return { root, signer };
}

export interface TestSigner {
  readonly certificate: X509Certificate;
  sign(content: string | Uint8Array): string;
}

export function attestationOf(digests: string | readonly string[], signer: TestSigner): string {
  const payloadType = 'application/vnd.in-toto+json';
  const subject = ['0'.repeat(64), digests]
    .flat()
    .map((digest) => ({ digest: { sha256: digest.replace('sha256:', '') } }));
  const statement = JSON.stringify({ subject });
  const sig = signer.sign(`DSSEv1 ${payloadType.length} ${payloadType} ${statement.length} ${statement}`);
  return JSON.stringify({
    verificationMaterial: { certificate: { rawBytes: signer.certificate.raw.toString('base64') } },
    dsseEnvelope: { payload: btoa(statement), payloadType, signatures: [{ sig }] },
  });
}
