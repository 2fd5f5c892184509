import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { useFileDirectory } from '../../../helpers/system/directory.ts';
import { cli } from '../harness.ts';

const dir = useFileDirectory();

const file = join(dir, 'cluster.yaml');
writeFileSync(
  file,
  `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: prod }
spec:
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: api.example.com:6443
  loadBalancer: { type: external }
  failover: fast
  machines:
    - { name: cp1, role: control-plane, ssh: { host: 192.0.2.11 } }
    - { name: w1, role: worker, ssh: { host: 192.0.2.21 } }
`,
);
const render = (...argv: string[]) => cli(['render', 'rke2', '-f', file, ...argv]);

describe('render rke2', () => {
  it('prints a document for each machine, and warns of what is not in them', async () => {
    const { exitCode, stdout, stderr } = await render();
    expect(exitCode).toBe(0);
    const documents = parseAllDocuments(stdout).map((document) => document.toJS());
    expect(documents).toMatchObject([{ 'node-name': 'cp1', cni: 'canal' }, { 'node-name': 'w1' }]);
    expect(documents.map(({ server }) => server)).toEqual(Array(2).fill('https://api.example.com:9345'));
    expect(stderr).toContain('failover is not in these files');
  });

  it('writes files that only their owner can read, and shows the commands', async () => {
    const { exitCode, stdout } = await render('--dir', join(dir, 'out'));
    expect(exitCode).toBe(0);
    expect(stdout).toContain('wrote the configuration of 2 machines');
    expect(stdout).toContain('INSTALL_RKE2_CHANNEL=v1.36 INSTALL_RKE2_TYPE=agent');
    for (const name of ['cp1', 'w1']) expect(statSync(join(dir, 'out', name, 'config.yaml')).mode & 0o777).toBe(0o600);
  });

  it('prints JSON for one machine', async () => {
    const { stdout, stderr } = await render('w1', '--dir', join(dir, 'one'), '-o', 'json');
    const path = join(dir, 'one/w1/config.yaml');
    expect(stderr).toBe('');
    expect(JSON.parse(stdout)).toMatchObject({
      kind: 'Rke2Configuration',
      machines: [{ name: 'w1', service: 'agent', path, config: readFileSync(path, 'utf8') }],
      left: [{ setting: 'failover' }],
    });
    expect(existsSync(join(dir, 'one/cp1'))).toBe(false);
  });

  it('says which machine does not exist, and which directory cannot be written', async () => {
    expect(await render('w9')).toMatchObject({ exitCode: 11, stderr: expect.stringContaining('MACHINE_NOT_FOUND') });
    expect(await render('--dir', file)).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('cannot write') });
  });
});
