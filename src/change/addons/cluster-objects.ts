// The steps that apply and delete the objects of the catalogue of add-ons.

import { readFile } from 'node:fs/promises';
import { inputOf } from '../../cluster/addons/addon-input.ts';
import { applyAddonObject, isForeign, releaseIfEdited } from '../../cluster/addons/apply-addon.ts';
import { deleteAddons } from '../../cluster/addons/delete-addons.ts';
import { objectName } from '../../cluster/addons/edits/edit.ts';
import { readersOf, restartWorkloads } from '../../cluster/addons/edits/readers.ts';
import { explainParams } from '../../cluster/addons/policy-params.ts';
import { addonDigest, addonKey, MANAGED_SELECTOR, objectOfKey, stampAddon } from '../../cluster/kube/addons.ts';
import type { Observed } from '../../cluster/observed.ts';
import { describeWorkload } from '../../cluster/pods/stale-pods.ts';
import { readVolumes } from '../../cluster/volumes/volumes.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { abbreviateNames } from '../../core/text.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Addon, ObjectName } from '../../node/addons/addon.ts';
import { addonsOf, dns, monitoring, networking } from '../../node/addons/catalogue.ts';
import { addonObjects, removableObjects, type Stages, stagesOf } from '../../node/addons/index.ts';
import { metallb } from '../../node/addons/metallb/metallb.ts';
import { isUpstreamPatch, parseManifest, patchUpstream } from '../../node/addons/upstream.ts';
import type { KubeObject } from '../../node/object.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { affected, volumeDetail } from '../plan/affected-volumes.ts';
import { SERVING_LANE, type Step, type StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { incompletePlan } from '../plan/warnings.ts';
import { machineOf } from '../volumes/removal.ts';
import { explainLosses } from './addon-losses.ts';
import { alertmanagerConfigSteps } from './alertmanager-config.ts';
import { awaitBgpTakeover, withBgpPassword } from './bgp.ts';
import { placeOperatorSteps } from './cilium/operator.ts';
import { ciliumRolloutSteps } from './cilium/rollout.ts';
import type { DnsWait } from './dns-first.ts';
import { withDnsTrial } from './dns-trial.ts';
import { explainObjects, objectTarget } from './object-changes.ts';

/** Parallel requests. More would only queue in a new API server. */
const CONCURRENCY = 6;
/** A new API server refuses requests for some seconds (RBAC bootstrap, aggregation). */
export const API_DEADLINE_MS = 60_000;
/** The API accepts Cilium's custom resources only after the Cilium operator has started. */
const OPERATOR_DEADLINE_MS = 300_000;

/** `afterCertificates` follow the kubelets' serving certificates in their lane. */
export function objectSteps(
  spec: ClusterSpec,
  observed: Observed,
  wait?: DnsWait,
): { first: Step[]; afterCertificates: Step[] } {
  const surrounded = (addon: Addon, steps: readonly Step[]) => {
    if (addon === metallb) return withBgpPassword(spec, observed, steps);
    return addon.step.id === dns.step.id ? withDnsTrial(spec, observed, steps) : steps;
  };
  const first = stepsAfter(undefined, spec, observed, wait).flatMap(({ addon, steps }) => [
    ...(addon === monitoring ? alertmanagerConfigSteps(spec, observed) : []),
    ...surrounded(addon, steps),
    ...(addon === networking ? placeOperatorSteps(spec, observed, addon.step.lane) : []),
    ...(addon === networking ? ciliumRolloutSteps(spec, observed, addon.step.lane) : []),
  ]);
  const later = stepsAfter('certificates', spec, observed, wait).flatMap(({ steps }) => steps);
  return { first, afterCertificates: later.map((step) => ({ ...step, lane: SERVING_LANE })) };
}

/** The objects of the pod network and of kube-proxy alone. */
export function networkObjectSteps(spec: ClusterSpec, observed: Observed, lane: string): Step[] {
  return applySteps(observed, stagesOf(networking, spec, inputOf(spec, observed)), { ...networking.step, lane });
}

/** The network policies that cluster.yaml asks for. */
export function policySteps(spec: ClusterSpec, observed: Observed): Step[] {
  return stepsAfter('pod-network', spec, observed).flatMap(({ steps }) => steps);
}

/** What nodes that were joined by hand need before their pods move to the node-local address. */
export function forwarderSteps(spec: ClusterSpec, observed: Observed): Step[] {
  return stepsAfter('node-balancers', spec, observed).flatMap(({ steps }) => steps);
}

/** A step that add-ons share comes with the first of them. */
function stepsAfter(
  after: Addon['step']['after'],
  spec: ClusterSpec,
  observed: Observed,
  wait?: DnsWait,
): readonly { readonly addon: Addon; readonly steps: Step[] }[] {
  const input = inputOf(spec, observed);
  const addons = addonsOf(spec).filter(({ step }) => step.after === after);
  return addons.flatMap((addon) => {
    const sharing = addons.filter(({ step }) => step.id === addon.step.id);
    if (sharing[0] !== addon) return [];
    const parts = sharing.map((one) => ({ one, stages: stagesOf(one, spec, input) }));
    const all = parts.flatMap(({ stages }) => stages);
    const later = parts.flatMap(({ one, stages }) => stages.flat().filter((object) => one.canWait?.(object)));
    return [{ addon, steps: applySteps(observed, all, addon.step, wait && applyAround(wait, later)) }];
  });
}

/** Applies the objects of `later` after the wait, and the others before it. */
function applyAround(wait: DnsWait, later: readonly KubeObject[]): typeof applyAll {
  return async (ctx, tools, stages, deadlineMs) => {
    const before = stages.map((stage) => stage.filter((object) => !later.includes(object)));
    const after = stages.map((stage) => stage.filter((object) => later.includes(object)));
    await applyAll(ctx, tools, before, deadlineMs);
    if (after.flat().length === 0) return;
    await wait(ctx, tools);
    await applyAll(ctx, tools, after, deadlineMs);
  };
}

/** At most one step: applies the objects that are missing or differ. */
function applySteps(
  observed: Observed,
  stages: Stages,
  { id, lane }: Addon['step'],
  apply: typeof applyAll = applyAll,
): Step[] {
  const needsOperator = stages.flat().some(({ apiVersion }) => apiVersion.startsWith('cilium.io/'));
  const deadlineMs = needsOperator ? OPERATOR_DEADLINE_MS : API_DEADLINE_MS;
  const digests = observed.kube?.addons ?? {};
  const stale = stages.map((stage) => stage.filter((object) => digests[addonKey(object)] !== addonDigest(object)));
  const objects = stale.flat();
  if (objects.length === 0) return [];
  const isApplied = (object: KubeObject) => addonKey(object) in digests;
  const isInstalled = observed.kube?.record !== undefined && stages.flat().some(isApplied);
  const missing = isInstalled ? objects.filter((object) => !isApplied(object)) : [];
  // The tokens of running pods are void once their ServiceAccount has been deleted.
  const accounts = missing.filter(({ kind }) => kind === 'ServiceAccount');
  const tokenUsers = async (ctx: Context, tools: Pick<Toolbox, 'kube'>) =>
    accounts.length === 0 ? [] : readersOf(await tools.kube(ctx), accounts);
  const losses = explainLosses(objects.filter(isApplied), 'changed');
  const details = [
    ...missing.map((object) => `${objectName(addonKey(object))} is missing`),
    ...(isInstalled ? explainParams(objects, 'add') : []),
  ];
  const withDetails: Step['explain'] = async (ctx, tools) => [
    ...details,
    ...explainObjects(ctx, observed, objects),
    ...(await tokenUsers(ctx, tools)).map((one) => `restart the pods of ${describeWorkload(one)}`),
    ...((await losses?.(ctx, tools)) ?? []),
  ];
  return [
    {
      id,
      lane,
      title: `apply ${count(objects.length, 'object')} (${kindsOf(objects)})`,
      why: observed.kube === undefined ? 'the cluster is new' : whyApplied(objects.map(isApplied)),
      targets: objects.map((object) => objectTarget(observed, object, object)),
      explain: details.length > 0 || objects.some(isApplied) ? withDetails : undefined,
      run: async (ctx, tools) => {
        const restarted = await tokenUsers(ctx, tools);
        await apply(ctx, tools, stale, deadlineMs);
        if (restarted.length > 0) await restartWorkloads(await tools.kube(ctx), restarted);
      },
    },
  ];
}

function whyApplied(exist: readonly boolean[]): string {
  if (!exist.includes(true)) return 'not present';
  return `${exist.includes(false) ? 'not present, or ' : ''}changed by cluster.yaml or this version of quorate`;
}

/** Throws ADDON_CONFLICT if applying an add-on would overwrite an installation of the user's. */
export async function refuseForeignAddons(ctx: Context, tools: Toolbox, observed: Observed): Promise<void> {
  const { spec } = tools.fleet;
  const applied = observed.kube?.addons;
  if (applied === undefined) return;
  for (const addon of addonsOf(spec).filter(({ mayBeForeign }) => mayBeForeign)) {
    const objects = addon.objects(spec, inputOf(spec, observed));
    const fresh = objects.filter((object) => object.kind !== 'Namespace' && !(addonKey(object) in applied));
    const found = await mapLimit(fresh, CONCURRENCY, async (object) => isForeign(await tools.kube(ctx), object));
    const foreign = fresh.filter((_object, index) => found[index]);
    if (foreign.length > 0) throw conflictError(addon, foreign);
  }
}

function conflictError({ setting }: Addon, foreign: readonly KubeObject[]): QuorateError {
  const names = foreign.map(({ kind, metadata }) => `${kind.toLowerCase()}/${metadata.name}`);
  const namespace = foreign.find(({ metadata }) => metadata.namespace !== undefined)?.metadata.namespace;
  const command = ['kubectl label --overwrite', ...(namespace ? ['-n', namespace] : []), ...names, MANAGED_SELECTOR];
  const shown = names.length > 3 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ');
  return new QuorateError(
    'ADDON_CONFLICT',
    `${setting} would overwrite objects that quorate did not create: ${shown}`,
    {
      hint: `to keep your installation, remove ${setting} from cluster.yaml; to replace it, stop its controller and hand the objects over: ${command.join(' ')}`,
      data: { objects: foreign.map(addonKey) },
    },
  );
}

/**
 * At most one step: deletes the objects that the cluster has stopped needing. Only objects that an add-on names are
 * deleted: people copy labels, and its namespace may contain their objects.
 */
export function retireObjectSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const input = inputOf(spec, observed);
  const wanted = new Set(addonObjects(spec, input).map(addonKey));
  const isGone = (key: string) => !wanted.has(key) && observed.kube?.addons[key] !== undefined;
  const retired = removableObjects(spec, input)
    .map(({ addon, objects }) => ({ addon, objects: objects.filter((object) => isGone(addonKey(object))) }))
    .filter(({ objects }) => objects.length > 0);
  const gone = new Map(retired.flatMap(({ objects }) => objects).map((object) => [addonKey(object), object]));
  if (gone.size === 0) return [];
  const removed = retired.flatMap(({ addon }) => (addon.whenRemoved && !addonsOf(spec).includes(addon) ? addon : []));
  return [
    {
      id: 'retired-objects',
      lane: 'cluster',
      title: `delete ${count(gone.size, 'object')} (${[...gone.keys()].map(shortKey).join(', ')})`,
      why: 'no longer needed by cluster.yaml',
      targets: [...gone.values()].map((object) => objectTarget(observed, object)),
      explain: async (ctx, tools) => [
        ...(await explainRemoval(ctx, tools, removed)),
        ...explainParams([...gone.values()], 'remove'),
        ...((await explainLosses([...gone.values()], 'deleted')?.(ctx, tools)) ?? []),
      ],
      run: (ctx, tools) => retire(ctx, tools, gone),
    },
  ];
}

