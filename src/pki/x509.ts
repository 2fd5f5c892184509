// What quorate uses of @peculiar/x509. Load this with `await import('./x509.ts')`: it costs a tenth of a second, and
// only a company's CA is read with it. The names are listed because bundlers see no names in a dynamic import of
// CommonJS.
import './reflect-metadata.ts';

export { AsnConvert } from '@peculiar/asn1-schema';
export { NameConstraints, PolicyConstraints } from '@peculiar/asn1-x509';
export {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsagesExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
} from '@peculiar/x509';
