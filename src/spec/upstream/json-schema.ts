// Adds Kubernetes' flags, gates and fields to the JSON Schema of cluster.yaml, for completion in editors. Covers all
// minor versions, because the schema does not know the cluster's version, and omits what quorate sets itself.
import { OWNED_CILIUM_KEYS } from '../checks/cilium/keys.ts';
import { OWNED_FIELDS, OWNED_FLAGS } from '../checks/components/owned.ts';
import { CILIUM_UPSTREAM } from './cilium.ts';
import { UPSTREAM } from './table.ts';

type Schema = Readonly<Record<string, unknown>>;

const KINDS: Readonly<Record<string, Schema>> = {
  bool: { type: 'boolean' },
  float: { type: 'number' },
  int: { type: 'integer' },
  quantity: { type: ['string', 'number'] },
  text: { type: 'string' },
  duration: { type: 'string' },
  interval: { type: ['string', 'integer'] },
};

const refTo = (name: string): Schema => ({ $ref: `#/definitions/${name}` });

/** `list int 36-` */
function schemaOf(entry: string): Schema {
  const kind = entry.replace(/ \d*-\d*$/, '');
  const [, collection, item = ''] = /^(list|map) (.+)$/.exec(kind) ?? [];
  if (collection === 'list') return { type: 'array', items: schemaOf(item) };
  if (collection === 'map') return { type: 'object', additionalProperties: schemaOf(item) };
  return kind in UPSTREAM.types || kind in UPSTREAM.enums ? refTo(kind) : (KINDS[kind] ?? {});
}

function objectOf(entries: Readonly<Record<string, Schema>>, owned: Readonly<Record<string, unknown>> = {}): Schema {
  const properties = Object.fromEntries(Object.entries(entries).filter(([name]) => !Object.hasOwn(owned, name)));
  return { type: 'object', properties };
}

const mapValues = <From, To>(record: Readonly<Record<string, From>>, change: (value: From, name: string) => To) =>
  Object.fromEntries(Object.entries(record).map(([name, value]) => [name, change(value, name)]));

function definitions(): Readonly<Record<string, Schema>> {
  return {
    ...mapValues(UPSTREAM.types, (fields, type) =>
      objectOf(
        mapValues(fields, (entry) => schemaOf(entry.split(', ').at(-1) ?? '')),
        OWNED_FIELDS[type],
      ),
    ),
    ...mapValues(UPSTREAM.enums, (values) => ({ enum: Object.keys(values) })),
    ...mapValues(UPSTREAM.flags, (flags, component) =>
      objectOf(
        mapValues(flags, () => ({})),
        OWNED_FLAGS[component],
      ),
    ),
    cilium: objectOf(
      mapValues(CILIUM_UPSTREAM.settings, () => ({})),
      OWNED_CILIUM_KEYS,
    ),
    featureGates: objectOf(mapValues(UPSTREAM.gates.kubernetes, () => ({ type: 'boolean' }))),
  };
}

/** Definition by path in the schema of cluster.yaml. */
const PLACES: Readonly<Record<string, string>> = {
  featureGates: 'featureGates',
  kubelet: 'KubeletConfiguration',
  kubeProxy: 'KubeProxyConfiguration',
  'apiServer.extraArgs': 'kube-apiserver',
  'apiServer.authentication': 'AuthenticationConfiguration',
  'apiServer.admission': 'AdmissionConfiguration',
  'apiServer.auditPolicy': 'Policy',
  'controllerManager.extraArgs': 'kube-controller-manager',
  'scheduler.extraArgs': 'kube-scheduler',
  'scheduler.configuration': 'KubeSchedulerConfiguration',
  'etcd.extraArgs': 'etcd',
  'networking.cilium.extraConfig': 'cilium',
  'machines[].kubelet': 'KubeletConfiguration',
};

interface Node {
  readonly properties?: Record<string, Node>;
  readonly items?: Node;
  allOf?: readonly Schema[];
}

/** Adds the definitions to a schema that has a placeholder for each. */
export function withUpstream(schema: object): object {
  const copy = structuredClone(schema) as Node;
  for (const [path, name] of Object.entries(PLACES)) {
    const node = path.split('.').reduce<Node | undefined>((parent, key) => {
      const child = parent?.properties?.[key.replace('[]', '')];
      return key.endsWith('[]') ? child?.items : child;
    }, copy.properties?.spec);
    if (node === undefined) throw new RangeError(`the schema has no spec.${path}`);
    node.allOf = [refTo(name)];
  }
  return { ...copy, definitions: definitions() };
}
