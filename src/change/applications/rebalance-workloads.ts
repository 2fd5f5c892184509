import { movedWorkload, restorableSpreads } from '../../assess/model/crowding.ts';
import { type Phase, SERIAL_LANE, type Step } from '../plan/step.ts';
import { explainRebalance, type RebalanceReport, rebalance, rebalanceAll } from './rebalance.ts';
import { readModel } from './spread-record.ts';

const step: Step<RebalanceReport> = {
  id: 'rebalance',
  lane: SERIAL_LANE,
  title: 'check that workloads are as spread as before',
  why: 'nodes were drained',
  explain: async (_ctx, { fleet }) => explainRebalance(fleet.spec),
  run: rebalance,
};

/** Follows every phase that drains. It has a step once a drain has left its record, so the drains announce it. */
export const rebalanceWorkloads: Phase<RebalanceReport> = {
  id: 'rebalance-workloads',
  title: 'Spread workloads again',
  isImplied: 'follow-up',
  needs: 'api',
  needsRunningCluster: true,
  plan: (_spec, { kube }) => (kube?.hasSpreadRecord ? [step] : []),
};

const requestedStep: Step<RebalanceReport> = {
  id: 'rebalance-all',
  lane: step.lane,
  title: 'evict one pod of each stateless workload that is crowded on one node or zone',
  why: '--rebalance',
  explain: async (ctx, tools) => [...new Set(restorableSpreads(await readModel(ctx, tools)).map(movedWorkload))],
  run: rebalanceAll,
};

/** For `up --rebalance`. */
export const rebalanceOnRequest: Phase<RebalanceReport> = {
  id: 'rebalance-on-request',
  title: 'Spread crowded workloads',
  needs: 'api',
  needsRunningCluster: true,
  plan: (_spec, { kube }) => (kube === undefined ? [] : [requestedStep]),
};
