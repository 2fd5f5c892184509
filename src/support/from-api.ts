// What a support bundle takes from the API: listed fields of listed kinds, and the secrets to search for.

import { parseDocuments } from '../charts/objects.ts';
import type { LiveObject } from '../cluster/addons/charts/live-objects.ts';
import { RECORD_TYPE, unpackObjects } from '../cluster/addons/charts/record.ts';
import { decodeRelease, RELEASE_TYPE } from '../cluster/addons/charts/releases.ts';
import type { V1Container, V1Pod } from '../cluster/kube/api-types.ts';
import { paginate } from '../cluster/kube/pages.ts';
import type { Api } from '../cluster/kube/resources.ts';
import { listAt } from '../cluster/kube/resources.ts';
import type { Query } from '../cluster/kube/transport.ts';
import { isSecretName } from '../core/secrets/secret-patterns.ts';
import { STATIC_PODS } from '../machines/log.ts';
import { ADDONS } from '../node/addons/catalogue.ts';
import type { Collection } from './collection.ts';
import type { KnownSecrets } from './known-secrets.ts';

/** Pods, events and logs are taken only from these. */
export const SYSTEM_NAMESPACES: readonly string[] = [
  ...new Set(['kube-system', 'kube-flannel', 'calico-system', ...ADDONS.flatMap(({ namespace }) => namespace ?? [])]),
];

/** Other containers may be applications. `prepare` is the init container of etcd. */
export const SYSTEM_CONTAINERS: readonly string[] = [
  ...[...STATIC_PODS, 'prepare', 'kube-proxy', 'coredns', 'metrics-server', 'kube-vip'],
  ...['kube-flannel', 'cilium-agent', 'cilium-operator', 'kvstoremesh', 'calico-node'],
];

function isSystemPod({ metadata, spec }: V1Pod): boolean {
  const namespace = metadata?.namespace ?? '';
  if (namespace !== 'kube-system') return SYSTEM_NAMESPACES.includes(namespace);
  return spec?.containers.some(({ name }) => SYSTEM_CONTAINERS.includes(name)) === true;
}

/** A Secret can have 1 MiB. */
const PAGE = 100;

interface Item extends LiveObject {
  readonly [field: string]: unknown;
}

async function* itemsOf<T = Item>(api: Api, path: string, query?: Query): AsyncGenerator<T> {
  const pages = paginate((after) => listAt<T>(api, path, { query: { ...query, limit: PAGE, continue: after } }));
  for await (const { items } of pages) yield* items;
}

function pick(object: object | undefined, fields: readonly string[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(object ?? {}).filter(([name]) => fields.includes(name)));
}

/** No annotations: kubectl keeps a copy of the whole object in one. */
const METADATA = ['name', 'namespace', 'labels', 'creationTimestamp', 'deletionTimestamp', 'finalizers'];
const CONTAINER = ['name', 'image', 'resources', 'ports', 'volumeMounts', 'securityContext'];
const POD_SPEC = ['nodeName', 'hostNetwork', 'priorityClassName', 'nodeSelector', 'tolerations'];
const EVENT = ['type', 'reason', 'message', 'count', 'firstTimestamp', 'lastTimestamp', 'eventTime', 'source'];

/** Without commands, probes and the values of variables. Of an application, only names and states. */
export function podSummary(pod: V1Pod, isSystem = isSystemPod(pod)): object {
  const { metadata, spec, status } = pod;
  if (!isSystem) {
    const states = JSON.stringify(status ?? {}, (key, value) =>
      /^(message|volumeMounts)$/.test(key) ? undefined : value,
    );
    return {
      metadata: pick(metadata, ['name', 'namespace']),
      spec: pick(spec, ['nodeName']),
      status: JSON.parse(states),
    };
  }
  const summary = (container: V1Container) => ({
    ...pick(container, CONTAINER),
    env: container.env?.map(({ name }) => name),
  });
  const containers = { initContainers: spec?.initContainers?.map(summary), containers: spec?.containers?.map(summary) };
  return { metadata: pick(metadata, METADATA), spec: { ...pick(spec, POD_SPEC), ...containers }, status };
}

const withStatus =
  (...spec: readonly string[]) =>
  (item: Item) => ({
    metadata: pick(item.metadata, METADATA),
    spec: pick(item.spec as object, spec),
    status: item.status,
  });

const eventSummary = (event: Item) => ({
  object: pick(event.involvedObject as object, ['kind', 'namespace', 'name']),
  ...pick(event, EVENT),
});

interface Listing {
  readonly file: string;
  readonly paths: readonly string[];
  readonly query?: Query;
  readonly summary: (item: Item) => object;
}

const inSystem = (base: string, plural: string) =>
  SYSTEM_NAMESPACES.map((name) => `${base}/namespaces/${name}/${plural}`);

