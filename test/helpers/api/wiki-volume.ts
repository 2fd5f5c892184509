// An API with the Deployment shop/wiki and its CSI volume.
import { onTestFinished } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { type FakeApi, startApi } from './kube-server.ts';

export const DRIVER = 'san.example.test';

export interface Wiki {
  readonly attachedTo: readonly string[];
  readonly podsOn: readonly string[];
  readonly mode?: string;
}

export async function wikiApi({ attachedTo, podsOn, mode = 'ReadWriteOnce' }: Wiki): Promise<FakeApi> {
  const csi = { driver: DRIVER, volumeHandle: 'lun-7' };
  const lists: Record<string, readonly object[]> = {
    persistentvolumes: [
      {
        metadata: { name: 'pv-1' },
        spec: { accessModes: [mode], csi, claimRef: { namespace: 'shop', name: 'pages' } },
      },
    ],
    volumeattachments: attachedTo.map((nodeName) => ({
      metadata: { name: `on-${nodeName}`, finalizers: ['attacher'] },
      spec: { attacher: DRIVER, nodeName, source: { persistentVolumeName: 'pv-1' } },
    })),
    pods: podsOn.map((nodeName) => ({
      metadata: {
        namespace: 'shop',
        labels: { 'pod-template-hash': 'abc' },
        ownerReferences: [{ kind: 'ReplicaSet', name: 'wiki-abc', controller: true }],
      },
      spec: { nodeName, volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'pages' } }] },
    })),
  };
  const api = await startApi(silentContext(), ({ path }) => ({ body: { items: lists[path.split('/').at(-1) ?? ''] } }));
  onTestFinished(api.close);
  return api;
}
