import { Argument } from 'commander';
import type { Theme } from '../../../core/terminal/theme.ts';
import { type ScenarioDetails, showScenario } from '../../../drills/catalogue.ts';
import { renderScenario } from '../../../drills/report/catalogue-screen.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { blastRadiusLines } from './radius.ts';

export const command: CommandDefinition = {
  kind: 'DrillScenario',
  description:
    "Shows what a scenario breaks and when, what is expected of the cluster on both failover profiles, where each limit comes from, and the scenario's possible impact on this cluster. Reads only the cluster file.",
  examples: [['quorate drill show etcd-leader-kill', '']],
  takes: ['cluster'],
  arguments: [new Argument('<scenario>', 'name, as shown by quorate drill list')],
};

export async function run(session: Session, { args: [name] }: Invocation<object, [string]>): Promise<Result> {
  const details = showScenario(await session.spec({ isOffline: true }), name);
  return { data: details, text: (theme) => render(details, theme) };
}

function render({ cluster, scenario, radius, skipped }: ScenarioDetails, theme: Theme): string {
  const { style } = theme;
  return [
    renderScenario(scenario, theme),
    '',
    style.cyan(`On cluster ${cluster}`),
    ...blastRadiusLines({ ...radius, clients: [] }, theme).map((line) => `  ${line}`),
    ...(skipped === undefined ? [] : [`  ${style.yellow(`cannot run here: ${skipped}`)}`]),
  ].join('\n');
}
