import type { Scenario } from '../../../src/assess/findings.ts';
import { buildModel } from '../../../src/assess/model/build.ts';
import { scenarioOf, simulate } from '../../../src/assess/model/failures/failures.ts';
import type { Recording } from '../../../src/assess/recording.ts';

/** One scenario for each node, in their order. Each node is drained alone. */
export function assessDrains(recording: Recording, nodes: readonly string[]): Scenario[] {
  const cluster = buildModel(recording);
  return nodes.map((name) => scenarioOf(cluster, simulate(cluster, { kind: 'drain', loss: { nodes: [name] } }, {})));
}
