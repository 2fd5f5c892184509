import { expect, it } from 'vitest';
import { componentOfLease, machineOfHolder } from '../../../../src/cluster/kube/elections.ts';

it.each([
  ['cp1_0b2c8a3e-1b5f-4c1e-9d0a-3f1f0c9e7a11', 'cp1'],
  ['worker-pool-a_0b2c8a3e', 'worker-pool-a'],
  ['worker-pool-a-x7k2v9qzbn', 'worker-pool-a'],
  ['', ''],
])('the holder %s runs on %s', (identity, machine) => {
  expect(machineOfHolder(identity)).toBe(machine);
});

it("knows Cilium's operator by its lease, and no other program's", () => {
  expect(componentOfLease('cilium-operator-resource-lock')).toBe('cilium-operator');
  expect(componentOfLease('apiserver-abc')).toBeUndefined();
});
