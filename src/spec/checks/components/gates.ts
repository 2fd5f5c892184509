// Checks feature gates: unknown gates and locked gates.

import { didYouMean } from '../../mistakes/suggest.ts';
import { invalid, type SpecFinding, type SpecPath } from '../../problem.ts';
import { type Entries, findEntry, namesIn, UPSTREAM } from '../../upstream/table.ts';
import { isMap, isScalar } from '../../yaml/values.ts';
import type { FlagSet } from './flags.ts';

export function* checkFeatureGates(
  gates: unknown,
  path: SpecPath,
  minor: number,
  known: Entries = UPSTREAM.gates.kubernetes,
): Iterable<SpecFinding> {
  if (!isMap(gates)) return;
  for (const [name, value] of Object.entries(gates)) {
    yield* checkGate({ name, value: String(value) }, [...path, name], minor, known);
  }
}

/** `--feature-gates=A=true,B=false` */
export function* checkFeatureGatesFlag({ component, args, path, minor }: FlagSet): Iterable<SpecFinding> {
  const value = args['feature-gates'];
  const known = component === 'etcd' ? UPSTREAM.gates.etcd : UPSTREAM.gates.kubernetes;
  const place = [...path, 'feature-gates'];
  for (const text of Array.isArray(value) ? value : [value]) {
    if (!isScalar(text)) continue;
    for (const part of String(text).split(',')) {
      const [, name = '', state = ''] = /^\s*(?:kube:)?(\w+)=(true|false)\s*$/i.exec(part) ?? [];
      if (name !== '') yield* checkGate({ name, value: state.toLowerCase() }, place, minor, known);
      else {
        const message = `"${part}" in --feature-gates is not NAME=true or NAME=false`;
        const fix = component === 'etcd' ? 'write, for example: feature-gates: CompactHashCheck=true' : GATES_FIX;
        yield invalid(place, message, fix);
      }
    }
  }
}

const GATES_FIX = 'write, for all components: featureGates: { NAME: true } in spec';

function* checkGate(
  { name, value }: { readonly name: string; readonly value: string },
  path: SpecPath,
  minor: number,
  known: Entries,
): Iterable<SpecFinding> {
  const place = path.at(-1) === name ? ({ at: 'key' } as const) : {};
  const removal = path.at(-1) === name ? 'remove it' : `remove ${name} from the list`;
  const { kind, absence } = findEntry(known, name, minor);
  if (absence !== undefined) {
    yield invalid(path, `feature gate ${name} ${absence}, and the cluster has v1.${minor}`, removal, place);
  } else if (kind === undefined) {
    const meant = didYouMean(name, namesIn(known, minor));
    const fix =
      meant === undefined ? `${removal}; kubernetes.io lists them: "Feature Gates"` : `did you mean ${meant}?`;
    yield invalid(path, `Kubernetes v1.${minor} has no feature gate ${name}`, fix, place);
  } else if (kind !== 'free' && (kind === 'on') !== (value === 'true')) {
    yield invalid(path, `feature gate ${name} is always ${kind} in v1.${minor}`, removal, place);
  }
}
