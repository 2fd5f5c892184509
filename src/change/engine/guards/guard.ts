// Every guard of a change, under the moment at which it runs, and in its order. A guard changes nothing, and throws to
// refuse. Single steps pass two more checks: the quorum gate, and the gate for what cannot be taken back.

import { architecturesOf } from '../../../artifacts/architectures.ts';
import { refuseBadBundle } from '../../../artifacts/bundle/open.ts';
import { refuseSplit } from '../../../cluster/etcd/split.ts';
import { refuseUnfinished } from '../../../cluster/health/unfinished/guard.ts';
import { hasReadApi, type Observation } from '../../../cluster/observed.ts';
import { clusterView } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { refuseEndpointChange } from '../../endpoint/guard.ts';
import { refuseHarmfulDefaults } from '../../open/defaults/obstacles.ts';
import { rulesOf } from '../../plan/modes.ts';
import { readHistory, refuseOlderQuorate } from '../../records/history.ts';
import { requireBundledPackages } from '../../software/packages.ts';
import { refuseBrokenStage } from '../../upgrade/stage/guard.ts';
import { refuseCordoned, refuseFailoverRisk, refuseQuorumRisk, requirePodAdmission } from '../gate.ts';
import { refuseOtherCluster } from './adopted.ts';
import { refuseFailedLogins, refuseForeignMachines, refuseUnmounted } from './hosts.ts';
import { refuseImmutableChanges } from './immutable.ts';
import { refuseSwappedHosts, refuseUnsafeMove } from './move.ts';
import { refuseUnreadable, runPrechecks } from './phases.ts';
import { refuseChangesWithoutApi, refuseUncheckedFile } from './repair.ts';
import {
  type GuardedChange,
  isDiagnosis,
  type PlanScene,
  type Scene,
  sceneOf,
  workOf,
  writesConfiguration,
} from './scene.ts';
import { refuseSkew, refuseUnreadableRecord, refuseVersionJumps } from './versions.ts';

interface Guard<S, Refuse> {
  /** Default: always. */
  readonly when?: (scene: S) => boolean;
  readonly refuse: Refuse;
}
type PureGuard = Guard<Scene, (scene: Scene) => unknown>;
type QueryGuard = Guard<PlanScene, (ctx: Context, scene: PlanScene) => unknown>;

const readsApi = ({ plan }: PlanScene): boolean => rulesOf(plan).readsApi;
const allSteps = ({ planned }: PlanScene) => planned.flatMap(({ steps }) => steps);
const firstSteps = ({ plan, planned }: PlanScene) =>
  planned.filter(({ phase }) => plan.phases.includes(phase)).flatMap(({ steps }) => steps);

/** `up` and its like are about to write cluster.yaml's settings, and the API cannot say what the cluster has. */
const isBlind = (scene: Scene): boolean => !hasReadApi(scene.observed) && writesConfiguration(scene.phases);

const unfinished: PureGuard = {
  when: (scene) => !isDiagnosis(scene),
  refuse: (scene) => {
    const leaving = scene.phases.flatMap(({ retires }) => retires ?? []);
    refuseUnfinished(scene.spec, scene.observed, workOf(scene), { leaving });
  },
};

const PURE_GUARDS = {
  /** Before a plan that needs the API is made, and again under the operator lock. Gets only the plan's first phases. */
  observed: [
    unfinished,
    { refuse: ({ observed }) => refuseSplit(observed) },
    { refuse: ({ spec, observed, phases }) => refuseUnreadable(spec, observed, phases) },
  ],

  /** Whenever a plan is made, also by `plan` and `doctor`. */
  planning: [
    { refuse: ({ spec, observed }) => refuseFailedLogins(spec, observed) },
    { refuse: ({ spec, observed }) => refuseSwappedHosts(spec, observed) },
    unfinished,
    { refuse: ({ observed }) => refuseSplit(observed) },
    { refuse: ({ spec, observed }) => refuseUnmounted(spec, observed) },
    { refuse: ({ observed }) => refuseUnreadableRecord(observed) },
    { refuse: ({ spec, known, move }) => known && move && refuseUnsafeMove(spec, known, move) },
    { refuse: refuseImmutableChanges },
    { refuse: ({ spec, observed }) => refuseForeignMachines(spec, observed) },
    {
      // The old endpoint has gone with the old addresses.
      when: ({ move }) => !move?.isWhole,
      refuse: ({ spec, known }) => known && refuseEndpointChange(spec, known),
    },
    { refuse: ({ spec, known }) => known && refuseSkew(spec, known) },
    { refuse: ({ spec, known }) => known && refuseBrokenStage(spec, known) },
    {
      when: (scene) =>
        scene.move !== undefined || (isBlind(scene) && clusterView(scene.spec, scene.observed).hasFormed),
      refuse: ({ spec, observed, known }) => known && refuseUncheckedFile(spec, observed, known),
    },
    {
      when: (scene) => !scene.move && (isBlind(scene) || (isDiagnosis(scene) && !hasReadApi(scene.observed))),
      refuse: ({ spec, observed, known }) => known && refuseChangesWithoutApi(spec, observed, known),
    },
  ],

  /** Before each phase that has a new observation: machines may have been off, or the API down, for the plan. */
  beforePhase: [
    unfinished,
    { when: ({ known }) => known?.kube !== undefined, refuse: (scene): void => checkGuards('planning', scene) },
  ],
} satisfies Record<string, readonly PureGuard[]>;

