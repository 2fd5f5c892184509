// What the model could not see, and what it does not simulate.

import type { NotModelled, ObjectName, Unknown } from '../findings.ts';
import type { Kind } from '../recording.ts';
import { balancesLocally, clientsOf } from './clients.ts';
import { type Cluster, type Group, isSeen, itemsOf, keyOf, type Subject } from './cluster.ts';
import { entriesOf } from './entries.ts';
import { layoutOf } from './layout.ts';
import { withoutPods } from './needs.ts';
import { backupEvidence } from './risks.ts';
import { podWebhooks } from './webhooks.ts';

/** Without the first two, a fix has no command. Without Gateways, a route's controller may not be found. */
export type Needed = Exclude<Kind, 'autoscalers' | 'quotas' | 'gateways'>;

/** For each kind: its name, and what is not known without it. */
export const NEEDED: Readonly<Record<Needed, readonly [string, string]>> = {
  nodes: ['Nodes', 'zones, and where pods can be placed'],
  pods: ['Pods', 'what runs where, and the free resources of nodes'],
  namespaces: ['Namespaces', 'which namespaces webhooks and pod affinity select'],
  deployments: ['Deployments', 'their replica counts, and templates that name a node'],
  replicaSets: ['ReplicaSets', 'their owners, which are guessed from names'],
  statefulSets: ['StatefulSets', 'their replica counts and pod management'],
  daemonSets: ['DaemonSets', 'their annotations'],
  cronJobs: ['CronJobs', 'whether one makes backups'],
  services: ['Services', 'which Services stop; workloads stand in for them'],
  endpointSlices: ['EndpointSlices', 'API servers that are not pods'],
  ingresses: ['Ingresses', 'which of them stop with a Service'],
  routes: ['Gateway API routes', 'which of them stop with a Service'],
  claims: ['PersistentVolumeClaims', 'whether pods with volumes can move'],
  volumes: ['PersistentVolumes', 'whether pods with volumes can move'],
  csiDrivers: ['CSIDrivers', 'whether volumes stay attached to a lost node'],
  budgets: ['PodDisruptionBudgets', 'whether drains end'],
  webhooks: ['admission webhooks', 'whether one rejects replacements'],
  configMaps: ['ConfigMaps', 'the address of the API that kubelets and kube-proxy use'],
};

function unseenKinds({ recording }: Cluster): Unknown[] {
  return (Object.keys(NEEDED) as Needed[]).flatMap((kind): Unknown[] => {
    if (isSeen(recording, kind)) return [];
    const listed = recording.objects[kind];
    const [name, consequence] = NEEDED[kind];
    const failed = listed?.seen === false && listed.why === 'failed' && listed.detail ? ` (${listed.detail})` : '';
    const what = listed?.seen ? `were seen only in ${listed.namespaces?.join(', ')}` : `were not seen${failed}`;
    const permission = listed?.seen === false && listed.why === 'forbidden' ? listed.detail : undefined;
    const message = `${name} ${what}. Not known: ${consequence}`;
    return [{ code: 'not-seen', kind, message, ...(permission && { permission }) }];
  });
}

function unseenControlPlane(cluster: Cluster): Unknown[] {
  const { distribution, location, datastore, instances } = layoutOf(cluster);
  if (distribution === 'managed') return [];
  const { evidence } = cluster.recording;
  const backup = backupEvidence(cluster);
  const found: Unknown[] = [];
  const note = (code: string, fact: string, open: string) =>
    found.push({ code, message: `${fact && `${fact}. `}Not known: ${open}` });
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
  if (backup === 'unseen') note('backup', '', 'whether the datastore is backed up');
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
  const hasKubelets =
    clients.some(({ kind }) => kind === 'kubelets') || evidence?.kubeletApiHosts || balancesLocally(cluster);
  const messages: string[] = [];
  if (hosts.length > 0)
    messages.push(
      `The API is reached at ${hosts.join(', ')}. Not known: whether that address survives the loss of a machine`,
    );
  if (!hasKubelets && instances['kube-apiserver'].length > 1)
    messages.push('Not known: the address at which kubelets reach the API');
  return messages.map((message) => ({ code: 'endpoint', message }));
}

