import { addonDigest, addonKey, stampAddon } from '../../cluster/kube/addons.ts';
import { applyObject } from '../../cluster/kube/client.ts';
import { deleteAddons } from '../../cluster/kube/delete-addons.ts';
import { manuallyJoinedNodes } from '../../cluster/observe/joined-by-hand.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { count } from '../../core/terminal/format.ts';
import { waitFor } from '../../core/wait.ts';
import { awsObjects } from '../../node/addons/aws/index.ts';
import { defaultDenyPolicy, deniesByDefault } from '../../node/addons/cilium/default-deny.ts';
import { refuseHttpRules } from '../../node/addons/cilium/refuse-http.ts';
import { addonGroups, type Stages } from '../../node/addons/index.ts';
import { podNetworkOf } from '../../node/cni.ts';
import { alertmanagerSecret } from '../../node/monitoring/alertmanager.ts';
import { monitoringObjects } from '../../node/monitoring/index.ts';
import type { KubeObject } from '../../node/object.ts';
import { scaledWorkload } from '../../node/slow-machines.ts';
import { certificatePath } from '../../pki/names.ts';
import { type ClusterSpec, controlPlanes, isNode } from '../../spec/types.ts';
import { SERVING_LANE, type Step } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';
import { alertmanagerConfigSteps, expectedConfig, MONITORING_LANE } from './alertmanager-config.ts';
import { ciliumRolloutSteps } from './cilium-rollout.ts';

/** Parallel requests. More would only queue in a new API server. */
const CONCURRENCY = 6;
/** A new API server refuses requests for some seconds (RBAC bootstrap, aggregation). */
const API_DEADLINE_MS = 60_000;
/** The API accepts Cilium's custom resources only after the Cilium operator has started. */
const OPERATOR_DEADLINE_MS = 300_000;

/**
 * Nodes become Ready once the network runs, so it has its own lane. metrics-server needs the kubelets' serving
 * certificates, so it follows them in their lane.
 */
export function objectSteps(spec: ClusterSpec, observed: Observed): { first: Step[]; afterCertificates: Step[] } {
  const { access, networking, dns, metrics, monitoring = [], cloud = [] } = groupsOf(spec, observed);
  return {
    first: [
      ...applySteps(observed, [...networking, guestObjects(spec, observed)], {
        id: 'network-objects',
        lane: 'network',
      }),
      ...ciliumRolloutSteps(spec, observed, 'network'),
      ...applySteps(observed, [...dns, ...access], { id: 'cluster-objects', lane: 'cluster' }),
      ...alertmanagerConfigSteps(spec, observed),
      ...applySteps(observed, monitoring, { id: 'monitoring-objects', lane: MONITORING_LANE }),
      ...applySteps(observed, cloud, { id: 'cloud-objects', lane: 'cloud' }),
    ],
    afterCertificates: applySteps(observed, metrics, { id: 'metrics-objects', lane: SERVING_LANE }),
  };
}

/** The objects of the pod network and of kube-proxy alone. */
export function networkObjectSteps(spec: ClusterSpec, observed: Observed, lane: string): Step[] {
  return applySteps(observed, groupsOf(spec, observed).networking, { id: 'network-objects', lane });
}

/** The network policies that cluster.yaml asks for. */
export function policySteps(spec: ClusterSpec, observed: Observed): Step[] {
  const { policies = [] } = groupsOf(spec, observed);
  return applySteps(observed, policies, { id: 'policy-objects', lane: 'network' }, OPERATOR_DEADLINE_MS);
}

function guestObjects(spec: ClusterSpec, observed: Observed): readonly KubeObject[] {
  const names = manuallyJoinedNodes(spec, observed).map(({ name }) => name);
  return names.length === 0
    ? []
    : podNetworkOf(spec)
        .guestObjects(spec, names.sort())
        .map((object) => scaledWorkload(spec, object));
}

/** At most one step: applies the objects that are missing or differ. */
function applySteps(
  observed: Observed,
  stages: Stages,
  about: Pick<Step, 'id' | 'lane'>,
  deadlineMs = API_DEADLINE_MS,
): Step[] {
  const digests = observed.kube?.addons ?? {};
  const stale = stages.map((stage) => stage.filter((object) => digests[addonKey(object)] !== addonDigest(object)));
  const objects = stale.flat();
  if (objects.length === 0) return [];
  return [
    {
      ...about,
      title: `apply ${count(objects.length, 'object')} (${kindsOf(objects)})`,
      why: observed.kube === undefined ? 'the cluster is new' : 'missing or differ from what this release ships',
      run: (ctx, tools) => applyAll(ctx, tools, stale, deadlineMs),
    },
  ];
}

