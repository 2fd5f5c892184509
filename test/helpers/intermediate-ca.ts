import { createCa, type KeyPair, signingKeyOf } from '../../src/pki/certificate.ts';
import { fieldsOf, signCertificate } from '../../src/pki/encoding.ts';

/** A CA below `root`, or below a root that nobody has. */
export async function intermediateCa(name: string, root?: KeyPair): Promise<KeyPair> {
  const [own, parent] = await Promise.all([createCa(name, Date.now()), root ?? createCa('company', Date.now())]);
  const fields = { ...fieldsOf(own.certificate), issuer: fieldsOf(parent.certificate).subject };
  return { ...own, certificate: signCertificate(fields, signingKeyOf(parent.privateKey)) };
}
