import { expect, it } from 'vitest';
import { requiredArtifacts } from '../../../../src/artifacts/catalog.ts';
import type { QuorateError } from '../../../../src/core/errors.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import type { SpecProblem } from '../../../../src/spec/problem.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { VERSION } from '../../../support/versions.ts';

const WEST = {
  clusterName: 'west',
  clusterID: 2,
  podSubnet: '10.44.0.0/16',
  nodeNetworks: ['10.88.0.0/24'],
  addresses: ['10.88.0.11'],
};

function parse(peers: readonly object[], settings: object = {}): ClusterSpec {
  const mesh = { caFile: '~/ca.pem', peers: peers.map((peer) => ({ ...WEST, ...peer })) };
  const networking = { cni: 'cilium', cilium: { clusterName: 'east', clusterID: 1, mesh, ...settings } };
  const machines = [{ name: 'cp1', role: 'control-plane', local: {} }];
  const spec = { kubernetesVersion: VERSION, controlPlaneEndpoint: '10.87.0.10:6443', networking, machines };
  return parseSpec(JSON.stringify({ apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: 'a' }, spec }))
    .spec;
}

function errors(peers: readonly object[], settings?: object): readonly string[] {
  try {
    parse(peers, settings);
    return [];
  } catch (error) {
    const problems = (error as QuorateError).data?.problems as readonly SpecProblem[];
    return problems.filter(({ kind }) => kind !== 'warning').map(({ message }) => message);
  }
}

it.each([
  ['same clusterID as this cluster', [{ clusterID: 1 }]],
  ['same clusterName as this cluster', [{ clusterName: 'east' }]],
  ['same clusterID as peer west', [{}, { clusterName: 'north', podSubnet: '10.45.0.0/16' }]],
  ['overlaps the pod subnet of peer west', [{}, { clusterName: 'north', clusterID: 3 }]],
  ["overlaps this cluster's pod subnet", [{ podSubnet: '10.42.128.0/17' }]],
  ["overlaps this cluster's service subnet", [{ podSubnet: '10.43.0.0/16' }]],
  ['cp1', [{ podSubnet: '10.87.0.0/16' }]],
  ['(0.0.0.0/0) overlaps', [{ nodeNetworks: ['0.0.0.0/0'] }]],
  ['host bits', [{ nodeNetworks: ['10.88.0.11/24'] }]],
  ['outside the nodeNetworks', [{ addresses: ['192.0.2.1'] }]],
  ['of this cluster', [{ addresses: ['10.87.0.11'] }]],
  ['above 255', [{ clusterID: 256 }]],
  ['named default', [{ clusterName: 'default' }]],
  ['not a valid name', [{ clusterName: 'tls.key' }]],
  ['not an IPv4 network', [{ nodeNetworks: ['10.88.0.0/24 accept'] }]],
])('refuses peers: %s', (text, peers) => {
  expect(errors(peers)).toEqual([expect.stringContaining(text)]);
});

it.each([
  ['needs a clusterName and a clusterID', { clusterID: undefined }],
  ['needs tunnels', { routing: 'native' }],
  ['starts with / or ~/', { mesh: { caFile: 'ca.pem', peers: [] } }],
])('refuses a mesh: %s', (text, settings) => {
  expect(errors([{}], settings)).toEqual([expect.stringContaining(text)]);
});

it("accepts a peer in this cluster's own network", () => {
  expect(errors([{ nodeNetworks: ['10.87.0.0/24'], addresses: ['10.87.0.111'] }])).toEqual([]);
});

it.each([[[]], [[{}]]])('keeps the mesh in the cluster.yaml of a backup', (peers) => {
  expect(parseSpec(clusterFileText(parse(peers))).spec.networking).toEqual(parse(peers).networking);
});

it('needs its image only with a mesh', () => {
  const has = (spec: ClusterSpec) => requiredArtifacts(spec).some(({ name }) => name === 'clustermesh-apiserver');
  expect([parse([]), parse([], { mesh: undefined })].map(has)).toEqual([true, false]);
});
