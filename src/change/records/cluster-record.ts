// Updates the cluster's record (node/cluster-record.ts).
import { applyObject } from '../../cluster/kube/objects.ts';
import { removableMachines } from '../../cluster/nodes/leaving.ts';
import type { Observed } from '../../cluster/observed.ts';
import { type ClusterRecord, recordAfterChange, recordObject } from '../../node/cluster-record.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';

/** At most one step. */
export function recordSteps(spec: ClusterSpec, observed: Observed, before: ClusterRecord | undefined): Step[] {
  const wanted = recordAfterChange(spec, before, removableMachines(observed));
  const why = before === undefined ? 'not present yet' : 'the record is outdated';
  return before !== undefined && isSameRecord(wanted, before) ? [] : [recordStep(wanted, why)];
}

export function recordStep(content: ClusterRecord, why: string): Step {
  return {
    id: 'record',
    lane: SERIAL_LANE,
    title: 'write the cluster record (ConfigMap kube-system/quorate-cluster)',
    why,
    run: async (ctx, tools) => applyObject(await tools.kube(ctx), recordObject(content)),
  };
}

export function isSameRecord(a: ClusterRecord, b: ClusterRecord): boolean {
  return textOf(a) === textOf(b);
}

/** The order of machines does not count. */
function textOf(content: ClusterRecord): string {
  const machines = [...content.machines].sort((a, b) => (a.name < b.name ? -1 : 1));
  return JSON.stringify(recordObject({ ...content, machines }));
}
