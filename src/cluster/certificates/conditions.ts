// The conditions of `quorate certs check`, evaluated on a survey of all machines. Pure.

import { count } from '../../core/terminal/format.ts';
import type { RenewalState } from '../../node/facts/facts.ts';
import { leafCertificatesOf } from '../../pki/expected.ts';
import { caBundleDigest } from '../../pki/inspect.ts';
import type { CertificateRow, MissingCertificate, ServedPort } from '../../pki/inventory.ts';
import { certificatePath, KUBELET_CONF_PATH, SHARED_PATHS } from '../../pki/names.ts';
import { type CertificateProblem, RENEW_BELOW_DAYS } from '../../pki/problems.ts';
import { kubeletServer } from '../../spec/network/node-api.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type CheckedCondition, type ConditionResult, checked, failed, ok, unknown } from '../findings/condition.ts';
import type { KubeconfigFacts } from './served.ts';

/** Certificate facts of one reachable machine. */
export interface MachineCertificates {
  readonly machine: MachineSpec;
  readonly rows: readonly CertificateRow[];
  readonly missing: readonly MissingCertificate[];
  /** Every TLS port, including those whose certificate exists only in memory. */
  readonly ports: readonly ServedPort[];
  readonly kubeconfigs: readonly KubeconfigFacts[];
  /** Components that load their certificate only at startup. stale: started before the file was written. */
  readonly programs: Readonly<Record<string, 'fresh' | 'stale'>>;
  /** Public certificates by path, PEM. */
  readonly certificates: Readonly<Record<string, string>>;
  /** Hex SHA-256 of files by path. */
  readonly digests: Readonly<Record<string, string>>;
  /** Result of the last run of the machine's renewal timer. */
  readonly renewal?: RenewalState;
  /** Only where kubeadm wrote the files. */
  readonly discovered?: {
    readonly caFile: string;
    /** Files that all control planes must share. */
    readonly sharedPaths: readonly string[];
    /** The hosts that a kubeconfig may point to. */
    readonly hosts: readonly string[];
    readonly gaps: readonly string[];
    readonly warnings: readonly string[];
  };
}

/** A cluster's certificates at one moment. */
export interface ClusterCertificates {
  readonly cluster: string;
  readonly takenAtMs: number;
  readonly machines: readonly MachineCertificates[];
  /** Certificates that the API holds. */
  readonly secrets?: readonly Pick<MachineCertificates, 'rows' | 'missing'>[];
  /** Machines that do not answer. */
  readonly silent: readonly { readonly name: string; readonly reason: string }[];
}

/** Every condition, in the order in which they are shown. */
export function checkCertificates(spec: ClusterSpec, survey: ClusterCertificates): CheckedCondition[] {
  return QUESTIONS.map(([id, title, ask]) => checked({ id, title }, ask(survey, spec)));
}

type Question = readonly [
  id: string,
  title: string,
  ask: (survey: ClusterCertificates, spec: ClusterSpec) => ConditionResult,
];

const QUESTIONS: readonly Question[] = [
  ['machines', 'all machines answer', machinesAnswer],
  ['not-ended', 'no certificate has expired', (survey) => problemsOf(survey, ['expired', 'not-yet-valid'], isEnded)],
  [
    'not-ending',
    `no certificate expires within ${RENEW_BELOW_DAYS} days`,
    (survey) => problemsOf(survey, ['expiring'], isEnding),
  ],
  ['there', 'no certificate is missing', (survey) => problemsOf(survey, ['missing', 'unreadable'])],
  [
    'right',
    'every certificate has the right CA, subject and SANs',
    (survey) => problemsOf(survey, ['wrong-issuer', 'wrong-subject', 'san-missing']),
  ],
  ['served', 'every port serves the certificate on disk', servedIsOnDisk],
  ['reloaded', 'every component has loaded the certificate on disk', programsAreFresh],
  ['shared', 'shared files are identical on all machines', sharedIsEqual],
  ['kubeconfigs', 'kubeconfigs have the right server and CA', kubeconfigsAreRight],
  ['renewal', 'the last automatic renewal did not fail', renewalWorks],
];

function machinesAnswer({ machines, silent }: ClusterCertificates): ConditionResult {
  const problems = silent.map(({ name, reason }) => `${name}: ${reason}`);
  return expectNoProblems(problems, `${machines.length} of ${machines.length}`);
}

/** CAs and certificates that the kubelet rotates are checked by date only, the others against cluster.yaml. */
const isJudged = (row: CertificateRow) => row.problems.length > 0;
const isEnded = (row: CertificateRow) => row.daysLeft < 0 && !isJudged(row);
const isEnding = (row: CertificateRow) => row.daysLeft >= 0 && row.daysLeft < RENEW_BELOW_DAYS && !isJudged(row);

function problemsOf(
  { machines, secrets = [] }: ClusterCertificates,
  kinds: readonly CertificateProblem['kind'][],
  isBad: (row: CertificateRow) => boolean = () => false,
): ConditionResult {
  const holders = [...machines, ...secrets];
  const all = holders.flatMap(({ rows, missing }) => [...rows, ...missing]);
  if (all.length === 0) return unknown('no machine answers');
  const found = all.flatMap(({ machine, name, problems }) =>
    problems
      .filter(({ kind }) => kinds.includes(kind))
      .map((problem) => `${name} of ${machine} ${predicateOf(problem)}`),
  );
  const dated = holders
    .flatMap(({ rows }) => rows)
    .filter(isBad)
    .map(({ machine, name, ends }) => `${name} of ${machine} expires on ${ends.slice(0, 10)}`);
  return expectNoProblems([...found, ...dated], `${all.length} checked`);
}

