// Keyless signatures, verified without a server if the built-in root knows their CA and log.
// Load this with `await import`: only downloads need its libraries.
import { createVerify } from 'node:crypto';
import { dsse, X509Certificate } from '@sigstore/core';
import type { TrustedRoot } from '@sigstore/protobuf-specs';
import { toTrustMaterial } from '@sigstore/verify';
// The library's Verifier needs a transparency log entry, which Kubernetes does not publish with its binaries.
import { verifyCertificate } from '@sigstore/verify/dist/key/index.js';
import * as z from 'zod';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import type { ReleaseNetwork } from '../download/http.ts';
import type { KeylessSigner } from './signers.ts';
import { TUF_REPOSITORY, trustedRoot } from './trusted-root.ts';

/** The signature does not claim to be by the expected signer. */
export class UnexpectedSignerError extends Error {}

export interface KeylessSignature {
  /** In base64. */
  readonly signature: string;
  /** PEM, or DER or PEM in base64. Absent if the signer has a long-lived key. */
  readonly certificate?: string;
}

/** Gets the current trust root. */
type RootUpdater = () => Promise<TrustedRoot>;

export function rootUpdater(ctx: Context, network: ReleaseNetwork): RootUpdater {
  return async () => (await import('./update-root.ts')).currentTrustedRoot(ctx, network);
}

/** Returns the identity that signed the content. Throws UnexpectedSignerError, or an Error with a short reason. */
export async function verifyContent(
  content: () => Iterable<Buffer> | AsyncIterable<Buffer>,
  { signature, certificate }: KeylessSignature,
  { identities, issuer }: KeylessSigner,
  update?: RootUpdater,
): Promise<string> {
  const leaf = certificate ? parseCertificate(certificate) : undefined;
  const identity = leaf?.subjectAltName ?? 'an unknown key';
  if (leaf === undefined || !identities.includes(identity)) {
    throw new UnexpectedSignerError(`it was signed by ${identity}, expected ${identities.join(' or ')}`);
  }
  const holder = await holderOf(leaf, update);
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

type Holder = ReturnType<typeof verifyCertificate>['signer'];

/** Sigstore adds CAs and logs over time. */
async function holderOf(leaf: X509Certificate, update?: RootUpdater): Promise<Holder> {
  try {
    return holderUnder(trustedRoot(), leaf);
  } catch (error) {
    if (update === undefined) throw error;
    const root = await update().catch((cause: unknown) => {
      const why = `its trust root cannot be updated from ${new URL(TUF_REPOSITORY).host}: ${messageOf(cause)}`;
      throw new Error(`${messageOf(error)} as far as this quorate knows, and ${why}`, { cause });
    });
    return holderUnder(root, leaf);
  }
}

function holderUnder(root: TrustedRoot, leaf: X509Certificate): Holder {
  try {
    // Certificates expire after minutes, so the chain is checked for the time of issue.
    const { scts, signer } = verifyCertificate(leaf, [leaf.notBefore], toTrustMaterial(root));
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
  update?: RootUpdater,
): Promise<string> {
  const identity = await verifyContent(() => [claim], signature, signer, update);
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
export async function verifyAttestation(
  digest: string,
  attestation: Buffer,
  signer: KeylessSigner,
  update?: RootUpdater,
): Promise<string> {
  const { verificationMaterial, dsseEnvelope } = parse(attestationSchema, attestation, 'Sigstore attestation');
  const statement = Buffer.from(dsseEnvelope.payload, 'base64');
  const identity = await verifyContent(
    () => [dsse.preAuthEncoding(dsseEnvelope.payloadType, statement)],
    { signature: dsseEnvelope.signatures[0].sig, certificate: verificationMaterial.certificate?.rawBytes },
    signer,
    update,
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
