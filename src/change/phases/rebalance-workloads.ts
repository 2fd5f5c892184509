import { explainRebalance, type RebalanceReport, rebalance } from '../applications/rebalance.ts';
import { type Phase, SERIAL_LANE, type Step } from '../step.ts';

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
  needs: 'api',
  needsRunningCluster: true,
  plan: (_spec, { kube }) => (kube?.hasSpreadRecord ? [step] : []),
};