async function explainRemoval(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'kube'>,
  addons: readonly Addon[],
): Promise<readonly StepDetail[]> {
  const provisioners = addons.flatMap(({ provisioner }) => provisioner ?? []);
  const volumes = async () =>
    (await readVolumes(await tools.kube(ctx)))
      .filter(({ provisioner = '' }) => provisioners.includes(provisioner))
      .map((volume) => volumeDetail(affected(volume, machineOf(tools.fleet, volume), 'unmanaged')));
  return [
    ...addons.map(({ whenRemoved = '' }) => ({ warning: whenRemoved })),
    ...(provisioners.length === 0 ? [] : await volumes().catch(incompletePlan)),
  ];
}

async function retire(ctx: Context, tools: Toolbox, objects: ReadonlyMap<string, ObjectName>): Promise<void> {
  await awaitBgpTakeover(ctx, tools, [...objects.values()]);
  const kube = await tools.kube(ctx);
  const keys: string[] = [];
  for (const [key, object] of objects) {
    if ('seed' in object && (await releaseIfEdited(kube, objectOfKey(key))))
      ctx.emit('note', { text: `${shortKey(key)} stays, because it was edited` });
    else keys.push(key);
  }
  await deleteAddons(ctx, kube, keys);
}

function shortKey(key: string): string {
  const [kind, , name] = key.split('/');
  return `${kind} ${name}`;
}

