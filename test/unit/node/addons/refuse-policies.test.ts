import { expect, it } from 'vitest';
import { addonObjects, removableObjects } from '../../../../src/node/addons/index.ts';
import type { ClusterSpec, Networking } from '../../../../src/spec/types.ts';
import { ciliumNetworking, makeSpec } from '../../../helpers/spec/spec.ts';

const base = makeSpec();

/** What `up` does with the admission policy. */
function fate(networking: Partial<Networking>, hasPolicyEnforcer = false): string {
  const spec: ClusterSpec = {
    ...base,
    networking: { ...base.networking, unenforcedPolicies: 'refuse', ...networking },
  };
  const input = { caCertificate: '', hasPolicyEnforcer };
  const isAmong = (objects: readonly object[]) => JSON.stringify(objects).includes('quorate-unenforced-policies');
  if (isAmong(addonObjects(spec, input))) return 'applied';
  return isAmong(removableObjects(spec, input).flatMap(({ objects }) => objects)) ? 'deleted' : 'kept';
}

it.each([
  ['flannel', {}, 'applied'],
  ['policies that the owner accepts', { unenforcedPolicies: undefined }, 'deleted'],
  ['a migration to Cilium', { ...ciliumNetworking(), former: 'flannel' }, 'kept'],
  ['a migration that is rolled back', { ...ciliumNetworking(), cni: 'flannel', former: 'cilium' }, 'applied'],
  ['Cilium', ciliumNetworking(), 'deleted'],
  ["the owner's pod network", { cni: 'none' }, 'deleted'],
] as const)('the refusal of NetworkPolicies, with %s', (_, networking, expected) => {
  expect(fate(networking)).toBe(expected);
});

it("the refusal ends with the owner's enforcer", () => {
  expect(fate({}, true)).toBe('deleted');
});