/** cluster-info contains the CA certificate, which a new cluster does not have yet. */
function groupsOf(spec: ClusterSpec, observed: Observed): ReturnType<typeof addonGroups> {
  const path = certificatePath('ca');
  const pems = controlPlanes(spec).map(({ name }) => observed.machines[name]?.facts?.certificates[path]);
  const alertmanagerConfig = expectedConfig(spec, observed);
  const envoy = hasEnvoy(spec, observed);
  return addonGroups(spec, {
    caCertificate: pems.find((pem) => pem !== undefined) ?? '',
    alertmanagerConfig,
    hasEnvoy: envoy,
  });
}

/**
 * At most one step: deletes the objects that the cluster has stopped needing. Only objects listed here are deleted:
 * people copy labels, and the namespace may contain their objects.
 */
export function retireObjectSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const monitoring = [...monitoringObjects(spec), alertmanagerSecret('')].filter(({ kind }) => kind !== 'Namespace');
  const wanted = new Set(spec.cloud?.provider === 'aws' ? awsObjects(spec).map(addonKey) : []);
  const objects = [
    ...awsObjects({ ...spec, cloud: { provider: 'aws' } }).filter((object) => !wanted.has(addonKey(object))),
    ...(spec.monitoring.enabled ? [] : monitoring),
    ...(manuallyJoinedNodes(spec, observed).length > 0 ? [] : podNetworkOf(spec).guestObjects(spec, [])),
    ...(hasEnvoy(spec, observed) ? refuseHttpRules() : []),
    ...(deniesByDefault(spec) ? [] : [defaultDenyPolicy(spec)]),
  ];
  const gone = objects.map(addonKey).filter((key) => observed.kube?.addons[key] !== undefined);
  if (gone.length === 0) return [];
  return [
    {
      id: 'retired-objects',
      lane: 'cluster',
      title: `delete ${count(gone.length, 'object')} (${gone.map(shortKey).join(', ')})`,
      why: 'no longer needed by cluster.yaml',
      run: async (ctx, tools) => deleteAddons(ctx, await tools.kube(ctx), gone),
    },
  ];
}

function shortKey(key: string): string {
  const [kind, , name] = key.split('/');
  return `${kind} ${name}`;
}

async function applyAll(ctx: Context, tools: Toolbox, stages: Stages, deadlineMs: number): Promise<void> {
  for (const stage of stages)
    await mapLimit(stage, CONCURRENCY, (object) => applyWithRetries(ctx, tools, object, deadlineMs));
}

async function applyWithRetries(ctx: Context, tools: Toolbox, object: KubeObject, deadlineMs: number): Promise<void> {
  const condition = `${addonKey(object)} is applied`;
  await waitFor(ctx, { condition, deadlineMs, intervalMs: 400 }, async () => {
    await applyObject(await tools.startingKube(ctx), stampAddon(object));
    return true;
  });
}

function kindsOf(objects: readonly KubeObject[]): string {
  const names = objects
    .filter(({ kind }) => kind === 'DaemonSet' || kind === 'Deployment')
    .map(({ metadata }) => metadata?.name ?? '');
  return names.length === 0 ? [...new Set(objects.map(({ kind }) => kind))].join(', ') : `with ${names.join(', ')}`;
}

/** Whether all nodes have Envoy. false: some node lacks it, or will. undefined: unknown, so nothing changes. */
export function hasEnvoy({ machines: planned, networking }: ClusterSpec, observed: Observed): boolean | undefined {
  if (networking.cilium === undefined) return undefined;
  const nodes = planned.filter(isNode).map(({ name }) => {
    const { state, facts } = observed.machines[name] ?? {};
    if (facts?.hasEnvoy !== undefined) return facts.hasEnvoy;
    // A node without an agent will get this host's cached image.
    const answers = facts !== undefined || state === 'absent';
    return answers && observed.cachedEnvoy === false ? false : undefined;
  });
  if (nodes.includes(false)) return false;
  return nodes.includes(undefined) ? undefined : true;
}
