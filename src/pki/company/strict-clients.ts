// Chains that Kubernetes accepts, but clients in Python or Java reject.
import type { X509Certificate } from '@peculiar/x509';
import type { Ca } from '../certificate.ts';
import { chainOf, isSelfSigned } from '../chain.ts';
import { inspectCertificate } from '../inspect.ts';
import { NAME_CONSTRAINTS } from './name-constraints.ts';

type X509Library = typeof import('../x509.ts');

interface Link {
  readonly x509: X509Library;
  readonly parsed: X509Certificate;
  /** The CA that the cluster signs with. */
  readonly isSigner: boolean;
  readonly isRoot: boolean;
}

type Rejection = readonly [clients: string, flaw: string];

const POLICY_CONSTRAINTS = '2.5.29.36';
/** Pods and kubeconfigs also trust the cluster's own CA, so their clients stop there. */
const WITH_ROOT_ONLY = 'that trust only the root';

/** One sentence for each flaw. */
export async function rejectionsOf({ certificate, chain = '' }: Ca): Promise<readonly string[]> {
  const x509 = await import('../x509.ts');
  return chainOf(certificate, chain).flatMap((pem, depth) => {
    const link = { x509, parsed: new x509.X509Certificate(pem), isSigner: depth === 0, isRoot: isSelfSigned(pem) };
    return [byOpenSsl, byStrictOpenSsl, byJava]
      .flatMap((rule) => rule(link))
      .map(([clients, flaw]) => `${clients} reject "${inspectCertificate(pem).subject}", which has ${flaw}`);
  });
}

/** Unlike Go, OpenSSL does not take anyExtendedKeyUsage for serverAuth. */
function byOpenSsl({ x509, parsed }: Link): readonly Rejection[] {
  const usages = parsed.getExtension(x509.ExtendedKeyUsageExtension)?.usages;
  if (usages === undefined || usages.includes(x509.ExtendedKeyUsage.serverAuth)) return [];
  return [['Python clients', 'an extendedKeyUsage without serverAuth']];
}

/** Python sets X509_V_FLAG_X509_STRICT from 3.13 on. */
function byStrictOpenSsl({ x509, parsed, isSigner, isRoot }: Link): readonly Rejection[] {
  const withRootOnly = `Python 3.13+ clients ${WITH_ROOT_ONLY}`;
  const clients = isSigner ? 'Python 3.13+ clients' : withRootOnly;
  const found: Rejection[] = [];
  if (!parsed.getExtension(x509.KeyUsagesExtension)) found.push([clients, 'no keyUsage']);
  if (!parsed.getExtension(x509.BasicConstraintsExtension)?.critical)
    found.push([clients, 'no critical basicConstraints']);
  if (!parsed.getExtension(x509.SubjectKeyIdentifierExtension)) found.push([clients, 'no subjectKeyIdentifier']);
  if (!isRoot && !parsed.getExtension(x509.AuthorityKeyIdentifierExtension))
    found.push([withRootOnly, 'no authorityKeyIdentifier']);
  return found;
}

function byJava(link: Link): readonly Rejection[] {
  const found: Rejection[] = [];
  if (hasSchemeInConstraint(link)) found.push(['Java clients', 'a URI with a scheme in its name constraints']);
  if (requiresPolicy(link)) found.push([`Java clients ${WITH_ROOT_ONLY}`, 'requireExplicitPolicy']);
  return found;
}

/** Java cannot even load such a certificate. */
function hasSchemeInConstraint({ x509, parsed }: Link): boolean {
  const extension = parsed.getExtension(NAME_CONSTRAINTS);
  if (!extension?.critical) return false;
  const { permittedSubtrees = [], excludedSubtrees = [] } = x509.AsnConvert.parse(
    extension.value,
    x509.NameConstraints,
  );
  return [...permittedSubtrees, ...excludedSubtrees].some(({ base }) => base.uniformResourceIdentifier?.includes(':'));
}

/** The cluster's certificates name no policy. */
function requiresPolicy({ x509, parsed, isRoot }: Link): boolean {
  const extension = parsed.getExtension(POLICY_CONSTRAINTS);
  if (isRoot || extension === null) return false;
  return x509.AsnConvert.parse(extension.value, x509.PolicyConstraints).requireExplicitPolicy !== undefined;
}
