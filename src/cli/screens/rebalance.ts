// What a run has spread again, and what it leaves less available than it found it.
import { listOf } from '../../assess/report/words.ts';
import type { NewRisk, RebalanceReport } from '../../change/applications/rebalance.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { Theme } from '../../core/terminal/theme.ts';

const SHOWN = 8;

const CROWDED: Readonly<Record<NewRisk['kind'], string>> = {
  replicas: 'has all its ready pods',
  majority: 'has a majority only with its pods',
  operator: 'has its primary and its operator',
};

export function rebalanceLines(report: RebalanceReport, { style, glyphs }: Theme): string[] {
  const { rebalanced = [], newRisks = [] } = report;
  const risks = escapeControlCharacters(newRisks.slice(0, SHOWN)).map(
    ({ workload, kind, topology, domain, reason }) =>
      `new risk: ${workload} ${CROWDED[kind]} ${topology === 'node' ? 'on' : 'in zone'} ${domain}: ${reason}`,
  );
  const more = newRisks.length > SHOWN ? [`and ${newRisks.length - SHOWN} more; -o json lists all`] : [];
  return [
    ...(rebalanced.length === 0 ? [] : [`${style.green(glyphs.ok)} spread again: ${listOf(rebalanced, 'and', SHOWN)}`]),
    ...[...risks, ...more].map((text) => style.yellow(`${glyphs.warning} ${text}`)),
    ...(risks.length === 0 ? [] : ['  see what a failure would stop: quorate assess']),
  ];
}
