// NetworkPolicies that have no effect.
import { count } from '../../../core/terminal/format.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Check } from '../../findings/condition.ts';
import type { Finding } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';

/** Namespaces to name; the rest are counted. */
const SHOWN = 3;

const NOT_ENFORCED = {
  id: 'policies-not-enforced',
  severity: 'note',
  more: 'docs/guides/network-policies.md',
} as const;

/** Notes about a running cluster. */
export function policyNotes({ inspection }: Observation): readonly Finding[] {
  const unenforced = Object.entries(inspection?.unenforcedPolicies ?? {}).sort(([a], [b]) => a.localeCompare(b));
  if (unenforced.length === 0) return [];
  const total = unenforced.reduce((sum, [, number]) => sum + number, 0);
  const names = unenforced.slice(0, SHOWN).map(([namespace]) => namespace);
  const rest = unenforced.length - names.length;
  const where = `${names.join(', ')}${rest === 0 ? '' : ` and ${count(rest, 'more namespace')}`}`;
  return [{ ...NOT_ENFORCED, title: `flannel does not enforce your NetworkPolicies: ${total} in ${where}` }];
}

/** Notes about a cluster.yaml whose cluster does not exist yet. */
export function specPolicyNotes(spec: ClusterSpec): readonly Finding[] {
  return spec.networking.cni === 'flannel'
    ? [{ ...NOT_ENFORCED, title: 'flannel does not enforce NetworkPolicies' }]
    : [];
}

export const policiesEnforced: Check = { find: (_spec, observed) => policyNotes(observed) };
