// Whom quorate's TLS clients trust: the same CAs as kubectl and other Go programs.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import tls from 'node:tls';
import { readUserFileSync } from '../files/user-file.ts';

/** Of Debian, Red Hat, SUSE, and Alpine and macOS. A company adds its CA here. */
const SYSTEM_BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/** Go ends a chain at any certificate of the bundle, and skips damaged ones. By default, OpenSSL does neither. */
export function trusting(bundle: string | undefined): tls.SecureContextOptions {
  const ca = bundle?.match(/-----BEGIN ([A-Z0-9 ]*CERTIFICATE)-----[^-]+-----END \1-----/g) ?? bundle;
  return { ca, allowPartialTrustChain: true };
}

/** All in PEM. */
export function clientContext({ ca, cert, key }: Partial<Record<'ca' | 'cert' | 'key', string>>): tls.SecureContext {
  return tls.createSecureContext({ ...trusting(ca), cert, key });
}

/** The CAs of Node, the system and the user: Node's list alone would reject what curl and go accept. */
export function trustedCas(env: NodeJS.ProcessEnv): string {
  const read = (path: string): string[] =>
    ifReadable(() => [
      readUserFileSync(path)
        .toString()
        .replace(/^\uFEFF/, ''),
    ]);
  const [system = ''] = (env.SSL_CERT_FILE ? [env.SSL_CERT_FILE] : SYSTEM_BUNDLES).flatMap(read);
  const inDirectories = (env.SSL_CERT_DIR?.split(':') ?? []).flatMap((directory) =>
    ifReadable(() => readdirSync(directory)).flatMap((name) => read(join(directory, name))),
  );
  return [...tls.rootCertificates, system, ...inDirectories, ...read(env.NODE_EXTRA_CA_CERTS ?? '')].join('\n');
}

function ifReadable(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return [];
  }
}
