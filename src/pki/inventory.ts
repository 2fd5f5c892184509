// Every certificate of a machine as a row: who it is, who signed it, when it expires, what is wrong with it, and
// which ports present it.
import type { ClusterSpec, MachineSpec } from '../spec/types.ts';
import { type ExpectedCertificate, leafCertificatesOf } from './expected.ts';
import {
  type CertificateInfo,
  certificatesIn,
  daysLeft,
  hasSigned,
  parseCertificate,
  tryParseCertificate,
} from './inspect.ts';
import { CA_NAMES, type CaName, CHAIN_PATHS, PKI_DIR } from './names.ts';
import { type CertificateProblem, certificateProblems, chainProblems } from './problems.ts';
import type { ServingPort } from './serving.ts';

export interface ServedPort extends ServingPort {
  /** other: differs from the file, usually the previous certificate. in-memory: never on disk. silent: no response. */
  readonly state: 'same' | 'other' | 'in-memory' | 'silent';
  /** Lower-case hex SHA-256 of the presented certificate; absent if the port does not respond. */
  readonly fingerprint?: string;
  /** When the presented certificate expires, ISO 8601. */
  readonly ends?: string;
}

/** Compares what a port presents (PEM; undefined: no answer) with the certificates on disk (PEM by path). */
export function servedPort(
  port: ServingPort,
  presented: string | undefined,
  onDisk: Readonly<Record<string, string>>,
): ServedPort {
  const info = tryParseCertificate(presented);
  if (info === undefined) return { ...port, state: 'silent' };
  const { fingerprint, notAfter } = info;
  const seen = { ...port, fingerprint, ends: notAfter.toISOString() };
  if (port.path === undefined) return { ...seen, state: 'in-memory' };
  return { ...seen, state: tryParseCertificate(onDisk[port.path])?.fingerprint === fingerprint ? 'same' : 'other' };
}

/** A certificate on a machine, as `quorate certs list` shows it. */
export interface CertificateRow {
  readonly machine: string;
  /** As kubeadm names it: apiserver, etcd-server, admin.conf, ca. */
  readonly name: string;
  readonly path: string;
  /** leaf: issued by quorate or kubeadm. kubelet: requested and rotated by the kubelet. */
  readonly kind: 'authority' | 'leaf' | 'kubelet' | 'other';
  readonly subject: string;
  /** The signing CA, verified by signature: `ca`, `etcd-ca`, `self`; otherwise the issuer's name. */
  readonly authority: string;
  /** ISO 8601. */
  readonly begins: string;
  readonly ends: string;
  /** Whole days, negative once it has expired. */
  readonly daysLeft: number;
  readonly sans: readonly string[];
  readonly serial: string;
  /** Lower-case hex SHA-256. */
  readonly fingerprint: string;
  /** Compared with cluster.yaml; empty for certificates that quorate does not issue. */
  readonly problems: readonly CertificateProblem[];
  /** The ports that should present it. */
  readonly served: readonly ServedPort[];
}

/** A certificate that is missing or cannot be read. */
export interface MissingCertificate {
  readonly machine: string;
  readonly name: string;
  readonly path: string;
  readonly problems: readonly CertificateProblem[];
}

export interface InventoryInput {
  readonly machine: MachineSpec;
  /** PEM by absolute path. */
  readonly certificates: Readonly<Record<string, string>>;
  readonly served: readonly ServedPort[];
  /** Default: those that quorate issues. */
  readonly leaves?: readonly ExpectedCertificate[];
  readonly pkiDir?: string;
}

