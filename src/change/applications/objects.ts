// Objects whose health is a CEL expression: those of rollingUpdate.waitFor, and storage that quorate knows.
import { listOf } from '../../assess/report/words.ts';
import type { KubernetesObject } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { resourceOf } from '../../cluster/kube/objects.ts';
import { paginate } from '../../cluster/kube/pages.ts';
import { collectionPath, listAt } from '../../cluster/kube/resources.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { compileExpression } from '../../spec/settings/cel.ts';
import { type WaitRule, waitsForApplications } from '../../spec/settings/rolling-update.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { StepDetail } from '../plan/step.ts';
import type { ReadinessProblem } from './not-ready.ts';
import { acceptingNamespaces, isAccepted, nameOf } from './workloads.ts';

export interface Rule extends WaitRule {
  /** Only built-in rules have it: an unhealthy object for which this holds before the run is not waited for. */
  readonly isBeyondRepair?: string;
  /** Such an object holds the run even if it was beyond repair. */
  isDown?(object: Reported): boolean;
  /** By nameOf. An object that was beyond repair must still get back the replicas that it had. */
  countReplicas?(kube: KubeClient): Promise<ReadonlyMap<string, Replicas>>;
  /** The gate counts the objects' pods, so machines may still go together. */
  readonly hasPods?: true;
  /** The status of an unhealthy object, in its own words. */
  describe?(object: Reported): string;
  /** For a status that is polled. It changes with each poll. */
  polledAt?(object: Reported): string | undefined;
}

interface Replicas {
  readonly healthy: number;
  readonly rebuilding: number;
}

/** longhorn-manager, k8s/pkg/apis/longhorn/v1beta2/engine.go */
interface LonghornEngine extends KubernetesObject {
  readonly spec?: { readonly volumeName?: string; readonly active?: boolean };
  readonly status?: { readonly replicaModeMap?: Readonly<Record<string, 'RW' | 'WO' | 'ERR'>> | null };
}

interface Reported extends KubernetesObject {
  readonly spec?: { readonly healthCheck?: { readonly daemonHealth?: { readonly status?: { disabled?: boolean } } } };
  readonly status?: {
    readonly robustness?: string;
    readonly phase?: string;
    readonly readyInstances?: number;
    readonly ceph?: { readonly health?: string; readonly lastChecked?: string; readonly details?: object };
  };
}

/** Ceph's checks for lost redundancy. Many clusters live with other warnings, and Rook sets noout during a drain. */
const CEPH_DEGRADED = '^(PG_(DEGRADED|AVAILABILITY|DAMAGED).*|OBJECT_UNFOUND|.*_DOWN|FS_DEGRADED)$';

const BUILT_IN: readonly Rule[] = [
  {
    // longhorn-manager, k8s/pkg/apis/longhorn/v1beta2/volume.go. Detached, it is unknown or faulted.
    apiVersion: 'longhorn.io/v1beta2',
    kind: 'Volume',
    expr:
      "status.?robustness.orValue('') != 'faulted' && " +
      "(status.?state.orValue('') != 'attached' || status.robustness == 'healthy')",
    isDown: ({ status }) => status?.robustness === 'faulted',
    isBeyondRepair: "status.conditions.exists(c, c.type == 'Scheduled' && c.status == 'False')",
    countReplicas: countLonghornReplicas,
    describe: ({ status }) => `it is ${status?.robustness}`,
  },
  {
    // rook, pkg/operator/ceph/cluster/cephstatus.go
    apiVersion: 'ceph.rook.io/v1',
    kind: 'CephCluster',
    expr:
      "status.ceph.health in ['HEALTH_OK', 'HEALTH_WARN'] && " +
      `!status.ceph.?details.orValue({}).exists(check, check.matches('${CEPH_DEGRADED}'))`,
    isBeyondRepair: '!has(status.ceph)',
    describe: ({ status: { ceph } = {} }) =>
      [ceph?.health ?? 'no status', ...Object.keys(ceph?.details ?? {})].join(' '),
    polledAt: ({ spec, status }) =>
      spec?.healthCheck?.daemonHealth?.status?.disabled ? undefined : status?.ceph?.lastChecked,
  },
  {
    // cloudnative-pg, api/v1/cluster_types.go
    apiVersion: 'postgresql.cnpg.io/v1',
    kind: 'Cluster',
    expr:
      "metadata.?annotations[?'cnpg.io/hibernation'].orValue('') == 'on' || " +
      "status.phase == 'Cluster in healthy state' && status.readyInstances >= spec.instances",
    isBeyondRepair: 'true',
    hasPods: true,
    describe: ({ status }) => `${status?.phase ?? 'no status'}, ${status?.readyInstances ?? 0} ready`,
  },
];

const groupOf = ({ apiVersion }: WaitRule): string => apiVersion.split('/')[0] ?? '';

const isSameKind = (one: WaitRule, other: WaitRule): boolean =>
  one.kind === other.kind && groupOf(one) === groupOf(other);

/** Also true for a user's rule that replaces a built-in one. */
export function hasBuiltInKind(rule: Rule): boolean {
  return BUILT_IN.some((one) => isSameKind(one, rule));
}

