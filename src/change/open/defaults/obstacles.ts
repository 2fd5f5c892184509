// What a new default would break in a running cluster. The owner then chooses a value in cluster.yaml.
import { architecturesOf } from '../../../artifacts/architectures.ts';
import { type BundleOpener, bundleContains } from '../../../artifacts/bundle/open.ts';
import { requiredArtifacts } from '../../../artifacts/catalog.ts';
import { listArtifacts } from '../../../artifacts/list.ts';
import { forArchitectures } from '../../../artifacts/platform.ts';
import { refusedPods } from '../../../cluster/admission/pod-security.ts';
import type { V1Pod } from '../../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { connectTo, readOperatorKubeconfig } from '../../../cluster/kube/connect.ts';
import { outsideClients } from '../../../cluster/network/outside-clients.ts';
import type { Observation } from '../../../cluster/observed.ts';
import { livePods, podName } from '../../../cluster/pods/pods.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../../core/errors.ts';
import { firstLine } from '../../../core/text.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { runScript } from '../../../node/scripts/script.ts';
import { DEFAULTS } from '../../../spec/defaults.ts';
import { apiServerPortOf } from '../../../spec/owners.ts';
import { fenceDevicesOf } from '../../../spec/settings/fencing.ts';
import { type ClusterSpec, isNode } from '../../../spec/types.ts';
import { describeDefaults, settingLines } from './changes.ts';
import podTasks from './pod-tasks.sh';

export interface ObstacleInput {
  readonly ctx: Context;
  /** Its specification has the new defaults. */
  readonly fleet: Fleet;
  readonly observed: Observation;
  readonly kube: KubeClient;
  readonly bundle?: BundleOpener | undefined;
}

/** One line for each thing that would break. */
type Obstacle = (input: ObstacleInput) => Promise<readonly string[]>;

/** By the field of spec/changed-defaults.ts. The plan only shows a default that has no entry. */
const OBSTACLES: Readonly<Record<string, Obstacle>> = {
  'networking.allowedSources': outsideClients,
  'versions.runc': unbundledRunc,
  'fencing.unhealthy': nodesToRestart,
  'security.podSecurity': podsToRefuse,
  'security.longLivedTokens': staleTokens,
  'kubelet.seccompDefault': unconfinedPods,
  'kubelet.podPidsLimit': podsWithManyTasks,
  'services.addresses': servedServices,
  'storage.local': defaultStorageClasses,
};

/** Throws DEFAULT_CHANGED, also if a check cannot run. */
export async function refuseHarmfulDefaults(input: ObstacleInput): Promise<void> {
  const { name, changedDefaults = [] } = input.fleet.spec;
  const checked = await mapLimit(changedDefaults, 1, async (change) => ({
    ...change,
    obstacles: (await OBSTACLES[change.field]?.(input).catch(asObstacle)) ?? [],
  }));
  const harmful = checked.filter(({ obstacles }) => obstacles.length > 0);
  if (harmful.length === 0) return;
  const found = harmful.flatMap(({ field, obstacles }) => obstacles.map((text) => `  ${field}: ${text}`));
  const lines = (side: 'from' | 'to') => settingLines(harmful, side).map((line) => `  ${line}`);
  const text = [`new defaults would harm cluster ${name}`, ...found, describeDefaults(changedDefaults)];
  throw new QuorateError('DEFAULT_CHANGED', text.join('\n'), {
    data: { changedDefaults: checked, keep: settingLines(harmful, 'from') },
    hint: [
      'to keep the old values, add this to spec in cluster.yaml, and run quorate up:',
      ...lines('from'),
      'to accept the new values, add this instead:',
      ...lines('to'),
    ].join('\n'),
  });
}

function asObstacle(error: unknown): readonly string[] {
  if (hasCode(error, 'ABORTED') || !(error instanceof QuorateError)) throw error;
  return [`its effect cannot be checked: ${firstLine(messageOf(error))}`];
}

/** A host whose cache came from a bundle cannot download. */
async function unbundledRunc({ ctx, fleet: { spec }, observed, bundle }: ObstacleInput): Promise<readonly string[]> {
  const listRunc = (versions: ClusterSpec['versions']) => {
    const runc = requiredArtifacts({ ...spec, versions }).filter(({ name }) => name === 'runc');
    return listArtifacts(forArchitectures(runc, architecturesOf(observed.machines)));
  };
  const missing = (await listRunc(spec.versions)).filter(({ state }) => state !== 'cached');
  const opened = missing.length === 0 ? undefined : await bundle?.(ctx);
  const isOffline = opened !== undefined || (await listRunc(undefined)).some(({ source }) => source === 'bundle');
  if (!isOffline || missing.every(({ artifact }) => opened && bundleContains(opened, artifact))) return [];
  return [`the bundle lacks runc ${spec.versions?.runc}; make a new one: quorate artifacts bundle DIR`];
}

