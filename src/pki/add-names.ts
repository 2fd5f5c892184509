import { createPrivateKey } from 'node:crypto';
import { isIP } from 'node:net';
import { QuorateError } from '../core/errors.ts';
import { importSigningKey, type KeyPair, sign } from './certificate.ts';
import { canonicalSan, certificatesIn, isIssuedBy, parseCertificate } from './inspect.ts';

/**
 * Signs a certificate again with more DNS names and addresses. Its key, subject, dates and other extensions stay, so
 * one rename replaces it. Throws PKI_INVALID if the CA did not issue it.
 */
export async function addNames(pem: string, ca: KeyPair, names: readonly string[]): Promise<string> {
  const issuer = certificatesIn(ca.certificate).find((candidate) => isIssuedBy(pem, candidate));
  if (issuer === undefined || !parseCertificate(issuer).checkPrivateKey(createPrivateKey(ca.privateKey)))
    throw new QuorateError('PKI_INVALID', "the API server's certificate was not signed with the key of the cluster CA");
  const x509 = await import('./x509.ts');
  const [leaf = '', ...chain] = certificatesIn(pem);
  const old = new x509.X509Certificate(leaf);
  const known = old.getExtension(x509.SubjectAlternativeNameExtension);
  const added = names.map((name) => ({
    type: isIP(name) ? ('ip' as const) : ('dns' as const),
    value: canonicalSan(name),
  }));
  const signed = await sign(x509, {
    subject: old.subjectName,
    issuer: old.issuerName,
    notBefore: old.notBefore,
    notAfter: old.notAfter,
    publicKey: old.publicKey,
    signingKey: await importSigningKey(ca.privateKey),
    extensions: [
      ...old.extensions.filter(({ type }) => type !== known?.type),
      new x509.SubjectAlternativeNameExtension([...(known?.names.toJSON() ?? []), ...added], known?.critical),
    ],
  });
  return signed + chain.map((certificate) => `${certificate.trim()}\n`).join('');
}
