// Why a patch must not be printed as a command: it could lose data, split a singleton or stall, or would be undone.

import type { Manager, RecordedAutoscaler } from '../../recording.ts';
import { isExposed } from '../build.ts';
import {
  type Cluster,
  type Group,
  isSeen,
  itemsOf,
  keyOf,
  knowsNodes,
  memo,
  replicasOf,
  selectGroups,
  servingPods,
} from '../cluster.ts';
import { isDns } from '../control-plane/clients.ts';
import { layoutOf } from '../control-plane/layout.ts';
import { DATA_PORTS, DATA_TOOL, DATABASE_IMAGE, STATE_IMAGE } from '../known.ts';
import { annotationOf, knownOf, mainImage, memberSetOf } from '../patterns.ts';
import { meets, requirementsOf } from '../scheduler/selectors.ts';
import { volumesOf } from '../scheduler/volumes.ts';

const SINGLETON_NAME =
  /(^|-)(scheduler|cron|beat|singleton|master|primary|leader|operator|controller|bot|migrat\w+)($|-)/;

/** The image without its publisher, unless only that says what it is, as in mssql/server. */
const productOf = ({ spec }: Group): string => mainImage(spec).replace(/\/server$|.*\/(?!server$)/g, '');
const isDatabase = (group: Group): boolean =>
  DATABASE_IMAGE.test(productOf(group)) || knownOf(group.workload)?.pattern === 'majority';

export function databaseSign(group: Group): string | undefined {
  const port = group.spec.ports?.find((one) => DATA_PORTS.has(one.port))?.port;
  if (DATA_TOOL.test(productOf(group))) return undefined;
  if (isDatabase(group) || STATE_IMAGE.test(productOf(group))) return `runs ${mainImage(group.spec)}`;
  return port === undefined ? undefined : `listens on port ${port}`;
}

const hasVolume = ({ spec }: Group): boolean => !!(spec.claims?.length || spec.storage?.includes('inline'));

/** A clause, if a replacement starts without what the pod has stored. */
export function lostData(group: Group): string | undefined {
  const { spec, cluster } = group;
  const { storage = [], uses } = spec;
  if (spec.claims || unrecorded(cluster)) return undefined;
  if (!databaseSign(group)) return storage.includes('dataDir') ? 'what it keeps in an emptyDir is lost' : undefined;
  if (storage.some((one) => /Dir$/.test(one))) return 'it returns without its data, which is in an emptyDir';
  if (uses?.includes('ephemeralVolume')) return 'it returns without its data, which is in an ephemeral volume';
  if (storage.length > 0 || STATE_IMAGE.test(productOf(group))) return undefined;
  return isDatabase(group) ? 'it returns without its data, which is in no volume' : 'no volume keeps its data';
}

/** Completes "It …". Leader election and `independent` overrule what is likely. `isWary`: any volume counts. */
export function stateSign(group: Group, isWary = true): string | undefined {
  const { spec, workload } = group;
  if (spec.storage?.includes('hostPath')) return 'keeps data in a hostPath, which stays on its node';
  const isShared = !volumesOf(group).singleWriter && !spec.uses?.some((one) => /Disk|Volume/.test(one));
  if (hasVolume(group) && (isWary || !isShared)) return 'has a volume';
  if (workload.controller === 'stateful' || memberSetOf(group))
    return databaseSign(group) ?? 'has pods with an identity';
  if (annotationOf(workload) === 'independent' || spec.electsLeader) return undefined;
  const mayHoldData = spec.storage?.some((one) => isWary || one === 'dataDir');
  return databaseSign(group) ?? (mayHoldData ? 'may keep data in an emptyDir' : undefined);
}

const WEB_ROLE = /\b(web(app|server|site)?|www|api|front(end)?|ui|gateway|proxy|nginx|httpd|caddy)\b/;
const LEAD_ROLE = /\b(coordinator|master|head|leader|scheduler|(job)?manager)\b/;
const WORKER_ROLE = /\b(worker|executor|agent|taskmanager|slave|follower|runner)s?\b/;

const roleOf = ({ workload, spec: { labels } }: Group): string =>
  `${workload.name.name} ${labels['app.kubernetes.io/component'] ?? labels.component ?? labels.role ?? ''}`;

/**
 * The workers that run the same image as this group, as Celery's do for its scheduler. Undefined for a web server,
 * which only shares a queue with its workers.
 */
function workersOf(group: Group): Group | undefined {
  const { cluster, spec, workload } = group;
  const [role, image] = [roleOf(group), mainImage(spec)];
  if (!image || WORKER_ROLE.test(role) || (WEB_ROLE.test(`${role} ${image}`) && !LEAD_ROLE.test(role)))
    return undefined;
  return selectGroups(cluster, spec.namespace, []).find((other) => {
    if (
      other.workload === workload ||
      other.workload.controller === 'job' ||
      other.spec.images?.[0] !== spec.images?.[0]
    )
      return false;
    const isAddressed = other.subjects.some(
      ({ service, isAuxiliary }) => (service?.clusterIP || service?.type) && !isAuxiliary,
    );
    const isPool = replicasOf(other.workload) > 1 && !isAddressed && !WEB_ROLE.test(roleOf(other));
    return isPool || LEAD_ROLE.test(role) || WORKER_ROLE.test(roleOf(other));
  });
}

