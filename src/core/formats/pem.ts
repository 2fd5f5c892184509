// Reads certificates from users' files, in any export format.
import { X509Certificate } from 'node:crypto';
import { decodeText } from '../files/user-text.ts';

/** All certificates as PEM. Throws the error of the first that cannot be read. */
export function readCertificates(bytes: Uint8Array): string {
  const text = decodeText(bytes).text.replace(/\r\n?/g, '\n');
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [bytes];
  // Windows exports the binary form too.
  return blocks.map((block) => new X509Certificate(block).toString()).join('');
}
