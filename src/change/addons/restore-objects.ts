// `up --restore-objects`: undoes manual edits of shipped objects first, because the other phases may need them.

import { describeField, type ObjectEdit, type ObjectEdits, objectName } from '../../cluster/addons/edits/edit.ts';
import { findEdits } from '../../cluster/addons/edits/find.ts';
import { readersOf, restartWorkloads } from '../../cluster/addons/edits/readers.ts';
import { type ShippedObject, shippedObjects } from '../../cluster/addons/edits/shipped.ts';
import { restoreObject } from '../../cluster/addons/edits/write.ts';
import { addonKey, digestsOf, objectOfKey } from '../../cluster/kube/addons.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { readNodes } from '../../cluster/observe/read-kube.ts';
import { type Observation, type Observed, requireApi } from '../../cluster/observed.ts';
import { lacksReadyReplicas } from '../../cluster/pods/pod-trouble.ts';
import { describeWorkload, type Workload } from '../../cluster/pods/stale-pods.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { hasOwnDnsConfig } from '../../node/addons/corefile.ts';
import type { KubeObject } from '../../node/object.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { OpenCluster } from '../open/open-cluster.ts';
import type { Phase, Step } from '../plan/step.ts';
import { explainLosses } from './addon-losses.ts';
import { awaitRollouts } from './cilium/rollout.ts';
import { tryCoreDns } from './dns-trial.ts';
import { objectTarget } from './object-changes.ts';

export interface RestoreRequest {
  /** As `configmap/coredns`. Empty: all edited objects, except those that users are meant to edit. */
  readonly names: readonly string[];
  readonly removesAdded: boolean;
}

const LANE = 'cluster';

/** What the restore adds to the plan of `up`. */
export interface ObjectRestore {
  readonly first: Phase;
  /** The cluster as it will be after `first`. */
  readonly expected: (observed: Observation) => Observation;
  /** Waits for the pods, which may also need what the other phases repair. */
  readonly last: Phase;
}

/** Throws API_UNREACHABLE, and what withRestore throws. */
export async function planRestore(ctx: Context, cluster: OpenCluster, request: RestoreRequest): Promise<ObjectRestore> {
  const observed = requireApi(cluster.observed, 'objects cannot be restored');
  return withRestore(await connectKube(ctx, cluster.fleet), cluster.fleet.spec, observed, request);
}

/** Throws USAGE for an unknown name, and KUBE_FAILED for an object that cannot be compared. */
export async function withRestore(
  kube: KubeClient,
  spec: ClusterSpec,
  observed: Observed,
  request: RestoreRequest,
): Promise<ObjectRestore> {
  const shipped = shippedObjects(spec, observed);
  refuseUnknown(shipped, request);
  const edits = choose(await findEdits(kube, spec, observed), request);
  const objects: KubeObject[] = [];
  const steps: Step[] = [];
  for (const edit of edits) {
    const object = await shipped.find(({ key }) => key === edit.key)?.complete();
    if (typeof object !== 'object') throw uncompared(edit.key, object ?? 'it is not shipped');
    objects.push(object);
    steps.push({ ...restoreStep(edit, object, request), targets: [objectTarget(observed, object, object)] });
  }
  const restarted = await workloadsToRestart(kube, observed, shipped, edits);
  const rolled = unique([...restarted, ...objects.flatMap(asWorkload)]);
  return {
    first: phaseOf('restore-objects', 'Restore edited objects', [...steps, ...restarted.map(restartStep)]),
    expected: (seen) => withApplied(seen, objects),
    last: phaseOf('await-restored', 'Wait for restored add-ons', rolled.map(rolloutStep)),
  };
}

function phaseOf(id: string, title: string, steps: readonly Step[]): Phase {
  return { id, title, needs: 'api', plan: () => steps };
}

function refuseUnknown(shipped: readonly ShippedObject[], { names }: RestoreRequest): void {
  const unknown = names.find((name) => !shipped.some(({ key }) => objectName(key) === name));
  if (unknown === undefined) return;
  throw new QuorateError('USAGE', `quorate ships no object ${unknown} to this cluster`, {
    hint: 'write KIND/NAME, such as configmap/coredns; list the edited objects: quorate plan',
  });
}

