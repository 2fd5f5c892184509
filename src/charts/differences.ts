// What a change of an add-on does, as lines of a plan. Any text may be a password, so only field names are shown.
import { describeObject } from '../cluster/addons/charts/record.ts';
import type { KubeObject } from '../node/object.ts';
import { formatPath, type SpecPath } from '../spec/problem.ts';
import { isMap } from '../spec/yaml/values.ts';
import { droppedFrom, keptOf, keyOf, refOf } from './objects.ts';

interface ValueDifference {
  readonly path: SpecPath;
  readonly before: unknown;
  readonly after: unknown;
}

function differences(before: unknown, after: unknown, path: SpecPath = []): readonly ValueDifference[] {
  if (Array.isArray(before) && Array.isArray(after)) {
    const longer = before.length > after.length ? before : after;
    return longer.flatMap((_item, index) => differences(before[index], after[index], [...path, index]));
  }
  const [old, now] = [before ?? {}, after ?? {}];
  if (isMap(old) && isMap(now) && Object.keys({ ...old, ...now }).length > 0)
    return Object.keys({ ...old, ...now }).flatMap((key) => differences(old[key], now[key], [...path, key]));
  return JSON.stringify(before) === JSON.stringify(after) ? [] : [{ path, before, after }];
}

function signOf({ before, after }: Pick<ValueDifference, 'before' | 'after'>): string {
  return before === undefined ? '+' : after === undefined ? '-' : '~';
}

export function valueLines(before: object, after: object): readonly string[] {
  return differences(before, after).map((one) => `${signOf(one)} ${formatPath(['values', ...one.path])}`);
}

/** Fields of Kubernetes' own kinds whose values people look for in a plan, and that hold no secret. */
const SHOWN = /^spec\.(replicas|type|ports\[\d+\]\.\w+|.*[cC]ontainers\[\d+\]\.(image|resources\.\w+\.\w+))$/;

function fieldLine({ apiVersion }: KubeObject, difference: ValueDifference): string {
  const path = formatPath(difference.path);
  const values = [difference.before, difference.after].filter((value) => value !== undefined);
  const isShown =
    /^((apps|batch)\/)?v1$/.test(apiVersion) && SHOWN.test(path) && !values.some((one) => typeof one === 'object');
  return `    ${signOf(difference)} ${path}${isShown ? `: ${values.join(' -> ')}` : ''}`;
}

/** `namespace`: of objects that name none. */
export function objectLines(
  before: readonly KubeObject[],
  after: readonly KubeObject[],
  namespace: string,
): readonly string[] {
  const byKey = (objects: readonly KubeObject[]) => new Map(objects.map((one) => [keyOf(refOf(one, namespace)), one]));
  const [old, now] = [byKey(before), byKey(after)];
  const dropped = droppedFrom(before, after, namespace);
  const kept = keptOf(dropped);
  const nameOf = ({ kind, metadata }: KubeObject) =>
    describeObject({ ...metadata, kind, namespace: metadata.namespace === namespace ? undefined : metadata.namespace });
  return [
    ...[...now].flatMap(([key, object]) => {
      if (!old.has(key)) return [`+ ${nameOf(object)}`];
      const fields = differences(old.get(key), object).map((one) => fieldLine(object, one));
      return fields.length === 0 ? [] : [`~ ${nameOf(object)}`, ...fields];
    }),
    ...dropped.map((object) => (kept.includes(object) ? `  ${nameOf(object)} is kept` : `- ${nameOf(object)}`)),
  ];
}
