// Writes the registry settings of cluster.yaml, on all machines in parallel: nothing restarts.
import { QuorateError } from '../../core/errors.ts';
import { registries } from '../../node/containerd/registries.ts';
import { isNode } from '../../spec/types.ts';
import { componentSteps, type FileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';

/**
 * Without the operator's files, machines keep what they have. Throws CREDENTIALS_UNREADABLE if a machine lacks a file.
 */
export function registrySteps(input: FileGroupInput): readonly Step[] {
  const { observed, machine, spec, facts } = input;
  const access = observed.registryAccess;
  if (access !== undefined && 'problem' in access && isNode(machine)) {
    const wanted = registries.chosen?.files(spec) ?? [];
    if (wanted.some(({ path }) => facts.files[path] === undefined)) {
      throw new QuorateError('CREDENTIALS_UNREADABLE', access.problem, { hint: access.hint });
    }
  }
  return componentSteps(input, [registries]);
}
