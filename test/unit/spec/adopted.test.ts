import { describe, expect, it } from 'vitest';
import { clusterFileText } from '../../../src/spec/export.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { ownerOf, PARTS, requireLevel } from '../../../src/spec/owners.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { VERSION } from '../../support/versions.ts';

const ADOPTED = { id: '0b6f3c1e-5a52-4c0e-9d57-2f1f6f0c8a11', ca: `sha256:${'a'.repeat(64)}`, level: 'manage' };
const plane = (number: number, name = `cp${number}`) => ({
  name,
  role: 'control-plane',
  ssh: { host: `10.0.0.1${number}` },
});

function load(fields: object = {}) {
  const spec = { adopted: ADOPTED, kubernetesVersion: VERSION, machines: [plane(1)], ...fields };
  return parseSpec(
    JSON.stringify({ apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: 'old' }, spec }),
  );
}

describe('the file of an adopted cluster', () => {
  it.each<[string, object]>([
    ['no endpoint', {}],
    ['node names with dots', { machines: [plane(1, 'cp1.nodes.example.com')] }],
    ['an old version', { kubernetesVersion: 'v1.29.4' }],
    ['two control planes', { machines: [plane(1), plane(2)] }],
    ['dual stack', { networking: { podSubnet: 'fd00::/56,10.244.0.0/16', serviceSubnet: '10.96.0.0/12,fd01::/112' } }],
    ['a small pod subnet', { networking: { podSubnet: '10.244.0.0/26' } }],
    ['a machine inside the default pod subnet', { machines: [{ ...plane(1), address: '10.42.0.5' }] }],
    ['a control plane as endpoint', { controlPlaneEndpoint: '10.0.0.11:6443', loadBalancer: { type: 'external' } }],
    ['a name as endpoint', { controlPlaneEndpoint: 'k8s-api', loadBalancer: { type: 'external' } }],
    ["quorate's load balancer", { controlPlaneEndpoint: '10.0.0.10' }],
  ])('can have %s, and is exported without a loss', (_what, fields) => {
    const { spec } = load(fields);
    expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
  });

  it('reaches the first control plane if it has no endpoint', () => {
    const { spec } = load({ adopted: { ...ADOPTED, apiServerPort: 443 } });
    expect(spec).toMatchObject({ endpoint: { authority: '10.0.0.11:443', isDirect: true }, certSANs: [] });
    expect([spec.loadBalancer.type, spec.networking.cni]).toEqual(['external', 'none']);
  });

  it("puts quorate's load balancer on a port that the API servers do not hold", () => {
    expect(load({ controlPlaneEndpoint: '10.0.0.10' }).spec.endpoint).toMatchObject({ port: 8443, vip: '10.0.0.10' });
    expect(() => load({ controlPlaneEndpoint: '10.0.0.10:6443' })).toThrow('controlPlaneEndpoint: 10.0.0.10:8443');
    expect(() => load({ controlPlaneEndpoint: '10.0.0.11' })).toThrow('is the virtual IP');
  });

  it.each<[string, object]>([
    ['spec.apiServer', { apiServer: { extraArgs: { v: 2 } } }],
    ['spec.etcd.memoryLimit', { etcd: { memoryLimit: '4Gi' } }],
    ['spec.security', { security: { podSecurity: { enforce: 'baseline' } } }],
    ['spec.networking.cni', { networking: { cni: 'flannel' } }],
    ['spec.failover', { failover: 'fast' }],
    ['spec.fips', { fips: true }],
    ['spec.machines[0].kubelet', { machines: [{ ...plane(1), kubelet: { maxPods: 50 } }] }],
  ])('refuses %s, which would be ignored', (path, fields) => {
    expect(() => load(fields)).toThrow(`${path} has no effect in an adopted cluster`);
  });

  it.each([
    ['spec.storage.keepDeleted', { storage: { keepDeleted: '1d' } }],
    ['spec.monitoring.alertmanagerConfig', { monitoring: { alertmanagerConfig: 'alerts.yml' } }],
    ['spec.services.bgp', { services: { bgp: { localASN: 64512, peers: [{ address: '10.0.0.1', asn: 64500 }] } } }],
  ])('warns of %s, which a release has accepted', (path, fields) => {
    expect(load(fields).warnings.map(({ message }) => message)).toContainEqual(
      expect.stringContaining(`${path} has no effect in an adopted cluster`),
    );
  });

  it('relaxes nothing for a cluster that quorate builds', () => {
    expect(() => load({ adopted: undefined })).toThrow('spec.controlPlaneEndpoint is missing');
    const built = { adopted: undefined, controlPlaneEndpoint: '10.0.0.10' };
    expect(() => load({ ...built, machines: [plane(1, 'cp1.example.com')] })).toThrow('is not a valid name');
    expect(() => load({ ...built, machines: [plane(1), plane(2)] })).toThrow('use 3 control planes');
  });
});

describe('owners', () => {
  it('give quorate every part of its own cluster, and only its additions of an adopted one', () => {
    expect(PARTS.filter((part) => ownerOf(makeSpec(), part) !== 'quorate')).toEqual([]);
    const { spec } = load();
    expect((['runtime', 'pki', 'balancer', 'backups'] as const).map((part) => ownerOf(spec, part))).toEqual([
      'owner',
      'kubeadm',
      'owner',
      'quorate',
    ]);
  });

  it('refuse what the level does not allow', () => {
    const { spec } = load({ adopted: { ...ADOPTED, level: 'operate' } });
    expect(() => requireLevel(spec, 'manage', 'an upgrade')).toThrow('an upgrade needs level manage');
    expect(() => requireLevel(load().spec, 'built', 'a wipe')).toThrow('only for clusters that quorate built');
    expect(() => requireLevel(makeSpec(), 'built', 'a wipe')).not.toThrow();
  });
});
