// What the model could not see, and what it does not simulate.

import type { NotModelled, ObjectName, Unknown } from '../findings.ts';
import type { Kind, RecordedService, Recording } from '../recording.ts';
import { type Cluster, type Group, isSeen, itemsOf, keyOf } from './cluster.ts';
import { balancesLocally, clientsOf } from './control-plane/clients.ts';
import { layoutOf } from './control-plane/layout.ts';
import { entriesOf } from './entries.ts';
import { withoutPods } from './needs.ts';
import { backupStatusOf } from './risks.ts';
import { podWebhooks } from './webhooks.ts';

/**
 * Without autoscalers or quotas, a fix has no command. Without Gateways, a route's controller may not be found. Without
 * CloudNativePG's Clusters, their risk says so itself.
 */
export type Needed = Exclude<Kind, 'autoscalers' | 'quotas' | 'gateways' | 'postgresClusters'>;

/** For each kind: its name, and what is not known without it. */
export const NEEDED: Readonly<Record<Needed, { readonly name: string; readonly unknown: string }>> = {
  nodes: { name: 'Nodes', unknown: 'zones, and where pods can be placed' },
  pods: { name: 'Pods', unknown: 'what runs where, and the free resources of nodes' },
  namespaces: { name: 'Namespaces', unknown: 'which namespaces webhooks and pod affinity select' },
  deployments: { name: 'Deployments', unknown: 'their replica counts, and templates that name a node' },
  replicaSets: { name: 'ReplicaSets', unknown: 'their owners, which are guessed from names' },
  statefulSets: { name: 'StatefulSets', unknown: 'their replica counts and pod management' },
  daemonSets: { name: 'DaemonSets', unknown: 'their annotations' },
  cronJobs: { name: 'CronJobs', unknown: 'whether one makes backups' },
  services: { name: 'Services', unknown: 'which Services stop; workloads stand in for them' },
  endpointSlices: { name: 'EndpointSlices', unknown: 'API servers that are not pods' },
  ingresses: { name: 'Ingresses', unknown: 'which of them stop with a Service' },
  routes: { name: 'Gateway API routes', unknown: 'which of them stop with a Service' },
  claims: { name: 'PersistentVolumeClaims', unknown: 'whether pods with volumes can move' },
  volumes: { name: 'PersistentVolumes', unknown: 'whether pods with volumes can move' },
  csiDrivers: { name: 'CSIDrivers', unknown: 'whether volumes stay attached to a lost node' },
  budgets: { name: 'PodDisruptionBudgets', unknown: 'whether drains end' },
  webhooks: { name: 'admission webhooks', unknown: 'whether one rejects replacements' },
  configMaps: { name: 'ConfigMaps', unknown: 'the address of the API that kubelets and kube-proxy use' },
};

function unseenKind(recording: Recording, kind: Needed): Unknown {
  const { name, unknown } = NEEDED[kind];
  const finding = (fact: string): Unknown => ({ code: 'not-seen', kind, message: `${fact}. Not known: ${unknown}` });
  const listed = recording.objects[kind];
  if (listed?.seen) return finding(`${name} were seen only in ${listed.namespaces?.join(', ')}`);
  const notSeen = `${name} were not seen`;
  if (listed?.why === 'failed' && listed.detail) return finding(`${notSeen} (${listed.detail})`);
  if (listed?.why === 'forbidden' && listed.detail) return { ...finding(notSeen), permission: listed.detail };
  return finding(notSeen);
}

function unseenKinds({ recording }: Cluster): Unknown[] {
  const kinds = Object.keys(NEEDED) as Needed[];
  return kinds.filter((kind) => !isSeen(recording, kind)).map((kind) => unseenKind(recording, kind));
}