async function nodesToRestart({ fleet: { spec }, kube }: ObstacleInput): Promise<readonly string[]> {
  const devices = fenceDevicesOf(spec);
  if (devices.size === 0) return [];
  return (await kube.list('Node')).items.flatMap(({ metadata: { name = '' } = {}, status }) => {
    const isReady = status?.conditions?.some(({ type, status: state }) => type === 'Ready' && state === 'True');
    return devices.has(name) && !isReady ? `the fence watcher would restart ${name}, which is NotReady` : [];
  });
}

async function podsToRefuse({ fleet, kube }: ObstacleInput): Promise<readonly string[]> {
  return (await refusedPods(kube, fleet.spec)).flatMap(({ namespace, pods }) =>
    pods.map((pod) => `could not be created again in namespace ${namespace}: ${pod}`),
  );
}

/** Each API server counts the requests that it accepts only because it has extended their token. */
async function staleTokens({ ctx, fleet, observed }: ObstacleInput): Promise<readonly string[]> {
  const kubeconfig = await readOperatorKubeconfig(ctx, fleet);
  const serving = fleet.controlPlanes.filter(({ name }) =>
    observed.apiServers.some(({ machine, ready }) => machine === name && ready),
  );
  const found = await mapLimit(serving, serving.length, async ({ name, address }) => {
    const kube = await connectTo(ctx, fleet, kubeconfig, { host: address, port: apiServerPortOf(fleet.spec) });
    const { text } = await kube.send('read the metrics', '/metrics', { headers: { accept: 'text/plain' } });
    const requests = Number(/^serviceaccount_stale_tokens_total (\S+)/m.exec(text)?.[1] ?? 0);
    const where = 'its audit log names their pods in authentication.k8s.io/stale-token';
    return requests > 0 ? [`the API server of ${name} would have refused ${requests} requests; ${where}`] : [];
  });
  return found.flat();
}

/** No API says which system calls a pod makes. One that lifts other confinement, as image builders do, needs them. */
async function unconfinedPods({ kube }: ObstacleInput): Promise<readonly string[]> {
  const needsCalls = ({ metadata, spec }: V1Pod): boolean =>
    [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])].some(({ name, securityContext: own }) => {
      if (own?.privileged || own?.seccompProfile || spec?.securityContext?.seccompProfile) return false;
      const annotated = metadata?.annotations?.[`container.apparmor.security.beta.kubernetes.io/${name}`];
      const profile = (own?.appArmorProfile ?? spec?.securityContext?.appArmorProfile)?.type ?? annotated;
      return profile?.toLowerCase() === 'unconfined' || own?.procMount === 'Unmasked';
    });
  const pods = (await livePods(kube)).filter(needsCalls);
  return pods.map(
    (pod) => `pod ${podName(pod)} is unconfined and names no seccomp profile, so it may need blocked calls`,
  );
}

/** One sample misses the peaks. */
const NEAR_PIDS_LIMIT = DEFAULTS.podPidsLimit / 2;
const NODES_AT_ONCE = 16;

async function podsWithManyTasks({ ctx, fleet, observed, kube }: ObstacleInput): Promise<readonly string[]> {
  const nodes = fleet.spec.machines.filter(
    (one) => isNode(one) && one.kubelet?.podPidsLimit === undefined && observed.machines[one.name]?.facts,
  );
  const read = async ({ name }: { readonly name: string }) =>
    (await runScript(ctx, fleet.machine(name), podTasks)).stdout;
  const counts = (await mapLimit(nodes, NODES_AT_ONCE, read)).join('\n');
  // systemd writes the UID with underscores.
  const large = [...counts.matchAll(/pod([0-9a-f_-]{32,36})(?:\.slice)?\/pids\.current:(\d+)$/gm)]
    .map(([, uid = '', tasks]) => ({ uid: uid.replaceAll('_', '-'), tasks: Number(tasks) }))
    .filter(({ tasks }) => tasks > NEAR_PIDS_LIMIT);
  const pods = large.length === 0 ? [] : await livePods(kube);
  return large.map(({ uid, tasks }) => {
    const pod = pods.find(({ metadata }) => metadata?.uid === uid);
    return `pod ${pod === undefined ? uid : podName(pod)} has ${tasks} processes and threads`;
  });
}

async function servedServices({ kube }: ObstacleInput): Promise<readonly string[]> {
  return (await kube.list('Service')).items
    .filter(({ spec, status }) => !spec?.loadBalancerClass && status?.loadBalancer?.ingress?.length)
    .map(({ metadata }) => `Service ${metadata?.namespace}/${metadata?.name} would lose the address that it has`);
}

async function defaultStorageClasses({ kube }: ObstacleInput): Promise<readonly string[]> {
  return (await kube.list('StorageClass')).items
    .filter(({ metadata }) => metadata?.annotations?.['storageclass.kubernetes.io/is-default-class'] === 'true')
    .map(({ metadata }) => `new claims would no longer get the StorageClass ${metadata?.name}`);
}
