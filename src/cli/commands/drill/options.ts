// Options and exit codes that several drill commands share.
import { Option } from 'commander';
import { FAMILIES } from '../../../core/error-codes.ts';
import type { Verdict } from '../../../drills/judging/report-model.ts';

/** The verdict unknown is not a success (ADR 0005). */
export function exitCodeOf(verdict: Verdict): number {
  return { pass: 0, fail: FAMILIES['drill-failed'], unknown: FAMILIES['drill-unknown'] }[verdict];
}

/** `a,b` as a list. If the option is repeated, the list grows. */
export function parseList(text: string, former: readonly string[] | undefined): readonly string[] {
  return [...(former ?? []), ...text.split(',').filter(Boolean)];
}

export interface DrillFilterFlags {
  readonly family?: readonly string[];
  readonly suite?: readonly string[];
}

export const DRILL_FILTER_OPTIONS: readonly Option[] = [
  new Option('--family <families>', 'all scenarios of these families: etcd,network').argParser(parseList),
  new Option('--suite <suites>', 'all scenarios of these suites: ci,targets').argParser(parseList),
];

export interface ReportFileFlags {
  readonly html?: string;
  readonly junit?: string;
}

export const REPORT_FILE_OPTIONS: readonly Option[] = [
  new Option('--html <file>', 'also write the report to a self-contained HTML file'),
  new Option('--junit <file>', 'also write the report as JUnit XML, for CI'),
];
