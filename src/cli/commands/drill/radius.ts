// Renders the possible impact of drills.
import { count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { BlastRadius, ScenarioRadius } from '../../../drills/planning/blast-radius.ts';
import { describeFaultDuration } from '../../../drills/report/numbers.ts';

/** With more scenarios than this, details are too long to read. */
const IN_DETAIL = 4;

/** Shown before the question. */
export function renderBlastRadius(radius: BlastRadius, seed: number, theme: Theme): string {
  const { style } = theme;
  const { cluster, quorum, scenarios, repeat, atLeastMs, atMostMs } = radius;
  const isBrief = scenarios.length > IN_DETAIL;
  const worst = Math.min(...scenarios.map(({ toleranceLeft }) => toleranceLeft));
  const left =
    worst < 0
      ? style.red('the quorum will be lost')
      : `at the worst moment it tolerates ${count(worst, 'more failure')}`;
  const times = repeat === 1 ? 'once' : `${repeat} times each`;
  const most = atLeastMs === atMostMs ? '' : `, at most ${formatDuration(atMostMs)}`;
  return [
    `cluster ${style.bold(cluster)}: ${quorum}; ${left}`,
    ...scenarios.flatMap((one) => (isBrief ? briefly(one, theme) : inDetail(one, theme))),
    `${count(scenarios.length, 'scenario')}, ${times}, seed ${seed}: at least ${formatDuration(atLeastMs)}${most}, plus recovery time`,
  ].join('\n');
}

function briefly({ scenario, title, voters, beyond }: ScenarioRadius, { style }: Theme): string {
  const away = voters === 0 ? '' : style.dim(`  ${count(voters, 'voter')}`);
  return `  ${style.bold(scenario)}  ${title}${away}${beyond === undefined ? '' : style.yellow('  beyond tolerance')}`;
}

function inDetail(radius: ScenarioRadius, theme: Theme): string[] {
  const lines = blastRadiusLines(radius, theme).map((line) => `      ${line}`);
  return [`  ${theme.style.bold(radius.scenario)}  ${radius.title}`, ...lines];
}

export function blastRadiusLines(
  { preparation, targets, voters, toleranceLeft, clients, stays, beyond }: ScenarioRadius,
  { style }: Theme,
): string[] {
  const away = voters === 0 ? 'no etcd member' : `${count(voters, 'etcd member')} at once`;
  const left = toleranceLeft < 0 ? 'the quorum is lost' : `then it tolerates ${count(toleranceLeft, 'more failure')}`;
  return [
    ...(preparation === undefined ? [] : [`before it starts, ${preparation}`]),
    ...(targets.length === 0 ? [] : [`hits ${targets.join('; then ')}`]),
    `takes down ${away}: ${left}`,
    ...(stays === undefined ? [] : [`the fault lasts ${describeFaultDuration(stays)}`]),
    ...clients.map((text) => `clients: ${text}`),
    ...(beyond === undefined ? [] : [style.yellow(`more than the cluster tolerates: ${beyond}`)]),
  ];
}
