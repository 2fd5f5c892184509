// Whether the API admits a new pod to kube-system. The kubelet creates a mirror pod there for each static pod. If that
// is rejected, no control plane change can be verified.

import { hasCode, messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { NextStep } from '../advice/next-step.ts';
import type { V1Pod } from '../kube/api-types.ts';
import { httpStatus, type KubeClient } from '../kube/client.ts';
import type { ApiRequest } from '../kube/transport.ts';
import { isMirrorPod } from '../pods/pods.ts';
import { type AdmissionBlocker, admissionFix } from './admission-fix.ts';
import { limitRangeIn } from './limit-ranges.ts';
import { listWebhooks } from './webhooks.ts';

const NAMESPACE = 'kube-system';
const CONFLICT = 409;
const TIMED_OUT = 504;
/** Longer than a webhook's default timeout, and shorter than the client's. */
export const POD_TIMEOUT_MS = 13_000;
/** A mirror pod outlives its Node for a while. NodeRestriction then rejects its copy, and no other pod. */
const NODE_GONE = /^nodes? "[^"]+" not found$|\bnode \S+ UID mismatch/;

/** Why new pods are refused. */
export interface PodRefusal {
  /** In one line: `webhook pods.example.com does not answer: service "engine" not found`. */
  readonly reason: string;
  /** The object that refuses them, where it is known. */
  readonly by?: AdmissionBlocker;
  readonly isTimeout?: true;
}

/** The command that lets the API admit pods again, and what it does. */
export function admissionWorkaround({ by }: Pick<PodRefusal, 'by'>): NextStep {
  if (by === undefined) {
    return {
      command: `quorate kubectl -n ${NAMESPACE} get events --field-selector type=Warning`,
      kind: 'inspect',
      does: 'shows what was rejected; cluster changes wait until pods are admitted again',
    };
  }
  return admissionFix([by]);
}

/** Why the API rejects new pods; undefined if it admits them or the result is unknown. Throws like dryRunPod. */
export async function podRefusal(kube: KubeClient): Promise<PodRefusal | undefined> {
  return (await dryRunPod(kube)) ?? undefined;
}

/**
 * Creates a copy of a mirror pod in a dry run, as its kubelet. Returns the refusal; null if the pod is admitted;
 * undefined if a webhook does not support dry runs. Throws API_UNREACHABLE if reads fail too, ABORTED.
 */
export async function dryRunPod(kube: KubeClient): Promise<PodRefusal | null | undefined> {
  const planes = await kube.list('Pod', { namespace: NAMESPACE, labelSelector: 'tier=control-plane' });
  const mirrors = planes.items.filter(isMirrorPod);
  for (const mirror of mirrors) {
    const result = await dryRun(kube, twinOf(mirror));
    if (!NODE_GONE.test(result?.reason ?? '')) return result;
  }
  return dryRun(kube, plainPod());
}

async function dryRun(kube: KubeClient, body: V1Pod): Promise<PodRefusal | null | undefined> {
  try {
    const headers = asKubelet(body.spec?.nodeName);
    const query = { dryRun: 'All', timeout: serverTimeout(POD_TIMEOUT_MS) };
    await kube.create('create a pod (dry run)', 'Pod', body, { query, headers });
    return null;
  } catch (error) {
    // Admission runs before the name conflict is detected, so a conflict means that the pod was admitted.
    if (httpStatus(error) === CONFLICT) return null;
    if (hasCode(error, 'API_UNREACHABLE') || httpStatus(error) === TIMED_OUT)
      return {
        reason: 'the API does not answer when a pod is created: a webhook may be holding it up',
        isTimeout: true,
      };
    if (!hasCode(error, 'KUBE_FAILED')) throw error;
    return explainRefusal(kube, String(error.data.reason ?? firstLine(messageOf(error))));
  }
}

/** For the parameter `timeout`. If the client timed out instead, its other requests would fail too. */
export const serverTimeout = (ms: number): string => `${Math.round(scaled(ms))}ms`;

/**
 * Impersonates the kubelet: its permissions apply, and webhooks may exempt it (kubernetes.io, "Dynamic Admission
 * Control", matchConditions).
 */
export function asKubelet(node: string | undefined): ApiRequest['headers'] {
  return node === undefined ? {} : { 'impersonate-user': `system:node:${node}`, 'impersonate-group': 'system:nodes' };
}

