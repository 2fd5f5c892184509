// The level at which an audit policy logs a user's request. The first matching rule wins (kubernetes.io, "Auditing").

export type AuditLevel = 'None' | 'Metadata' | 'Request' | 'RequestResponse';

interface AuditRule {
  readonly level: AuditLevel;
  readonly users?: readonly string[];
  readonly userGroups?: readonly string[];
  readonly verbs?: readonly string[];
  readonly namespaces?: readonly string[];
  readonly nonResourceURLs?: readonly string[];
  readonly resources?: readonly {
    readonly group?: string;
    readonly resources?: readonly string[];
    readonly resourceNames?: readonly string[];
  }[];
}

export interface AuditedRequest {
  readonly verb: string;
  readonly group: string;
  /** pods, pods/exec */
  readonly resource: string;
}

/** An authenticated user in no other group. */
const PERSON = 'system:authenticated';

/** A list that is absent or empty does not narrow the rule. */
function admits(list: readonly string[] | undefined, value: string): boolean {
  return list === undefined || list.length === 0 || list.includes(value);
}

function matches(rule: AuditRule, { verb, group, resource }: AuditedRequest): boolean {
  // A rule limited to certain users, namespaces or names does not cover every request of this kind.
  if ((rule.users?.length ?? 0) > 0 || (rule.namespaces?.length ?? 0) > 0) return false;
  if (!admits(rule.userGroups, PERSON) || !admits(rule.verbs, verb)) return false;
  const { resources = [], nonResourceURLs = [] } = rule;
  if (resources.length === 0) return nonResourceURLs.length === 0;
  const [main, subresource] = resource.split('/');
  const names = [resource, '*', ...(subresource === undefined ? [] : [`${main}/*`, `*/${subresource}`])];
  return resources.some(
    (entry) =>
      (entry.group ?? '') === group &&
      (entry.resourceNames?.length ?? 0) === 0 &&
      ((entry.resources?.length ?? 0) === 0 || entry.resources?.some((name) => names.includes(name)) === true),
  );
}

export function auditLevelFor(policy: { readonly rules?: readonly AuditRule[] }, request: AuditedRequest): AuditLevel {
  return policy.rules?.find((rule) => matches(rule, request))?.level ?? 'None';
}
