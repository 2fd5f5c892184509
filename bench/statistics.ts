/** The middle value, or the mean of the two middle ones. NaN for none. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? Number.NaN) + upper) / 2;
}

/** The largest value. */
export function worst(values: readonly number[]): number {
  return Math.max(...values);
}

/** The largest difference between neighbours of ascending times. NaN for fewer than two. */
export function longestGap(times: readonly number[]): number {
  return times.length < 2 ? Number.NaN : worst(times.slice(1).map((time, i) => time - (times[i] ?? time)));
}
