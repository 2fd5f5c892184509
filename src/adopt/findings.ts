// What is in the way in a surveyed cluster, each with the next command. Pure.

import { hostsIn, isLoopback } from '../assess/model/control-plane/layout.ts';
import { releaseOf } from '../change/engine/guards/adopted.ts';
import { peerAddress } from '../cluster/etcd/members.ts';
import type { ObservedMember } from '../cluster/etcd/types.ts';
import { withOwnFacts } from '../cluster/machines/foreign.ts';
import { count } from '../core/terminal/format.ts';
import { abbreviateNames, firstLine, shellJoin } from '../core/text.ts';
import { describeForeign } from '../machines/foreign.ts';
import { floatingAddresses } from '../node/facts/endpoint-facts.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { flagOf } from '../node/facts/layout.ts';
import { daysLeftByPath, describeExpiry } from '../pki/inspect.ts';
import { RENEW_BELOW_DAYS } from '../pki/problems.ts';
import { hasLevel } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { ADOPTED_VERSIONS, endOfLifeDate, isoDate, whyUnsupported } from '../spec/versions/releases.ts';
import { isOlder } from '../spec/versions/versions.ts';
import { addressFindings } from './address-findings.ts';
import { endpointOf, planesOf, toolOf } from './cluster-file.ts';
import { type AdoptionFinding, blocker, fault, note, unknown } from './finding.ts';
import { loginHint } from './hosts.ts';
import { caKeyPathOf } from './survey.ts';
import type { Survey, SurveyedMachine } from './surveyed.ts';

export type Finder = (survey: Survey, spec: ClusterSpec) => Iterable<AdoptionFinding>;

/** The Node, the etcd member and the host disagree on who a machine is. */
const DISPUTED = 'identity-disputed';
const REMOVES = /quorate (reset|machine replace|etcd member re(move|place))\b/;

const namesOf = (list: readonly { readonly name: string }[]) => abbreviateNames(list.map(({ name }) => name));

function reached(machines: readonly SurveyedMachine[]): readonly (SurveyedMachine & { facts: MachineFacts })[] {
  return machines.flatMap((machine) => (machine.facts ? [{ ...machine, facts: machine.facts }] : []));
}

function* accessFindings(survey: Survey, spec: ClusterSpec): Iterable<AdoptionFinding> {
  const seen = survey.machines.map(({ name, facts }) => ({ name, state: 'running' as const, facts }));
  const judged = withOwnFacts({ spec, wipeForeign: [] }, seen);
  for (const [index, { name, error, node }] of survey.machines.entries()) {
    const other = `quorate adopt --force --host ${name}=USER@HOST`;
    const foreign = judged[index]?.facts?.foreign;
    if (foreign)
      yield blocker(
        'other-cluster',
        `${name} has data of ${describeForeign(foreign)}`,
        `name the right host: ${other}`,
      );
    else if (error?.code === 'MACHINE_UNREACHABLE') {
      const state = node?.ready ? 'is Ready, but it gets no tools' : 'gets no tools';
      const next = node?.ready
        ? `name its SSH address: ${other}`
        : `start it, then: quorate up; if it is lost: quorate reset ${name}`;
      yield fault('machine-unreachable', `${firstLine(error.message)}; it ${state} until it is reached`, next);
    } else if (error) yield blocker('ssh-failed', firstLine(error.message), `${loginHint(error)}; or: ${other}`);
  }
  const skipped = (survey.api?.nodes ?? []).filter(({ name }) => !survey.machines.some((one) => one.name === name));
  if (skipped.length > 0)
    yield note(
      'nodes-skipped',
      `left alone, because they lack Linux or IPv4: ${namesOf(skipped)}`,
      'upgrade them by hand',
    );
  const unlisted = survey.machines.filter(({ address }) => !spec.machines.some((one) => one.address === address));
  if (unlisted.length > 0)
    yield note(
      'machines-omitted',
      `not in the cluster file, and left alone: ${namesOf(unlisted)}`,
      'add them to spec.machines, or write the file again, without your edits: quorate adopt --force',
    );
}

function* apiFindings(survey: Survey): Iterable<AdoptionFinding> {
  const { api, apiProblem, kubeconfigProblem, unreachableServer } = survey;
  if (api === undefined) {
    const text = `the API cannot be read, so the file lacks every node that --host does not name: ${apiProblem}`;
    yield unknown('api-unreadable', text, 'repair it: quorate diagnose; then complete the file: quorate adopt --force');
    return;
  }
  if (unreachableServer !== undefined && unreachableServer === endpointOf(survey)?.host)
    yield fault(
      'endpoint-down',
      `an API server responds, but not the endpoint: ${kubeconfigProblem}`,
      'quorate diagnose',
    );
  else if (kubeconfigProblem !== undefined)
    yield note(
      'kubeconfig-unusable',
      `your kubeconfig does not work: ${kubeconfigProblem}`,
      'get another: quorate kubeconfig --merge',
    );
  if (api.kubeadm === undefined) {
    const text = 'the ConfigMap kubeadm-config is missing or damaged: kubeadm can neither join nor upgrade';
    yield fault(
      'kubeadm-config-missing',
      text,
      'on a control plane: kubeadm init phase upload-config kubeadm --config FILE',
    );
  } else if (!/v1(beta4)?$/.test(api.kubeadm.apiVersion ?? 'v1')) {
    const text = `kubeadm-config has the format ${api.kubeadm.apiVersion}, which kubeadm v1.37 cannot read`;
    yield note('kubeadm-config-old', text, 'an upgrade to v1.31 or later converts it: quorate upgrade');
  }
}

