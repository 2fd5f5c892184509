// Runs that take workers out of service on a simulated API.

import { type RebalanceReport, rebalance } from '../../../../src/change/applications/rebalance.ts';
import { applyPhases } from '../../../../src/change/engine/apply.ts';
import { reportingCordons } from '../../../../src/change/lifecycle/failed-drain.ts';
import { bringBack, type Outage, takeOut } from '../../../../src/change/lifecycle/out-of-service.ts';
import { inWorkerLanes } from '../../../../src/change/lifecycle/worker-lanes.ts';
import type { Step } from '../../../../src/change/plan/step.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import type { QuorateError } from '../../../../src/core/errors.ts';
import { sleep } from '../../../../src/core/time/wait.ts';
import type { RollingUpdate } from '../../../../src/spec/settings/rolling-update.ts';
import { machinesOf } from '../../../../src/spec/types.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import type { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

export const WORKERS = ['w1', 'w2', 'w3'];
const SPEC = makeSpec({ workers: 3 });

export interface Outcome extends RebalanceReport {
  readonly error?: QuorateError;
  readonly warnings: readonly string[];
  /** What the run has shown as its reasons to wait. */
  readonly waits: string;
  /** Cordons and uncordons, in order. */
  readonly order: string;
}

export function toolsOn(api: SimulatedApi, rollingUpdate: RollingUpdate = {}) {
  const ctx = recordingContext();
  const kube = api.client(ctx);
  const tools: Toolbox = { ...recordingTools({ ...SPEC, rollingUpdate }).tools, kube: async () => kube };
  return { ctx, tools };
}

/** Takes each worker out for ten seconds. */
export async function roll(
  api: SimulatedApi,
  names: readonly string[],
  rollingUpdate: RollingUpdate = {},
  more: Partial<Outage> = {},
  afterRoll?: () => void,
): Promise<Outcome> {
  const { ctx, tools } = toolsOn(api, rollingUpdate);
  const from = api.log.length;
  const workers = machinesOf(SPEC, 'worker').filter(({ name }) => names.includes(name));
  const steps = inWorkerLanes(tools.fleet.spec, workers, (machine, lane): Step[] => {
    const outage = { machine, what: 'change', drain: {}, ...more };
    const run = async () => {
      await takeOut(ctx, tools, outage);
      for (let second = 0; second < 10; second++) await sleep(1_000, ctx);
      await bringBack(ctx, tools, outage);
    };
    return [{ id: machine.name, lane, title: 'change', why: '', run }];
  });
  const result = await reportingCordons(tools.run, async () => {
    await applyPhases(ctx, tools, EMPTY_OBSERVATION, [{ id: 'roll', title: '', plan: () => steps }]);
    afterRoll?.();
    return rebalance(ctx, tools);
  }).catch((error: QuorateError) => ({ error }));
  return {
    error: undefined,
    ...result,
    warnings: ctx.events.flatMap(({ code, data }) => (code === 'warning' ? data.text : [])),
    waits: ctx.events.flatMap(({ code, data }) => (code === 'condition.changed' ? (data.detail ?? []) : [])).join('\n'),
    order: api.log
      .slice(from)
      .flatMap((line) => (line.endsWith('cordon') ? line.replace(': uncordon', '+').replace(': cordon', '-') : []))
      .join(' '),
  };
}
