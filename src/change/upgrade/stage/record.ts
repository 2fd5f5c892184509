// Writes a chosen stage into the cluster record.
import { applyObject } from '../../../cluster/kube/objects.ts';
import { readKube } from '../../../cluster/observe/read-kube.ts';
import { recordObject, requireReadable, withHeldWorkers } from '../../../node/cluster-record.ts';
import { heldWorkersOf } from '../../../spec/settings/held-workers.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../plan/step.ts';
import { isSameRecord } from '../../records/cluster-record.ts';

export function recordStageStep(spec: ClusterSpec, why: string): Step {
  return {
    id: 'record-stage',
    lane: SERIAL_LANE,
    title: 'record which workers keep their version',
    why,
    run: async (ctx, tools) => {
      const kube = await tools.kube(ctx);
      const record = requireReadable(await readKube(kube));
      if (record === undefined) return;
      const wanted = withHeldWorkers(record, heldWorkersOf(spec));
      if (!isSameRecord(wanted, record)) await applyObject(kube, recordObject(wanted));
    },
  };
}

/** `afterwards` writes the version into cluster.yaml: until the stage is recorded, `up` would upgrade every worker. */
export function recordStage(afterwards: () => Promise<void>): Phase {
  return {
    id: 'record-stage',
    title: 'Record the stage of the upgrade',
    needs: 'api',
    plan: (spec, observed) => {
      const record = observed.kube?.record;
      if (record === undefined) return [];
      const isRecorded = isSameRecord(withHeldWorkers(record, heldWorkersOf(spec)), record);
      if (isRecorded && (record.upgradingTo ?? record.kubernetesVersion) === spec.kubernetesVersion) return [];
      const step = recordStageStep(spec, 'no other command may upgrade them');
      return [{ ...step, run: (ctx, tools) => step.run(ctx, tools).then(afterwards) }];
    },
  };
}