function uncompared(key: string, why: string): QuorateError {
  return new QuorateError('KUBE_FAILED', `cannot compare ${objectName(key)}: ${why}`, {
    hint: 'remove the cause, or name other objects after --restore-objects; list them: quorate plan',
  });
}

function choose({ edits, unchecked }: ObjectEdits, { names, removesAdded }: RestoreRequest): readonly ObjectEdit[] {
  const isChosen = ({ key, isSeed }: Pick<ObjectEdit, 'key' | 'isSeed'>) =>
    names.length === 0 ? !isSeed : names.includes(objectName(key));
  const gap = unchecked.find(isChosen);
  if (gap !== undefined) throw uncompared(gap.key, gap.why);
  return edits.filter(
    (edit) => isChosen(edit) && edit.method !== 'pending' && (removesAdded || edit.changed.length > 0),
  );
}

function restoreStep(edit: ObjectEdit, object: KubeObject, { removesAdded }: RestoreRequest): Step {
  const added = removesAdded ? edit.added : [];
  const method = added.length > 0 ? 'replace' : edit.method;
  return {
    id: edit.key,
    lane: LANE,
    title: `${method === 'recreate' ? 'delete and recreate' : 'restore'} ${objectName(edit.key)}`,
    why: method === 'recreate' ? 'an immutable field was changed by hand' : 'changed by hand',
    details: [...edit.changed, ...added].map(describeField),
    explain: explainLosses([object], 'changed'),
    run: async (ctx, tools) => {
      // A replaced ConfigMap has lost its digest, so nothing says that this Corefile has ever run.
      if (edit.addon === 'dns' && object.kind === 'ConfigMap' && hasOwnDnsConfig(tools.fleet.spec))
        await tryCoreDns(ctx, tools);
      await restoreObject(await tools.kube(ctx), object, method);
    },
  };
}

/** Those that read a restored object, and those of its add-on whose back-off would delay them for minutes. */
async function workloadsToRestart(
  kube: KubeClient,
  observed: Observed,
  shipped: readonly ShippedObject[],
  edits: readonly ObjectEdit[],
): Promise<readonly Workload[]> {
  const failing = (observed.kube?.workloads ?? []).filter(lacksReadyReplicas).filter(({ kind, namespace, name }) => {
    const key = addonKey({ kind, metadata: { namespace, name } });
    const addon = shipped.find((one) => one.key === key)?.addon;
    return edits.some((edit) => edit.addon === addon && edit.key !== key);
  });
  const restored = edits.map(({ key }) => objectOfKey(key));
  return unique([...(await readersOf(kube, restored)), ...failing]);
}

function asWorkload({ kind, metadata: { name, namespace = '' } }: KubeObject): readonly Workload[] {
  return kind === 'Deployment' || kind === 'DaemonSet' ? [{ kind, namespace, name }] : [];
}

function unique(workloads: readonly Workload[]): readonly Workload[] {
  return [...new Map(workloads.map((one) => [describeWorkload(one), one])).values()];
}

function restartStep(workload: Workload): Step {
  return {
    id: `restart ${describeWorkload(workload)}`,
    lane: LANE,
    title: `restart the pods of ${describeWorkload(workload)}`,
    why: 'they depend on a restored object',
    run: async (ctx, tools) => restartWorkloads(await tools.kube(ctx), [workload]),
  };
}

function rolloutStep(workload: Workload): Step {
  const name = describeWorkload(workload);
  return {
    id: name,
    lane: LANE,
    title: `wait for the rollout of ${name}`,
    why: 'the restore may replace its pods',
    isImplied: 'follow-up',
    run: async (ctx, tools) => {
      if ((await readNodes(await tools.kube(ctx))).every(({ ready }) => ready))
        return awaitRollouts(ctx, tools, [workload], 'find the cause: quorate diagnose');
      ctx.emit('warning', { text: `the rollout of ${name} may not finish until every node is Ready` });
    },
  };
}

/** A restore gives a replaced object its label and digest back. */
function withApplied(observed: Observation, objects: readonly KubeObject[]): Observation {
  const { kube } = observed;
  if (!isPresent(kube)) return observed;
  return { ...observed, kube: { ...kube, addons: { ...kube.addons, ...digestsOf(objects) } } };
}
