// Policies that isolate pods. Cilium names no policy when no rule allows a packet, so quorate finds the candidates.

import { NAMESPACE_LABEL } from '../../../node/addons/cilium/default-deny.ts';
import type { KubernetesObject, V1LabelSelector } from '../../kube/api-types.ts';
import type { KubeClient } from '../../kube/client.ts';
import { listKind } from '../../kube/objects.ts';
import type { FlowSide } from './blocked-text.ts';

export interface IsolatingPolicy {
  /** `shop/web`; no namespace for a cluster-wide policy. */
  readonly name: string;
  readonly closes: readonly FlowSide[];
  selects(namespace: string, labels: Readonly<Record<string, string>>): boolean;
}

/** Rules of a CiliumNetworkPolicy, of which an object can have several. */
interface CiliumRule {
  readonly endpointSelector?: V1LabelSelector;
  readonly ingress?: readonly unknown[];
  readonly ingressDeny?: readonly unknown[];
  readonly egress?: readonly unknown[];
  readonly egressDeny?: readonly unknown[];
  readonly enableDefaultDeny?: Readonly<Partial<Record<FlowSide, boolean>>>;
}

interface PolicyObject extends KubernetesObject {
  readonly spec?: CiliumRule & { readonly podSelector?: V1LabelSelector; readonly policyTypes?: readonly string[] };
  readonly specs?: readonly CiliumRule[];
}

const KINDS = [
  ['networking.k8s.io/v1', 'NetworkPolicy'],
  ['cilium.io/v2', 'CiliumNetworkPolicy'],
  ['cilium.io/v2', 'CiliumClusterwideNetworkPolicy'],
] as const;

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readIsolatingPolicies(kube: KubeClient): Promise<readonly IsolatingPolicy[]> {
  const lists = await Promise.all(KINDS.map((kind) => listKind<PolicyObject>(kube, kind)));
  return lists.flat().flatMap(isolatingPolicies);
}

export function isolatingPolicies({ metadata, spec, specs = [] }: PolicyObject): readonly IsolatingPolicy[] {
  const { name = '', namespace } = metadata ?? {};
  const one = (closes: readonly FlowSide[], selector: V1LabelSelector = {}): IsolatingPolicy => ({
    name: namespace === undefined ? name : `${namespace}/${name}`,
    closes,
    selects: (of, labels) =>
      (namespace === undefined || namespace === of) && isSelected(selector, { ...labels, [NAMESPACE_LABEL]: of }),
  });
  if (spec?.podSelector !== undefined) {
    return [
      one(
        (spec.policyTypes ?? ['Ingress']).map((type) => type.toLowerCase() as FlowSide),
        spec.podSelector,
      ),
    ];
  }
  // Rules without this selector are for nodes.
  const rules = [...(spec === undefined ? [] : [spec]), ...specs].filter(({ endpointSelector }) => endpointSelector);
  return rules.map((rule) => one(sidesOf(rule), rule.endpointSelector));
}

/** True if the namespace has its own policy, or a cluster-wide policy isolates its pods. */
export function hasPolicy(policies: readonly IsolatingPolicy[], namespace: string): boolean {
  return policies.some(
    ({ name, closes, selects }) => name.startsWith(`${namespace}/`) || (closes.length > 0 && selects(namespace, {})),
  );
}

function sidesOf(rule: CiliumRule): readonly FlowSide[] {
  return (['ingress', 'egress'] as const).filter(
    (side) => rule.enableDefaultDeny?.[side] ?? (rule[side] !== undefined || rule[`${side}Deny`] !== undefined),
  );
}

function isSelected(
  { matchLabels = {}, matchExpressions = [] }: V1LabelSelector,
  labels: Readonly<Record<string, string>>,
) {
  const labelOf = (key: string) => labels[key.replace(/^(k8s|any)[:.]/, '')];
  const hasLabels = Object.entries(matchLabels).every(([key, value]) => labelOf(key) === value);
  return (
    hasLabels &&
    matchExpressions.every(({ key, operator, values = [] }) => {
      const value = labelOf(key);
      if (operator === 'Exists') return value !== undefined;
      if (operator === 'DoesNotExist') return value === undefined;
      return (value !== undefined && values.includes(value)) === (operator === 'In');
    })
  );
}
