// Whether the API admits a new pod to kube-system. The kubelet creates a mirror pod there for each static pod. If that
// is rejected, no control plane change can be verified.

import { hasCode, messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import type { NextStep } from '../next-step.ts';
import type { V1Pod } from './api-types.ts';
import { httpStatus, type KubeClient } from './client.ts';
import { MIRROR_ANNOTATION } from './pods.ts';
import type { ApiRequest } from './transport.ts';

const NAMESPACE = 'kube-system';
const CONFLICT = 409;
/** A mirror pod outlives its Node for a while. NodeRestriction then rejects its copy, and no other pod. */
const NODE_GONE = /^nodes? "[^"]+" not found$|\bnode \S+ UID mismatch/;

/** Why new pods are refused. */
export interface PodRefusal {
  /** In one line: `webhook pods.example.com does not answer: service "engine" not found`. */
  readonly reason: string;
  /** The object that refuses them, where it is known. */
  readonly by?: AdmissionBlocker;
}

/** An object that rejects pods, as kubectl names it. */
export interface AdmissionBlocker {
  /** `validatingwebhookconfiguration`, `resourcequota` … */
  readonly resource: string;
  readonly name: string;
  readonly namespace?: string;
}

/** The command that lets the API admit pods again, and what it does. */
export function admissionWorkaround({ by }: PodRefusal): NextStep {
  if (by === undefined) {
    return {
      command: `quorate kubectl -n ${NAMESPACE} get events --field-selector type=Warning`,
      kind: 'inspect',
      does: 'shows what was rejected; cluster changes wait until pods are admitted again',
    };
  }
  const where = by.namespace === undefined ? '' : `-n ${by.namespace} `;
  return {
    command: `quorate kubectl ${where}delete ${by.resource} ${by.name}`,
    kind: 'repair',
    does: `deletes the object that rejects the pods; to keep it, correct it instead: quorate kubectl ${where}edit ${by.resource} ${by.name}`,
  };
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
  const mirrors = planes.items.filter(({ metadata }) => metadata?.annotations?.[MIRROR_ANNOTATION] !== undefined);
  for (const mirror of mirrors) {
    const result = await dryRun(kube, twinOf(mirror));
    if (!NODE_GONE.test(result?.reason ?? '')) return result;
  }
  return dryRun(kube, plainPod());
}

async function dryRun(kube: KubeClient, body: V1Pod): Promise<PodRefusal | null | undefined> {
  try {
    const headers = asKubelet(body.spec?.nodeName);
    await kube.create('create a pod (dry run)', 'Pod', body, { query: { dryRun: 'All' }, headers });
    return null;
  } catch (error) {
    // Admission runs before the name conflict is detected, so a conflict means that the pod was admitted.
    if (httpStatus(error) === CONFLICT) return null;
    if (hasCode(error, 'API_UNREACHABLE'))
      return { reason: 'the API does not answer when a pod is created: a webhook may be holding it up' };
    if (!hasCode(error, 'KUBE_FAILED')) throw error;
    return explain(kube, String(error.data.reason ?? firstLine(messageOf(error))));
  }
}

/**
 * Impersonates the kubelet: its permissions apply, and webhooks may exempt it (kubernetes.io, "Dynamic Admission
 * Control", matchConditions).
 */
function asKubelet(node: string | undefined): ApiRequest['headers'] {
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

/**
 * Interprets the API's rejection message (k8s.io/apiserver, plugin/webhook/errors and policy/validating; kubernetes,
 * resourcequota/controller.go).
 */
async function explain(kube: KubeClient, said: string): Promise<PodRefusal | null | undefined> {
  if (said.includes('does not support dry run')) return undefined;
  const [, webhook, failure] = /failed calling webhook "([^"]+)": (.*)/s.exec(said) ?? [];
  if (webhook !== undefined) {
    const why = (failure ?? '').replace(/^failed to call webhook: (\w+ "[^"]*": )?/, '');
    return { reason: `webhook ${webhook} does not answer: ${why}`, ...(await webhookObject(kube, webhook)) };
  }
  const [, denying] = /admission webhook "([^"]+)" denied/.exec(said) ?? [];
  if (denying !== undefined) return { reason: said, ...(await webhookObject(kube, denying)) };
  const [, binding] = /ValidatingAdmissionPolicy '[^']+' with binding '([^']+)'/.exec(said) ?? [];
  if (binding !== undefined) return refusedBy(said, { resource: 'validatingadmissionpolicybinding', name: binding });
  const [, quota] = /(?:exceeded|failed) quota: ([^,:]+)/.exec(said) ?? [];
  if (quota === undefined) return { reason: said };
  // A quota that is full but not exceeded is fine: the old pod makes room for its replacement.
  if (isOnlyFull(said)) return null;
  return refusedBy(said, { resource: 'resourcequota', name: quota, namespace: NAMESPACE });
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

/** The webhook configuration that defines a webhook, which is the object that users can edit. */
async function webhookObject(kube: KubeClient, webhook: string): Promise<{ readonly by?: AdmissionBlocker }> {
  const [validating, mutating] = await Promise.all([
    kube.list('ValidatingWebhookConfiguration'),
    kube.list('MutatingWebhookConfiguration'),
  ]);
  const found = [
    ...validating.items.map((item) => ({ resource: 'validatingwebhookconfiguration', item })),
    ...mutating.items.map((item) => ({ resource: 'mutatingwebhookconfiguration', item })),
  ].find(({ item }) => item.webhooks?.some(({ name }) => name === webhook));
  const name = found?.item.metadata?.name;
  return found === undefined || name === undefined ? {} : { by: { resource: found.resource, name } };
}
