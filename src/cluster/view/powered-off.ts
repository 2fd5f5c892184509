// Clusters whose machines are all off. Imports nothing, so the page of the dashboard can use it.

export interface PoweredOffText {
  readonly headline: string;
  readonly detail: string;
}

/** Shown instead of "quorum lost". Undefined if any machine is running, or is unreachable and might be running. */
export function poweredOffText(machines: readonly { readonly state: string }[]): PoweredOffText | undefined {
  if (machines.every(({ state }) => state === 'absent'))
    return { headline: 'no machine exists', detail: 'to create the machines and the cluster: quorate up' };
  if (machines.every(({ state }) => state === 'absent' || state === 'stopped'))
    return { headline: 'all machines are off', detail: 'nothing runs, and their disks are kept' };
  return undefined;
}
