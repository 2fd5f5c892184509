// Parses a message of Kubernetes for the object that refuses a request or is missing, for any client. Pure.

import { blockerIn } from '../../cluster/admission/admission.ts';

export type Blame =
  | { readonly kind: 'webhook'; readonly name: string; readonly isDown: boolean }
  /** `isBroken`: it cannot be evaluated. */
  | {
      readonly kind: 'policy';
      readonly name: string;
      readonly binding?: string;
      readonly resource: string;
      readonly isBroken: boolean;
    }
  | {
      readonly kind: 'rbac';
      readonly name: string;
      readonly verb: string;
      readonly resource: string;
      readonly group: string;
      /** A role can allow a verb for some names only. */
      readonly object?: string;
      readonly namespace?: string;
    }
  /** `name`: the kind that cannot be converted. */
  | { readonly kind: 'conversion'; readonly name: string; readonly apiVersion: string }
  | { readonly kind: 'missing'; readonly name: string; readonly resource: MissingResource }
  | {
      readonly kind: 'aggregated-api' | 'quota' | 'limit-range' | 'pod-security' | 'finalizer' | 'nodes' | 'scheduler';
      readonly name: string;
    };

export type MissingResource = keyof typeof MISSING;

const MISSING = {
  priorityclass: /no PriorityClass with name (\S+) was found/,
  runtimeclass: /RuntimeClass "([^"]+)" not found/i,
  storageclass: /storageclass\.storage\.k8s\.io "([^"]+)" not found/,
  serviceaccount: /serviceaccounts? "([^"]+)" not found/,
  configmap: /configmap "(kube-root-ca\.crt)" not found/,
  csidriver: /driver name (\S+) not found in the list of registered CSI drivers/,
} as const;

/** Stands in for the scheduler's message about a pod that it has never tried to schedule. */
export const UNTRIED = 'nothing about this pod';

const NAMED = [
  ['aggregated-api', /complete list of server APIs: ([\w.-]+\/\w+)/],
  ['aggregated-api', /unable to handle the request \(\w+ \w+\.([\w.-]+)/],
  ['quota', /(?:exceeded quota|failed quota|status unknown for quota): ([^,:]+)/],
  ['limit-range', /(?:m(?:ax|in)imum \S+ usage|max limit to request ratio) per (\w+)/],
  ['pod-security', /violates PodSecurity "([^"]+)"/],
  ['finalizer', /finalizers remaining: (\S+) in/],
  ['nodes', /nodes are available:.*?(Too many pods)/],
  ['nodes', /nodes are available:.*?(untolerated taint|were unschedulable|Insufficient|didn't match)/],
  ['scheduler', new RegExp(`^(${UNTRIED})$`)],
] as const;

export function blameIn(message: string): Blame | undefined {
  const [, apiVersion, converted] = /conversion webhook for (\S+), Kind=(\w+) /.exec(message) ?? [];
  if (apiVersion && converted) return { kind: 'conversion', name: converted, apiVersion };
  const blocker = blockerIn(message);
  if (blocker?.resource === 'webhook')
    return { kind: 'webhook', name: blocker.name, isDown: blocker.failure !== undefined };
  const policy = blocker?.policy ?? /ValidatingAdmissionPolicy '([^']+)' denied/.exec(message)?.[1];
  if (policy !== undefined) {
    const resource = blocker?.resource.replace(/binding$/, '') ?? 'validatingadmissionpolicy';
    const isBroken = /failed to configure|resulted in error|compilation (error|failed)/.test(message);
    return { kind: 'policy', name: policy, binding: blocker?.name, resource, isBroken };
  }
  const [, user, verb = '', resource = '', group = '', namespace] =
    /User "([^"]+)" cannot (\w+) resource "([^"]+)" in API group "([^"]*)"(?: in the namespace "([^"]+)")?/.exec(
      message,
    ) ?? [];
  const object = /"([^"]+)" is forbidden: User /.exec(message)?.[1];
  if (user !== undefined) return { kind: 'rbac', name: user, verb, resource, group, object, namespace };
  for (const [resource, pattern] of Object.entries(MISSING)) {
    const name = pattern.exec(message)?.[1];
    if (name !== undefined) return { kind: 'missing', name, resource: resource as MissingResource };
  }
  for (const [kind, pattern] of NAMED) {
    const name = pattern.exec(message)?.[1];
    if (name !== undefined) return { kind, name };
  }
  return undefined;
}
