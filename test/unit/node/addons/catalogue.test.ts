// What follows from an entry of the catalogue of add-ons, and what the add-ons for applications render.
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { requiredArtifacts } from '../../../../src/artifacts/catalog.ts';
import { ADDON_KINDS } from '../../../../src/cluster/kube/addons.ts';
import { KINDS, upstreamObjects } from '../../../../src/node/addons/addon.ts';
import { ADDONS, addonsOf, exemptNamespaces } from '../../../../src/node/addons/catalogue.ts';
import { addonObjects } from '../../../../src/node/addons/index.ts';
import { isUpstreamPatch, parseManifest, patchUpstream } from '../../../../src/node/addons/upstream.ts';
import { containerdConfig } from '../../../../src/node/containerd/containerd.ts';
import { firewallRules } from '../../../../src/node/network/network.ts';
import { withEvictionRules } from '../../../../src/spec/settings/eviction.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { APPLICATIONS } from '../../../helpers/api/applications.ts';
import { ciliumNetworking, makeMachine, makeSpec } from '../../../helpers/spec/spec.ts';
import { makeFacts } from '../helpers.ts';

const INPUT = { caCertificate: '', hasEnvoy: false };
const plain = makeSpec();
const on: ClusterSpec = { ...plain, ...APPLICATIONS };
const everything: ClusterSpec = {
  ...on,
  machines: withEvictionRules(on.machines, { applicationFailover: 'fast' }),
  networking: ciliumNetworking({ clusterName: 'east', clusterID: 1, mesh: { caFile: '/ca.pem', peers: [] } }),
  monitoring: { enabled: true },
  cloud: { provider: 'aws' },
  loadBalancer: { type: 'haproxy', nodeLocal: true },
  security: { networkPolicy: { default: 'deny', exemptNamespaces: [] } } as ClusterSpec['security'],
};
const textOf = (spec: ClusterSpec, kind: string, name: string) =>
  JSON.stringify(addonObjects(spec, INPUT).find((one) => one.kind === kind && one.metadata.name === name));

