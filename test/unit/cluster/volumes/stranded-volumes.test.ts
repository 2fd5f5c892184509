import { expect, it } from 'vitest';
import type { Note } from '../../../../src/cluster/findings/views.ts';
import { withStrandedVolumes } from '../../../../src/cluster/volumes/stranded-volumes.ts';
import { wikiApi } from '../../../helpers/api/wiki-volume.ts';

const DOWN: Note = {
  id: 'node-down',
  severity: 'risk',
  machine: 'w1',
  text: 'w1 is down',
  fix: 'quorate node fence w1',
  more: '',
};

it.each([
  ['before the eviction', ['w1']],
  ['beside its replacement (digitalocean/csi-digitalocean#186)', ['w1', 'w2']],
  ['after a forced deletion (longhorn/longhorn#847)', ['w2']],
])('names the Deployment of a pod %s', async (_when, podsOn) => {
  const { kube } = await wikiApi({ attachedTo: ['w1'], podsOn });
  const text =
    'w1 is down; Deployment shop/wiki waits for volume pv-1 (claim shop/pages), which is still attached to w1';
  expect(await withStrandedVolumes(kube, [DOWN])).toEqual([{ ...DOWN, text }]);
});

it.each([
  { attachedTo: ['w2'], podsOn: ['w2'] },
  { attachedTo: ['w1'], podsOn: [] },
  { attachedTo: ['w1'], podsOn: ['w2'], mode: 'ReadWriteMany' },
])('names nothing for %j', async (wiki) => {
  expect(await withStrandedVolumes((await wikiApi(wiki)).kube, [DOWN])).toEqual([DOWN]);
});

it('sends no request while no node is down', async () => {
  const { kube, requests } = await wikiApi({ attachedTo: ['w1'], podsOn: ['w1'] });
  await withStrandedVolumes(kube, []);
  expect(requests).toEqual([]);
});
