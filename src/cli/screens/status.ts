// Draws the status of a cluster.

import { listOf } from '../../assess/report/words.ts';
import type { AssessmentSummary } from '../../assess/summary.ts';
import type { UncopiedKey } from '../../backup-archive/keys.ts';
import { STEP_LABELS } from '../../cluster/advice/next-step.ts';
import { toleranceCaveats } from '../../cluster/failover/describe.ts';
import { severityOf } from '../../cluster/findings/finding.ts';
import { describeHeld } from '../../cluster/findings/upgrade-stage.ts';
import { bySeverity, noteOf } from '../../cluster/findings/views.ts';
import { withRetry } from '../../cluster/machines/job-retries.ts';
import type { BackupReport, EtcdRow, StatusFacts, StatusReport } from '../../cluster/status/status.ts';
import { describePendingJoins } from '../../cluster/view/pending-joins.ts';
import { poweredOffText } from '../../cluster/view/powered-off.ts';
import { liveRun } from '../../cluster/view/run.ts';
import { describeUnknownQuorum } from '../../cluster/view/unknown-quorum.ts';
import { age, bytes, count } from '../../core/terminal/format.ts';
import { type Column, renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { formatDuration } from '../../core/time/wait.ts';
import type { JudgedStatus } from '../../diagnosis/cluster-status.ts';
import { describeExpiry } from '../../pki/inspect.ts';
import { RENEW_BELOW_DAYS } from '../../pki/problems.ts';
import { noteLines } from '../render/notes.ts';
import { runLines } from '../render/run.ts';
import { renderConditions } from './conditions.ts';

/** The report, and the fix when something has failed. */
export interface ClusterStatus extends JudgedStatus {
  /** What single failures do to workloads. */
  readonly assessment?: AssessmentSummary;
  /** Only in JSON: the backup key, while this host has the only copy. */
  readonly backupKey?: UncopiedKey;
}

const INDENT = '  ';

/** Lines below a title of their own. */
export interface StatusSection {
  readonly title: string;
  readonly lines: readonly string[];
}

/** The content of the screen. `news` is shown above the permanent sections. */
type ShownStatus = StatusReport & Partial<ClusterStatus> & { readonly news?: readonly StatusSection[] };

type ShownFacts = StatusFacts & Pick<ClusterStatus, 'backupKey'>;

/** The status as text, most important first. */
export function renderStatus(report: ShownStatus, theme: Theme): string {
  return joined([
    headline(report, theme),
    ...verdictSections(report, theme),
    ...(report.news ?? []).map(({ title, lines }) => section(title, lines, theme)),
    ...observedSections(report, theme),
    section('Peers', peerLines(report, theme), theme),
    warnings(report, theme),
  ]);
}

/** In a terminal, this comes while the probes run. */
export function renderObserved(report: ShownFacts, theme: Theme): string {
  return joined([`\n${headline(report, theme)}`, ...observedSections(report, theme)]);
}

/** What follows renderObserved. */
export function renderVerdict(report: ShownStatus, theme: Theme): string {
  const peers = section('Peers', peerLines(report, theme), theme);
  return joined([peers, ...verdictSections(report, theme), warnings(report, theme)]);
}

const joined = (sections: readonly string[]): string => sections.filter((text) => text !== '').join('\n');

function verdictSections(report: ShownStatus, theme: Theme): readonly string[] {
  const caveats = report.failover ? toleranceCaveats(report.failover) : [];
  return [
    section('Quorum', [quorumLine(report, theme), ...caveats], theme),
    section('Workloads', [...workloadLines(report, theme), ...crowdedLines(report, theme)], theme),
    section('Headroom', headroomLines(report, theme), theme),
    section('Run', runLines(report.run, theme), theme),
    section('To fix', nextCommandLines(report, theme), theme),
  ];
}

function observedSections(report: ShownFacts, theme: Theme): readonly string[] {
  return [
    section('Endpoint', [endpointLine(report, theme)], theme),
    table('etcd', etcdColumns(theme), report.etcd, 'no member responds', theme),
    table('API servers', apiColumns(theme), report.apiServers, 'none', theme),
    table('Leaders', LEASE_COLUMNS, report.leases, 'unknown: the API is unreachable', theme),
    table('Machines', machineColumns(theme), report.machines, 'none', theme),
    section('By hand', guestLines(report, theme), theme),
    section('Fencing', fencingLines(report, theme), theme),
    section('Certificates', certificateLines(report, theme), theme),
    section('Backups', backupLines(report, theme), theme),
  ];
}

function headline(report: StatusFacts, { style }: Theme): string {
  const held = report.heldWorkers === undefined ? '' : `; ${describeHeld(report.heldWorkers)}`;
  return `${style.bold(report.cluster)}  Kubernetes ${report.kubernetesVersion}${held}`;
}

export function section(title: string, lines: readonly string[], { style }: Theme): string {
  const label = style.cyan(title.padEnd(13));
  return lines.map((line, index) => (index === 0 ? `${label}${line}` : `${' '.repeat(13)}${line}`)).join('\n');
}

function quorumLine({ quorum, failover, machines }: StatusFacts, { style }: Theme): string {
  const off = poweredOffText(machines);
  if (off !== undefined) return `${style.red(off.headline)}: ${off.detail}`;
  if (quorum.isUnknown) return `${style.yellow('unknown')}: ${describeUnknownQuorum(quorum)}`;
  const have = `${quorum.up} of ${count(quorum.voters, 'voter')} up, ${quorum.needed} needed`;
  if (quorum.survives < 0) return `${style.red('quorum lost')}: ${have}; writes are refused until it is back`;
  if (quorum.survives === 0) {
    if (failover?.risks.length) return `${style.yellow('survives no failure')}: ${have}, but`;
    const toCome = describePendingJoins(quorum.voters, machines);
    const isMeant = quorum.designed === 0 && toCome === undefined;
    const why = isMeant ? 'by design: one more failure stops writes' : 'the next failure stops writes';
    return `${style.yellow('survives no failure')}: ${[have, toCome, why].filter(Boolean).join('; ')}`;
  }
  const failures = count(quorum.survives, 'more failure');
  const verdict =
    failover?.verified === false ? style.yellow(`may survive ${failures}`) : style.green(`survives ${failures}`);
  return `${verdict}: ${have}`;
}

function workloadLines({ assessment, endpoint }: ShownStatus, { style }: Theme): string[] {
  if (assessment === undefined) return [];
  const text = `${assessment.text.charAt(0).toLowerCase()}${assessment.text.slice(1)}`;
  if (assessment.verdict === 'survives') return [style.green(text)];
  return [`${style.yellow(text)}${endpoint.ready ? '; run: quorate assess' : ''}`];
}

function crowdedLines({ assessment, run }: ShownStatus, { style }: Theme): string[] {
  // A drain crowds replicas, and its run spreads them again.
  if (assessment?.crowded === undefined || run?.state === 'running') return [];
  const text = `crowded on one node or zone: ${listOf(assessment.crowded, 'and', 4)}`;
  return [`${style.yellow(text)}; run: quorate up --rebalance`];
}

function headroomLines({ headroom }: ShownStatus, { style }: Theme): string[] {
  if (headroom === undefined) return [];
  const { nearest, unread } = headroom;
  const gaps = unread.length === 0 ? [] : [style.yellow(`not measured: ${listOf(unread, 'and', 4)}`)];
  if (nearest === undefined) return gaps;
  const text = `fullest is ${nearest.text}`;
  return [nearest.isNear ? style.yellow(text) : text, ...gaps];
}

function endpointLine({ endpoint }: StatusFacts, { style }: Theme): string {
  const answer = endpoint.ready ? style.green('reachable') : style.red(endpoint.detail ?? 'unreachable');
  const holder = endpoint.vipHolders.length === 0 ? '' : `, virtual IP on ${endpoint.vipHolders.join(' and ')}`;
  const name = endpoint.name === undefined ? '' : ` (${endpoint.name})`;
  return `${endpoint.url}${name} ${answer}${holder}`;
}

function etcdColumns({ style }: Theme): Column<EtcdRow>[] {
  const paint = (text: string, { role }: EtcdRow) =>
    role === 'leader'
      ? style.green(text)
      : role === 'down'
        ? style.red(text)
        : role === 'learner'
          ? style.yellow(text)
          : text;
  return [
    { header: 'MEMBER', value: ({ name }) => name },
    { header: 'ROLE', value: ({ role }) => role, paint },
    { header: 'ID', value: ({ id }) => id },
    { header: 'VERSION', value: ({ version }) => version ?? '-' },
    { header: 'DB SIZE', value: ({ dbSizeBytes }) => maybeBytes(dbSizeBytes), align: 'right' },
    { header: 'IN USE', value: ({ dbInUseBytes }) => maybeBytes(dbInUseBytes), align: 'right' },
    { header: 'TERM', value: ({ raftTerm }) => String(raftTerm ?? '-'), align: 'right' },
    { header: 'INDEX', value: ({ raftIndex }) => String(raftIndex ?? '-'), align: 'right' },
  ];
}

function apiColumns({ style }: Theme): Column<StatusFacts['apiServers'][number]>[] {
  return [
    { header: 'MACHINE', value: ({ machine }) => machine },
    {
      header: 'READY',
      value: ({ ready }) => (ready ? 'ready' : 'not ready'),
      paint: (text, { ready }) => (ready ? style.green(text) : style.red(text)),
    },
    {
      header: 'LOAD BALANCERS',
      value: ({ balancers, balancersUp }) => (balancers === 0 ? '-' : `up in ${balancersUp} of ${balancers}`),
      paint: (text, { balancers, balancersUp }) => (balancersUp < balancers ? style.yellow(text) : text),
    },
    { header: 'DETAIL', value: ({ detail }) => detail ?? '', shrinks: true },
  ];
}

const LEASE_COLUMNS: Column<StatusFacts['leases'][number]>[] = [
  { header: 'LEASE', value: ({ name }) => name },
  { header: 'HOLDER', value: ({ holder }) => holder || 'nobody' },
  { header: 'RENEWED', value: ({ renewedAgoMs }) => `${(renewedAgoMs / 1000).toFixed(1)} s ago`, align: 'right' },
  { header: 'CHANGES', value: ({ transitions }) => String(transitions), align: 'right' },
];

function machineColumns({ style }: Theme): Column<StatusFacts['machines'][number]>[] {
  return [
    { header: 'MACHINE', value: ({ name }) => name },
    { header: 'ROLE', value: ({ role }) => role },
    { header: 'ZONE', value: ({ zone }) => zone ?? '-' },
    { header: 'ADDRESS', value: ({ address }) => address },
    {
      header: 'POWER',
      value: ({ state }) => state,
      paint: (text, { state }) => (state === 'running' ? text : style.red(text)),
    },
    {
      header: 'NODE',
      value: ({ node, schedulable }) => (node === 'none' ? '-' : schedulable ? node : `${node}, cordoned`),
      paint: (text, { node }) => (node === 'none' ? text : node === 'Ready' ? style.green(text) : style.red(text)),
    },
    { header: 'KUBELET', value: ({ version }) => version ?? '-' },
  ];
}

/** Nodes that quorate did not join, and does not upgrade. */
function guestLines({ joinedByHand = [] }: StatusFacts, { style }: Theme): string[] {
  return joinedByHand.map(({ name, address, node, version = '' }) => {
    const state = node === 'Ready' ? style.green(node) : style.red(node);
    return `${name} (${address}) ${state} ${version}; joined with kubeadm, and is not in cluster.yaml`;
  });
}

function peerLines({ peers = [] }: StatusFacts, { style }: Theme): string[] {
  return peers.map(({ name, state, nodes = 0, globalServices = 0 }) =>
    state === 'connected'
      ? `${name}: connected, ${count(nodes, 'node')}, ${count(globalServices, 'global Service')}`
      : style.yellow(`${name}: ${state}`),
  );
}

function fencingLines({ fenceWatcher: watcher }: StatusFacts, { style }: Theme): string[] {
  if (watcher === undefined) return [];
  if (watcher.state === 'unknown') return [`${style.yellow('unknown')}: the API is unreachable`];
  if (watcher.state === 'alive') {
    const what = `${count(watcher.nodes.length, 'node')}, fenced after ${watcher.afterSeconds} s`;
    const failed = new Set([...watcher.problems.map(({ node }) => node), ...watcher.unfenceable]);
    const left = [...failed].filter((node) => !watcher.nodes.includes(node)).sort();
    const warning = left.length === 0 ? [] : [style.yellow(`not covered: ${left.join(', ')}`)];
    return [`${style.green('a watcher is alive')} as ${watcher.holder}: ${what}`, ...warning];
  }
  const last = watcher.state === 'dead' ? `: ${watcher.holder} was last seen ${age(watcher.renewedAgoMs)} ago` : '';
  return [`${style.yellow('no watcher is alive')}${last}; run: quorate node fence --watch`];
}

function certificateLines({ certificates, failedRenewals, unread = [] }: StatusFacts, { style }: Theme): string[] {
  const failures = failedRenewals.map(({ machine, at, error }) =>
    style.yellow(`${machine} could not renew its certificates at ${at}: ${error}`),
  );
  const [first] = [...certificates].sort((a, b) => a.daysLeft - b.daysLeft);
  if (!first) return ['no certificate can be read', ...failures];
  const text = `the first ${first.daysLeft < 0 ? describeExpiry(first.daysLeft) : `expires in ${count(first.daysLeft, 'day')}`}: ${first.path} on ${first.machine}`;
  const unknown =
    unread.length === 0 ? [] : [`${style.yellow('unknown')} on ${listOf(unread, 'and', 4)}, which cannot be read`];
  return [first.daysLeft < RENEW_BELOW_DAYS ? style.yellow(text) : text, ...unknown, ...failures];
}

function backupLines({ backups }: ShownFacts, { style }: Theme): string[] {
  const { isKnown, lastSuccess, failures, running, places } = backups;
  const where = `in ${places.join(' and ')}`;
  if (!isKnown)
    return [`${style.yellow('unknown')}: no control plane is reachable; to look ${where}, run: quorate backup list`];
  return [
    ...newestBackupLines(backups, where, style),
    ...failures.map(({ machine, ageMs, ...failure }) => {
      const when = ageMs === undefined ? '' : `, ${age(ageMs)} ago,`;
      return style.red(`the last backup on ${machine}${when} failed: ${withRetry(failure)}`);
    }),
    ...(running.length === 0
      ? []
      : [`${running.join(', ')} ${running.length === 1 ? 'is' : 'are'} taking a backup now`]),
    ...(lastSuccess === undefined && backups.rehearsal === undefined ? [] : [rehearsalLine(backups, style)]),
  ];
}

function newestBackupLines(
  { lastSuccess, unread, schedule }: BackupReport,
  where: string,
  style: Theme['style'],
): string[] {
  const names = unread && listOf(unread, 'and', 4);
  if (lastSuccess === undefined) {
    return names === undefined
      ? [`${style.yellow('none yet')}: backups are scheduled at ${schedule} (UTC), ${where}`]
      : [
          `${style.yellow('unknown')}: ${names} cannot be read, and the other control planes have made no backup; run: quorate backup list`,
        ];
  }
  const { ageMs, machine, archive, sizeBytes, holders = [], places = [] } = lastSuccess;
  const copies = holders.filter((name) => name !== machine);
  const copied = copies.length === 0 ? '' : `, with a copy on ${copies.join(', ')}`;
  return [
    `${style.green(`made ${age(ageMs)} ago`)} by ${machine}: ${archive} (${bytes(sizeBytes)}) in ${places.join(' and ')}${copied}`,
    ...(names === undefined ? [] : [style.yellow(`${names} cannot be read, and may have a newer backup`)]),
  ];
}

function rehearsalLine({ rehearsal, unread }: BackupReport, style: Theme['style']): string {
  if (rehearsal === undefined)
    return style.yellow(
      unread ? 'the reachable control planes know of no rehearsal' : 'no restore has been rehearsed yet',
    );
  const { outcome, archive, ageMs, restoreMs, error } = rehearsal;
  if (outcome === 'failed')
    return style.red(`the rehearsal of ${archive}, ${age(ageMs)} ago, failed: ${error ?? 'no reason was recorded'}`);
  const took = restoreMs === undefined ? '' : ` in ${formatDuration(restoreMs)}`;
  return `${style.green(`restore rehearsed ${age(ageMs)} ago`)}: ${archive} was restored${took}`;
}

function nextCommandLines(report: ShownStatus, { style }: Theme): string[] {
  return presentFaults(report).flatMap(({ title, kind, command, does }) => [
    title,
    `${STEP_LABELS[kind]}: ${style.bold(command)}`,
    style.dim(does),
  ]);
}

const presentFaults = ({ situations = [] }: ShownStatus) => situations.filter((one) => severityOf(one) === 'fault');

function table<Row>(title: string, columns: Column<Row>[], rows: readonly Row[], none: string, theme: Theme): string {
  if (rows.length === 0) return section(title, [theme.style.red(none)], theme);
  return `${theme.style.cyan(title)}\n${renderTable(columns, rows, theme, INDENT)}`;
}

function warnings(report: ShownStatus, theme: Theme): string {
  const { style, glyphs } = theme;
  const past = (report.situations ?? []).filter((one) => severityOf(one) === 'past').map(noteOf);
  const lines = [
    ...(report.warnings.length === 0 ? [] : [renderConditions(report.warnings, theme)]),
    ...(report.undecided === undefined ? [] : [renderConditions(report.undecided, theme)]),
    ...noteLines(bySeverity([...report.notes, ...past]), theme),
    ...(report.mayFindMore || (report.warnings.length > 0 && presentFaults(report).length === 0 && !liveRun(report))
      ? [`next: ${style.bold('quorate diagnose')}`]
      : []),
  ];
  return lines.length === 0 && !report.situations?.length ? `${style.green(glyphs.ok)} no warnings` : lines.join('\n');
}

function maybeBytes(value: number | undefined): string {
  return value === undefined ? '-' : bytes(value);
}
