// What a recording keeps of a pod.

import type { V1Container, V1Pod, V1PodSpec } from '../../cluster/kube/api-types.ts';
import { hasEnded, isMirrorPod } from '../../cluster/pods/pods.ts';
import { SIDECAR_IMAGE } from '../model/known.ts';
import { flagValue, type RecordedPod, type Resources } from '../recording.ts';
import { unreadSettings } from './calls.ts';
import { controllerOf, hostOf, namedBy, resourcesOf, serverOf, some } from './values.ts';

const COMPONENTS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const INLINE_DISKS = ['awsElasticBlockStore', 'azureDisk', 'cinder', 'fc', 'gcePersistentDisk', 'iscsi', 'rbd'];
const TUNNEL = /tunnel|cloudflared|ngrok|frpc|inlets/;
/** A pod that became ready later than this has been unready in between. */
const LONGEST_START_SECONDS = 1800;

export function recordPod(pod: V1Pod): RecordedPod[] {
  const { metadata, spec, status } = pod;
  if (hasEnded(pod)) return [];
  if (!Array.isArray(spec?.containers)) throw new Error('spec.containers is missing');
  const running = [...spec.containers, ...(spec.initContainers ?? []).filter(isSidecar)];
  const delays = running.flatMap((each) => [each.readinessProbe, each.startupProbe]);
  // Before Kubernetes 1.17, a mirror pod has no owner.
  const isMirror = isMirrorPod(pod);
  const noStatus = !status?.conditions?.length && (status?.phase ?? 'Running') === 'Running';
  const own = {
    labels: metadata?.labels ?? {},
    node: spec.nodeName || undefined,
    ready: noStatus || readySince(pod) !== undefined,
    noStatus: noStatus || undefined,
    address: status?.podIP,
    terminating: metadata?.deletionTimestamp ? true : undefined,
    owner: isMirror && spec.nodeName ? { kind: 'Node', name: spec.nodeName } : controllerOf(metadata),
    requests: requestsOf(pod, spec),
    images: spec.containers.flatMap(({ image }) => image ?? []),
    hostPorts: some(running.flatMap(hostPortsOf)),
    startSeconds: startSecondsOf(pod),
    probeDelaySeconds: Math.max(0, ...delays.map((probe) => probe?.initialDelaySeconds ?? 0)) || undefined,
    apiHost: apiHostOf(spec.containers),
    flags: componentFlags(pod),
    transient: (spec.restartPolicy ?? 'Always') !== 'Always' || undefined,
    ports: some(running.flatMap(({ ports = [] }) => ports.map(({ containerPort: port, name }) => ({ port, name })))),
    storage: some([...new Set(storageOf(spec, running))]),
    servers: some((spec.volumes ?? []).flatMap((volume) => serverOf(volume) ?? [])),
    electsLeader: running.some(electsLeader) || undefined,
    unread: unreadSettings(spec),
    tunnel:
      spec.containers.some(({ image, args = [] }) => args.includes('tunnel') || TUNNEL.test(image ?? '')) || undefined,
  };
  // Fields after a spread would take V8's slow path, for every pod.
  return [Object.assign(own, namedBy(metadata), placementOf(spec))];
}

