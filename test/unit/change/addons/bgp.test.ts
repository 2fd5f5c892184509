// The objects and the password of services.bgp in plans.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { awaitBgpTakeover } from '../../../../src/change/addons/bgp.ts';
import { objectSteps, retireObjectSteps } from '../../../../src/change/addons/cluster-objects.ts';
import { observeBgpPassword } from '../../../../src/cluster/addons/metallb/password.ts';
import { addonKey } from '../../../../src/cluster/kube/addons.ts';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { BGP_SECRET, metallb } from '../../../../src/node/addons/metallb/metallb.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { BGP, Scene, specWith } from '../../cluster/addons/metallb/scene.ts';

skipPauses();

const passwordFile = join(useDirectory(), 'password');
const layer2 = specWith(undefined);
const routed = specWith({ ...BGP, passwordFile });
let inLayer2: Seen;
let inBgp: Seen;
beforeAll(async () => {
  [inLayer2, inBgp] = await Promise.all([healthyCluster(layer2), healthyCluster(routed)]);
  const addons = { ...inBgp.kube?.addons, [addonKey(BGP_SECRET)]: '', 'BGPPeer/metallb-system/mine': '' };
  inBgp = { ...inBgp, kube: inBgp.kube && { ...inBgp.kube, addons } };
});

const deleted = (spec: ClusterSpec, seen: Seen) => /\((.*)\)/.exec(retireObjectSteps(spec, seen)[0]?.title ?? '')?.[1];

it("a peer has its zones, its own AS number, a scaled hold time, and only the Secret's name", () => {
  const peers = [{ address: '192.0.2.1', asn: 64500, localASN: 64600, zones: ['a'] }];
  const objects = metallb.objects(
    { ...specWith({ ...BGP, passwordFile, peers }), timeFactor: 2 },
    { caCertificate: '' },
  );
  expect(objects.find(({ kind }) => kind === 'BGPPeer')?.spec).toEqual({
    myASN: 64600,
    peerASN: 64500,
    peerAddress: '192.0.2.1',
    holdTime: '12s',
    nodeSelectors: [{ matchExpressions: [{ key: 'topology.kubernetes.io/zone', operator: 'In', values: ['a'] }] }],
    passwordSecret: { name: BGP_SECRET.metadata.name },
  });
});

it("deletes what cluster.yaml has lost, and never the user's peer", () => {
  expect(deleted(routed, inBgp)).toBeUndefined();
  expect(deleted(routed, inLayer2)).toBe('L2Advertisement default');
  expect(deleted(specWith({ ...BGP, passwordFile, peers: BGP.peers.slice(1) }), inBgp)).toBe(
    'BGPPeer quorate-192.0.2.1',
  );
  expect(deleted(specWith(BGP), inBgp)).toBe('Secret quorate-bgp-password');
  expect(deleted(layer2, inBgp)).toMatch(/^BGPAdvertisement default, (BGPPeer quorate-\S+ ){3}Secret \S+$/);
});

it('keeps ARP until a session is up', async () => {
  const scene = new Scene();
  const takeOver = () =>
    awaitBgpTakeover(scene.ctx, scene.tools, [{ kind: 'L2Advertisement', metadata: { name: 'default' } }]);
  scene.links = { w1: 'closed', w2: 'closed', w3: 'closed' };
  await expect(takeOver()).rejects.toThrow('no node has a session with 192.0.2.1 or');
  scene.links.w3 = 'up';
  await expect(takeOver()).resolves.toBeUndefined();
});

describe('the password', () => {
  async function plan(file: string | undefined, stored: string | undefined, seen = inBgp): Promise<readonly string[]> {
    if (file !== undefined) writeFileSync(passwordFile, file);
    const kube = { get: async () => ({ data: { password: stored && btoa(stored) } }) } as unknown as KubeClient;
    const observed = await observeBgpPassword(silentContext(), routed, kube);
    const { first } = objectSteps(routed, { ...seen, ...observed });
    expect(JSON.stringify([observed, first])).not.toMatch(/sesame|c2VzYW1l/);
    return first.map(({ id }) => id);
  }

  it.each([
    ['is the same', 'sesame\r\nsecond line', 'sesame', []],
    ['has changed', 'sesame\n', 'older', ['bgp-password']],
    ['is not on this host', undefined, 'sesame', []],
  ])('%s', async (_what, file, stored, steps) => {
    expect(await plan(file, stored)).toEqual(steps);
  });

  it('is stored before the peers that name it', async () => {
    expect(await plan('sesame', undefined, inLayer2)).toEqual(['bgp-password', 'metallb-objects']);
  });

  it.each([
    ['ENOENT', undefined, undefined],
    ['its first line is empty', '\n', 'sesame'],
    ['more than 80 bytes', 'ü'.repeat(41), 'sesame'],
  ])('is refused: %s', async (why, file, stored) => {
    await expect(plan(file, stored)).rejects.toThrow(why);
  });
});
