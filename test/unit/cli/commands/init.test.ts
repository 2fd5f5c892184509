// `quorate init` on a host that has clusters.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { withChanges } from '../../../../src/cloud/machine-changes.ts';
import { writeClusterRecord } from '../../../../src/machines/local/records.ts';
import { demoSpec, renderClusterYaml } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { cli } from '../harness.ts';

let dir = '';
const haveRoutes = (routes: readonly object[]): void =>
  writeFileSync(join(dir, 'ip'), `#!/bin/sh\necho '${JSON.stringify(routes)}'\n`, { mode: 0o755 });
const haveCluster = (name: string, subnet: string): Promise<void> =>
  writeClusterRecord({ spec: demoSpec({ name, subnet }), bridge: `q-${name}`, createdMs: 1 });

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'init-'));
  vi.stubEnv('QUORATE_STATE_DIR', dir);
  vi.stubEnv('PATH', `${dir}:${process.env.PATH}`);
  haveRoutes([]);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(dir, { recursive: true });
});

async function init(...args: readonly string[]): Promise<readonly unknown[]> {
  const { stdout, stderr } = await cli(['init', '-f', '-', ...args]);
  const { spec } = parseSpec(stdout, 'cluster.yaml');
  return [spec.name, spec.machineNetwork?.subnet, stderr];
}

it('describes the demo on an empty host', async () => {
  expect(await init()).toEqual(['demo', '10.87.0.0/24', '']);
});

it('writes each address of an SSH host once, and points to doctor before up', async () => {
  const file = join(dir, 'prod.yaml');
  const { stdout } = await cli(['init', '--driver', 'ssh', '-f', file]);
  expect(stdout).toContain(`quorate doctor -f ${file}\nthen: quorate up -f ${file}`);
  const text = readFileSync(file, 'utf8');
  const counts = parseSpec(text).spec.machines.map(({ address }) => text.split(`${address} `).length - 1);
  expect(counts).toEqual([1, 1, 1, 1, 1]);
});

it('a machine keeps its address when Terraform changes only its ssh.host', () => {
  const text = renderClusterYaml({ driver: 'ssh' });
  const fields = [{ field: 'ssh.host', to: '203.0.113.11' }];
  const changed = withChanges(text, parseSpec(text).spec, [{ change: 'update', machine: 'cp1', fields }]);
  expect(parseSpec(changed).spec.machines[0]).toMatchObject({ address: '192.0.2.11', ssh: { host: '203.0.113.11' } });
});

it('chooses a free name with the free network', async () => {
  await haveCluster('demo', '10.87.0.0/24');
  await haveCluster('demo2', '10.87.1.0/24');
  expect(await init()).toEqual(['demo3', '10.87.2.0/24', expect.stringContaining('describes another, demo3')]);
});

it("sees root's demo without its record", async () => {
  haveRoutes([{ dst: '10.87.0.0/24', dev: 'q-demo', prefsrc: '10.87.0.1' }]);
  expect(await init()).toEqual(['demo2', '10.87.1.0/24', expect.stringContaining('--name demo')]);
});

it('keeps the network of the cluster that --name names', async () => {
  await haveCluster('lab', '10.87.4.0/24');
  expect(await init('--name', 'lab')).toEqual(['lab', '10.87.4.0/24', expect.stringContaining('changes it')]);
});
