// Why a patch must not be printed as a command: it could lose data, split a singleton or stall, or would be undone.

import { type Manager, RECORDING_REVISION, type RecordedAutoscaler } from '../recording.ts';
import { isExposed } from './build.ts';
import { isDns } from './clients.ts';
import { type Cluster, type Group, isSeen, itemsOf, keyOf, memo, replicasOf, servingPods } from './cluster.ts';
import { DATA_IMAGE, DATA_PORTS } from './known.ts';
import { layoutOf } from './layout.ts';
import { annotationOf, knownOf, mainImage, memberSetOf } from './patterns.ts';
import { meets, requirementsOf } from './selectors.ts';

const SINGLETON_NAME =
  /(^|-)(scheduler|cron|beat|singleton|master|primary|leader|operator|controller|bot|migrat\w+)($|-)/;

function databaseSign({ spec, workload }: Group): string | undefined {
  const port = spec.ports?.find((one) => DATA_PORTS.has(one.port))?.port;
  const image = mainImage(spec);
  if (DATA_IMAGE.test(image) || knownOf(workload)?.pattern === 'majority') return `runs ${image}`;
  return port === undefined ? undefined : `listens on port ${port}`;
}

export function isEmptied(group: Group): boolean {
  return group.spec.storage?.includes('emptyDir') === true && !group.spec.claims && databaseSign(group) !== undefined;
}

/** Completes "It …". The annotation `independent` overrules what is only likely. */
export function stateSign(group: Group): string | undefined {
  const { spec, workload } = group;
  if (spec.storage?.includes('hostPath')) return 'keeps data in a hostPath, which stays on its node';
  if (spec.claims?.length || spec.storage?.includes('inline')) return 'has a volume';
  if (workload.controller === 'stateful' || memberSetOf(group))
    return databaseSign(group) ?? 'has pods with an identity';
  if (annotationOf(workload) === 'independent') return undefined;
  return databaseSign(group) ?? (spec.storage?.includes('emptyDir') ? 'may keep data in an emptyDir' : undefined);
}

/** Completes "It …". */
export function singletonSign({ spec, workload, subjects }: Group): string | undefined {
  if (annotationOf(workload) === 'singleton') return 'is annotated as a singleton';
  if (replicasOf(workload) > 1 || annotationOf(workload) === 'independent' || spec.electsLeader) return undefined;
  if (workload.recorded?.strategy === 'Recreate') return 'has the strategy Recreate';
  const isReached = subjects.some(({ service }) => service && isExposed(service));
  if (!isReached && SINGLETON_NAME.test(workload.name.name))
    return 'is named like a singleton, and no flag shows leader election';
  return subjects.some(({ service, isDetail }) => service && !isDetail)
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
  const isOld = (recording.revision ?? 0) < RECORDING_REVISION;
  return isOld
    ? 'This recording does not show who manages it or whether it holds state: record the cluster again.'
    : undefined;
}

/** Sentences about more replicas. */
export function replicaCautions(group: Group): string[] {
  const { cluster, spec } = group;
  const scaler = autoscalerOf(group);
  if (scaler !== undefined) {
    const where = scaler.manager ? ` ${whereToChange(scaler.manager)}` : '';
    return [`HorizontalPodAutoscaler ${scaler.name} sets the replicas: raise its minReplicas to 2.${where}`];
  }
  if (isDns(group) && cluster.groups.some((one) => /cluster-proportional-autoscaler/.test(mainImage(one.spec))))
    return ['The DNS autoscaler sets the replicas: set preventSinglePointFailure in its ConfigMap.'];
  const quota = itemsOf(cluster.recording, 'quotas').find(({ namespace }) => namespace === spec.namespace);
  if (quota !== undefined) return [`Check that ResourceQuota ${quota.name} has room for two more pods.`];
  const isUnseen = (['autoscalers', 'quotas'] as const).some(
    (kind) => !isSeen(cluster.recording, kind, spec.namespace),
  );
  return isUnseen ? ['Check that no autoscaler or ResourceQuota limits its replicas: they were not seen.'] : [];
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
