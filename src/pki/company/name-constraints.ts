// Whether a chain may sign the cluster's names. Go checks the constraints of every CA of a chain (crypto/x509).
import { BlockList, isIP } from 'node:net';
import type { GeneralName } from '@peculiar/asn1-x509';
import { QuorateError } from '../../core/errors.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { expectedCertificates, kubeletCertificates } from '../expected.ts';
import { canonicalSan, inspectCertificate } from '../inspect.ts';
import type { CaName } from '../names.ts';

export const NAME_CONSTRAINTS = '2.5.29.30';
const SHOWN_NAMES = 12;

/** The DNS names and addresses in the certificates that a CA signs. */
function namesSignedBy(spec: ClusterSpec, ca: CaName): readonly string[] {
  const names = spec.machines.flatMap((machine) => [
    ...[...expectedCertificates(spec, machine), ...(isNode(machine) ? kubeletCertificates(machine) : [])]
      .filter(({ issuer }) => issuer === ca)
      .flatMap(({ sans }) => sans),
    // The kubelet requests it.
    ...(ca === 'ca' && machine.address6 ? [machine.address6] : []),
  ]);
  return [...new Set(names.map(canonicalSan))];
}

/** Throws CA_REFUSED. */
export async function refuseExcludedNames(spec: ClusterSpec, ca: CaName, chain: readonly string[]): Promise<void> {
  const x509 = await import('../x509.ts');
  for (const pem of chain) {
    const extension = new x509.X509Certificate(pem).getExtension(NAME_CONSTRAINTS);
    if (extension === null) continue;
    const { permittedSubtrees, excludedSubtrees } = x509.AsnConvert.parse(extension.value, x509.NameConstraints);
    const [permitted = [], excluded = []] = [permittedSubtrees, excludedSubtrees].map((trees) =>
      Array.from(trees ?? [], ({ base }) => base),
    );
    const whose = `the name constraints of "${inspectCertificate(pem).subject}"`;
    const restrictsSubjects = permitted.some(({ directoryName }) => (directoryName?.length ?? 0) > 0);
    if (restrictsSubjects || (extension.critical && ![...permitted, ...excluded].every(isKnownToGo))) {
      throw new QuorateError('CA_REFUSED', `${whose} restrict subjects or other names that Kubernetes cannot follow`, {
        hint: 'ask for a CA whose constraints have only DNS names, IP addresses, email addresses and URIs',
      });
    }
    const names = namesSignedBy(spec, ca).filter((name) => !isAllowed(name, permitted, excluded));
    if (names.length === 0) continue;
    const more = names.length > SHOWN_NAMES ? ` and ${names.length - SHOWN_NAMES} more` : '';
    throw new QuorateError('CA_REFUSED', `${whose} exclude ${names.slice(0, SHOWN_NAMES).join(', ')}${more}`, {
      hint: 'ask for a CA that permits these names, or change them in cluster.yaml; -o json lists them all',
      data: { names },
    });
  }
}

function isKnownToGo(name: GeneralName): boolean {
  return (name.dNSName ?? name.iPAddress ?? name.rfc822Name ?? name.uniformResourceIdentifier) !== undefined;
}

/** Without a permitted subtree of its type, every name is permitted. */
function isAllowed(name: string, permitted: readonly GeneralName[], excluded: readonly GeneralName[]): boolean {
  const [field, isWithin] = isIP(name) ? (['iPAddress', isInRange] as const) : (['dNSName', isInDomain] as const);
  const matches = (subtrees: readonly GeneralName[]) =>
    subtrees.flatMap((subtree) => subtree[field] ?? []).map((constraint) => isWithin(name, constraint));
  const permits = matches(permitted);
  return (permits.length === 0 || permits.includes(true)) && !matches(excluded).includes(true);
}

/** A leading dot admits only subdomains. */
function isInDomain(name: string, constraint: string): boolean {
  const domain = constraint.toLowerCase();
  return domain === '' || name === domain || name.endsWith(domain.startsWith('.') ? domain : `.${domain}`);
}

function isInRange(address: string, range: string): boolean {
  const [network = '', bits] = range.split('/');
  if (isIP(network) !== isIP(address)) return false;
  const family = isIP(address) === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(network, Number(bits), family);
  return list.check(address, family);
}
