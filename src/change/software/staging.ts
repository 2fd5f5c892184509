// The binaries of a change reach each machine before any machine goes out of service.

import { dirname } from 'node:path/posix';
import { forArch } from '../../artifacts/platform.ts';
import type { BinaryArtifact } from '../../artifacts/types.ts';
import { CORDON_MARK } from '../../cluster/nodes/cordon.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { LAST_GOOD_DIR, LAST_GOOD_MARK, TRANSFER_DIR } from '../../node/paths.ts';
import { differsIn } from '../../spec/local-differences.ts';
import { isOurs } from '../../spec/owners.ts';
import type { Phase, Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { lacksSoftware, missingBinaries, runsNodeOrMember } from './software.ts';
import { clearSpool } from './transfer/spool.ts';
import { stageArtifacts } from './transfer/stage.ts';

/** For a later installBinaries. A machine on this host needs no copy. Throws DISK_FULL. */
export async function stageBinaries(
  ctx: Context,
  tools: Pick<Toolbox, 'artifacts' | 'fleet'>,
  name: string,
  facts: MachineFacts,
  binaries: readonly BinaryArtifact[],
): Promise<void> {
  const machine = tools.fleet.machine(name);
  if (!machine.isDistant || binaries.length === 0) return;
  const cached = await tools.artifacts(ctx, forArch(binaries, facts.arch));
  // The former binary stays on its disk while it runs, and is saved for a rollback.
  const needs = cached.flatMap(({ artifact, sizeBytes }) =>
    artifact.kind === 'binary'
      ? [dirname(artifact.installPath), LAST_GOOD_DIR].map((directory) => ({ directory, sizeBytes }))
      : [],
  );
  await stageArtifacts(ctx, tools.fleet, machine, facts, cached, needs);
}

/** Before the rolls. Each change of a machine checks its copies again, and gets those that it lacks. */
export const stageNewBinaries: Phase = {
  id: 'stage-binaries',
  title: 'Copy the new binaries',
  waitsForLink: true,
  plan: (spec, observed) => {
    const machines = spec.machines.map((machine) => ({
      ...clusterView(spec, observed).machine(machine.name),
      machine,
    }));
    // A machine that an interrupted run has left out of service must not wait for the others.
    if (machines.some(({ facts, node }) => facts?.files[LAST_GOOD_MARK] || node?.cordonedFor === CORDON_MARK))
      return [];
    return machines.flatMap(({ machine, facts }): Step[] => {
      if (differsIn('software', machine) || facts === undefined || !runsNodeOrMember(facts)) return [];
      const { name } = machine;
      const missing = missingBinaries(spec, machine, facts);
      if (missing.length === 0) return [];
      const run: Step['run'] = (ctx, tools) => stageBinaries(ctx, tools, name, facts, missing);
      const words = { title: 'stage its new binaries', why: 'nothing is sent while it is out of service' };
      return [{ id: `${name}/stage`, lane: name, machine: name, ...words, run }];
    });
  },
};

/** The machines on which a run that has failed has left copies. */
export function withLeftCopies({ machines }: Observation): readonly string[] {
  return Object.values(machines).flatMap(({ name, facts }) => (facts?.files[TRANSFER_DIR] ? name : []));
}

/** While a machine lacks software, the run may use the copies, and removes them at its end. */
export const removeLeftCopies: Phase = {
  id: 'remove-left-copies',
  title: 'Remove copied files',
  isImplied: 'follow-up',
  plan: (spec, observed) => {
    const names = withLeftCopies(observed);
    const mayUse = () => isOurs(spec, 'runtime') && spec.machines.some((one) => lacksSoftware(spec, observed, one));
    if (names.length === 0 || mayUse()) return [];
    return names.map((name) => ({
      id: `${name}/copies`,
      lane: name,
      machine: name,
      title: `delete ${TRANSFER_DIR}`,
      why: 'left over from an interrupted run',
      run: (ctx, { fleet }) => clearSpool(ctx, fleet.machine(name)),
    }));
  },
};
