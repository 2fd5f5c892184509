import { createCa, importSigningKey, type KeyPair, sign } from '../../../src/pki/certificate.ts';
import * as x509 from '../../../src/pki/x509.ts';

/** A CA below `root`, or below a root that nobody has. */
export async function intermediateCa(name: string, root?: KeyPair): Promise<KeyPair> {
  const [own, parent] = await Promise.all([createCa(name, Date.now()), root ?? createCa('company', Date.now())]);
  const {
    subjectName: subject,
    notBefore,
    notAfter,
    publicKey,
    extensions,
  } = new x509.X509Certificate(own.certificate);
  const issuer = new x509.X509Certificate(parent.certificate).subjectName;
  const signingKey = await importSigningKey(parent.privateKey);
  return {
    ...own,
    certificate: await sign(x509, { subject, issuer, notBefore, notAfter, publicKey, extensions, signingKey }),
  };
}
