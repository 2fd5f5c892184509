export function append<K, V>(map: Map<K, V[]>, key: K, value: V): void {
  map.getOrInsertComputed(key, () => []).push(value);
}

export function add<K>(map: Map<K, number>, key: K, amount = 1): void {
  map.set(key, (map.get(key) ?? 0) + amount);
}

export function sum(numbers: Iterable<number>): number {
  let total = 0;
  for (const number of numbers) total += number;
  return total;
}

interface Keys<K> {
  readonly size: number;
  has(key: K): boolean;
  keys(): Iterable<K>;
}

/** The intersection, in time proportional to the smaller collection. */
export function common<K>(a: Keys<K>, b: Keys<K>): K[] {
  const [small, large] = a.size <= b.size ? [a, b] : [b, a];
  return [...small.keys()].filter((key) => large.has(key));
}

/** Independent of the locale. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/** Sorts the highest first. A later number counts only if the earlier ones are equal. */
export function byRank(a: readonly number[], b: readonly number[]): number {
  return a.map((value, index) => (b[index] ?? 0) - value).find((one) => one !== 0) ?? 0;
}
