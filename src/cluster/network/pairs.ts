// Chooses the pairs of nodes whose connection is probed.

/** Up to this many nodes, every pair is tried each time: 120 connections at most. */
const ALL_PAIRS_UP_TO = 16;

/**
 * The peers that each node probes. No pair is probed from both ends. In larger clusters the nodes form a random ring,
 * and each probes the nodes 1, 2, 4, 8 … places ahead: n log n connections, different on every run.
 */
export function chooseProbePairs(
  names: readonly string[],
  random: () => number = Math.random,
): ReadonlyMap<string, readonly string[]> {
  const ring = shuffle(names, random);
  const distances = distancesIn(ring.length);
  return new Map(
    ring.map((name, place) => {
      // Half-way round, both ends are at the same distance.
      const own = distances.filter((distance) => 2 * distance < ring.length || place < distance);
      return [name, own.map((distance) => ring[(place + distance) % ring.length] ?? name)];
    }),
  );
}

function distancesIn(nodes: number): readonly number[] {
  const half = Math.floor(nodes / 2);
  const all = Array.from({ length: half }, (_, index) => index + 1);
  return nodes <= ALL_PAIRS_UP_TO ? all : all.filter((distance) => Number.isInteger(Math.log2(distance)));
}

/** Fisher and Yates' algorithm. */
function shuffle(names: readonly string[], random: () => number): readonly string[] {
  const shuffled = [...names];
  for (let last = shuffled.length - 1; last > 0; last -= 1) {
    const other = Math.floor(random() * (last + 1));
    [shuffled[last], shuffled[other]] = [shuffled[other] ?? '', shuffled[last] ?? ''];
  }
  return shuffled;
}
