// What quorate uses of @peculiar/x509. Load this with `await import('./x509.ts')`: it costs a tenth of a second, and
// most commands never issue a certificate. The names are listed so that the bundle leaves out the rest.
import './reflect-metadata.ts';

export { AsnConvert } from '@peculiar/asn1-schema';
export { NameConstraints, PolicyConstraints } from '@peculiar/asn1-x509';
export {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  Pkcs10CertificateRequestGenerator,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509';
