// networking.cilium: further settings, and the cluster's name and ID.
import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { componentVersions, supportedKubernetesVersions } from '../../../src/artifacts/components.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { ciliumConfig, configChecksumAnnotation } from '../../../src/node/addons/cilium/config.ts';
import { CILIUM_KEY_NEEDS, OWNED_CILIUM_KEYS } from '../../../src/spec/checks/cilium/keys.ts';
import { clusterFileText } from '../../../src/spec/export.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import type { SpecProblem } from '../../../src/spec/problem.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { CILIUM_UPSTREAM } from '../../../src/spec/upstream/cilium.ts';
import { ciliumNetworking, makeSpec } from '../../helpers/spec/spec.ts';
import { VERSION } from '../../support/versions.ts';

function parse(cilium: object): ReturnType<typeof parseSpec> {
  const machines = ['cp1', 'cp2', 'cp3', 'w1'].map((name) => ({
    name,
    role: name === 'w1' ? 'worker' : 'control-plane',
    local: {},
  }));
  const networking = { cni: 'cilium', cilium };
  const spec = { kubernetesVersion: VERSION, controlPlaneEndpoint: '10.87.0.10:6443', networking, machines };
  return parseSpec(stringify({ apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: 'demo' }, spec }));
}

function problems(cilium: object): readonly string[] {
  const lines = (all: readonly SpecProblem[]) => all.map(({ kind, message, fix }) => `${kind}: ${message} | ${fix}`);
  try {
    return lines(parse(cilium).warnings);
  } catch (error) {
    if (error instanceof QuorateError) return lines(error.data.problems as readonly SpecProblem[]);
    throw error;
  }
}

describe('extraConfig', () => {
  const extraConfig = { 'tofqdns-min-ttl': 300, debug: true, 'monitor-aggregation': 'low', devices: ['eth0', 'eth1'] };

  it("reaches the ConfigMap as text, replaces quorate's tuning, and restarts the pods", () => {
    const { spec, warnings } = parse({ extraConfig });
    expect(warnings).toEqual([]);
    const text = { 'tofqdns-min-ttl': '300', debug: 'true', 'monitor-aggregation': 'low', devices: 'eth0 eth1' };
    expect(ciliumConfig(spec)).toMatchObject(text);
    expect(configChecksumAnnotation(spec)).not.toEqual(configChecksumAnnotation(parse({}).spec));
  });

  it('survives the export of cluster.yaml', () => {
    const { spec } = parse({ extraConfig, clusterName: 'east', clusterID: 7 });
    expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
  });

  it('gives way to what a migration from flannel needs', () => {
    const { spec } = parse({ extraConfig });
    const migrating: ClusterSpec = { ...spec, networking: { ...spec.networking, former: 'flannel' } };
    expect(ciliumConfig(migrating).devices).toContain('!flannel.1');
  });

  it.each([
    [
      { 'tofqdns-min-tll': 1 },
      /^invalid: Cilium v\S+ has no setting tofqdns-min-tll \| did you mean tofqdns-min-ttl\?$/,
    ],
    [{ '--debug': true }, /did you mean debug\?$/],
    [{ 'bandwidthManager.enabled': true }, /did you mean enable-bandwidth-manager\?$/],
    [{ encryption: { enabled: true } }, /^invalid: Cilium v\S+ has no setting encryption /],
    [{ constructor: 1 }, /^invalid: Cilium v\S+ has no setting constructor /],
    [{ 'tunel-port': 1 }, /remove it; quorate sets tunnel-port itself/],
    [{ ipam: 'eni' }, /^invalid: quorate sets ipam of Cilium itself: the controller manager/],
    [{ 'cluster-id': 7 }, /write clusterID: 7 beside extraConfig$/],
    [{ debug: 'yes' }, /must be true or false, .* write: debug: true$/],
    [{ debug: null }, /must be true or false/],
    [{ 'tofqdns-min-ttl': [1, 2] }, /takes one value, not a list/],
    [{ 'http-retry-count': -1 }, /must be a whole number, 0 or more/],
    [{ 'conntrack-gc-interval': 30 }, /must be a duration .* write a duration such as 30s or 1h30m$/],
    [{ 'max-connected-clusters': 300 }, /^invalid: max-connected-clusters must be 255 or 511/],
    [{ 'enable-ipsec': true }, /^warning: enable-ipsec also needs a Secret/],
    [{ 'policy-audit-mode': true }, /^warning: with policy-audit-mode, no network policy blocks anything/],
  ])('explains %j', (written, expected) => {
    expect(problems({ extraConfig: written })).toEqual([expect.stringMatching(expected)]);
  });

  it('does not warn of a feature that is switched off', () => {
    expect(problems({ extraConfig: { 'enable-ipsec': false } })).toEqual([]);
  });
});