function unseenControlPlane(cluster: Cluster): Unknown[] {
  const { distribution, location, datastore, instances } = layoutOf(cluster);
  if (distribution === 'managed') return [];
  const { evidence } = cluster.recording;
  const backup = backupStatusOf(cluster);
  const found: Unknown[] = [];
  const note = (code: string, fact: string, unknown: string) =>
    found.push({ code, message: `${fact}. Not known: ${unknown}` });
  const survival = 'whether it survives the loss of one of its machines';
  if (location !== 'nodes') note('control-plane', 'No node runs the control plane, or none was seen', survival);
  // Of a control plane that was not seen at all, one line says enough.
  if (location === 'unknown') return found;
  if (location === 'nodes' && datastore === 'unknown')
    note('etcd', 'The etcd members were not seen', 'whether the quorum survives');
  if (datastore === 'external') note('etcd', 'The datastore is outside the cluster', 'whether it survives a failure');
  if (instances.etcd.some(({ node, zone }) => !node && !zone))
    note('etcd', 'Some etcd members are not nodes', 'their health and zones');
  if (!instances['kube-controller-manager'].some(({ flags }) => flags))
    note('flags', "The control plane's flags were not seen", 'whether they differ');
  if (!evidence?.certificates?.some(({ source }) => source === 'machine'))
    note(
      'certificates',
      'The certificate files were not seen',
      'the expiry of certificates that no API server presents',
    );
  if (backup === 'default')
    note('backup', `${distribution} saves snapshots of etcd by default`, 'whether they succeed and leave the machine');
  if (backup === 'unseen') found.push({ code: 'backup', message: 'Not known: whether the datastore is backed up' });
  if (backup === 'tool')
    note('backup', 'A backup tool runs in the cluster', 'what it saves, and when it last succeeded');
  return found;
}

function unseenEndpoint(cluster: Cluster): Unknown[] {
  const { distribution, instances } = layoutOf(cluster);
  if (distribution === 'managed') return [];
  const { evidence } = cluster.recording;
  const clients = clientsOf(cluster);
  const hosts = [
    ...new Set(
      clients.filter(({ target, kind }) => target.kind === 'unseen' && kind !== 'pods').map(({ host }) => host),
    ),
  ];
  const knowsKubeletEndpoint =
    clients.some(({ kind }) => kind === 'kubelets') || evidence?.kubeletApiHosts || balancesLocally(cluster);
  const messages: string[] = [];
  if (hosts.length > 0)
    messages.push(
      `The API is reached at ${hosts.join(', ')}. Not known: whether that address survives the loss of a machine`,
    );
  if (!knowsKubeletEndpoint && instances['kube-apiserver'].length > 1)
    messages.push('Not known: the address at which kubelets reach the API');
  return messages.map((message) => ({ code: 'endpoint', message }));
}

function unseenIngressControllers(cluster: Cluster, isShown: (name: ObjectName) => boolean): Unknown[] {
  const routes = entriesOf(cluster).flatMap(({ unserved }) => (unserved && isShown(unserved) ? unserved : []));
  const names = [...new Set(routes.map((route) => `${route.kind} ${keyOf(route)}`))];
  const which = `${names[0]}${names.length > 1 ? ` and ${names.length - 1} more` : ''}`;
  const message = `The controller of ${which} was not found. Not known: whether it survives a failure`;
  return names.length === 0 ? [] : [{ code: 'ingress', message }];
}

function unseenPods(cluster: Cluster, isShown: (name: ObjectName) => boolean): Unknown[] {
  const withoutStatus = (['nodes', 'pods'] as const).filter((kind) =>
    itemsOf(cluster.recording, kind).some((one) => one.noStatus),
  );
  const message = `Some ${withoutStatus.join(' and ')} were saved without their status. Not known: whether they are ready`;
  const emptyServices = new Set(entriesOf(cluster).flatMap((entry) => withoutPods(cluster, entry)?.name ?? []));
  return [
    ...(withoutStatus.length > 0 ? [{ code: 'no-status', message }] : []),
    ...[...emptyServices]
      .filter(isShown)
      .map((subject) => ({ code: 'no-pods', subject, message: `Service ${keyOf(subject)} has no pods` })),
  ];
}

