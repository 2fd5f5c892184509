/**
 * Caches a value for each object, which must not change. For values that are needed once for each machine: otherwise
 * the work grows with the square of their number.
 */
export function memoizeByObject<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const values = new WeakMap<K, { readonly value: V }>();
  return (key) => {
    const known = values.get(key);
    if (known !== undefined) return known.value;
    const value = compute(key);
    values.set(key, { value });
    return value;
  };
}

const MAX_TEXTS = 200;

/** Caches a value for each recent text, for parsers that are slow. Callers must not change the value. */
export function memoizeByText<V extends object | number>(compute: (text: string) => V): (text: string) => V {
  const values = new Map<string, V>();
  return (text) => {
    const known = values.get(text);
    if (known !== undefined) return known;
    const value = compute(text);
    if (values.size >= MAX_TEXTS) values.clear();
    values.set(text, value);
    return value;
  };
}

const indexByName = memoizeByObject((items: readonly { readonly name: string }[]) => {
  // From the back: the first of two equal names wins, as with find().
  return new Map([...items].reverse().map((item) => [item.name, item]));
});

/** The first item with that name, from a list that must not change. */
export function findByName<T extends { readonly name: string }>(items: readonly T[] = [], name: string): T | undefined {
  return indexByName(items).get(name) as T | undefined;
}
