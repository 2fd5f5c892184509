// Adds the import of drop-ins to the containerd configuration of an earlier release, without a drain or a restart.
import { containerdConfig, lacksOnlyImports } from '../../node/containerd/containerd.ts';
import { textFile } from '../../node/file.ts';
import { CONTAINERD_CONFIG_PATH } from '../../node/paths.ts';
import { renderScript } from '../../node/scripts/script.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import { writeManagedFiles } from '../files/written.ts';
import type { Step } from '../plan/step.ts';
import script from './replace-unnoticed.sh';

export function containerdImportSteps(input: FileGroupInput): readonly Step[] {
  if (!lacksOnlyImports(input)) return [];
  const { spec, machine, facts } = input;
  return [
    {
      id: `${machine.name}/containerd-imports`,
      lane: machine.name,
      machine: machine.name,
      title: 'let containerd read drop-ins from its next start',
      why: `${CONTAINERD_CONFIG_PATH} has no imports`,
      run: async (ctx, { fleet }) => {
        const remote = fleet.machine(machine.name);
        const file = textFile(`${CONTAINERD_CONFIG_PATH}.new`, containerdConfig(spec, facts, machine));
        await writeManagedFiles(ctx, remote, [file]);
        await remote.exec(ctx, ['sh', '-c', renderScript(script), 'replace-unnoticed', CONTAINERD_CONFIG_PATH]);
      },
    },
  ];
}
