// CEL expressions that search a CiliumNetworkPolicy or CiliumClusterwideNetworkPolicy. A policy has rules, a rule has
// entries in its sections, and an entry has port rules in `toPorts`.

/** `when`: an expression that is true for a policy that the API has to refuse. */
export interface Refusal {
  readonly when: string;
  readonly message: string;
}

type Section = 'ingress' | 'ingressDeny' | 'egress' | 'egressDeny';

export const INGRESS: readonly Section[] = ['ingress', 'ingressDeny'];
export const EGRESS: readonly Section[] = ['egress', 'egressDeny'];
export const SECTIONS: readonly Section[] = [...INGRESS, ...EGRESS];

/** The CRDs allow one rule in `spec`, and several in `specs`. `dyn` lets one expression read all kinds of entries. */
export const rulesOf = (policy: string): string =>
  `dyn(${policy}).?specs.orValue([]) + (has(${policy}.spec) ? [dyn(${policy}).spec] : [])`;

export const IS_NAMESPACED = "request.resource.resource == 'ciliumnetworkpolicies'";

/** The items of optional lists. A field may be a path: `rules.http`. */
export function listOf(parent: string, ...fields: readonly string[]): string {
  const lists = fields.map((field) => `${parent}.?${field.replaceAll('.', '.?')}.orValue([])`);
  return lists.length === 1 ? lists.join() : `(${lists.join(' + ')})`;
}

export const hasItems = (parent: string, ...fields: readonly string[]): string =>
  `size(${listOf(parent, ...fields)}) > 0`;

/** `test` reads `rule`. */
export const anyRule = (test: string): string => `variables.rules.exists(rule, ${test})`;

/** `test` reads `rule` and `entry`. */
export const anyEntry = (test: string, sections: readonly Section[] = SECTIONS): string =>
  anyRule(`${listOf('rule', ...sections)}.exists(entry, ${test})`);

/** `test` also reads `to`. */
export const anyPortRule = (test: string, sections?: readonly Section[]): string =>
  anyEntry(`${listOf('entry', 'toPorts')}.exists(to, ${test})`, sections);

/** `test` also reads `port`. */
export const anyPort = (test: string): string => anyPortRule(`${listOf('to', 'ports')}.exists(port, ${test})`);

/** `test` also reads `http`. */
export const anyHttpRule = (test: string): string => anyPortRule(`${listOf('to', 'rules.http')}.exists(http, ${test})`);

/** These three read `to`. */
export const HAS_HTTP = hasItems('to', 'rules.http');
export const HAS_DNS = hasItems('to', 'rules.dns');
export const HAS_L7 = hasItems('to', 'rules.http', 'rules.dns');