/** Completes "It …". */
export function singletonSign(group: Group): string | undefined {
  const { spec, workload, subjects } = group;
  if (annotationOf(workload) === 'singleton') return 'is annotated as a singleton';
  if (replicasOf(workload) > 1 || annotationOf(workload) === 'independent' || spec.electsLeader) return undefined;
  if (workload.recorded?.strategy === 'Recreate') return 'has the strategy Recreate';
  if (hasVolume(group)) return 'writes to a shared volume';
  if (spec.tunnel) return undefined;
  const workers = workersOf(group)?.workload.name.name;
  if (workers) return `may coordinate ${workers}, which runs the same image`;
  const isReached = subjects.some(({ service }) => service && isExposed(service));
  if (!isReached && SINGLETON_NAME.test(workload.name.name))
    return 'is named like a singleton, and no flag shows leader election';
  if (!isSeen(group.cluster.recording, 'services', spec.namespace)) return 'may work by itself: Services were not seen';
  return subjects.some(({ service, isAuxiliary }) => service && !isAuxiliary)
    ? undefined
    : 'has no Service, so it works by itself';
}

/** A sentence. */
export function whereToChange({ tool, name }: Manager): string {
  if (tool === 'operator') return `An operator owns it: change ${name}.`;
  if (tool === 'quorate') return `quorate manages it: change ${name ? `add-on ${name} in ` : ''}cluster.yaml.`;
  if (tool === 'Helm') return `Helm manages it: change the values of ${name ? `release ${name}` : 'its release'}.`;
  if (/^(Argo CD|Flux)/.test(tool)) return `${tool}${name ? ` ${name}` : ''} manages it: change its source in Git.`;
  if (tool === 'kubeadm') return 'kubeadm upgrade resets it: put the change into a patch for corednsdeployment.';
  return `It is managed by ${tool}, which would undo a patch: change it there.`;
}

export function managerOf(group: Group): Manager | undefined {
  const { manager, owner } = group.workload.recorded ?? {};
  const isKubeadms = isDns(group) && /^(kubeadm|kubespray)$/.test(layoutOf(group.cluster).distribution);
  const operator = owner && { tool: 'operator', name: `${owner.kind} ${owner.name}` };
  return manager ?? operator ?? (isKubeadms ? { tool: 'kubeadm' } : undefined);
}

const autoscalers = memo(
  ({ recording }: Cluster) =>
    new Map(
      itemsOf(recording, 'autoscalers').map((one) => [`${one.target.kind} ${one.namespace}/${one.target.name}`, one]),
    ),
);

export function autoscalerOf({ cluster, workload: { name } }: Group): RecordedAutoscaler | undefined {
  return autoscalers(cluster).get(`${name.kind} ${keyOf(name)}`);
}

export function unrecorded({ recording }: Cluster): string | undefined {
  const isOld = (recording.revision ?? 0) < 2;
  return isOld
    ? 'This recording does not show who manages it or whether it holds state: record the cluster again.'
    : undefined;
}

/** Sentences about more replicas. */
export function replicaCautions(group: Group): string[] {
  const { cluster, spec } = group;
  const scaler = autoscalerOf(group);
  if (scaler !== undefined) {
    const where = scaler.manager ? [whereToChange(scaler.manager)] : [];
    return [`HorizontalPodAutoscaler ${scaler.name} sets the replicas: raise its minReplicas to 2.`, ...where];
  }
  if (isDns(group) && cluster.groups.some((one) => /cluster-proportional-autoscaler/.test(mainImage(one.spec))))
    return ['The DNS autoscaler sets the replicas: set preventSinglePointFailure in its ConfigMap.'];
  const quota = itemsOf(cluster.recording, 'quotas').find(({ namespace }) => namespace === spec.namespace);
  if (quota !== undefined) return [`Check that ResourceQuota ${quota.name} has room for two more pods.`];
  if (spec.tunnel) return ['Check that its tunnel accepts two connectors.'];
  // A file does not show a kind that has no objects, and neither kind makes a second replica harmful.
  const isHidden = (['autoscalers', 'quotas'] as const).some(
    (kind) => cluster.recording.objects[kind] && !isSeen(cluster.recording, kind, spec.namespace),
  );
  return isHidden ? ['Check that no autoscaler or ResourceQuota limits its replicas: they were not seen.'] : [];
}

function repelsItself({ spec }: Group): boolean {
  return (
    spec.podAntiAffinity?.some(
      ({ labelSelector }) => labelSelector && meets(spec.labels, requirementsOf(labelSelector)),
    ) ?? false
  );
}

/** Sentences about a change of the pod template, which restarts every pod. */
export function rolloutCautions(group: Group): string[] {
  const { workload, spec, cluster } = group;
  const { recorded, groups } = workload;
  const manager = managerOf(group);
  if (manager !== undefined) return [whereToChange(manager)];
  const state = stateSign(group);
  const found = [
    !knowsNodes(cluster) && 'A command needs the Nodes.',
    spec.noStatus && 'A command needs the status of its pods.',
    recorded === undefined && `Its ${workload.name.kind} was not seen.`,
    unrecorded(cluster),
    !isSeen(cluster.recording, 'pods') && 'The pods of other namespaces were not seen, so the new pods may not fit.',
    state && `It ${state}, and the change restarts its pods.`,
    recorded?.paused && 'Its rollout is paused.',
    recorded?.strategy === 'Recreate' && 'With the strategy Recreate, the change stops all its pods at once.',
    (spec.hostPorts || spec.hostNetwork) &&
      'With its host ports, a rollout can stall: allow maxUnavailable 1, or use a DaemonSet.',
    repelsItself(group) && 'With its required anti-affinity, a rollout can stall: allow maxUnavailable 1.',
    servingPods(groups).length < replicasOf(workload) && 'Not all its pods are ready, so a rollout may not end.',
  ];
  return found.filter((one) => typeof one === 'string').slice(0, 1);
}