function* versionFindings(survey: Survey, spec: ClusterSpec): Iterable<AdoptionFinding> {
  const { version, takenAtMs } = survey;
  const ended = endOfLifeDate(version, isoDate(new Date(takenAtMs)));
  if (whyUnsupported(version, true) !== undefined) {
    const text = `quorate has no binaries for Kubernetes ${version}: rehearsals and drills do not work, and backups are untested`;
    yield fault(
      'version-unsupported',
      text,
      `upgrade with kubeadm, one minor version at a time, until it runs ${ADOPTED_VERSIONS.at(-1)} or later`,
    );
  } else if (ended !== undefined)
    yield fault('version-ended', `Kubernetes ${version} has had no security fixes since ${ended}`, 'quorate upgrade');
  yield* skewFindings(survey, spec);
  const withRpm = survey.machines.filter(({ facts }) => facts?.layout.programs.kubelet?.package?.manager === 'rpm');
  if (withRpm.length > 0) {
    const text = `quorate does not upgrade RPM packages: ${abbreviateNames(withRpm.map(({ name }) => name))}`;
    yield note('rpm-packages', text, 'upgrade with kubeadm and dnf, then: quorate adopt --force');
  }
  const tool = toolOf(survey);
  if (tool === undefined) return;
  const text = `${tool} manages this cluster, and its next run would undo upgrades, joins and a new endpoint`;
  yield hasLevel(spec, 'manage')
    ? fault('other-tool', text, `stop using ${tool}, or set spec.adopted.level to operate`)
    : note('other-tool', text, `keep using ${tool} for those`);
}

/** `up` upgrades an older kubelet, and leaves a newer one alone. */
function* skewFindings({ api, version }: Survey, spec: ClusterSpec): Iterable<AdoptionFinding> {
  const nodes = (api?.nodes ?? []).map(({ name, version: has }) => ({ name: `${name} (${has})`, has }));
  const older = nodes.filter(({ has }) => isOlder(has, version));
  const newer = nodes.filter(({ has }) => isOlder(version, has));
  const next = (command: string) => (hasLevel(spec, 'manage') ? command : `upgrade with ${api?.tool ?? 'kubeadm'}`);
  if (older.length > 0)
    yield note('version-skew', `kubelets older than the API's ${version}: ${namesOf(older)}`, next('quorate plan'));
  const newest = newer.reduce((most, { has }) => (isOlder(most, has) ? has : most), version);
  if (newer.length > 0) {
    const text = `kubelets newer than the API's ${version}, which quorate up leaves alone: ${namesOf(newer)}`;
    yield note('version-skew', text, next(`quorate upgrade --to ${releaseOf(newest)}`));
  }
}

function* certificateFindings({ machines, takenAtMs }: Survey): Iterable<AdoptionFinding> {
  for (const { name, role, facts } of reached(machines)) {
    const due = daysLeftByPath(facts.certificates, takenAtMs)
      // A kubelet renews its own certificates in time. The diagnosis names those that have expired.
      .filter(({ path, days }) => days >= 0 && days < RENEW_BELOW_DAYS && !path.includes('/kubelet'))
      .sort((a, b) => a.days - b.days);
    const [first] = due;
    if (first === undefined) continue;
    const more =
      due.length === 1 ? '' : `, and ${count(due.length - 1, 'more certificate is', 'more certificates are')} due`;
    const next = role === 'worker' ? 'quorate certs check' : 'quorate certs renew';
    yield fault('certificates-expiring', `${first.path} on ${name} ${describeExpiry(first.days)}${more}`, next);
  }
}

function* keyFindings(survey: Survey): Iterable<AdoptionFinding> {
  const planes = reached(planesOf(survey)).filter(({ facts }) => facts.layout.apiServer !== undefined);
  const keyless = planes.filter(({ hasCaKey }) => hasCaKey === false);
  if (keyless[0] !== undefined) {
    const path = caKeyPathOf(keyless[0].facts);
    const text = `${path} is missing on ${namesOf(keyless)}: certificates there cannot be renewed, and joins and a new endpoint are refused`;
    const next =
      keyless.length < planes.length
        ? 'copy it from another control plane'
        : 'bring the key back, or renew with your own CA';
    yield fault('ca-key-missing', text, `${next}; to see when certificates expire: quorate certs check`);
  }
  const digests = planes.flatMap(({ facts }) => {
    const path = flagOf(facts.layout.components['kube-apiserver'], 'service-account-signing-key-file');
    return facts.files[path ?? '']?.sha256 ?? [];
  });
  if (new Set(digests).size > 1) {
    const text = `the service account keys of ${namesOf(planes)} differ: a token of one API server may fail at another`;
    yield fault('sa-key-differs', text, 'copy sa.key and sa.pub from the first control plane to the others');
  }
}