function placementOf(spec: V1PodSpec): Partial<RecordedPod> {
  const { nodeAffinity, podAffinity, podAntiAffinity } = spec.affinity ?? {};
  const volumes = spec.volumes ?? [];
  const uses = {
    resourceClaims: some(spec.resourceClaims),
    schedulingGates: some(spec.schedulingGates),
    ephemeralVolume: volumes.some(({ ephemeral }) => ephemeral),
    inlineDisk: volumes.some((volume) => INLINE_DISKS.some((source) => source in volume)),
    podGroup: 'workloadRef' in spec || 'schedulingGroup' in spec,
  };
  return {
    priority: spec.priority || undefined,
    ...(spec.preemptionPolicy === 'Never' && { preemptionPolicy: 'Never' }),
    schedulerName: spec.schedulerName === 'default-scheduler' ? undefined : spec.schedulerName,
    hostNetwork: spec.hostNetwork || undefined,
    nodeSelector: spec.nodeSelector,
    nodeAffinity: nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms,
    podAffinity: some(podAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
    podAntiAffinity: some(podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
    spread: some(spec.topologySpreadConstraints),
    tolerations: some(spec.tolerations),
    claims: some(volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? [])),
    uses: some((Object.keys(uses) as (keyof typeof uses)[]).filter((name) => uses[name])),
  };
}

/** Paths of the system, which hold no data of an application. */
const SYSTEM_PATH =
  /^\/($|(dev|proc|sys|run|etc|boot|tmp|usr|lib|var\/(run|log|lib\/(kubelet|docker|containerd)))(\/|$))/;
/** Words in the name or mount path of an emptyDir that nobody misses. */
const SCRATCH = /(^|[^a-z])(te?mp(dir)?|scratch|cache|run|logs?|socke?t?s?|shm|certs?|tls|istio|linkerd)([^a-z]|$)/i;
/** Words for data, and weaker ones for files that the pod makes again. */
const DATA = /data|db\b|stor(e|age)|state|upload|persist|sqlite|session|queue|spool|media|var\/lib\/(?!nginx)/i;
const CONFIG = /(^|[^a-z])conf(ig)?([^a-z]|$)/i;
const DERIVED = /plugin|static|assets|html|nginx|\b(bin|pids?|work(dir)?)\b|\/\./i;

function storageOf(
  { volumes = [], initContainers = [] }: V1PodSpec,
  running: readonly V1Container[],
): NonNullable<RecordedPod['storage']> {
  const mounts = running.flatMap(({ volumeMounts = [] }) => volumeMounts);
  return volumes.flatMap((volume): NonNullable<RecordedPod['storage']> => {
    const own = mounts.filter(({ name }) => name === volume.name);
    if (own.length > 0 && own.every(({ readOnly }) => readOnly)) return [];
    if (volume.hostPath) return SYSTEM_PATH.test(volume.hostPath.path) ? [] : ['hostPath'];
    if (volume.emptyDir) {
      const words = [volume.name, ...own.map(({ mountPath }) => mountPath)];
      if (SCRATCH.test(volume.name) || (own.length > 0 && own.every((one) => SCRATCH.test(one.mountPath)))) return [];
      if (words.some((word) => DATA.test(word) && !CONFIG.test(word))) return ['dataDir'];
      const writes = ({ volumeMounts }: V1Container) =>
        volumeMounts?.some((m) => m.name === volume.name && !m.readOnly);
      // A sidecar with a port of its own may take edits from clients.
      const editors = running.slice(1).filter((one) => one.ports?.length && !SIDECAR_IMAGE.test(one.image ?? ''));
      if (own.length > 1 && editors.some(writes)) return ['emptyDir'];
      // An init container fills it, or it makes a path of a read-only image writable.
      const users = [...initContainers, ...running.filter((one) => one.securityContext?.readOnlyRootFilesystem)];
      return users.some(writes) || words.some((word) => DERIVED.test(word) || CONFIG.test(word)) ? [] : ['emptyDir'];
    }
    const isDisk = ['nfs', 'cephfs', 'azureFile', 'ephemeral', ...INLINE_DISKS].some((source) => source in volume);
    return isDisk ? ['inline'] : [];
  });
}

function electsLeader({ command = [], args = [], env = [] }: V1Container): boolean {
  const settings = [...command, ...args, ...env.map(({ name, value = '' }) => `${name}=${value}`)];
  const found = settings.filter((one) => /^[\w-]*(leader[-_]?elect|election-id)/i.test(one));
  return found.length > 0 && !found.some((one) => /=false$/i.test(one) !== /disable/i.test(one));
}

function isSidecar({ restartPolicy }: V1Container): boolean {
  return restartPolicy === 'Always';
}

function hostPortsOf({ ports = [] }: V1Container): NonNullable<RecordedPod['hostPorts']> {
  return ports.flatMap(({ hostPort, protocol, hostIP }) => (hostPort ? [{ port: hostPort, protocol, hostIP }] : []));
}

function combine(a: Resources, b: Resources, how: (x: number, y: number) => number): Resources {
  return { ...a, ...Object.fromEntries(Object.entries(b).map(([name, value]) => [name, how(a[name] ?? 0, value)])) };
}

const sum = (a: Resources, b: Resources): Resources => combine(a, b, (x, y) => x + y);

/** As the scheduler counts (kubernetes.io, "Sidecar Containers": resource sharing). */
function requestsOf({ status }: V1Pod, spec: V1PodSpec): Resources {
  const statuses = [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])];
  // During a resize, a container holds the larger of its old and new requests.
  const held = ({ name, resources }: V1Container): Resources => {
    const actual = statuses.find((each) => each.name === name)?.resources;
    return combine(resourcesOf(resources?.requests), resourcesOf(actual?.requests), Math.max);
  };
  let sidecars: Resources = {};
  let starting: Resources = {};
  for (const container of spec.initContainers ?? []) {
    const together = sum(sidecars, held(container));
    if (isSidecar(container)) sidecars = together;
    starting = combine(starting, together, Math.max);
  }
  const containers = combine(spec.containers.map(held).reduce(sum, sidecars), starting, Math.max);
  return sum({ ...containers, ...resourcesOf(spec.resources?.requests) }, resourcesOf(spec.overhead));
}

