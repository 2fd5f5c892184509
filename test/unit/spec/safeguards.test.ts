import { expect, it } from 'vitest';
import { newerPatches } from '../../../scripts/lock/patches.ts';
import { componentVersions } from '../../../src/artifacts/components.ts';
import { writeYaml } from '../../../src/core/formats/yaml.ts';
import { gateway } from '../../../src/node/addons/gateway/gateway.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { VERSION } from '../../support/versions.ts';

function parsed(more: object) {
  const machines = [{ name: 'cp1', role: 'control-plane', local: {} }];
  const spec = { kubernetesVersion: VERSION, controlPlaneEndpoint: '10.87.0.10:6443', machines, ...more };
  return parseSpec(writeYaml({ apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: 'a' }, spec }));
}
const warningsOf = (more: object) => JSON.stringify(parsed(more).warnings);
const plugin = (name: string, configuration: object) => ({
  apiServer: { admission: { plugins: [{ name, configuration }] } },
});

it('names a PodSecurity configuration that does not exempt kube-system', () => {
  const defaults = { enforce: 'restricted' };
  expect(warningsOf(plugin('PodSecurity', { defaults }))).toContain('would refuse the pods of the control plane');
  expect(warningsOf(plugin('PodSecurity', { defaults, exemptions: { namespaces: ['kube-system'] } }))).not.toContain(
    'would refuse',
  );
});

it('names a limit on events that replaces ours', () => {
  expect(warningsOf(plugin('EventRateLimit', { limits: [{ type: 'User', qps: 1, burst: 1 }] }))).toContain(
    'filling etcd',
  );
});

it('refuses a pool with a previous endpoint', () => {
  const more = { previousEndpoints: ['10.87.0.9:6443'], services: { addresses: ['10.87.0.9'] } };
  expect(() => parsed(more)).toThrow('overlaps the previous endpoint');
});

it("passes Traefik's flags, in place of quorate's own", () => {
  const traefik = (extraArgs: object) => parsed({ gateway: true, traefik: { extraArgs } }).spec;
  const text = JSON.stringify(gateway.objects(traefik({ 'Log.Level': 'DEBUG' }), { caCertificate: '' }));
  expect(text.match(/--log\.level=\w+/gi)).toEqual(['--Log.Level=DEBUG']);
  expect(() => traefik({ 'entryPoints.web.address': ':8000' })).toThrow('quorate sets');
  expect(() => traefik({ '--accesslog': true })).toThrow('not the name of a flag');
});

it('the weekly report names newer patch releases, and lists that it cannot read', async () => {
  const pinned = { ...componentVersions(VERSION), traefik: 'v3.7.1', prometheus: 'v3.15.0' };
  const lines = await newerPatches([pinned], async (module) => {
    if (module.endsWith('/runc')) throw new Error('HTTP 500');
    return module.includes('traefik') ? ['v3.7.9', 'v3.7.10', 'v3.7.11-rc.1', 'v3.8.0'] : ['v0.315.2'];
  });
  expect(lines).toEqual([
    expect.stringMatching(/^runc: cannot list.*HTTP 500/),
    'prometheus: v3.15.0 is pinned, v3.15.2 is released',
    'traefik: v3.7.1 is pinned, v3.7.10 is released',
  ]);
});
