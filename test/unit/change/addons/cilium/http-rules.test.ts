// Policies with HTTP rules are refused as long as an agent of Cilium may lack Envoy.

import { describe, expect, it } from 'vitest';
import { addonDigest, addonKey } from '../../../../../src/cluster/kube/addons.ts';
import { refuseHttpRules } from '../../../../../src/node/addons/cilium/refusals/admission.ts';
import { healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { ciliumNetworking, makeSpec } from '../../../../helpers/spec/spec.ts';
import { facing, planned, withDead, withFacts } from '../../up/scenario.ts';

const spec = makeSpec({ controlPlanes: 3, workers: 2, overrides: { networking: ciliumNetworking() } });
const healthy = await healthyCluster(spec);

/** The cluster with the objects that refuse them. */
function refusing(observed: Seen): Seen {
  const kube = observed.kube ?? expect.fail('answers');
  const own = Object.fromEntries(refuseHttpRules().map((object) => [addonKey(object), addonDigest(object)]));
  return { ...observed, kube: { ...kube, addons: { ...kube.addons, ...own } } };
}

/** Its agents on all nodes, except where `different` says otherwise. `undefined`: none runs. */
function running(hasEnvoy: boolean, different: Readonly<Record<string, boolean | undefined>> = {}): Seen {
  return spec.machines.reduce<Seen>((observed, { name }) => {
    const own = name in different ? different[name] : hasEnvoy;
    return own === undefined ? observed : withFacts(observed, name, () => ({ hasEnvoy: own }));
  }, healthy);
}

/** What a run does to a cluster without the ban, and to one that has it. */
function changes(observed: Seen): readonly string[] {
  const isBan = ({ title }: { title: string }) => /ValidatingAdmissionPolicy/.test(title);
  return [observed, refusing(observed)].map((each) => {
    const [step, ...others] = planned(spec, each).filter(isBan);
    expect(others).toEqual([]);
    return step?.title.split(' ')[0] ?? 'keep';
  });
}

describe('a ban on HTTP rules', () => {
  it('is there while an agent lacks Envoy, whatever the cache of this host has', () => {
    for (const cachedEnvoy of [true, false]) {
      expect(changes({ ...running(false), cachedEnvoy })).toEqual(['apply', 'keep']);
      expect(changes({ ...running(true, { w2: false }), cachedEnvoy })).toEqual(['apply', 'keep']);
    }
  });

  it('goes once all agents have it', () => {
    for (const cachedEnvoy of [true, false])
      expect(changes({ ...running(true), cachedEnvoy })).toEqual(['keep', 'delete']);
  });

  it('stays as it is while a machine does not answer, or has no agent yet', () => {
    expect(changes({ ...withDead(running(true), 'w1'), cachedEnvoy: true })).toEqual(['keep', 'keep']);
    expect(changes({ ...running(true, { w1: undefined }), cachedEnvoy: true })).toEqual(['keep', 'keep']);
    expect(changes(healthy)).toEqual(['keep', 'keep']);
  });

  it('comes with the first node that gets an image without Envoy from this host', () => {
    expect(changes({ ...healthy, cachedEnvoy: false })).toEqual(['apply', 'keep']);
    const larger = makeSpec({ controlPlanes: 3, workers: 3, overrides: { networking: spec.networking } });
    const observed = { ...facing(larger, running(true)), cachedEnvoy: false };
    expect(planned(larger, observed).map(({ title }) => title)).toContainEqual(
      expect.stringContaining('ValidatingAdmissionPolicy'),
    );
  });
});