/** Longhorn derives a volume's robustness from these modes. */
async function countLonghornReplicas(kube: KubeClient): Promise<ReadonlyMap<string, Replicas>> {
  const engines = await listObjects<LonghornEngine>(kube, { apiVersion: 'longhorn.io/v1beta2', kind: 'Engine' });
  const counts = new Map<string, Replicas>();
  for (const { metadata, spec, status } of engines ?? []) {
    const name = nameOf({ kind: 'Volume', namespace: metadata?.namespace, name: spec?.volumeName ?? '' });
    // A volume has a second engine during a live migration.
    if (counts.has(name) && !spec?.active) continue;
    const inMode = (mode: string) => Object.values(status?.replicaModeMap ?? {}).filter((one) => one === mode).length;
    counts.set(name, { healthy: inMode('RW'), rebuilding: inMode('WO') });
  }
  return counts;
}

/** The user's rules. `stopsPods`: also the built-in ones whose CRD exists, unless a rule of the user has their kind. */
export async function rulesInForce(kube: KubeClient, spec: ClusterSpec, stopsPods: boolean): Promise<readonly Rule[]> {
  const own = spec.rollingUpdate?.waitFor ?? [];
  const isReplaced = (rule: Rule) => own.some((one) => isSameKind(one, rule));
  const candidates = stopsPods && waitsForApplications(spec) ? BUILT_IN.filter((rule) => !isReplaced(rule)) : [];
  const served = await Promise.all(candidates.map(({ apiVersion, kind }) => resourceOf(kube, [apiVersion, kind])));
  return [...own, ...candidates.filter((_rule, index) => served[index] !== undefined)];
}

export interface ObjectProblem extends ReadinessProblem {
  readonly isBeyondRepair: boolean;
  readonly isDown?: boolean;
  readonly replicas?: Replicas;
}

/**
 * The objects of a rule that are not healthy. `polls`: filled by the first call; an object's status counts only once it
 * has been polled again. Throws API_UNREACHABLE, KUBE_FAILED.
 */
export async function objectProblems(
  kube: KubeClient,
  rule: Rule,
  polls?: Map<string, string | undefined>,
): Promise<readonly ObjectProblem[]> {
  const { apiVersion, kind, namespace, name } = rule;
  const objects = await listObjects(kube, rule);
  if (objects === undefined || (objects.length === 0 && name !== undefined)) {
    const why = objects === undefined ? `the API does not serve this kind in ${apiVersion}` : 'it does not exist';
    return [{ text: `${nameOf({ kind, namespace, name: name ?? '*' })}: ${why}`, isBeyondRepair: false }];
  }
  const [isHealthy, isBeyondRepair] = await Promise.all([
    compileExpression(rule.expr),
    compileExpression(rule.isBeyondRepair ?? 'false'),
  ]);
  const accepts = acceptingNamespaces(kube);
  const problems: ObjectProblem[] = [];
  for (const found of objects) {
    const object = { apiVersion, kind, namespace: found.metadata?.namespace, name: found.metadata?.name ?? '' };
    const polledAt = rule.polledAt?.(found);
    if (polls?.has(nameOf(object)) === false) polls.set(nameOf(object), polledAt);
    const isStale = polledAt !== undefined && polls?.get(nameOf(object)) === polledAt;
    const verdict = isHealthy({ ...found, apiVersion, kind });
    if ((verdict === true && !isStale) || found.metadata?.deletionTimestamp !== undefined) continue;
    if (isAccepted(found) || (object.namespace !== undefined && (await accepts(object.namespace)))) continue;
    const why = verdict === true ? 'its status is from before the change' : (rule.describe?.(found) ?? verdict);
    const isDown = rule.isDown?.(found);
    problems.push({
      object,
      text: `${nameOf(object)}: ${why}`,
      isDown,
      isBeyondRepair: !isDown && isBeyondRepair(found) === true,
    });
  }
  const counts = problems.length > 0 ? await rule.countReplicas?.(kube) : undefined;
  return problems.map((problem) => ({ ...problem, replicas: problem.object && counts?.get(nameOf(problem.object)) }));
}

/** Undefined if the API does not serve the kind. */
async function listObjects<T = Reported>(
  kube: KubeClient,
  rule: Omit<WaitRule, 'expr'>,
): Promise<readonly T[] | undefined> {
  const { apiVersion, kind, namespace, name, labelSelector } = rule;
  const resource = await resourceOf(kube, [apiVersion, kind]);
  if (resource === undefined) return undefined;
  const query = { labelSelector, fieldSelector: name && `metadata.name=${name}`, limit: 500 };
  const read = (after: string | undefined) =>
    listAt<T>(kube.request, collectionPath(resource, namespace), { query: { ...query, continue: after } });
  const objects: T[] = [];
  for await (const { items } of paginate(read)) objects.push(...items);
  return objects;
}

/** A plan has one client, so all its steps share one reading. */
const explained = new WeakMap<KubeClient, Promise<readonly StepDetail[]>>();

/** For plans: what a run waits for besides workloads, and what would hold it at once. */
export function explainObjects(kube: KubeClient, spec: ClusterSpec): Promise<readonly StepDetail[]> {
  const read = async (): Promise<readonly StepDetail[]> => {
    const rules = await rulesInForce(kube, spec, true);
    const problems = (await Promise.all(rules.map((rule) => objectProblems(kube, rule)))).flat();
    const holding = escapeControlCharacters(
      problems.flatMap(({ text, isBeyondRepair }) => (isBeyondRepair ? [] : text)),
    );
    return [
      ...rules.map(({ name = 'each', kind, apiVersion }) => `waits until ${name} ${kind} (${apiVersion}) is healthy`),
      ...(holding.length === 0 ? [] : [{ warning: `the run first waits for ${listOf(holding, 'and', 3)}` }]),
    ];
  };
  explained.set(kube, explained.get(kube) ?? read());
  return explained.get(kube) as Promise<readonly StepDetail[]>;
}
