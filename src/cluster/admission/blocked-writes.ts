// Finds the webhooks and admission policies that block vital writes, by sending those writes as dry runs.
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep } from '../../core/time/wait.ts';
import { MANAGED_BY, MANAGED_LABEL } from '../kube/addons.ts';
import { type KubeClient, statusOf } from '../kube/client.ts';
import { listKind } from '../kube/objects.ts';
import { oneLine } from '../pods/pod-trouble.ts';
import { blockerIn, explainRefusal, serverTimeout } from './admission.ts';
import type { AdmissionBlocker } from './admission-fix.ts';
import { type VitalWrite, webhookPodWrites } from './vital-writes.ts';
import { listWebhooks, mayIntercept, readSlowCalls, type Webhook } from './webhooks.ts';

export interface BlockedWrite extends Pick<VitalWrite, 'purpose' | 'what' | 'subject' | 'isOfWebhook'> {
  readonly reason: string;
  readonly by: readonly AdmissionBlocker[];
}

type Cause = Pick<BlockedWrite, 'reason' | 'by'>;

/** Long enough to count as a slow call. */
const REPEAT_TIMEOUT_MS = 2_000;
/** The API server reports a timeout before it counts the call. */
const COUNTING_MS = 300;
const TIMED_OUT = 504;

/**
 * `stages`: tried in order, until one has a blocked write. `connectOne` gives a client of a single API server, because
 * each has its own metrics. Throws the errors of KubeClient.
 */
export async function findBlockedWrites(
  ctx: Context,
  kube: KubeClient,
  connectOne: () => Promise<KubeClient>,
  stages: readonly (readonly VitalWrite[])[],
): Promise<readonly BlockedWrite[]> {
  const [webhooks, hasPolicies] = await Promise.all([listWebhooks(kube), hasUsersPolicies(kube)]);
  // Missing pods may also be due to a quota.
  const isAtRisk = (write: VitalWrite) =>
    hasPolicies || (write.purpose === 'pods' && !write.mayBeDenied) || webhooks.some((one) => mayIntercept(one, write));
  if (!stages.flat().some(isAtRisk)) return [];
  const [server, ofWebhooks] = await Promise.all([connectOne(), webhookPodWrites(kube, webhooks)]);
  for (const stage of stages) {
    const writes = [...stage.filter(isAtRisk), ...(stage === stages.at(-1) ? ofWebhooks : [])];
    const blocked = await tryWrites(ctx, server, webhooks, writes);
    if (blocked.length > 0) return blocked;
  }
  return [];
}

async function hasUsersPolicies(kube: KubeClient): Promise<boolean> {
  const selector = `${MANAGED_LABEL}!=${MANAGED_BY[MANAGED_LABEL]}`;
  const lists = ['ValidatingAdmissionPolicyBinding', 'MutatingAdmissionPolicyBinding'].map((kind) =>
    listKind(kube, ['admissionregistration.k8s.io/v1', kind], selector),
  );
  return (await Promise.all(lists)).flat().length > 0;
}

async function tryWrites(
  ctx: Context,
  kube: KubeClient,
  webhooks: readonly Webhook[],
  writes: readonly VitalWrite[],
): Promise<readonly BlockedWrite[]> {
  const results = await Promise.all(writes.map(async (write) => ({ write, ...(await dryRun(kube, write)) })));
  const late = results.flatMap(({ write, isLate }) => (isLate ? write : []));
  const slow = late.length === 0 ? [] : await slowWebhooks(ctx, kube, webhooks, late);
  const blocked: BlockedWrite[] = [];
  for (const { write, isLate, message } of results) {
    const matching = webhooks.filter((one) => mayIntercept(one, write));
    const cause = isLate ? delayBy(slow, matching) : await refusalBy(kube, write, message, matching);
    const { purpose, what, subject, isOfWebhook } = write;
    if (cause !== undefined) blocked.push({ purpose, what, subject, isOfWebhook, ...cause });
  }
  return blocked;
}

async function dryRun(kube: KubeClient, write: VitalWrite): Promise<{ isLate: boolean; message: string }> {
  const request = await write.request(kube);
  if (request === undefined) return { isLate: false, message: '' };
  try {
    const response = await kube.attempt(`write ${write.what} (dry run)`, write.path, {
      ...request,
      headers: { ...request.headers, ...write.headers },
      query: { dryRun: 'All', timeout: serverTimeout(write.timeoutMs) },
    });
    return { isLate: response.status === TIMED_OUT, message: statusOf(response).message ?? '' };
  } catch (error) {
    // An API server closes the connection if its timeout comes while the handler begins to respond.
    if (hasCode(error, 'API_UNREACHABLE')) return { isLate: true, message: '' };
    throw error;
  }
}

/** A timeout names no webhook, so this repeats the writes and sees whose slow calls increase. */
async function slowWebhooks(
  ctx: Context,
  kube: KubeClient,
  webhooks: readonly Webhook[],
  writes: readonly VitalWrite[],
): Promise<readonly Webhook[]> {
  const before = await readSlowCalls(kube);
  await Promise.all(writes.map((write) => dryRun(kube, { ...write, timeoutMs: REPEAT_TIMEOUT_MS })));
  await sleep(scaled(COUNTING_MS), ctx);
  const after = await readSlowCalls(kube);
  return webhooks.filter(({ name }) => (after.get(name) ?? 0) > (before.get(name) ?? 0));
}

function delayBy(slow: readonly Webhook[], matching: readonly Webhook[]): Cause | undefined {
  const hanging = slow.filter((one) => matching.includes(one));
  if (hanging.length === 0) return undefined;
  const reasons = hanging.map(
    ({ name, timeoutSeconds, failurePolicy }) =>
      `webhook ${name} does not answer in time (timeoutSeconds: ${timeoutSeconds}, failurePolicy: ${failurePolicy})`,
  );
  return { reason: reasons.join('; '), by: sharingBackend(hanging, matching, 'hangs') };
}

async function refusalBy(
  kube: KubeClient,
  { mayBeDenied, path }: VitalWrite,
  message: string,
  matching: readonly Webhook[],
): Promise<Cause | undefined> {
  const blocker = blockerIn(message);
  if (blocker?.failure === undefined && mayBeDenied) return undefined;
  const refusal = await explainRefusal(kube, message, /\/namespaces\/([^/]+)/.exec(path)?.[1]);
  if (refusal?.by === undefined) return undefined;
  const down = blocker?.failure === undefined ? [] : matching.filter(({ name }) => name === blocker.name);
  const closed = matching.filter(({ failurePolicy }) => failurePolicy !== 'Ignore');
  return {
    reason: oneLine(refusal.reason),
    by: down.length > 0 ? sharingBackend(down, closed, refusal.by.failure) : [refusal.by],
  };
}

/** A mutating webhook that is down hides the validating webhook of the same server, which would block next. */
function sharingBackend(
  down: readonly Webhook[],
  others: readonly Webhook[],
  failure: AdmissionBlocker['failure'],
): readonly AdmissionBlocker[] {
  const backendOf = ({ clientConfig: { service, url } }: Webhook) =>
    url ?? [service?.namespace, service?.name, service?.port].join('/');
  const backends = down.map(backendOf);
  return others.filter((one) => backends.includes(backendOf(one))).map(({ by }) => ({ ...by, failure }));
}
