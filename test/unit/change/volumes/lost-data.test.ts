// Which names give up the data of a machine that leaves.
import { describe, expect, it } from 'vitest';
import { namesToConfirm } from '../../../../src/change/plan/irreversible.ts';
import { dataDeleted, dataOutOfReach } from '../../../../src/change/volumes/lost-data.ts';
import type { Wipe } from '../../../../src/change/volumes/removal.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const ctx = recordingContext();
const HOST: Wipe = {
  name: 'w1',
  node: undefined,
  state: 'unreachable',
  isReplaced: false,
  deletes: ['/var/lib/kubelet'],
};

/** w1 has a ledger, the retained volume of its former claim, and a volume without a claim. */
function scene() {
  const api = new SimulatedApi();
  const add = (name: string, phase: string, claim?: string, directory = '/opt') => {
    const onW1 = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] }] };
    api.objects.add({
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name, annotations: { 'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path' } },
      spec: {
        claimRef: claim && { namespace: 'shop', name: claim },
        local: { path: `${directory}/${name}` },
        nodeAffinity: { required: { nodeSelectorTerms: [onW1] } },
      },
      status: { phase },
    });
  };
  add('pvc-1', 'Bound', 'ledger');
  add('pvc-0b0e7d6c-1111-4222-8333-444455556666', 'Released', 'ledger');
  add('spare', 'Available', undefined, '/var/lib/kubelet');
  const metadata = { namespace: 'shop', name: 'ledger' };
  api.objects.add({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: { volumeName: 'pvc-1' } });
  return { fleet: recordingTools(makeSpec()).tools.fleet, kube: async () => api.client(ctx) };
}

describe('a wipe', () => {
  it('needs a name for each volume, and that of a claim stands only for its present one', async () => {
    const names = namesToConfirm(await dataDeleted(ctx, scene(), { ...HOST, deletes: ['/'] }));
    expect(names.toSorted()).toEqual(['pv/spare', 'shop/ledger', 'shop/ledger@pvc-0b0e7d6c']);
  });

  it('needs none for a volume that moves first', async () => {
    const effects = await dataDeleted(ctx, scene(), { ...HOST, deletes: ['/'], moved: ['pvc-1'] });
    expect(namesToConfirm(effects)).not.toContain('shop/ledger');
  });

  it('counts for an unreachable host too, which may respond by then', async () => {
    expect(namesToConfirm(await dataDeleted(ctx, scene(), HOST))).toEqual(['pv/spare']);
  });
});

describe('a machine that cannot be drained', () => {
  it('strands the volumes that would otherwise move', async () => {
    expect(await dataOutOfReach(ctx, scene(), HOST)).toMatchObject([
      { effect: 'strands-data', name: 'shop/ledger', text: 'claim shop/ledger cannot move while w1 is unreachable' },
    ]);
  });

  it.each<[string, Partial<Wipe>]>([
    ['is replaced', { isReplaced: true }],
    ['does not exist any more', { state: 'absent' }],
    ['loses them to its wipe, which asks', { deletes: ['/'] }],
  ])('strands none if it %s', async (_what, more) => {
    expect(await dataOutOfReach(ctx, scene(), { ...HOST, ...more })).toEqual([]);
  });
});
