// The versions that `init` chooses for Cilium, and their upgrade to the next containerd and Kubernetes.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { mustRun, PREVIOUS_MINOR, VERSION } from '../support/cli.ts';
import { clusterFile } from '../support/clusters.ts';
import { buildForSuite } from '../support/suite-cluster.ts';

const file = clusterFile('tested-set');
const on = (...args: readonly string[]) => mustRun(['-f', file, ...args]);

async function versions(): Promise<string> {
  const path = '{..nodeInfo.kubeletVersion} {..nodeInfo.containerRuntimeVersion}';
  return (await on('kubectl', 'get', 'node', 'cp1', '-o', `jsonpath=${path}`)).stdout;
}

let remove = async () => {};
beforeAll(async () => {
  remove = await buildForSuite('tested-set', file);
});
afterAll(() => remove());

it('a new cluster has the containerd that upstream lists, and keeps it', async () => {
  expect(await versions()).toMatch(new RegExp(`^${PREVIOUS_MINOR} containerd://v?2\\.3\\.`));
  expect((await on('plan')).stdout).toContain('nothing to change');
});

it('upgrade names the untested pair, and brings the next containerd', async () => {
  const { stdout, stderr } = await on('upgrade', '--to', VERSION, '--yes');
  expect(stdout + stderr).toMatch(/upstream has not tested cilium v\S+ with Kubernetes v1\.37/);
  expect(await versions()).toMatch(new RegExp(`^${VERSION} containerd://v?2\\.4\\.`));
  expect((await on('plan')).stdout).toContain('nothing to change');
});
