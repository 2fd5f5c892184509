// networking.vxlanPort, from cluster.yaml to everything that uses the port.
import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { refuseImpossibleChanges } from '../../../src/change/engine/guards/guard.ts';
import { connectionsOf, inspectionRequests } from '../../../src/doctor/machines/connections.ts';
import { podNetworkOf } from '../../../src/node/addons/cni.ts';
import { readRecord, recordAfterChange, recordObject } from '../../../src/node/cluster-record.ts';
import { firewallRules } from '../../../src/node/network/network.ts';
import { clusterFileText } from '../../../src/spec/export.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { VERSION } from '../../support/versions.ts';

function parse(networking: object): ClusterSpec {
  const machines = ['cp1', 'cp2', 'cp3'].map((name) => ({ name, role: 'control-plane', local: {} }));
  const spec = { kubernetesVersion: VERSION, controlPlaneEndpoint: '10.87.0.10:6443', networking, machines };
  return parseSpec(stringify({ apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: 'demo' }, spec }))
    .spec;
}

describe.each(['flannel', 'cilium'])('with %s, the port', (cni) => {
  const spec = parse({ cni, vxlanPort: 8423 });
  const between = connectionsOf({ spec, observed: { machines: {} } });

  it.each<[string, unknown]>([
    ['the pod network', podNetworkOf(spec).objects(spec)],
    ['the firewall', firewallRules(spec)],
    ['the check for free ports', inspectionRequests(spec, { onlyNew: true, diskMs: 0 })],
    ['the probes', spec.machines.flatMap((from) => spec.machines.flatMap((to) => between(from, to)))],
    ['the copy of cluster.yaml', clusterFileText(spec)],
    [
      'the cluster record',
      readRecord(recordObject(recordAfterChange(spec, undefined)).data as Record<string, string>).record,
    ],
  ])('replaces the default in %s', (_what, value) => {
    expect(new Set(JSON.stringify(value).match(/\b84(23|72)\b/g))).toEqual(new Set(['8423']));
  });

  it('cannot change in a running cluster', async () => {
    const change = async (was?: number, is?: number) =>
      refuseImpossibleChanges(parse({ cni, vxlanPort: is }), await healthyCluster(parse({ cni, vxlanPort: was })));
    await expect(change(undefined, 8423)).rejects.toThrow('spec.networking.vxlanPort: 8472 to 8423');
    await expect(change(8423, undefined)).rejects.toThrow('spec.networking.vxlanPort: 8423 to 8472');
    await expect(change(8423, 8423)).resolves.toBeUndefined();
    await expect(change(undefined, 8472)).resolves.toBeUndefined();
  });
});

it.each([
  [{ vxlanPort: 8473 }, 'reserved for a migration'],
  [{ vxlanPort: 7946 }, 'reserved for MetalLB'],
  [{ vxlanPort: 30000 }, '29999'],
  [{ vxlanPort: 8423, cni: 'none' }, 'has no effect'],
  [{ vxlanPort: 8423, cni: 'cilium', cilium: { routing: 'native' } }, 'has no effect'],
])('%j is invalid', (networking, message) => {
  expect(() => parse(networking)).toThrow(message);
});
