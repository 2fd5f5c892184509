// Compares the expected certificates with those on a machine, to decide what has to be issued again.

import type { X509Certificate } from 'node:crypto';
import { formatDuration } from '../core/time/wait.ts';
import type { ClusterSpec, MachineSpec } from '../spec/types.ts';
import { intermediatesOf } from './chain.ts';
import { type ExpectedCertificate, expectedCertificates, keyPathOf } from './expected.ts';
import {
  type CertificateInfo,
  caBundleDigest,
  canonicalSan,
  certificatesIn,
  daysLeft,
  hasSigned,
  inspectCertificate,
  parseCertificate,
  tryParseCertificate,
} from './inspect.ts';
import { certificatePath, chainPath } from './names.ts';

/**
 * Certificates with fewer days left are renewed. They last 365 days, and a month leaves several chances to run `up`.
 * Kubelets renew much earlier (at 70 to 90 % of the lifetime), so for a kubelet this means that its rotation failed.
 */
export const RENEW_BELOW_DAYS = 30;
/** With fewer days left, an unhealthy cluster is no reason to wait. */
export const URGENT_BELOW_DAYS = 7;

/** The timer's certificates end a little before their CA. */
export const ENDS_WITH_CA_MS = 3_600_000;

/** If so, a new certificate would last no longer. */
export function endsWithCa(pem: string | undefined, ca: string | undefined): boolean {
  const [own, limit] = [pem, ca].map((one) => tryParseCertificate(one)?.notAfter.getTime());
  return own !== undefined && limit !== undefined && own + ENDS_WITH_CA_MS >= limit;
}

export interface CertificateProblem {
  readonly kind:
    | 'missing'
    | 'unreadable'
    | 'wrong-issuer'
    | 'wrong-authority'
    | 'wrong-subject'
    | 'san-missing'
    | 'not-yet-valid'
    | 'expired'
    | 'expiring';
  /** For the plan: `expires in 12 days`. */
  readonly detail: string;
}

/**
 * Problems of a certificate; empty if it needs no reissue. `actual` and `caBundle` are PEM from the machine.
 * Additional SANs are allowed.
 */
export function certificateProblems(
  expected: ExpectedCertificate,
  actual: string | undefined,
  caBundle: string | undefined,
  nowMs: number,
): readonly CertificateProblem[] {
  return leafProblems(expected, actual, { name: certificatePath(expected.issuer), pem: caBundle }, nowMs);
}

type Subject = Pick<ExpectedCertificate, 'commonName' | 'organizations' | 'sans'>;

interface NamedCa {
  readonly name: string;
  readonly pem: string | undefined;
}

/** The same for a CA that need not be on a machine. */
export function leafProblems(
  expected: Subject,
  actual: string | undefined,
  ca: NamedCa,
  nowMs: number,
): readonly CertificateProblem[] {
  if (actual === undefined || actual === '') return [problem('missing', 'not present yet')];
  const certificate = tryParse(actual);
  if (!certificate) return [problem('unreadable', 'not a certificate')];
  const info = inspectCertificate(actual);
  return [
    ...issuerProblems(certificate, ca),
    ...subjectProblems(expected, info),
    ...sanProblems(expected, info),
    ...validityProblems(info, nowMs),
  ];
}

/**
 * The certificates to issue for a machine, with reasons. `certificates` and `embeddedCas` (the CA bundles in
 * kubeconfigs) are PEM by absolute path. A kubeconfig that trusts different CAs is rewritten.
 */
export function certificatesToIssue(
  spec: ClusterSpec,
  machine: MachineSpec,
  certificates: Readonly<Record<string, string>>,
  nowMs: number,
  embeddedCas: Readonly<Record<string, string>> = {},
  files: FileTimes = {},
): readonly { readonly expected: ExpectedCertificate; readonly problems: readonly CertificateProblem[] }[] {
  return expectedCertificates(spec, machine)
    .map((expected) => {
      const caBundle = certificates[certificatePath(expected.issuer)];
      const actual = certificates[expected.path];
      const problems = [
        ...certificateProblems(expected, actual, caBundle, nowMs),
        ...chainProblems(expected, certificates),
        ...keyProblems(expected, files),
        ...trustProblems(expected, embeddedCas[expected.path], caBundle),
      ];
      return {
        expected,
        problems: problems.filter(({ kind }) => kind !== 'expiring' || !endsWithCa(actual, caBundle)),
      };
    })
    .filter(({ problems }) => problems.length > 0);
}

