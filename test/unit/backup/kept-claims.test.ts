// The plan for a claim whose local volume was deleted.
import { expect, it, onTestFinished } from 'vitest';
import { withVolumes } from '../../../src/backup/objects/claims.ts';
import type { PlannedObject, Restore } from '../../../src/backup/objects/planned.ts';
import { silentContext } from '../../../src/core/context.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { localPath } from '../../../src/node/addons/local-path/local-path.ts';
import { startApi } from '../../helpers/api/kube-server.ts';

const claim = { metadata: { name: 'data', namespace: 'shop' }, spec: { volumeName: 'pvc-1' } };
const onNode = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] }] };
const volume = {
  metadata: { name: 'pvc-1', annotations: { 'pv.kubernetes.io/provisioned-by': localPath.provisioner } },
  spec: {
    claimRef: { ...claim.metadata, uid: 'old' },
    local: { path: '/volumes/pvc-1_shop_data' },
    nodeAffinity: { required: { nodeSelectorTerms: [onNode] } },
    persistentVolumeReclaimPolicy: 'Delete',
  },
};
const KEPT = '/volumes/.deleted/1700000000_pvc-1/pvc-1_shop_data';

interface Scene {
  readonly keepDeleted?: string;
  readonly isDown?: true;
  readonly hasClaim?: true;
  readonly hasVolume?: true;
}

async function plan({ keepDeleted, isDown, hasClaim, hasVolume }: Scene): Promise<PlannedObject[]> {
  const ctx = silentContext();
  const { kube, close } = await startApi(ctx, ({ path }) => {
    if (/\/(nodes|persistentvolumes)$/.test(path)) return { body: { items: [] } };
    return hasVolume && path.endsWith('/pvc-1') ? { body: volume } : undefined;
  });
  onTestFinished(close);
  const exec = async () =>
    isDown
      ? Promise.reject(new QuorateError('MACHINE_UNREACHABLE', 'w1 is down'))
      : { stdout: `1700000000_pvc-1\t\t0\t12\t0:777\t\t${KEPT}\n` };
  const fleet = {
    spec: { storage: { keepDeleted }, machines: [{ name: 'w1', role: 'worker' }] },
    machine: () => ({ name: 'w1', exec }),
  };
  const planned = (id: string, object: object, exists?: true) => ({
    served: { id, plural: id, apiVersion: 'v1' },
    action: exists ? 'keep' : 'create',
    object,
    body: object,
    present: exists && object,
  });
  const objects = [planned('persistentvolumeclaims', claim, hasClaim), planned('persistentvolumes', volume, hasVolume)];
  return withVolumes(ctx, { fleet, kube } as unknown as Restore, objects as unknown as PlannedObject[]);
}

it('does not take kept data for gone while its node is unreachable', async () => {
  await expect(plan({ keepDeleted: '1d', isDown: true })).rejects.toMatchObject({ code: 'MACHINE_UNREACHABLE' });
});

it('waits for no teardown without keepDeleted', async () => {
  expect(await plan({ isDown: true, hasVolume: true })).toMatchObject([{ data: 'gone' }]);
});

it('brings back the volume that an existing claim waits for', async () => {
  expect(await plan({ keepDeleted: '1d', hasClaim: true })).toMatchObject([
    { action: 'keep' },
    { action: 'create', location: { directory: KEPT } },
  ]);
});