export function unknownsOf(cluster: Cluster, isShown = (_: ObjectName) => true): Unknown[] {
  return [
    ...(cluster.recording.damaged ?? []).map((file) => ({ code: 'damaged', message: `Cannot read ${file}` })),
    ...unseenKinds(cluster),
    ...unseenPods(cluster, isShown),
    ...unseenIngressControllers(cluster, isShown),
    ...unseenEndpoint(cluster),
    ...unseenControlPlane(cluster),
  ];
}

// What the model does not simulate, by code.
const IN_MANAGED_CLUSTERS = { managed: 'The control plane, which the provider runs' };
const IN_ALL_CLUSTERS = {
  applications:
    'What applications name only in ConfigMaps, Secrets or code, how long a failover takes, and the load on the remaining pods',
  'partial-failures': 'Network partitions, slow machines, and load balancers, storage and DNS outside the cluster',
  images: 'Image pulls from outside the cluster: times assume that a replacement gets its image at once',
  admission:
    'ResourceQuotas, admission policies, webhooks for other objects than pods and Leases, limits of attached volumes, and scheduler profiles',
  'node-replacement':
    'How long a new node takes, and the limits of autoscalers. A lost node outside a pool stays off and registered',
};
const WHERE_USED = {
  controllers: 'How custom controllers replace their pods',
  jobs: 'Work that Jobs lose',
  schedulers: 'Other schedulers',
  'pod-features': 'Resource claims, scheduling gates, pod groups, ephemeral volumes and inline disks',
  'manual-endpoints': 'Services without a selector',
  'traffic-policy': "The traffic policy Local: a load balancer's health checks take time to leave a drained node",
  'not-ready-addresses': 'publishNotReadyAddresses: such a Service keeps sending connections to pods on a lost node',
  webhooks: 'Match conditions of webhooks, and webhooks that are called by URL',
};
const MAX_EXAMPLES = 10;

type Feature = keyof typeof WHERE_USED;

function hasManualEndpoints(service: RecordedService): boolean {
  const hasSelector = Object.keys(service.selector ?? {}).length > 0;
  return !hasSelector && service.type !== 'ExternalName' && keyOf(service) !== 'default/kubernetes';
}

function objectsByFeature(cluster: Cluster): Record<Feature, ObjectName[]> {
  const workloads = (test: (group: Group) => unknown) =>
    cluster.groups.filter(test).map(({ workload }) => workload.name);
  const services = (test: (service: RecordedService) => unknown) =>
    [...cluster.services.values()].filter(({ service }) => service && test(service)).map(({ name }) => name);
  const webhooks = podWebhooks(cluster).filter(({ webhook }) => !webhook.service || webhook.hasMatchConditions);
  return {
    controllers: workloads(({ workload }) => workload.controller === 'other'),
    jobs: workloads(({ workload }) => workload.controller === 'job'),
    schedulers: workloads(({ spec }) => spec.schedulerName),
    'pod-features': workloads(({ spec }) => spec.uses?.length),
    'manual-endpoints': services(hasManualEndpoints),
    'traffic-policy': services((one) => [one.internalTrafficPolicy, one.externalTrafficPolicy].includes('Local')),
    'not-ready-addresses': services((one) => one.publishNotReadyAddresses),
    webhooks: webhooks.map(({ webhook }) => ({ kind: webhook.kind, name: webhook.configuration })),
  };
}

export function notModelledOf(cluster: Cluster, isShown: (name: ObjectName) => boolean): NotModelled[] {
  const objects = objectsByFeature(cluster);
  const used = (Object.keys(WHERE_USED) as Feature[]).flatMap((code): NotModelled[] => {
    const examples = [...new Set(objects[code])].filter(isShown).slice(0, MAX_EXAMPLES);
    return examples.length === 0 ? [] : [{ code, message: WHERE_USED[code], examples }];
  });
  const isManaged = layoutOf(cluster).distribution === 'managed';
  const general = isManaged ? { ...IN_MANAGED_CLUSTERS, ...IN_ALL_CLUSTERS } : IN_ALL_CLUSTERS;
  return [...used, ...Object.entries(general).map(([code, message]) => ({ code, message, examples: [] }))];
}
