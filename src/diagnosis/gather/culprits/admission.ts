// Webhooks and admission policies that refuse a controller.

import type { Named } from '../../../cluster/addons/checks/check.ts';
import { changedAt } from '../../../cluster/addons/checks/check.ts';
import { explainRefusal } from '../../../cluster/admission/admission.ts';
import type { AdmissionBlocker } from '../../../cluster/admission/admission-fix.ts';
import { admissionFix, kubectl, patchCommand } from '../../../cluster/admission/admission-fix.ts';
import { listWebhooks } from '../../../cluster/admission/webhooks.ts';
import type { NextStep } from '../../../cluster/advice/next-step.ts';
import { inspectWith, repairWith } from '../../../cluster/advice/next-step.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { createsWorkloads, userOf } from '../../reports/reporters.ts';
import type { Culprit, ObjectName } from '../../reports/types.ts';
import type { BlameOf, Found, Inquiry } from './inquiry.ts';
import { readNamed } from './inquiry.ts';

const ADMISSION = 'admissionregistration.k8s.io/v1';

/** What has been edited since a message may no longer cause it. */
function isUnchanged({ claim, subject }: Inquiry, objects: readonly Named[]): boolean {
  return subject.refusal !== undefined || objects.every((one) => changedAt(one).getTime() <= claim.lastMs);
}

/** A rule that is older than the workload has never admitted it. */
function isNewerThanSubject({ subject }: Inquiry, objects: readonly Named[]): boolean {
  return objects.some((one) => changedAt(one).getTime() > (subject.createdMs ?? Number.POSITIVE_INFINITY));
}

export async function webhookCulprit(inquiry: Inquiry, { name, isDown }: BlameOf<'webhook'>): Found {
  const { kube, claim, subject } = inquiry;
  const hook = (await listWebhooks(kube)).find((one) => one.name === name);
  if (hook === undefined) return undefined;
  const kind = hook.by.resource.startsWith('mutating')
    ? 'MutatingWebhookConfiguration'
    : 'ValidatingWebhookConfiguration';
  const configuration = await kube.get(kind, hook.by);
  if (!isUnchanged(inquiry, [configuration])) return undefined;
  const object = `${hook.by.resource}/${hook.by.name}`;
  if (!isDown) return denial(inquiry, hook.by, [configuration]);
  const { service } = hook.clientConfig;
  if (service && subject.refusal === undefined && (await hasReturned(kube, service, claim.lastMs))) return undefined;
  const by = (await explainRefusal(kube, claim.message))?.by ?? hook.by;
  return { object, blockers: [object], state: 'has a webhook that does not work', ...admissionFix([by]) };
}

async function hasReturned(
  kube: KubeClient,
  { namespace, name }: Omit<ObjectName, 'kind'>,
  sinceMs: number,
): Promise<boolean> {
  const { items } = await kube.list('EndpointSlice', {
    namespace,
    labelSelector: `kubernetes.io/service-name=${name}`,
  });
  // Nodes take a moment to route to a new endpoint.
  return items.some(
    (slice) =>
      slice.endpoints?.some(({ conditions }) => conditions?.ready !== false) &&
      changedAt(slice).getTime() > sinceMs - 15_000,
  );
}

export async function policyCulprit(inquiry: Inquiry, { name, binding, resource, isBroken }: BlameOf<'policy'>): Found {
  const kind = resource.startsWith('mutating') ? 'MutatingAdmissionPolicy' : 'ValidatingAdmissionPolicy';
  const objects = await Promise.all([
    readNamed(inquiry.kube, ADMISSION, kind, name),
    ...(binding ? [readNamed(inquiry.kube, ADMISSION, `${kind}Binding`, binding)] : []),
  ]);
  const present = objects.filter((one) => one !== undefined);
  if (present.length < objects.length || !isUnchanged(inquiry, present)) return undefined;
  const blockers = [`${resource}binding/${binding}`];
  if (!isBroken) return { ...denial(inquiry, { resource, name }, present), blockers };
  const step = repairWith(
    patchCommand(resource, name, { spec: { failurePolicy: 'Ignore' } }),
    'admits the requests that the policy cannot evaluate. Correct the policy or its parameters, then set failurePolicy back',
  );
  return { object: `${resource}/${name}`, blockers, state: 'cannot be evaluated', ...step };
}

function denial(inquiry: Inquiry, by: AdmissionBlocker, objects: readonly Named[]): Culprit {
  const { reporter, subject } = inquiry.claim;
  const object = `${by.resource}/${by.name}`;
  const about = { object, blockers: [object], state: 'denies the request' };
  if (!createsWorkloads(reporter)) return { ...about, ...exemptController(by, reporter) };
  const show = inspectWith(kubectl('get', object, '-o', 'yaml'), 'shows the rule; correct it, or the workload');
  if (!isNewerThanSubject(inquiry, objects) || subject?.namespace === undefined)
    return { ...about, isOfWorkload: true, ...show };
  const step = exempt(
    by,
    `not-${reporter}-in-${subject.namespace}`,
    `request.userInfo.username != "${userOf(reporter)}" || request.namespace != "${subject.namespace}"`,
  );
  return {
    ...about,
    ...repairWith(
      step,
      `lets ${reporter} work unchecked in ${subject.namespace}. The rule is newer than the workload; if it is right, correct the workload instead`,
    ),
  };
}

function exemptController(by: AdmissionBlocker, reporter: string): NextStep {
  const user = userOf(reporter);
  if (user !== undefined)
    return repairWith(
      exempt(by, `not-${reporter}`, `request.userInfo.username != "${user}"`),
      'exempts the controllers that it denies; all other requests are still checked',
    );
  const expression =
    reporter === 'kubelet'
      ? '!("system:nodes" in request.userInfo.groups)'
      : '!("system:serviceaccounts:kube-system" in request.userInfo.groups) || (request.operation == "CREATE" && request.resource.resource == "pods")';
  const who = reporter === 'kubelet' ? 'kubelets' : 'the ServiceAccounts of kube-system, except for new pods';
  return repairWith(exempt(by, `not-${reporter}`, expression), `exempts ${who}; all other requests are still checked`);
}

function exempt({ resource, name, webhook }: AdmissionBlocker, label: string, expression: string): string {
  const matchConditions = [{ name: label.slice(0, 63).replace(/\W+$/, ''), expression }];
  return patchCommand(
    resource,
    name,
    webhook ? { webhooks: [{ name: webhook, matchConditions }] } : { spec: { matchConditions } },
  );
}