function unseenFronts(cluster: Cluster, isShown: (name: ObjectName) => boolean): Unknown[] {
  const routes = entriesOf(cluster).flatMap(({ unserved }) => (unserved && isShown(unserved) ? unserved : []));
  const names = [...new Set(routes.map((route) => `${route.kind} ${keyOf(route)}`))];
  const which = `${names[0]}${names.length > 1 ? ` and ${names.length - 1} more` : ''}`;
  const message = `The controller of ${which} was not found. Not known: whether it survives a failure`;
  return names.length === 0 ? [] : [{ code: 'ingress', message }];
}

function unseenPods(cluster: Cluster, isShown: (name: ObjectName) => boolean): Unknown[] {
  const bare = (['nodes', 'pods'] as const).filter((kind) =>
    itemsOf(cluster.recording, kind).some((one) => one.noStatus),
  );
  const message = `Some ${bare.join(' and ')} were saved without their status. Not known: whether they are ready`;
  const empty = new Set(entriesOf(cluster).flatMap((entry) => withoutPods(cluster, entry)?.name ?? []));
  return [
    ...(bare.length > 0 ? [{ code: 'no-status', message }] : []),
    ...[...empty]
      .filter(isShown)
      .map((subject) => ({ code: 'no-pods', subject, message: `Service ${keyOf(subject)} has no pods` })),
  ];
}

export function unknownsOf(cluster: Cluster, isShown = (_: ObjectName) => true): Unknown[] {
  return [
    ...(cluster.recording.damaged ?? []).map((file) => ({ code: 'damaged', message: `Cannot read ${file}` })),
    ...unseenKinds(cluster),
    ...unseenPods(cluster, isShown),
    ...unseenFronts(cluster, isShown),
    ...unseenEndpoint(cluster),
    ...unseenControlPlane(cluster),
  ];
}

/** By their codes. `managed` applies only to such a cluster. */
const ALWAYS = {
  managed: 'The control plane, which the provider runs',
  applications:
    'What applications name only in ConfigMaps, Secrets or code, how long a failover takes, and the load on the remaining pods',
  'partial-failures': 'Network partitions, slow machines, and load balancers, storage and DNS outside the cluster',
  images: 'Image pulls from outside the cluster: times assume that a replacement gets its image at once',
  admission:
    'ResourceQuotas, admission policies, webhooks for other objects than pods and Leases, limits of attached volumes, and scheduler profiles',
  'node-replacement':
    'How long a new node takes, and the limits of autoscalers. A lost node outside a pool stays off and registered',
};
const SOMETIMES = {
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

export function notModelledOf(cluster: Cluster, isShown: (name: ObjectName) => boolean): NotModelled[] {
  const workloads = (test: (group: Group) => unknown) =>
    cluster.groups.filter(test).map(({ workload }) => workload.name);
  const services = (test: (service: NonNullable<Subject['service']>) => unknown) =>
    [...cluster.services.values()].filter(({ service }) => service && test(service)).map(({ name }) => name);
  const webhooks = podWebhooks(cluster).filter(({ webhook }) => !webhook.service || webhook.hasMatchConditions);
  const found: Record<keyof typeof SOMETIMES, ObjectName[]> = {
    controllers: workloads(({ workload }) => workload.controller === 'other'),
    jobs: workloads(({ workload }) => workload.controller === 'job'),
    schedulers: workloads(({ spec }) => spec.schedulerName),
    'pod-features': workloads(({ spec }) => spec.uses?.length),
    'manual-endpoints': services(
      (one) =>
        !Object.keys(one.selector ?? {}).length && one.type !== 'ExternalName' && keyOf(one) !== 'default/kubernetes',
    ),
    'traffic-policy': services((one) => [one.internalTrafficPolicy, one.externalTrafficPolicy].includes('Local')),
    'not-ready-addresses': services((one) => one.publishNotReadyAddresses),
    webhooks: webhooks.map(({ webhook }) => ({ kind: webhook.kind, name: webhook.configuration })),
  };
  const always = Object.entries(ALWAYS).slice(layoutOf(cluster).distribution === 'managed' ? 0 : 1);
  return [
    ...Object.entries(SOMETIMES).flatMap(([code, message]) => {
      const examples = [...new Set(found[code as keyof typeof found])].filter(isShown).slice(0, MAX_EXAMPLES);
      return examples.length === 0 ? [] : [{ code, message, examples }];
    }),
    ...always.map(([code, message]) => ({ code, message, examples: [] })),
  ];
}
