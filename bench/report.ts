// The results as text: the same Markdown on the terminal and in docs/reference/measurements.md.
import { count } from '../src/core/terminal/format.ts';
import { CONDITION_TITLES, CONDITIONS, type Finish } from './finish-line.ts';
import type { HostFacts } from './host.ts';
import type { KubeadmRun } from './kubeadm.ts';
import type { CommandRun, UpRun } from './quorate.ts';
import { median, worst } from './statistics.ts';

/** A run, and how many cores were busy with other things when it began. */
export type Measured<T> = T & { readonly busyBefore: number };

/** kubeadm and quorate, one after the other. */
export interface Round {
  readonly kubeadm: Measured<KubeadmRun>;
  readonly quorate: Measured<UpRun>;
}

/** The whole of `up`: from no machines at all, and again with nothing to do. */
export interface WholeUp {
  readonly first: UpRun;
  readonly again: CommandRun;
}

export interface Results {
  readonly version: string;
  readonly host: HostFacts;
  readonly rounds: readonly Round[];
  readonly wholeUps: readonly WholeUp[];
}

const seconds = (ms: number): string => (ms / 1000).toFixed(1);
const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(0);

/** All of it. */
export function renderResults(results: Results): string {
  const ofRounds = results.rounds.length > 1 ? ' (median of the rounds)' : '';
  return [
    `${count(results.rounds.length, 'round')} of \`make bench\`, Kubernetes ${results.version}.`,
    table(['this host', ''], results.host),
    '**Time to HA**, seconds until all conditions hold, on booted machines:',
    roundsTable(results.rounds),
    `When each condition first held, seconds${ofRounds}:`,
    conditionsTable(results.rounds),
    `When each step of kubeadm ended, seconds${ofRounds}:`,
    stepsTable(results.rounds),
    '**The whole of `quorate up`**, with cached artifacts:',
    wholeTable(results),
  ].join('\n\n');
}

function roundsTable(rounds: readonly Round[]): string {
  const row = (name: string, kubeadm: number, quorate: number, spent = '', busy = '') => [
    name,
    seconds(kubeadm),
    seconds(quorate),
    `${(kubeadm / quorate).toFixed(2)}×`,
    spent,
    busy,
  ];
  const pair = (round: Round, of: (run: Round['kubeadm' | 'quorate']) => string) =>
    `${of(round.kubeadm)} / ${of(round.quorate)}`;
  const spentOf = (round: Round) => pair(round, ({ finish }) => seconds(finish.processorMs));
  const busyOf = (round: Round) => pair(round, ({ busyBefore }) => busyBefore.toFixed(1));
  const kubeadm = rounds.map((round) => round.kubeadm.finish.totalMs);
  const quorate = rounds.map((round) => round.quorate.finish.totalMs);
  return table(
    ['', 'kubeadm', 'quorate', 'times faster', 'CPU time, s', 'cores busy before the start'],
    [
      ...rounds.map((round, i) =>
        row(`round ${i + 1}`, kubeadm[i] ?? 0, quorate[i] ?? 0, spentOf(round), busyOf(round)),
      ),
      ...(rounds.length > 1
        ? [row('median', median(kubeadm), median(quorate)), row('worst', worst(kubeadm), worst(quorate))]
        : []),
    ],
  );
}

function conditionsTable(rounds: readonly Round[]): string {
  const of = (finishes: readonly Finish[], name: (typeof CONDITIONS)[number]) =>
    seconds(median(finishes.map(({ firstMs }) => firstMs[name])));
  const kubeadm = rounds.map((round) => round.kubeadm.finish);
  const quorate = rounds.map((round) => round.quorate.finish);
  const rows = CONDITIONS.map((name) => [CONDITION_TITLES[name], of(kubeadm, name), of(quorate, name)]);
  return table(['', 'kubeadm', 'quorate'], rows);
}

function stepsTable(rounds: readonly Round[]): string {
  const names = rounds[0]?.kubeadm.steps.map(({ name }) => name) ?? [];
  const rows = names.map((name, i) => [
    name,
    seconds(median(rounds.map(({ kubeadm }) => kubeadm.steps[i]?.atMs ?? Number.NaN))),
  ]);
  return table(['', 'ended at'], rows);
}

function wholeTable({ rounds, wholeUps }: Results): string {
  const isSingle = rounds.length === 1;
  const spread = (times: readonly number[]) =>
    `${seconds(median(times))}${isSingle ? '' : ` (${seconds(worst(times))})`}`;
  const row = (name: string, runs: readonly (CommandRun & { readonly finish?: Finish })[]) => {
    const finishes = runs.flatMap(({ finish }) => (finish ? [finish.totalMs] : []));
    const totals = runs.map(({ totalMs }) => totalMs);
    return [
      name,
      finishes.length === 0 ? '' : spread(finishes),
      spread(totals),
      megabytes(worst(runs.map(({ peakBytes }) => peakBytes))),
    ];
  };
  return table(
    [isSingle ? '' : 'median (worst)', 'all conditions hold, s', 'command ended, s', 'peak RSS, MB'],
    [
      row(
        'on booted machines',
        rounds.map(({ quorate }) => quorate),
      ),
      row(
        'from nothing',
        wholeUps.map(({ first }) => first),
      ),
      row(
        'again, nothing to do',
        wholeUps.map(({ again }) => again),
      ),
    ],
  );
}

/** A Markdown table; all columns but the first one are figures. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  const rule = header.map((_, i) => (i === 0 ? '---' : '---:'));
  return [line(header), line(rule), ...rows.map(line)].join('\n');
}

/**
 * The document with a new generated part, between `<!-- PART:begin -->` and `<!-- PART:end -->`. Throws when it has
 * lost those.
 */
export function replaceGenerated(document: string, generated: string, part = 'bench'): string {
  const [first, last] = [`<!-- ${part}:begin -->`, `<!-- ${part}:end -->`];
  const begin = document.indexOf(first);
  const end = document.indexOf(last);
  if (begin < 0 || end < begin)
    throw new RangeError(`docs/reference/measurements.md needs the lines ${first} and ${last}`);
  return `${document.slice(0, begin + first.length)}\n\n${generated}\n\n${document.slice(end)}`;
}