const LISTINGS: readonly Listing[] = [
  { file: 'nodes', paths: ['/api/v1/nodes'], summary: withStatus('podCIDRs', 'taints', 'unschedulable') },
  { file: 'pods', paths: inSystem('/api/v1', 'pods'), summary: (item) => podSummary(item as V1Pod) },
  { file: 'deployments', paths: inSystem('/apis/apps/v1', 'deployments'), summary: withStatus('replicas') },
  { file: 'daemonsets', paths: inSystem('/apis/apps/v1', 'daemonsets'), summary: withStatus() },
  { file: 'apiservices', paths: ['/apis/apiregistration.k8s.io/v1/apiservices'], summary: withStatus('service') },
  { file: 'events', paths: inSystem('/api/v1', 'events'), summary: eventSummary },
  {
    file: 'node-events',
    paths: ['/api/v1/events'],
    query: { fieldSelector: 'involvedObject.kind=Node' },
    summary: eventSummary,
  },
];

export async function collectFromApi(collection: Collection, api: Api): Promise<void> {
  for (const { file, paths, query, summary } of LISTINGS) {
    await collection.attempt(`api/${file}.yaml`, async () => {
      const items: object[] = [];
      for (const path of paths) for await (const item of itemsOf(api, path, query)) items.push(summary(item));
      collection.add(`api/${file}.yaml`, items);
    });
  }
}

export const API_SECRETS = 'the Secrets in the API, to search for them';

export async function learnFromApi(collection: Collection, api: Api): Promise<void> {
  const { secrets } = collection;
  await collection.attempt(API_SECRETS, async () => {
    for await (const secret of itemsOf<Secret>(api, '/api/v1/secrets')) learnSecret(secrets, secret);
  });
  await collection.attempt('pods and ConfigMaps, to search for their passwords', async () => {
    for await (const pod of itemsOf<V1Pod>(api, '/api/v1/pods')) {
      learnPod(secrets, pod);
      collection.specs.learn(pod, isSystemPod(pod));
    }
    for await (const { data = {} } of itemsOf<Secret>(api, '/api/v1/configmaps')) {
      for (const [key, value] of Object.entries(data)) {
        if (isSecretName(key)) secrets.addValue(key, value);
        else secrets.addSettings(value);
      }
    }
  });
}

export function learnPod(secrets: KnownSecrets, { spec }: V1Pod): void {
  const containers = [
    ...(spec?.initContainers ?? []),
    ...(spec?.containers ?? []),
    ...(spec?.ephemeralContainers ?? []),
  ];
  for (const { env, command = [], args = [] } of containers) {
    secrets.addTree(env?.map(({ name, value = '' }) => ({ [name]: value })));
    learnArguments(secrets, [...command, ...args]);
  }
}

/** `--password=x` and `--password x`. */
export function learnArguments(secrets: KnownSecrets, words: readonly string[]): void {
  for (const [index, word] of words.entries()) {
    secrets.addSettings(word);
    const next = words[index + 1] ?? '-';
    if (word.startsWith('-') && isSecretName(word) && !next.startsWith('-')) secrets.add(next);
  }
}

interface Secret {
  readonly type?: string;
  readonly data?: Readonly<Record<string, string>>;
  readonly stringData?: Readonly<Record<string, string>>;
}

/** Keys of Kubernetes' own types whose values are ordinary words. */
const PUBLIC_KEYS: Readonly<Record<string, RegExp>> = {
  'kubernetes.io/service-account-token': /^namespace$/,
  'bootstrap.kubernetes.io/token': /^(?!token-secret$)/,
};

export function learnSecret(secrets: KnownSecrets, { type = '', data, stringData }: Secret): void {
  for (const [key, value] of Object.entries(stringData ?? {})) secrets.addValue(key, String(value));
  for (const [key, value] of Object.entries(data ?? {})) {
    if (PUBLIC_KEYS[type]?.test(key) || learnPacked(secrets, type, value)) continue;
    secrets.addValue(key, Buffer.from(String(value), 'base64'));
  }
}

/** Helm's releases and quorate's records contain values and further Secrets. False for other Secrets. */
function learnPacked(secrets: KnownSecrets, type: string, value: string): boolean {
  try {
    if (type === RECORD_TYPE) learnObjects(secrets, unpackObjects(value));
    else if (type === RELEASE_TYPE) {
      const { config, manifest = '' } = decodeRelease(value);
      secrets.addTree(config);
      // Parsing all revisions whole would take minutes.
      const documents = manifest.split(/^---$/m).filter((text) => /^kind: *["']?Secret\b/m.test(text));
      learnObjects(secrets, documents.flatMap(parseDocuments));
    } else return false;
    return true;
  } catch {
    return false;
  }
}

export function learnObjects(secrets: KnownSecrets, objects: readonly unknown[]): void {
  for (const object of objects)
    if ((object as { kind?: unknown }).kind === 'Secret') learnSecret(secrets, object as Secret);
}
