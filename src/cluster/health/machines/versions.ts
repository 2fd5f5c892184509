// The cluster's record, and the versions that it asks for.

import { ifPresent } from '../../../core/reading.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { recordError } from '../../../node/cluster-record.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Check } from '../../findings/condition.ts';
import type { Finding } from '../../findings/finding.ts';
import { stageNotes } from '../../findings/upgrade-stage.ts';
import type { Observation } from '../../observed.ts';
import { componentStates } from '../../view/pinnable-versions.ts';

export const versionsAsRecorded: Check = {
  find: (spec, observed) => [...recordNotes(observed), ...stageNotes(observed), ...patchNotes(spec, observed)],
};

function recordNotes({ kube, stored }: Observation): readonly Finding[] {
  const unreadable = (ifPresent(kube) ?? stored)?.unreadableRecord;
  if (unreadable === undefined) return [];
  const [title, more] = [recordError(unreadable).message, 'docs/guides/teams.md#the-cluster-record'];
  return [{ id: 'record-unreadable', severity: 'note', title, command: 'quorate plan', kind: 'inspect', more }];
}

/** A stopped run, or a machine that was down during it, leaves a fix half applied. */
function patchNotes(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  return (spec.versions ? componentStates(spec, observed) : []).flatMap(({ name, wanted, machines }) => {
    const others = machines.flatMap((machine) => (machine.version === wanted ? [] : machine.name));
    if (spec.versions?.[name] !== wanted || others.length === 0) return [];
    const title = `${abbreviateNames(others)}: ${name} is not at ${wanted}, which cluster.yaml asks for`;
    return {
      id: 'pinned-version',
      severity: 'note',
      title,
      command: 'quorate up',
      more: 'docs/guides/upgrade-kubernetes.md',
    };
  });
}
