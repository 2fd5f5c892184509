/** CPU time that this process takes for `work`, milliseconds. Other programs on the host hardly change it. */
export function cpuTimeOf(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}
