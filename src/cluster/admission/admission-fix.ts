// The smallest change to a user's webhook, policy or quota that lets the cluster write again. Pure.

import { shellJoin } from '../../core/text.ts';
import { type NextStep, repairWith } from '../advice/next-step.ts';

/** An object that rejects writes, as kubectl names it. */
export interface AdmissionBlocker {
  /** `validatingwebhookconfiguration`, `resourcequota` … */
  readonly resource: string;
  readonly name: string;
  readonly namespace?: string;
  /** In a webhook configuration: the webhook. */
  readonly webhook?: string;
  /** Set unless the webhook has denied the request. gone: its Service does not exist. */
  readonly failure?: 'gone' | 'down' | 'hangs';
  /** Of a binding: its policy. */
  readonly policy?: string;
}

export interface Blockage {
  /** Those whose pods are refused, besides kube-system. */
  readonly namespaces?: readonly string[];
  /** The pods of the webhook or the pod network are refused, so it may be down only for that reason. */
  readonly isDeadlock?: boolean;
}

export function admissionFix(blockers: readonly AdmissionBlocker[], blockage: Blockage = {}): NextStep {
  const objects = Map.groupBy(blockers, ({ resource, name }) => `${resource}/${name}`);
  const steps = [...objects.values()].map((same) => fixOf(same, blockage));
  const all = (part: 'command' | 'does') => [...new Set(steps.map((step) => step[part]))];
  return repairWith(all('command').join(' && '), all('does').join('; '));
}

export const kubectl = (...words: readonly string[]): string => shellJoin(['quorate', 'kubectl', ...words]);

/** kubectl merges webhooks and match conditions by name, so a patch keeps all others. */
export const patchCommand = (resource: string, name: string, body: object): string =>
  kubectl('patch', resource, name, '-p', JSON.stringify(body));

function fixOf(same: readonly AdmissionBlocker[], { namespaces = [], isDeadlock }: Blockage): NextStep {
  const [{ resource, name, namespace, policy, failure }] = same as [AdmissionBlocker];
  const exempt = [...new Set(['kube-system', ...namespaces])];
  const matchConditions = exemptions(exempt);
  const exempts = `exempts Leases, Nodes and the pods of ${exempt.join(', ')}; all other requests are still checked`;
  if (policy !== undefined)
    return repairWith(patchCommand(resource.replace(/binding$/, ''), policy, { spec: { matchConditions } }), exempts);
  const webhooks = [...new Set(same.flatMap(({ webhook }) => webhook ?? []))];
  const change = (fields: object) =>
    patchCommand(resource, name, { webhooks: webhooks.map((one) => ({ name: one, ...fields })) });
  if (webhooks.length === 0 || failure === 'gone') {
    const where = namespace === undefined ? [] : ['-n', namespace];
    const what = failure === 'gone' ? 'the configuration, whose Service is gone' : 'the object that rejects the pods';
    const edit = kubectl(...where, 'edit', resource, name);
    return repairWith(
      kubectl(...where, 'delete', resource, name),
      `deletes ${what}; to keep it, correct it instead: ${edit}`,
    );
  }
  if (failure === undefined || isDeadlock) return repairWith(change({ matchConditions }), exempts);
  // Leader election gives up before the default timeout, whatever the failure policy.
  const fields = { failurePolicy: 'Ignore', ...(failure === 'hangs' && { timeoutSeconds: 1 }) };
  return repairWith(
    change(fields),
    `admits requests unchecked while the webhook does not respond, and keeps its rules. Once it works, set ${Object.keys(fields).join(' and ')} back`,
  );
}

/** One for each namespace, so that a later patch adds to an earlier one. */
function exemptions(namespaces: readonly string[]): readonly object[] {
  return [
    { name: 'not-leases-or-nodes', expression: '!(request.resource.resource in ["leases", "nodes"])' },
    ...namespaces.map((namespace) => ({
      name: `not-pods-of-${namespace}`.slice(0, 63),
      expression: `request.resource.resource != "pods" || request.namespace != "${namespace}"`,
    })),
  ];
}
