// Label selectors, node affinity and tolerations, as the scheduler evaluates them.
import type { LabelSelector, Labels, NodeSelectorTerm, Requirement, Taint, Toleration } from '../../recording.ts';
import { append } from '../maps.ts';

export const HOSTNAME = 'kubernetes.io/hostname';
export const ZONE = 'topology.kubernetes.io/zone';
export const REGION = 'topology.kubernetes.io/region';
export const OLD_ZONE = 'failure-domain.beta.kubernetes.io/zone';
export const OLD_REGION = 'failure-domain.beta.kubernetes.io/region';
export const NAMESPACE_NAME = 'kubernetes.io/metadata.name';
export const UNREACHABLE = 'node.kubernetes.io/unreachable';
export const CORDONED: Taint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };

/** Ignores inherited properties, because `constructor` is a valid label key. */
export function labelOf(labels: Labels | undefined, key: string): string | undefined {
  return labels !== undefined && Object.hasOwn(labels, key) ? labels[key] : undefined;
}

/** NaN if it is no integer, so that every comparison fails. */
function integer(text: string | undefined): number {
  return /^[-+]?\d+$/.test(text ?? '') ? Number(text) : Number.NaN;
}

function holds({ operator, values = [] }: Requirement, value: string | undefined): boolean {
  if (operator === 'In') return value !== undefined && values.includes(value);
  if (operator === 'NotIn') return value === undefined || !values.includes(value);
  if (operator === 'Exists') return value !== undefined;
  if (operator === 'DoesNotExist') return value === undefined;
  if (operator === 'Gt') return integer(value) > integer(values[0]);
  return operator === 'Lt' && integer(value) < integer(values[0]);
}

export function requirementsOf({ matchLabels = {}, matchExpressions = [] }: LabelSelector): Requirement[] {
  const equal = Object.entries(matchLabels).map(([key, value]) => ({ key, operator: 'In', values: [value] }));
  return [...equal, ...matchExpressions];
}

export function meets(labels: Labels, requirements: readonly Requirement[]): boolean {
  return requirements.every((requirement) => holds(requirement, labelOf(labels, requirement.key)));
}

/** What `matchLabelKeys` (In) or `mismatchLabelKeys` (NotIn) adds to a selector. */
export function ownValues(labels: Labels, operator: string, keys: readonly string[] = []): Requirement[] {
  return keys.flatMap((key) => {
    const value = labelOf(labels, key);
    return value === undefined ? [] : [{ key, operator, values: [value] }];
  });
}

/** Terms are alternatives, and an empty one matches no node. */
export function meetsTerms(node: { name: string; labels: Labels }, terms: readonly NodeSelectorTerm[]): boolean {
  return terms.some(
    ({ matchExpressions = [], matchFields = [] }) =>
      matchExpressions.length + matchFields.length > 0 &&
      meets(node.labels, matchExpressions) &&
      matchFields.every((field) => holds(field, node.name)),
  );
}

/** The first matching toleration. The taint eviction controller uses its `tolerationSeconds`. */
export function tolerationFor(taint: Taint, tolerations: readonly Toleration[] = []): Toleration | undefined {
  return tolerations.find(({ key, effect, operator, value = '' }) => {
    if ((effect && effect !== taint.effect) || (key && key !== taint.key)) return false;
    if (operator === 'Gt' || operator === 'Lt') return holds({ key: '', operator, values: [value] }, taint.value);
    return operator === 'Exists' || value === (taint.value ?? '');
  });
}

export function tolerates(taints: readonly Taint[], tolerations: readonly Toleration[] | undefined): boolean {
  return taints.every((taint) => taint.effect === 'PreferNoSchedule' || tolerationFor(taint, tolerations));
}

/** Finds the items that match a selector without scanning all of them. */
export class LabelIndex<T> {
  private readonly all: T[];
  private readonly byLabel = new Map<string, T[]>();
  private readonly labelsOf: (item: T) => Labels;

  constructor(labelsOf: (item: T) => Labels, items: readonly T[]) {
    this.labelsOf = labelsOf;
    this.all = [...items];
    for (const item of items)
      for (const [key, value] of Object.entries(labelsOf(item))) append(this.byLabel, `${key}=${value}`, item);
  }

  select(requirements: readonly Requirement[]): T[] {
    let shortest: readonly T[][] = [this.all];
    const length = (lists: readonly T[][]) => lists.reduce((total, list) => total + list.length, 0);
    for (const { key, operator, values } of requirements) {
      if (operator !== 'In') continue;
      const lists = [...new Set(values)].map((value) => this.byLabel.get(`${key}=${value}`) ?? []);
      if (length(lists) < length(shortest)) shortest = lists;
    }
    return shortest.flatMap((list) => list.filter((item) => meets(this.labelsOf(item), requirements)));
  }
}
