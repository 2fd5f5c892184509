// Writes the registry settings of cluster.yaml, on all machines in parallel: nothing restarts.
import { QuorateError } from '../../core/errors.ts';
import { registries } from '../../node/containerd/registries.ts';
import { isNode } from '../../spec/types.ts';
import { componentSteps, type FileGroupInput } from '../files/node-groups.ts';
import type { RepairPhase, Step } from '../plan/step.ts';

/**
 * Without the operator's files, machines keep what they have. Throws if a machine lacks a file.
 */
export function registrySteps(input: FileGroupInput): readonly Step[] {
  const { observed, machine, spec, facts } = input;
  const access = observed.registryAccess;
  if (access !== undefined && 'problem' in access && isNode(machine)) {
    const wanted = registries.chosen?.files(spec) ?? [];
    if (wanted.some(({ path }) => facts.files[path] === undefined)) {
      const code = access.isUnnamed ? 'CREDENTIALS_UNNAMED' : 'CREDENTIALS_UNREADABLE';
      throw new QuorateError(code, access.problem, { hint: access.hint });
    }
  }
  return componentSteps(input, [registries]);
}

/** Only `up` insists: a repair must not wait for an edit of cluster.yaml. Throws CREDENTIALS_UNNAMED. */
export const checkRegistryCredentials: RepairPhase = {
  id: 'registry-credentials',
  title: 'Check the registry credentials',
  plan: (_spec, { registryAccess: access }) => {
    if (access === undefined || !('problem' in access) || !access.isUnnamed) return [];
    throw new QuorateError('CREDENTIALS_UNNAMED', access.problem, { hint: access.hint });
  },
};
