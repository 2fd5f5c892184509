// Keeps the lowest broken layer of each machine, and lists what is broken above it as its consequences.

import type { Finding, Situation } from '../../cluster/health/finding.ts';
import { LAYERS, machinesOf } from '../../cluster/health/finding.ts';

const rankOf = ({ layer = 'machine' }: Finding): number => LAYERS.indexOf(layer);

/** The machines whose fault could explain a finding on `own`. Its own are the most likely. */
function brokenFor(own: readonly string[], lowest: ReadonlyMap<string, Finding>): readonly string[] {
  if (own.length > 0 && own.every((name) => lowest.has(name))) return own;
  return [...lowest].flatMap(([name, { isLocal }]) => (isLocal ? [] : name));
}

/** Within a layer, the earlier finding is the cause. The order of the others is kept. */
export function foldByLayer(findings: readonly Finding[]): readonly Situation[] {
  const lowest = new Map<string, Finding>();
  const causesOf = new Map<Finding, readonly Finding[]>();
  for (const finding of findings.filter(({ layer }) => layer).sort((a, b) => rankOf(a) - rankOf(b))) {
    const machines = machinesOf(finding);
    const { on = machines, isContained, layer } = finding;
    const names = on === 'any' ? brokenFor(machines, lowest) : on;
    const causes = names.flatMap((name) => lowest.get(name) ?? []);
    if (layer !== 'machine' && causes.length > 0 && causes.length === names.length) causesOf.set(finding, causes);
    else if (!isContained && layer !== 'add-ons')
      for (const name of names) lowest.set(name, lowest.get(name) ?? finding);
  }
  return findings
    .filter((finding) => !causesOf.has(finding))
    .map((finding) => {
      const { on: _on, isContained: _contained, isLocal: _local, isEvidence: _evidence, ...situation } = finding;
      const folded = [...causesOf].flatMap(([one, causes]) => (causes.includes(finding) ? one : []));
      const titles = folded.flatMap(({ title, isEvidence }) => (isEvidence ? [] : title));
      return {
        ...situation,
        explains: [finding, ...folded].flatMap(({ explains }) => explains),
        ...(titles.length > 0 && { consequences: [...new Set(titles)] }),
      };
    });
}

/** `finding` lists `symptoms`, and accounts for their problems. */
export function withConsequences(finding: Situation, symptoms: readonly Situation[]): Situation {
  const titles = symptoms.flatMap(({ title, consequences = [] }) => [title, ...consequences]);
  const consequences = [...new Set([...(finding.consequences ?? []), ...titles])];
  const explains = [finding, ...symptoms].flatMap((one) => one.explains);
  return { ...finding, explains, ...(consequences.length > 0 && { consequences }) };
}
