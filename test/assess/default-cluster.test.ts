import { expect, it } from 'vitest';
import type { Assessment } from '../../src/assess/report/words.ts';
import { CLUSTER_FILE, CONTROL_PLANES, quorate } from '../support/cli.ts';

it('assess sees everything of a cluster with a cluster.yaml, whose API survives the loss of each node', async () => {
  const { stdout } = await quorate(['assess', '-f', CLUSTER_FILE, '-o', 'json']);
  const { controlPlane, unknowns, scenarios } = JSON.parse(stdout) as Assessment;
  expect([controlPlane.distribution, controlPlane.etcdMembers.toSorted()]).toEqual(['quorate', CONTROL_PLANES]);
  expect(unknowns).toEqual([]);
  const losses = scenarios.filter(({ kind }) => kind === 'node');
  expect(new Set(losses.map(({ api }) => api))).toEqual(new Set(['keeps-serving']));
});
