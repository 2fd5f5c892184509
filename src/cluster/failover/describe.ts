// The words for a cluster's fault tolerance, in the terminal and the dashboard. No imports: the page bundles it.

interface Risk {
  readonly machines: readonly string[];
  readonly stops: keyof typeof EFFECTS;
  readonly why: string;
}

interface Findings {
  readonly risks: readonly Risk[];
  readonly verified: boolean;
  readonly paths: readonly { readonly from: string; readonly state: string }[];
}

const EFFECTS = { writes: 'stops writes', api: 'stops the API', endpoint: 'breaks the endpoint' } as const;
const SHOWN_RISKS = 3;

/** `the loss of cp1 stops writes: cp2 does not reach port 2380 of cp3` */
export function describeRisk({ machines, stops, why }: Risk): string {
  if (machines.length > 0) return `the loss of ${machines.join(' and ')} ${EFFECTS[stops]}: ${why}`;
  return stops === 'writes' ? `writes stop when etcd's members reconnect: ${why}` : why;
}

/** What the count of votes does not show, a line each. */
export function toleranceCaveats({ risks, verified, paths }: Findings): readonly string[] {
  const unchecked = new Set(paths.flatMap(({ state, from }) => (state === 'unchecked' ? from : [])));
  return [
    ...risks.slice(0, SHOWN_RISKS).map(describeRisk),
    ...(risks.length > SHOWN_RISKS ? [`and ${risks.length - SHOWN_RISKS} more: quorate status -o json`] : []),
    ...(verified ? [] : [`cannot probe the paths from ${[...unchecked].join(', ')}`]),
  ];
}