const QUERY_GUARDS = {
  /** Before the confirmation of a run: what the quorum gate or the API would refuse in the middle of it. */
  forecast: [
    { refuse: (_ctx, scene) => refuseQuorumRisk(scene.tools.fleet.spec, scene.observed, firstSteps(scene)) },
    {
      // The phases of `up` repair firewalls and load balancers before they disrupt anything.
      when: (scene) => readsApi(scene) && !writesConfiguration(scene.plan.phases),
      refuse: (ctx, scene) => refuseFailoverRisk(ctx, scene.tools.fleet, scene.observed, firstSteps(scene)),
    },
    {
      when: readsApi,
      refuse: (_ctx, scene) => refuseCordoned(scene.tools.fleet.spec, scene.observed, allSteps(scene)),
    },
    {
      when: readsApi,
      refuse: (ctx, scene) => requirePodAdmission(ctx, scene.tools.fleet, scene.observed, allSteps(scene)),
    },
  ],

  /** After the forecast. `plan` and `doctor` run these too. */
  planned: [
    { when: readsApi, refuse: (ctx, { tools, observed }) => refuseOtherCluster(ctx, tools, observed) },
    {
      when: (scene) =>
        scene.planned.length > 0 &&
        (rulesOf(scene.plan).checksVersions || (readsApi(scene) && writesConfiguration(scene.plan.rest))),
      refuse: (ctx, { tools, observed }) => refuseVersionJumps(ctx, tools, observed),
    },
    {
      when: ({ tools }) => tools.fleet.spec.changedDefaults !== undefined,
      refuse: async (ctx, { tools: { fleet, kube, bundle }, observed }) =>
        refuseHarmfulDefaults({ ctx, fleet, observed, kube: await kube(ctx), bundle }),
    },
    { refuse: runPrechecks },
  ],

  /** Just before the question, if the plan has steps. */
  confirming: [
    { refuse: (ctx, { tools, observed }) => refuseBadBundle(ctx, tools.bundle, architecturesOf(observed.machines)) },
    { refuse: (ctx, { tools, observed }) => requireBundledPackages(ctx, tools.bundle, tools.fleet.spec, observed) },
  ],

  /** After the plan's first phases, and before its `rest`. */
  beforeRest: [
    {
      // Any quorate may run a recovery. Only then can it read the cluster's history, which names the newest quorate.
      when: ({ plan }) => plan.mode === 'recovery' && writesConfiguration(plan.rest),
      refuse: async (ctx, { tools }) => refuseOlderQuorate(await readHistory(await tools.kube(ctx))),
    },
  ],
} satisfies Record<string, readonly QueryGuard[]>;

export function checkGuards(moment: keyof typeof PURE_GUARDS, change: GuardedChange): void {
  const scene = sceneOf(change);
  const guards: readonly PureGuard[] = PURE_GUARDS[moment];
  for (const { when, refuse } of guards) if (when?.(scene) ?? true) refuse(scene);
}

export async function queryGuards(ctx: Context, moment: keyof typeof QUERY_GUARDS, scene: PlanScene): Promise<void> {
  const guards: readonly QueryGuard[] = QUERY_GUARDS[moment];
  for (const { when, refuse } of guards) if (when?.(scene) ?? true) await refuse(ctx, scene);
}

/** For `diagnose`: throws what `up` would refuse in cluster.yaml and on the hosts. Pure. */
export function refuseImpossibleChanges(spec: ClusterSpec, observed: Observation): void {
  checkGuards('planning', { spec, observed, phases: [] });
}
