// Imports nothing, so the page of the dashboard can use it.

/** `1 member of 3 has yet to join`; undefined if every etcd machine has a voter. */
export function describePendingJoins(
  voters: number,
  machines: readonly { readonly role: string }[],
): string | undefined {
  const role = machines.some((machine) => machine.role === 'etcd') ? 'etcd' : 'control-plane';
  const carriers = machines.filter((machine) => machine.role === role).length;
  const missing = carriers - voters;
  if (missing <= 0) return undefined;
  return `${missing} ${missing === 1 ? 'member' : 'members'} of ${carriers} ${missing === 1 ? 'has' : 'have'} yet to join`;
}
