import { createPrivateKey } from 'node:crypto';
import { QuorateError } from '../core/errors.ts';
import { type KeyPair, signingKeyOf } from './certificate.ts';
import { fieldsOf, signCertificate } from './encoding.ts';
import { withAlternativeNames } from './extensions.ts';
import { canonicalSan, certificatesIn, isIssuedBy, parseCertificate } from './inspect.ts';

/**
 * Signs a certificate again with more DNS names and addresses. Its key, subject, dates and other extensions stay, so
 * one rename replaces it. Throws PKI_INVALID if the CA did not issue it.
 */
export async function addNames(pem: string, ca: KeyPair, names: readonly string[]): Promise<string> {
  const issuer = certificatesIn(ca.certificate).find((candidate) => isIssuedBy(pem, candidate));
  if (issuer === undefined || !parseCertificate(issuer).checkPrivateKey(createPrivateKey(ca.privateKey)))
    throw new QuorateError('PKI_INVALID', "the API server's certificate was not signed with the key of the cluster CA");
  const [leaf = '', ...chain] = certificatesIn(pem);
  const old = fieldsOf(leaf);
  const extensions = withAlternativeNames(old.extensions, names.map(canonicalSan));
  const signed = signCertificate({ ...old, extensions }, signingKeyOf(ca.privateKey));
  return signed + chain.map((certificate) => `${certificate.trim()}\n`).join('');
}
