// Fixes as text: their commands, their patches as YAML, and groups of equal fixes.

import { writeYaml } from '../../core/formats/yaml.ts';
import { count } from '../../core/terminal/format.ts';
import { shellJoin, shellQuote } from '../../core/text.ts';
import type { Findings, Fix } from '../findings.ts';
import { keyOf } from '../model/cluster.ts';
import { listOf } from './words.ts';

export function helpOf({ failures, drains, simulated }: Fix): string {
  const cases = [failures > 0 && count(failures, 'failure'), drains > 0 && count(drains, 'drain')].filter(Boolean);
  return cases.length === 0 ? '' : `helps in ${cases.join(' and ')}${simulated ? ', simulated' : ''}`;
}

/** What a shell gets, if the fix has a command. A patch is YAML on lines of its own, which may be indented alike. */
export function commandOf(
  { patch, command }: Pick<Fix, 'patch' | 'command'>,
  kubectl: readonly string[],
): string | undefined {
  if (patch === undefined) {
    const [program, ...args] = command ?? [];
    if (program === undefined) return undefined;
    // `quorate -f FILE kubectl` also says how other commands of quorate name the cluster.
    const own = program === 'quorate' && kubectl[0] === program ? kubectl.slice(0, -1) : [program];
    return shellJoin([...(program === 'kubectl' ? kubectl : own), ...args]);
  }
  const { kind, namespace, name } = patch.target;
  const where = namespace === undefined ? [] : ['-n', namespace];
  const argv = [...kubectl, 'patch', kind.toLowerCase(), name, ...where, '--type', patch.type, '-p'];
  return `${shellJoin(argv)} ${shellQuote(`\n${yamlOf(patch).replace(/^/gm, '  ')}`)}`;
}

export function yamlOf({ body }: NonNullable<Fix['patch']>): string {
  return writeYaml(body, { flowFrom: /^(labelSelector|matchLabelKeys|values)$/ }).trimEnd();
}

export interface FixGroup {
  readonly first: Fix;
  /** What the same change applies to as well. */
  readonly others: readonly string[];
}

/** Fixes that differ only in their object, best first. Those that only bring spare pods back are left out. */
export function fixGroups({ fixes, risks, scenarios }: Findings): FixGroup[] {
  const doubts = scenarios.flatMap(({ impacts }) =>
    impacts.filter(({ outcome, accepted }) => outcome === 'unknown' && !accepted),
  );
  const wanted = new Set([...risks, ...doubts].flatMap((one) => one.fixes));
  const groups = new Map<string, { first: Fix; others: string[] }>();
  for (const fix of fixes.filter(({ id, failures, drains }) => failures + drains > 0 || wanted.has(id))) {
    const key = JSON.stringify([fix.action ?? fix.id, fix.patch === undefined, fix.note]);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, { first: fix, others: [] });
    else group.others.push(`${fix.subject ? keyOf(fix.subject) : fix.id} (${fixes.indexOf(fix) + 1})`);
  }
  return [...groups.values()];
}

export function sameFor({ others }: FixGroup): string | undefined {
  return others.length === 0 ? undefined : `Likewise for ${listOf(others, 'and', 3)}.`;
}