function twinOf({ metadata, spec }: V1Pod): V1Pod {
  const { name, labels, annotations, ownerReferences } = metadata ?? {};
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...(name === undefined ? {} : { name }),
      namespace: NAMESPACE,
      ...(labels === undefined ? {} : { labels }),
      ...(annotations === undefined ? {} : { annotations }),
      ...(ownerReferences === undefined ? {} : { ownerReferences }),
    },
    ...(spec === undefined ? {} : { spec }),
  };
}

/** Fallback for when no mirror pod exists, because none has been admitted for a while. */
function plainPod(): V1Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'quorate-on-trial', namespace: NAMESPACE, labels: { tier: 'control-plane' } },
    spec: { containers: [{ name: 'pause', image: 'registry.k8s.io/pause' }] },
  };
}

interface NamedBlocker {
  /** `webhook`, or the resource of a policy's binding. */
  readonly resource: string;
  readonly name: string;
  /** Why a webhook could not be called. */
  readonly failure?: string;
  readonly policy?: string;
}

/** The webhook or policy that a rejection names (k8s.io/apiserver, plugin/webhook/errors and plugin/policy). */
export function blockerIn(said: string): NamedBlocker | undefined {
  const [, down, failure] = /failed calling webhook "([^"]+)": (.*)/s.exec(said) ?? [];
  const webhook = down ?? /admission webhook "([^"]+)" denied/.exec(said)?.[1];
  if (webhook !== undefined) return { resource: 'webhook', name: webhook, failure };
  const [, kind, policy, name] =
    /(ValidatingAdmissionPolicy|policy) ['"]?([^'"\s]+)['"]? with binding ['"]([^'"]+)/.exec(said) ?? [];
  if (name === undefined) return undefined;
  return { resource: `${kind === 'policy' ? 'mutating' : 'validating'}admissionpolicybinding`, name, policy };
}

/** Interprets the API's rejection message, also that of a quota (kubernetes, resourcequota/controller.go). */
export async function explainRefusal(
  kube: KubeClient,
  said: string,
  namespace = NAMESPACE,
): Promise<PodRefusal | null | undefined> {
  if (said.includes('does not support dry run')) return undefined;
  const blocker = blockerIn(said);
  if (blocker?.resource === 'webhook') {
    const why = blocker.failure?.replace(/^failed to call webhook: (\w+ "[^"]*": )?/, '');
    const found = (await listWebhooks(kube)).find(({ name }) => name === blocker.name)?.by;
    const by = found && { ...found, ...(why !== undefined && { failure: failureOf(why) }) };
    return { reason: why === undefined ? said : `webhook ${blocker.name} does not answer: ${why}`, ...(by && { by }) };
  }
  if (blocker !== undefined)
    return refusedBy(said, { resource: blocker.resource, name: blocker.name, policy: blocker.policy });
  const [, quota] = /(?:exceeded|failed) quota: ([^,:]+)/.exec(said) ?? [];
  if (quota === undefined) {
    const name = await limitRangeIn(kube, said, namespace);
    return name === undefined ? { reason: said } : refusedBy(said, { resource: 'limitrange', name, namespace });
  }
  // A quota that is full but not exceeded is fine: the old pod makes room for its replacement.
  if (isOnlyFull(said)) return null;
  return refusedBy(said, { resource: 'resourcequota', name: quota, namespace });
}

function failureOf(why: string): AdmissionBlocker['failure'] {
  if (/service "[^"]+" not found/.test(why)) return 'gone';
  return /deadline exceeded|timeout/i.test(why) ? 'hangs' : 'down';
}

function refusedBy(reason: string, by: AdmissionBlocker): PodRefusal {
  return { reason, by };
}

/** `exceeded quota: q, requested: pods=1, used: pods=4, limited: pods=4`: nothing is used beyond the limit. */
function isOnlyFull(said: string): boolean {
  const [, used, limited] = /used: (.*), limited: (.*)$/.exec(said) ?? [];
  if (used === undefined || limited === undefined) return false;
  const limits = amountsOf(limited);
  return [...amountsOf(used)].every(([name, amount]) => amount <= (limits.get(name) ?? 0));
}

/** `limits.cpu=1500m,pods=4` as numbers. */
function amountsOf(text: string): ReadonlyMap<string, number> {
  const pairs = text.split(',').map((pair): [string, number] => {
    const [name = '', quantity = ''] = pair.split('=');
    const [, number, unit = ''] = /^(-?[\d.]+(?:e\d+)?)(\w*)$/.exec(quantity) ?? [];
    return [name, Number(number) * (UNITS[unit] ?? Number.NaN)];
  });
  return new Map(pairs);
}

/** Suffixes of quantities (k8s.io/apimachinery pkg/api/resource). */
const UNITS: Readonly<Record<string, number>> = {
  m: 1e-3,
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
};
