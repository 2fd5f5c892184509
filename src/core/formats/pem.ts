// Reads certificates from users' files, in any export format.
import { X509Certificate } from 'node:crypto';
import { messageOf } from '../errors.ts';
import { decodeText } from '../files/user-file.ts';

/** All certificates as PEM. Throws an Error that names the file. */
export function readCertificates(bytes: Buffer, path: string): string {
  // Exports have names in any encoding between the blocks, and Windows also exports the binary form.
  const text = bytes.toString('latin1').replace(/\r\n?/g, '\n');
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [bytes];
  try {
    return blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch (cause) {
    throw new Error(`${path} has no certificate${encodingProblem(bytes, path)}`, { cause });
  }
}

/** For the end of a message about a file without PEM blocks; empty if it is UTF-8. */
export function encodingProblem(bytes: Buffer, path: string): string {
  try {
    decodeText(bytes, path);
    return '';
  } catch (error) {
    return `: ${messageOf(error)}`;
  }
}
