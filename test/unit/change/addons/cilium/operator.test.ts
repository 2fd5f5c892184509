import { describe, expect, it } from 'vitest';
import type { ObservedKube } from '../../../../../src/cluster/observed-kube.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import { ciliumNetworking, makeSpec } from '../../../../helpers/spec/spec.ts';
import { planned } from '../../up/scenario.ts';

const spec = makeSpec({ controlPlanes: 3, workers: 0, overrides: { networking: ciliumNetworking() } });
const healthy = await healthyCluster(spec);
const kube = healthy.kube ?? expect.fail('the API responds');

function stepsWith(differences: Partial<ObservedKube>): readonly string[] {
  const ids = planned(spec, { ...healthy, kube: { ...kube, ...differences } }).map(({ id }) => id);
  return ids.filter((id) => /operator|network-objects/.test(id));
}

describe("Cilium's operator", () => {
  it('needs no step in a healthy cluster', () => expect(stepsWith({})).toEqual([]));

  it('is started after its Deployment changes', () => {
    const addons = { ...kube.addons, 'Deployment/kube-system/cilium-operator': 'older' };
    expect(stepsWith({ addons })).toEqual(['network-objects', 'cilium-operator']);
  });

  it('is started while no node is Ready, as after an interrupted first run', () => {
    expect(stepsWith({ nodes: kube.nodes.map((node) => ({ ...node, ready: false })) })).toEqual(['cilium-operator']);
  });

  it('loses its ended pods', () => expect(stepsWith({ hasEndedOperatorPods: true })).toEqual(['ended-operator-pods']));
});
