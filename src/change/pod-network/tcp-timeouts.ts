import { forArch } from '../../artifacts/platform.ts';
import { optionalFor } from '../../artifacts/types.ts';
import type { Observation } from '../../cluster/observed.ts';
import { pathsOf } from '../../node/catalogue.ts';
import { runsThere } from '../../node/component.ts';
import { tcpTimeouts } from '../../node/network/tcp-timeouts.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';
import { binarySteps, ifAvailable, missingTuning } from '../software/software.ts';
import { stepsForNewPods } from './new-pods.ts';

/** No pod starts while its CNI plugin is missing, so the plugin comes first, and no rollback removes it. */
export function tcpTimeoutSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): readonly Step[] {
  const input = fileGroupInput(spec, observed, machine);
  if (input === undefined) return [];
  const files = stepsForNewPods(input, tcpTimeouts, 'keep their TCP timeouts');
  return runsThere(tcpTimeouts, spec, machine) ? withPlugin(input, files) : files;
}

function withPlugin({ spec, observed, machine, facts }: FileGroupInput, files: readonly Step[]): readonly Step[] {
  const isChained = pathsOf(tcpTimeouts).some((path) => path in facts.files);
  const missing = missingTuning(isChained ? { ...spec, tcpTimeouts: 'short' } : spec, machine, facts);
  // The image of a new local machine already contains the plugin.
  const isNew = observed.machines[machine.name]?.state === 'absent';
  const install = binarySteps(spec, machine, facts, isNew ? [] : missing);
  const steps = [...install.map((step) => ({ ...step, id: `${machine.name}/tuning-plugin` })), ...files];
  return missing.some(optionalFor) ? steps.map((step) => ifAvailable(forArch(missing, facts.arch), step)) : steps;
}
