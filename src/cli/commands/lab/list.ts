import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { EXERCISES } from '../../../lab/exercises/index.ts';
import { type Lab, labsOnHost } from '../../../lab/record.ts';
import { labClusterName } from '../../../lab/scene.ts';
import type { CommandDefinition, Result } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'LabList',
  description:
    'Lists all exercises in a sensible order, with the time that an exam would give, and shows which ones you have started.',
  examples: [
    ['quorate lab list', ''],
    ['quorate lab list -o json', 'as JSON'],
  ],
};

type LabState = 'none' | 'incomplete' | 'started' | 'solved';

interface LabEntry {
  readonly name: string;
  readonly title: string;
  readonly minutes: number;
  readonly cluster: string;
  /** incomplete: its start was interrupted. */
  readonly state: LabState;
}

export async function run(): Promise<Result> {
  const started = await labsOnHost();
  const labs = EXERCISES.map((exercise): LabEntry => {
    const { name, title, minutes } = exercise;
    const lab = started.find((one) => one.exercise === exercise);
    return { name, title, minutes, cluster: labClusterName(exercise), state: stateOf(lab) };
  });
  return { data: { labs }, text: (theme) => render(labs, theme) };
}

function stateOf(lab: Lab | undefined): LabState {
  if (lab === undefined) return 'none';
  if (!lab.record.isReady) return 'incomplete';
  return lab.record.solvedMs === undefined ? 'started' : 'solved';
}

function render(labs: readonly LabEntry[], theme: Theme): string {
  const { style } = theme;
  const table = renderTable<LabEntry>(
    [
      { header: 'LAB', value: ({ name }) => name },
      { header: 'TASK', value: ({ title }) => title, shrinks: true },
      { header: 'TIME', value: ({ minutes }) => `${minutes} min`, align: 'right' },
      {
        header: 'STATE',
        value: ({ state }) => (state === 'none' ? '' : state),
        paint: (text, { state }) => (state === 'solved' ? style.green(text) : style.yellow(text)),
      },
    ],
    labs,
    theme,
  );
  return `${table}\n\n${style.dim('start one: quorate lab start NAME')}`;
}