type FileTimes = Readonly<Record<string, { readonly mtimeMs: number }>>;

/** A key and its certificate are written within this time. */
const WRITTEN_TOGETHER_MS = 10_000;

/** Keys are not read. One that was written after its certificate may not match it. */
function keyProblems(expected: ExpectedCertificate, files: FileTimes): readonly CertificateProblem[] {
  const [path, certificate] = [keyPathOf(expected), files[expected.path]];
  if (path === undefined || certificate === undefined) return [];
  const key = files[path];
  if (key === undefined) return [problem('missing', `${path} is missing`)];
  const isNewer = key.mtimeMs > certificate.mtimeMs + WRITTEN_TOGETHER_MS;
  return isNewer ? [problem('unreadable', `${path} was changed after its certificate`)] : [];
}

/** Under an intermediate CA. `kubeadm certs renew` by hand causes both, and so does a CA renewed with its old key. */
export function chainProblems(
  { path, issuer, hasChain }: ExpectedCertificate,
  certificates: Readonly<Record<string, string>>,
): readonly CertificateProblem[] {
  const [actual = '', ca = '', chain] = [path, certificatePath(issuer), chainPath(issuer)].map(
    (at) => certificates[at],
  );
  const [leaf, signer] = [tryParseCertificate(actual), tryParseCertificate(ca)];
  if (chain === undefined || leaf === undefined || signer === undefined) return [];
  if (!hasSigned(parseCertificate(ca), parseCertificate(actual))) return [];
  if (leaf.notAfter > signer.notAfter) return [problem('wrong-issuer', 'valid for longer than its CA')];
  const isComplete = !hasChain || certificatesIn(actual).slice(1).join('') === intermediatesOf(ca, chain);
  return isComplete ? [] : [problem('wrong-issuer', 'not followed by the chain of its CA')];
}

function trustProblems(
  { kind, issuer }: ExpectedCertificate,
  embedded: string | undefined,
  caBundle: string | undefined,
): CertificateProblem[] {
  if (kind !== 'kubeconfig' || embedded === undefined || caBundle === undefined) return [];
  if (caBundleDigest(embedded) === caBundleDigest(caBundle)) return [];
  return [problem('wrong-authority', `its CA bundle differs from ${certificatePath(issuer)}`)];
}

function issuerProblems(certificate: X509Certificate, { name, pem: caPem }: NamedCa): CertificateProblem[] {
  const caBundle = caPem === undefined ? undefined : tryParse(caPem);
  if (!caBundle) return [problem('wrong-issuer', `${name} is missing, so the issuer cannot be checked`)];
  return hasSigned(caBundle, certificate) ? [] : [problem('wrong-issuer', `not issued by ${name}`)];
}

function subjectProblems(expected: Subject, info: CertificateInfo): CertificateProblem[] {
  const sameGroups = [...info.organizations].sort().join('\n') === [...expected.organizations].sort().join('\n');
  if (info.commonName === expected.commonName && sameGroups) return [];
  const wanted = [...expected.organizations.map((group) => `O=${group}`), `CN=${expected.commonName}`].join(', ');
  return [problem('wrong-subject', `issued to ${info.subject}, not ${wanted}`)];
}

function sanProblems(expected: Subject, info: CertificateInfo): CertificateProblem[] {
  const missing = expected.sans.filter((san) => !info.sans.includes(canonicalSan(san)));
  return missing.length === 0 ? [] : [problem('san-missing', `not valid for ${missing.join(', ')}`)];
}

function validityProblems(info: CertificateInfo, nowMs: number): CertificateProblem[] {
  const early = info.notBefore.getTime() - nowMs;
  if (early > 0) return [problem('not-yet-valid', `not valid for another ${formatDuration(early)}`)];
  if (info.notAfter.getTime() <= nowMs) return [problem('expired', `expired on ${dayOf(info.notAfter)}`)];
  const days = daysLeft(info, nowMs);
  return days < RENEW_BELOW_DAYS
    ? [problem('expiring', `expires in ${days} ${days === 1 ? 'day' : 'days'}, on ${dayOf(info.notAfter)}`)]
    : [];
}

function dayOf(date: Date): string {
  return date.toISOString().slice(0, 10);
}

function problem(kind: CertificateProblem['kind'], detail: string): CertificateProblem {
  return { kind, detail };
}

function tryParse(pem: string): X509Certificate | undefined {
  try {
    return parseCertificate(pem);
  } catch {
    return undefined;
  }
}