describe('every add-on', () => {
  it('is covered by this test', () => {
    expect(addonsOf(everything)).toEqual(ADDONS);
  });

  it('has only kinds that are observed', () => {
    for (const { apiVersion, kind } of addonObjects(everything, INPUT))
      expect(ADDON_KINDS).toContainEqual([apiVersion, kind]);
  });

  it('uses only images and manifests that the cluster requires', () => {
    const objects = addonObjects({ ...everything, cloud: undefined }, INPUT);
    const required = requiredArtifacts(everything);
    const references = required.flatMap((artifact) => (artifact.kind === 'image' ? artifact.reference : []));
    const images = [...JSON.stringify(objects).matchAll(/image(?:":"|: )([^"\\]+)/g)].map(([, image]) => image);
    expect(images.join()).toContain('busybox');
    expect(references).toEqual(expect.arrayContaining(images));
    for (const { upstream } of objects.filter(isUpstreamPatch)) expect(required).toContainEqual(upstream);
  });

  it('keeps the pods of its Deployments off nodes that shut down or are cordoned', () => {
    type Pods = { template?: { spec?: { tolerations?: readonly { key?: string; effect?: string }[] } } };
    for (const { metadata, spec } of addonObjects(everything, INPUT).filter(({ kind }) => kind === 'Deployment')) {
      const admitting = ((spec as Pods).template?.spec?.tolerations ?? []).filter(
        ({ key = '', effect }) => effect !== 'NoExecute' && /^$|\/(not-ready|unschedulable)$/.test(key),
      );
      expect(admitting, metadata.name).toEqual([]);
    }
  });

  it("hides its image's libraries where it mounts the host's", () => {
    const texts = addonObjects(plain, INPUT).map((object) => JSON.stringify(object));
    const mounting = texts.filter((text) => text.includes('"mountPath":"/lib"'));
    expect(mounting.join()).toContain('kube-proxy');
    for (const text of mounting) expect(text).toMatch(/"mountPath":"\/usr(\/lib)?"/);
  });

  it('is absent from an adopted cluster', () => {
    expect(addonsOf({ ...everything, adopted: { id: 'a', ca: 'b', level: 'manage' } })).toEqual([]);
  });
});

it('the switches close their ports and exempt their namespaces, only while they are on', () => {
  expect(firewallRules(on)).toMatch(/tcp dport \{.*7946, 9120.*\} counter drop/);
  expect(firewallRules(on)).toContain('ip saddr != @machines udp dport 7946 counter drop');
  expect(firewallRules(plain)).not.toContain('7946');
  const added = exemptNamespaces(on).filter((name) => !exemptNamespaces(plain).includes(name));
  expect(added).toEqual(['metallb-system', 'local-path-storage', 'traefik']);
});

describe('placement', () => {
  const sized = (controlPlanes: number, workers: number) => ({
    ...makeSpec({ controlPlanes, workers }),
    ...APPLICATIONS,
  });

  it.each([undefined, '1d'])('creates and deletes local volumes on any tainted node, keeping %s', (keepDeleted) => {
    const spec = { ...on, storage: { local: true, keepDeleted } };
    const { data } = JSON.parse(textOf(spec, 'ConfigMap', 'local-path-helper'));
    expect(parse(data['helperPod.yaml']).spec.tolerations).toEqual([{ operator: 'Exists' }]);
  });

  it('keeps the gateway off control planes if two workers can run it', () => {
    expect(textOf(sized(3, 2), 'Deployment', 'traefik')).not.toContain('CriticalAddonsOnly');
    expect(textOf(sized(3, 1), 'Deployment', 'traefik')).toMatch(/"replicas":2.*CriticalAddonsOnly/);
  });

  it('gives a single machine one replica, no budget, and a speaker that announces', () => {
    expect(textOf(sized(1, 0), 'Deployment', 'traefik')).toContain('"replicas":1');
    expect(textOf(sized(1, 0), 'PodDisruptionBudget', 'traefik')).toBeUndefined();
    expect(textOf(sized(1, 0), 'DaemonSet', 'speaker')).toContain('--ignore-exclude-lb');
    expect(textOf(sized(1, 1), 'DaemonSet', 'speaker')).not.toContain('--ignore-exclude-lb');
  });

  it('runs a speaker on a tainted worker', () => {
    const worker = makeMachine({ name: 'w9', role: 'worker', taints: [{ key: 'gpu', effect: 'NoExecute' }] });
    const text = textOf({ ...on, machines: [...on.machines, worker] }, 'DaemonSet', 'speaker');
    expect(text).toContain('{"key":"gpu","operator":"Exists","effect":"NoExecute"}');
  });
});

it('CoreDNS tries the longest zone first, and restarts when zones change', () => {
  const forward = { corp: ['192.0.2.1'], '.': ['192.0.2.3'], 'EU.corp.': ['192.0.2.2:5353', '192.0.2.4'] };
  const spec = { ...plain, dns: { forward } };
  expect(textOf(spec, 'ConfigMap', 'coredns').match(/forward [^{]+/g)).toEqual([
    'forward eu.corp 192.0.2.2:5353 192.0.2.4 ',
    'forward corp 192.0.2.1 ',
    'forward . 192.0.2.3 ',
  ]);
  expect(new Set([plain, on, spec].map((one) => textOf(one, 'Deployment', 'coredns'))).size).toBe(3);
});

it('containerd gets a runtime only on selected machines, with its text quoted', () => {
  const runtimes = {
    gpu: { binary: `/opt/it's "here"`, nodeSelector: { gpu: 'yes' } },
    gvisor: { type: 'io.containerd.runsc.v1', options: { 'a.b': 1 } },
  };
  const config = (labels: Record<string, string>) =>
    containerdConfig({ ...plain, containerd: { runtimes } }, makeFacts(), makeMachine({ name: 'w1', labels }));
  expect(config({ gpu: 'yes' })).toContain(
    `runtimes.gpu.options]\n  BinaryName = "/opt/it's \\"here\\""\n  SystemdCgroup`,
  );
  expect(config({})).not.toContain('runtimes.gpu');
  expect(config({})).toContain(`runtimes.gvisor.options]\n  "a.b" = 1\n\n`);
});

it("a patch merges containers and env by name, and null deletes upstream's field", () => {
  const manifest = parseManifest(`---
{ apiVersion: apps/v1, kind: Deployment, metadata: { name: a, labels: { x: y } }, status: {},
  spec: { volumes: [{ name: v }], containers: [{ name: c, args: [old], env: [{ name: A, value: a }] }, { name: d }] } }
---
`);
  const upstream = upstreamObjects(plain, 'metallb-manifest');
  const spec = { volumes: null, containers: [{ name: 'c', args: ['new'], env: [{ name: 'B', value: 'b' }] }] };
  const env = [
    { name: 'A', value: 'a' },
    { name: 'B', value: 'b' },
  ];
  expect(patchUpstream(manifest, upstream(KINDS.deployment, { name: 'a' }, { spec }))).toEqual({
    ...{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'a', labels: { x: 'y' } } },
    spec: { containers: [{ name: 'c', args: ['new'], env }, { name: 'd' }] },
  });
  expect(() => patchUpstream(manifest, upstream(KINDS.deployment, { name: 'b' }))).toThrow('has no Deployment b');
});