/** NaN if the pod is ready and the time is missing. */
function readySince({ status }: V1Pod): number | undefined {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  return ready?.status === 'True' ? Date.parse(String(ready.lastTransitionTime)) : undefined;
}

function startSecondsOf(pod: V1Pod): number | undefined {
  if (pod.status?.containerStatuses?.some(({ restartCount }) => restartCount > 0)) return undefined;
  const seconds = ((readySince(pod) ?? Number.NaN) - Date.parse(String(pod.status?.startTime))) / 1000;
  return seconds >= 0 && seconds <= LONGEST_START_SECONDS ? seconds : undefined;
}

/** The only environment value that is read, and only if it is a host. kube-proxy can also have it in a flag. */
function apiHostOf(containers: readonly V1Container[]): string | undefined {
  const variable = containers.flatMap(({ env }) => env ?? []).find(({ name }) => name === 'KUBERNETES_SERVICE_HOST');
  const proxy = containers.find(({ name }) => name === 'kube-proxy');
  return hostOf(proxy && flagsOf(proxy).get('master')) ?? hostOf(variable?.value);
}

function componentFlags({ metadata, spec }: V1Pod): RecordedPod['flags'] {
  if (metadata?.namespace !== 'kube-system') return undefined;
  const container = spec?.containers.find(({ name }) => COMPONENTS.includes(name));
  return container && Object.fromEntries([...flagsOf(container)].map(([flag, text]) => [flag, flagValue(flag, text)]));
}

/** Reads `--flag=value`, `--flag value` and `--flag`, also in the script of `sh -c`. */
function flagsOf({ command = [], args = [] }: V1Container): ReadonlyMap<string, string> {
  const argv = [...command, ...args];
  const words = /(^|\/)(ba)?sh$/.test(argv[0] ?? '')
    ? argv.flatMap((script) => script.match(/(?:[^\s"'\\]|"[^"]*"|'[^']*')+/g) ?? [])
    : argv;
  const flags = new Map<string, string>();
  for (const [index, word] of words.entries()) {
    const [, flag, value] = /^--([a-z][a-z\d-]*)(?:=(.*))?$/s.exec(word) ?? [];
    const next = words[index + 1] ?? '-';
    if (flag !== undefined) flags.set(flag, value ?? (next.startsWith('-') ? 'true' : next));
  }
  return flags;
}
