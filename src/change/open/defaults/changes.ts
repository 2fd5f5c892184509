// When a running cluster gets new defaults, and how the plan names them.
import { hasReadApi, type Observation } from '../../../cluster/observed.ts';
import { findMove } from '../../../cluster/view/moved-hosts.ts';
import type { Context } from '../../../core/context.ts';
import { writeYaml } from '../../../core/formats/yaml.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { type DefaultChange, pendingDefaults, withNewDefaults } from '../../../spec/omitted-fields.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { deepMerge, nestAtPath } from '../../../spec/yaml/values.ts';

/** New defaults never hold up a repair: they wait until the cluster is whole, and their harm can be checked. */
export function withDueDefaults(ctx: Context, spec: ClusterSpec, observed: Observation): ClusterSpec {
  const pending = pendingDefaults(spec).map(({ field }) => field);
  const why = pending.length === 0 ? undefined : whyNotNow(spec, observed);
  if (why === undefined) return withNewDefaults(spec);
  const text = `a later quorate up applies the new defaults of ${pending.join(', ')}; this run does not, because ${why}`;
  ctx.emit('warning', { text });
  return spec;
}

function whyNotNow(spec: ClusterSpec, observed: Observation): string | undefined {
  const record = hasReadApi(observed) ? observed.kube?.record : undefined;
  if (record === undefined) return "the cluster's record cannot be read from the API";
  if (record.upgradingTo ?? record.rollingBackTo) return 'an upgrade is unfinished';
  if (findMove(spec, observed) !== undefined) return 'hosts have new addresses';
  const down = record.machines.flatMap(({ name }) => (observed.machines[name]?.facts === undefined ? name : []));
  return down.length === 0 ? undefined : `of machines that are down: ${abbreviateNames(down)}`;
}

const inline = (value: unknown): string => writeYaml(value, { flow: true }).trim();

/** Lines for below `spec:`, one for each section. */
export function settingLines(changes: readonly DefaultChange[], side: 'from' | 'to'): readonly string[] {
  const sections = deepMerge({}, ...changes.map((change) => nestAtPath(change.field.split('.'), change[side])));
  return Object.entries(sections).map(([name, value]) => `${name}: ${inline(value)}`);
}

export function describeDefaults(changes: readonly DefaultChange[]): string {
  return [
    'cluster.yaml omits these fields, and their defaults have changed:',
    ...changes.flatMap((change) => [
      `  ${change.field} becomes ${inline(change.to)}: ${change.effect}`,
      `    to keep the old value, add to spec: ${settingLines([change], 'from').join()}`,
    ]),
  ].join('\n');
}