describe('the name and ID of the cluster', () => {
  it('are absent from the ConfigMap unless they are set, so that no agent restarts for them', () => {
    expect(ciliumConfig(parse({}).spec)).not.toHaveProperty('cluster-id');
    expect(configChecksumAnnotation(parse({ clusterName: 'default', clusterID: 0 }).spec)).toEqual(
      configChecksumAnnotation(parse({}).spec),
    );
    const named = ciliumConfig(parse({ clusterName: 'east', clusterID: 255 }).spec);
    expect(named).toMatchObject({ 'cluster-name': 'east', 'cluster-id': '255' });
  });

  it.each([
    { clusterName: 'a'.repeat(32) },
    { clusterName: '7' },
    { clusterName: 'east', clusterID: 511, extraConfig: { 'max-connected-clusters': 511 } },
  ])('may be %j', (settings) => {
    expect(problems(settings)).toEqual([]);
  });

  it.each([
    [{ clusterName: 'a'.repeat(33) }, /at most 32/],
    [{ clusterName: 'East' }, /lower-case/],
    [{ clusterName: 'east-' }, /lower-case/],
    [{ clusterID: 7 }, /needs a clusterName other than "default".* write: clusterName: demo$/],
    [{ clusterName: 'east', clusterID: 256 }, /is above 255/],
    [{ clusterName: 'east', clusterID: 512 }, /511/],
    [{ clusterName: 'east', clusterID: -1 }, /clusterID/],
    [{ clusterName: 'east', clusterID: 1.5 }, /clusterID/],
  ])('may not be %j', (settings, expected) => {
    expect(problems(settings)).toEqual([expect.stringMatching(expected)]);
  });
});

describe("the table of Cilium's keys", () => {
  const variants = [{ kubeProxyReplacement: true, routing: 'native' }, { tunnelPort: 8473 }] as const;
  const rendered = variants.flatMap((settings) => {
    const overrides = { networking: ciliumNetworking(settings), monitoring: { enabled: true } };
    return Object.keys(ciliumConfig(makeSpec({ overrides })));
  });

  it('is that of the pinned version', () => {
    for (const release of supportedKubernetesVersions())
      expect(componentVersions(release).cilium).toBe(CILIUM_UPSTREAM.version);
  });

  it('has every key that quorate sets or names', () => {
    const named = [...rendered, ...Object.keys(OWNED_CILIUM_KEYS), ...Object.keys(CILIUM_KEY_NEEDS)];
    expect(named.filter((key) => !(key in CILIUM_UPSTREAM.settings))).toEqual([]);
  });

  it('lets users replace only these keys of quorate', () => {
    expect([...new Set(rendered)].filter((key) => !(key in OWNED_CILIUM_KEYS)).sort()).toEqual([
      'bpf-map-dynamic-size-ratio',
      'cni-log-file',
      'dnsproxy-enable-transparent-mode',
      'enable-bpf-masquerade',
      'enable-ipv4-masquerade',
      'enable-l7-proxy',
      'hubble-metrics',
      'identity-max-jitter',
      'monitor-aggregation',
      'monitor-aggregation-flags',
      'preallocate-bpf-maps',
    ]);
  });
});
