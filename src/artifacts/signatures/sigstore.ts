// Keyless signatures, verified without a server. Load this with `await import`: only downloads need its libraries.
import { createVerify } from 'node:crypto';
import { dsse, X509Certificate } from '@sigstore/core';
import { toTrustMaterial } from '@sigstore/verify';
// The library's Verifier needs a transparency log entry, which Kubernetes does not publish with its binaries.
import { verifyCertificate } from '@sigstore/verify/dist/key/index.js';
import * as z from 'zod';
import { messageOf } from '../../core/errors.ts';
import type { KeylessSigner } from './signers.ts';
import { trustedRoot } from './trusted-root.ts';

/** The signature does not claim to be by the expected signer. */
export class UnexpectedSignerError extends Error {}

export interface KeylessSignature {
  /** In base64. */
  readonly signature: string;
  /** PEM, or DER or PEM in base64. Absent if the signer has a long-lived key. */
  readonly certificate?: string;
}

/** Returns the identity that signed the content. Throws UnexpectedSignerError, or an Error with a short reason. */
export async function verifyContent(
  content: () => Iterable<Buffer> | AsyncIterable<Buffer>,
  { signature, certificate }: KeylessSignature,
  { identities, issuer }: KeylessSigner,
): Promise<string> {
  const leaf = certificate ? parseCertificate(certificate) : undefined;
  const identity = leaf?.subjectAltName ?? 'an unknown key';
  if (leaf === undefined || !identities.includes(identity)) {
    throw new UnexpectedSignerError(`it was signed by ${identity}, expected ${identities.join(' or ')}`);
  }
  const holder = holderOf(leaf);
  const actual = holder.identity?.extensions?.issuer;
  if (actual !== issuer) throw new Error(`its OIDC issuer is ${actual}, expected ${issuer}`);
  const verifier = createVerify('sha256');
  for await (const chunk of content()) verifier.update(chunk);
  if (!verifier.verify(holder.key, Buffer.from(signature, 'base64'))) throw new Error('it does not match the content');
  return identity;
}

function parseCertificate(text: string): X509Certificate {
  const decoded = Buffer.from(text, 'base64');
  const pem = [text, decoded.toString()].find((candidate) => candidate.includes('-----BEGIN'));
  try {
    return X509Certificate.parse(pem ?? decoded);
  } catch (cause) {
    throw new Error('its certificate cannot be read', { cause });
  }
}

function holderOf(leaf: X509Certificate) {
  try {
    // Certificates expire after minutes, so the chain is checked for the time of issue.
    const { scts, signer } = verifyCertificate(leaf, [leaf.notBefore], toTrustMaterial(trustedRoot()));
    if (scts.length === 0) throw new Error('it is not in a certificate transparency log');
    return signer;
  } catch (cause) {
    throw new Error(`its certificate is not from Sigstore (${messageOf(cause)})`, { cause });
  }
}

const claimSchema = z.object({ critical: z.object({ image: z.object({ 'docker-manifest-digest': z.string() }) }) });

/** cosign signs a small document that names the digest of an image. Returns and throws like verifyContent. */
export async function verifyImageClaim(
  digest: string,
  claim: Buffer,
  signature: KeylessSignature,
  signer: KeylessSigner,
): Promise<string> {
  const identity = await verifyContent(() => [claim], signature, signer);
  const claimed = parse(claimSchema, claim, 'claim about an image').critical.image['docker-manifest-digest'];
  if (claimed !== digest) throw new Error(`it does not match ${digest}`);
  return identity;
}

const attestationSchema = z.object({
  verificationMaterial: z.object({ certificate: z.object({ rawBytes: z.string() }).optional() }),
  dsseEnvelope: z.object({
    payload: z.string(),
    payloadType: z.literal('application/vnd.in-toto+json'),
    signatures: z.tuple([z.object({ sig: z.string() })]),
  }),
});
const statementSchema = z.object({ subject: z.array(z.object({ digest: z.record(z.string(), z.string()) })) });

/** A Sigstore bundle (v0.3) with a statement about digests. Returns and throws like verifyContent. */
export async function verifyAttestation(digest: string, attestation: Buffer, signer: KeylessSigner): Promise<string> {
  const { verificationMaterial, dsseEnvelope } = parse(attestationSchema, attestation, 'Sigstore attestation');
  const statement = Buffer.from(dsseEnvelope.payload, 'base64');
  const identity = await verifyContent(
    () => [dsse.preAuthEncoding(dsseEnvelope.payloadType, statement)],
    { signature: dsseEnvelope.signatures[0].sig, certificate: verificationMaterial.certificate?.rawBytes },
    signer,
  );
  const { subject } = parse(statementSchema, statement, 'in-toto statement');
  if (subject.some((entry) => `sha256:${entry.digest.sha256}` === digest)) return identity;
  throw new Error(`it does not match ${digest}`);
}

function parse<T>(schema: z.ZodType<T>, json: Buffer, what: string): T {
  try {
    return schema.parse(JSON.parse(json.toString()));
  } catch (cause) {
    throw new Error(`it is not a valid ${what}`, { cause });
  }
}
