import { nodeExporter } from '../../artifacts/catalog.ts';
import { exporter } from '../../node/addons/monitoring/node-exporter.ts';
import { componentSteps, type FileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';
import { installBinaries, missingExporter, removeBinary, whyInstalled } from './software.ts';

/** Installs or removes the node exporter. */
export function exporterSteps(input: FileGroupInput): Step[] {
  const files = componentSteps(input, [exporter]);
  // The binary is installed before its unit, and removed after it.
  return input.spec.monitoring.enabled ? [...installSteps(input), ...files] : [...files, ...removeSteps(input)];
}

function installSteps({ spec, observed, machine, facts }: FileGroupInput): Step[] {
  const [program] = missingExporter(spec, facts);
  // The image of a new local machine already contains the exporter.
  if (program === undefined || observed.machines[machine.name]?.state === 'absent') return [];
  return [
    {
      id: `${machine.name}/exporter-program`,
      lane: machine.name,
      machine: machine.name,
      title: `install the node exporter ${program.version}`,
      why: whyInstalled(facts, [program]),
      run: (ctx, tools) => installBinaries(ctx, tools, machine.name, facts, [program]),
    },
  ];
}

function removeSteps({ spec, machine, facts }: FileGroupInput): Step[] {
  const program = nodeExporter(spec.kubernetesVersion);
  if (facts.binaries[program.installPath] === undefined) return [];
  return [
    {
      id: `${machine.name}/exporter-program`,
      lane: machine.name,
      machine: machine.name,
      title: 'remove the node exporter',
      why: 'no longer in cluster.yaml',
      run: (ctx, { fleet }) => removeBinary(ctx, fleet.machine(machine.name), facts, program),
    },
  ];
}