/** Their details begin with a verb: `expires in 3 days`. */
const WITH_VERB: readonly CertificateProblem['kind'][] = ['expired', 'expiring', 'wrong-subject'];

function predicateOf({ kind, detail }: CertificateProblem): string {
  if (kind === 'missing') return 'is missing (to issue it: quorate certs renew)';
  return WITH_VERB.includes(kind) ? detail : `is ${detail}`;
}

function servedIsOnDisk({ machines }: ClusterCertificates): ConditionResult {
  const ports = machines.flatMap(({ machine, ports: own }) => own.map((port) => ({ ...port, machine: machine.name })));
  if (ports.length === 0) return unknown('no machine answers');
  const problems = ports.flatMap(({ machine, name, target, path, state }) => {
    if (state === 'silent') return [`${name} of ${machine} does not answer at ${target}`];
    return state === 'other' ? [`${name} of ${machine} serves a certificate other than ${path}`] : [];
  });
  return expectNoProblems(problems, `${count(ports.length, 'port')} checked`);
}

function programsAreFresh({ machines }: ClusterCertificates): ConditionResult {
  const all = machines.flatMap(({ machine, programs }) =>
    Object.entries(programs).map(([program, state]) => ({ machine: machine.name, program, state })),
  );
  if (all.length === 0) return unknown('no component is running');
  const stale = all.filter(({ state }) => state === 'stale');
  return expectNoProblems(
    stale.map(({ machine, program }) => `${program} of ${machine} started before its kubeconfig was written`),
    `${all.length} checked`,
  );
}

function sharedIsEqual({ machines }: ClusterCertificates): ConditionResult {
  const paths = [...new Set(machines.flatMap(({ discovered }) => discovered?.sharedPaths ?? SHARED_PATHS))];
  const problems = paths.flatMap((path) => {
    const copies = machines.flatMap(({ machine, digests }) =>
      // Workers and load balancers have their own copy, which may differ.
      machine.role === 'control-plane' || machine.role === 'etcd'
        ? digests[path] === undefined
          ? []
          : [{ name: machine.name, digest: digests[path] }]
        : [],
    );
    if (new Set(copies.map(({ digest }) => digest)).size < 2) return [];
    const text = `${path} differs: ${copies.map(({ name, digest }) => `${name} ${digest.slice(0, 12)}`).join(', ')}`;
    return [text];
  });
  return expectNoProblems(problems, `${paths.length || SHARED_PATHS.length} files`);
}

function kubeconfigsAreRight({ machines }: ClusterCertificates, spec: ClusterSpec): ConditionResult {
  const all = machines.flatMap(({ machine, kubeconfigs, certificates, discovered }) =>
    kubeconfigs.map((conf) => ({
      ...conf,
      machine: machine.name,
      wanted: discovered ? acceptedServer(spec, discovered.hosts, conf.server) : serverOf(spec, machine, conf.path),
      caFile: discovered?.caFile ?? certificatePath('ca'),
      trusted: certificates[discovered?.caFile ?? certificatePath('ca')],
    })),
  );
  if (all.length === 0) return unknown('no kubeconfig can be read');
  const problems = all.flatMap(({ machine, path, server, wanted, caBundle, caFile, trusted }) => [
    ...(server === wanted ? [] : [`${path} of ${machine} points to ${server || 'no server'}, not ${wanted}`]),
    ...(caBundle === '' || trusted === undefined || caBundleDigest(caBundle) === caBundleDigest(trusted)
      ? []
      : [`${path} of ${machine} trusts a CA other than ${caFile}`]),
  ]);
  return expectNoProblems(problems, `${all.length} checked`);
}

/** kubeadm's versions differ in which kubeconfigs use the endpoint, so any address of the cluster is right. */
function acceptedServer({ endpoint }: ClusterSpec, hosts: readonly string[], server: string): string {
  return URL.canParse(server) && hosts.includes(new URL(server).hostname) ? server : endpoint.url;
}

function serverOf(spec: ClusterSpec, machine: MachineSpec, path: string): string {
  const leaf = leafCertificatesOf(spec, machine).find((candidate) => candidate.path === path);
  if (leaf?.server !== undefined) return leaf.server;
  return path === KUBELET_CONF_PATH ? kubeletServer(spec, machine) : spec.endpoint.url;
}

function renewalWorks({ machines }: ClusterCertificates): ConditionResult {
  const seen = machines.flatMap(({ machine, renewal }) => (renewal ? [{ name: machine.name, renewal }] : []));
  const bad = seen.filter(({ renewal }) => renewal.outcome !== 'ok');
  return expectNoProblems(
    bad.map(({ name, renewal: { lastAttempt, error, outcome } }) => `${name}, ${lastAttempt}: ${error ?? outcome}`),
    seen.length === 0
      ? 'no renewal was due yet'
      : seen.map(({ name, renewal }) => `${name} ${renewal.lastAttempt}`).join(', '),
  );
}

function expectNoProblems(problems: readonly string[], okDetail: string): ConditionResult {
  return problems.length === 0 ? ok(okDetail) : failed(problems.join('; '));
}