function* manifestFindings({ machines }: Survey): Iterable<AdoptionFinding> {
  for (const { name, facts } of reached(machines)) {
    for (const path of facts.layout.strayManifests) {
      const text = `the kubelet on ${name} reads ${path} as a manifest, and a copy can win over the real file`;
      yield fault('stray-manifest', text, shellJoin(['quorate', 'machine', 'exec', name, '--', 'mv', path, '/root/']));
    }
  }
}

function hostOf({ machines }: Survey, member: ObservedMember): SurveyedMachine | undefined {
  return machines.find(
    (one) =>
      one.address === peerAddress(member) || (member.name !== '' && one.facts?.layout.member?.name === member.name),
  );
}

function* memberFindings(survey: Survey, spec: ClusterSpec): Iterable<AdoptionFinding> {
  const { members } = survey;
  const grow =
    toolOf(survey) && !hasLevel(spec, 'manage')
      ? `add control planes with ${toolOf(survey)}`
      : 'write two more control planes into cluster.yaml, as its comments show, then: quorate up';
  if (planesOf(survey).length === 1 && survey.api !== undefined)
    yield fault(
      'one-control-plane',
      `the API stops with ${planesOf(survey)[0]?.name}, the only control plane; three survive the loss of one`,
      grow,
    );
  if (members === undefined) {
    yield unknown(
      'etcd-unreadable',
      'no etcd member lists the members, so they were not checked',
      'quorate etcd status',
    );
    return;
  }
  const voting = members.filter(({ isLearner }) => !isLearner);
  const dead = voting.filter((member) => member.error !== undefined && hostOf(survey, member) === undefined);
  const voters = voting.length - dead.length;
  if (voters % 2 === 0) {
    const effect =
      voters === 2
        ? 'the loss of either stops the API'
        : `they survive ${count(voters / 2 - 1, 'failure')}, as ${voters - 1} would`;
    yield fault(
      'even-members',
      `etcd ${dead.length > 0 ? 'then ' : ''}has ${voters} voting members: ${effect}`,
      `for ${voters + 1}, add a machine to cluster.yaml, then: quorate up`,
    );
  }
  yield* oddMembers(survey, spec, voting);
}

/** The diagnosis has those that are down, and learners. */
function* oddMembers(survey: Survey, spec: ClusterSpec, voting: readonly ObservedMember[]): Iterable<AdoptionFinding> {
  const { members = [], machines } = survey;
  const update = "put its machine's address into the peer URLs of its manifest; then, at level manage: quorate up";
  const lacking = planesOf(survey).filter((plane) => !members.some((member) => hostOf(survey, member) === plane));
  for (const member of voting) {
    const [address, name] = [peerAddress(member), member.name || member.id];
    const about = `etcd member ${name} (${address})`;
    if (hostsIn(member.peerURLs.join(',')).every(isLoopback))
      yield fault(
        'member-loopback',
        `etcd member ${name} has the peer address ${address}, so no other can join`,
        update,
      );
    else if (machines.some(({ facts }) => floatingAddresses(facts).includes(address)))
      yield fault(DISPUTED, `${about} has the virtual IP as its peer address`, update);
    else if (hostOf(survey, member) !== undefined || survey.api === undefined) continue;
    else if (lacking.length > 0 && spec.etcd.topology === 'stacked')
      yield fault(
        DISPUTED,
        `${about} has the address of no node, and ${namesOf(lacking)} has no member: they may be one machine`,
        `name its host: quorate adopt --force --host ${lacking[0]?.name}=${address}`,
      );
    else if (member.error === undefined)
      yield fault(
        'member-without-node',
        `${about} votes, but is not a node; it stays until you remove it`,
        `quorate etcd member remove ${name}`,
      );
  }
}

const FINDERS: readonly Finder[] = [
  accessFindings,
  apiFindings,
  certificateFindings,
  memberFindings,
  addressFindings,
  keyFindings,
  manifestFindings,
  versionFindings,
];

const ORDER: readonly AdoptionFinding['severity'][] = ['blocker', 'fault', 'note'];

/** The most serious first. */
export function findingsOf(
  survey: Survey,
  spec: ClusterSpec,
  more: readonly AdoptionFinding[] = [],
): readonly AdoptionFinding[] {
  const found = [...more, ...FINDERS.flatMap((find) => [...find(survey, spec)])];
  const dispute = found.find(({ id }) => id === DISPUTED);
  const all = found.map((one) => (dispute && REMOVES.test(one.next) ? { ...one, next: dispute.next } : one));
  return ORDER.flatMap((severity) => all.filter((finding) => finding.severity === severity));
}