async function applyAll(ctx: Context, tools: Toolbox, stages: Stages, deadlineMs: number): Promise<void> {
  const manifest = await readManifests(ctx, tools, stages.flat());
  for (const stage of stages) {
    // The digest is that of the patch, which plans know without the manifest.
    const objects = stage.map(stampAddon).map((one) => (isUpstreamPatch(one) ? patchUpstream(manifest, one) : one));
    await applyWithRetries(ctx, tools, objects, deadlineMs);
  }
}

async function readManifests(ctx: Context, tools: Toolbox, objects: readonly KubeObject[]): Promise<KubeObject[]> {
  const wanted = new Map(objects.filter(isUpstreamPatch).map(({ upstream }) => [upstream.name, upstream]));
  if (wanted.size === 0) return [];
  const files = await tools.artifacts(ctx, [...wanted.values()]);
  return (await Promise.all(files.map(({ path }) => readFile(path, 'utf8')))).flatMap(parseManifest);
}

async function applyWithRetries(
  ctx: Context,
  tools: Toolbox,
  objects: readonly KubeObject[],
  deadlineMs: number,
): Promise<void> {
  const refused = new Map<KubeObject, unknown>();
  const apply = async (some: readonly KubeObject[]) => {
    await mapLimit(some, CONCURRENCY, async (object) =>
      applyAddonObject(await tools.startingKube(ctx), object).then(
        () => void refused.delete(object),
        (error: unknown) => void refused.set(object, error),
      ),
    );
  };
  await apply(objects);
  if (refused.size === 0) return;
  const condition = `the API accepts ${abbreviateNames([...refused.keys()].map(addonKey).map(shortKey))}`;
  await waitFor(ctx, { condition, deadlineMs, intervalMs: 400 }, async () => {
    await apply([...refused.keys()]);
    if (refused.size > 0) throw [...refused.values()][0];
    return true;
  });
}

function kindsOf(objects: readonly KubeObject[]): string {
  const names = objects
    .filter(({ kind }) => kind === 'DaemonSet' || kind === 'Deployment')
    .map(({ metadata }) => metadata?.name ?? '');
  return names.length === 0 ? [...new Set(objects.map(({ kind }) => kind))].join(', ') : `with ${names.join(', ')}`;
}
