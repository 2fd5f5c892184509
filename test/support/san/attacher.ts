// Does the work of external-attacher. Like that, it believes a VolumeAttachment that says "attached".
import type { V1VolumeAttachment } from '../../../src/cluster/kube/api-types.ts';
import { type List, mergePatch } from '../../../src/cluster/kube/resources.ts';
import type { ApiRequest, Transport } from '../../../src/cluster/kube/transport.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { DRIVER } from './node-plugin.ts';
import type { Volumes } from './volumes.ts';

const ATTACHMENTS = '/apis/storage.k8s.io/v1/volumeattachments';
const FINALIZER = `external-attacher/${DRIVER.replaceAll('.', '-')}`;
const TIMEOUT_MS = 5_000;

/** One pass. It keeps no revision, so a restore of etcd cannot confuse it. */
export async function syncAttachments(api: Transport, volumes: Volumes): Promise<void> {
  const { items } = JSON.parse(await send(api, ATTACHMENTS)) as List<V1VolumeAttachment>;
  for (const attachment of items.filter(({ spec }) => spec.attacher === DRIVER)) await sync(api, volumes, attachment);
}

async function sync(api: Transport, volumes: Volumes, { metadata, spec, status }: V1VolumeAttachment): Promise<void> {
  const { name, resourceVersion, deletionTimestamp, finalizers = [] } = metadata ?? {};
  const path = `${ATTACHMENTS}/${name}`;
  const volume = spec.source.persistentVolumeName ?? '';
  const setFinalizers = (to: readonly string[]) =>
    send(api, path, mergePatch({ metadata: { resourceVersion, finalizers: to } }));
  if (deletionTimestamp !== undefined) {
    if (!finalizers.includes(FINALIZER)) return;
    await volumes.detach(volume, spec.nodeName);
    await setFinalizers(finalizers.filter((one) => one !== FINALIZER));
  } else if (!status?.attached) {
    if (!finalizers.includes(FINALIZER)) await setFinalizers([...finalizers, FINALIZER]);
    const result = await volumes.attach(volume, spec.nodeName).then(
      (slot) => ({ attached: true, attachmentMetadata: { slot }, attachError: null }),
      (error: unknown) => ({ attachError: { message: messageOf(error) } }),
    );
    await send(api, `${path}/status`, mergePatch({ status: result }));
  }
}

async function send(api: Transport, path: string, request: ApiRequest = {}): Promise<string> {
  const { status, text } = await api.send(path, { ...request, timeoutMs: TIMEOUT_MS });
  if (status !== 200) throw new Error(`${path}: HTTP ${status}: ${text}`);
  return text;
}