/** All certificates of a machine; those that should be there and cannot be read are listed separately. */
export function certificateInventory(
  spec: ClusterSpec,
  { machine, certificates, served, leaves = leafCertificatesOf(spec, machine), pkiDir = PKI_DIR }: InventoryInput,
  nowMs: number,
): { readonly rows: readonly CertificateRow[]; readonly missing: readonly MissingCertificate[] } {
  const expected = new Map(leaves.map((leaf) => [leaf.path, leaf]));
  const problemsOf = (path: string): readonly CertificateProblem[] => {
    const leaf = expected.get(path);
    if (leaf === undefined) return [];
    const ca = certificates[caPath(pkiDir, leaf.issuer)];
    return [...certificateProblems(leaf, certificates[path], ca, nowMs), ...chainProblems(leaf, certificates)];
  };
  const nameOf = (path: string) => expected.get(path)?.name ?? nameByPath(pkiDir, path);
  const paths = [...new Set([...Object.keys(certificates), ...expected.keys()])];
  const rows: CertificateRow[] = [];
  const missing: MissingCertificate[] = [];
  for (const path of paths) {
    const info = tryParseCertificate(certificates[path]);
    const about = { machine: machine.name, name: nameOf(path), path, problems: problemsOf(path) };
    if (info === undefined) {
      missing.push({ ...about, problems: about.problems.length > 0 ? about.problems : UNREADABLE });
      continue;
    }
    rows.push({
      ...about,
      kind: kindOf(pkiDir, path, expected.get(path)),
      ...certificateFields(info, nowMs),
      authority: issuerOf(certificates, pkiDir, path, info),
      served: served.filter((port) => port.path === path),
    });
  }
  return { rows: rows.sort(byKindAndName), missing };
}

/** The part of a row that the certificate itself gives. */
export function certificateFields(
  info: CertificateInfo,
  nowMs: number,
): Pick<CertificateRow, 'subject' | 'begins' | 'ends' | 'daysLeft' | 'sans' | 'serial' | 'fingerprint'> {
  const { subject, sans, serial, fingerprint, notBefore, notAfter } = info;
  const [begins, ends] = [notBefore.toISOString(), notAfter.toISOString()];
  return { subject, begins, ends, daysLeft: daysLeft(info, nowMs), sans, serial, fingerprint };
}

const UNREADABLE: readonly CertificateProblem[] = [{ kind: 'unreadable', detail: 'not a certificate' }];
const caPath = (pkiDir: string, name: CaName): string => `${pkiDir}/${name}.crt`;
const KUBELET_PKI = '/var/lib/kubelet/pki/';

function kindOf(pkiDir: string, path: string, expected: ExpectedCertificate | undefined): CertificateRow['kind'] {
  if (CHAIN_PATHS.includes(path) || CA_NAMES.some((name) => caPath(pkiDir, name) === path)) return 'authority';
  if (path.startsWith(KUBELET_PKI) || expected?.kind === 'kubelet') return 'kubelet';
  return expected === undefined ? 'other' : 'leaf';
}

/** `etcd/ca.crt` below pki/ is etcd-ca, as in `kubeadm certs check-expiration`. */
function nameByPath(pkiDir: string, path: string): string {
  if (path.startsWith(KUBELET_PKI)) return path.slice(KUBELET_PKI.length).replace(/(-current)?\.pem$/, '');
  if (path.startsWith(`${pkiDir}/`))
    return path
      .slice(pkiDir.length + 1)
      .replace(/\.crt$/, '')
      .replaceAll('/', '-');
  return path.slice(path.lastIndexOf('/') + 1);
}

function issuerOf(
  certificates: Readonly<Record<string, string>>,
  pkiDir: string,
  path: string,
  info: CertificateInfo,
): string {
  const certificate = parseCertificate(certificates[path] ?? '');
  const signedBy = (pem: string) => {
    try {
      return hasSigned(parseCertificate(pem), certificate);
    } catch {
      return false;
    }
  };
  if (info.subject === info.issuer && signedBy(certificates[path] ?? '')) return 'self';
  const found = CA_NAMES.find((name) =>
    certificatesIn(certificates[caPath(pkiDir, name)] ?? '').some((pem) => signedBy(pem)),
  );
  if (found !== undefined) return found.replace('/', '-');
  return kindOf(pkiDir, path, undefined) === 'authority' ? info.issuer : `unknown (${info.issuer})`;
}

const ORDER: readonly CertificateRow['kind'][] = ['authority', 'leaf', 'kubelet', 'other'];

function byKindAndName(a: CertificateRow, b: CertificateRow): number {
  return ORDER.indexOf(a.kind) - ORDER.indexOf(b.kind) || a.path.localeCompare(b.path);
}
