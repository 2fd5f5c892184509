import { expect, it } from 'vitest';
import { whyNotReady } from '../../../../src/cluster/kube/probe.ts';

it.each([
  [{ detail: 'not ready: etcd, shutdown', failedChecks: ['etcd', 'shutdown'] }, 'etcd, shutdown'],
  [{ detail: 'connection refused' }, 'connection refused'],
  [{}, 'no answer'],
])('says once that an API server is not ready: %j', (probe, reason) => {
  expect(whyNotReady(probe)).toBe(`its API server is not ready: ${reason}`);
});
