// The applications that wait for a volume which is still attached to a dead node.
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { Note } from '../findings/views.ts';
import type { KubeClient } from '../kube/client.ts';
import { podName } from '../pods/pods.ts';
import { describeWorkload, workloadOf } from '../pods/stale-pods.ts';
import { type AttachedVolumes, isExclusive, readAttachedVolumes, usersOf } from './attached-volumes.ts';
import { claimOf } from './volumes.ts';

/** Adds them to the notes about dead nodes, whose fix frees the volumes. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function withStrandedVolumes(kube: KubeClient, notes: readonly Note[]): Promise<readonly Note[]> {
  if (!notes.some(({ id }) => id === 'node-down')) return notes;
  const state = await readAttachedVolumes(kube);
  return notes.map((note) => {
    const waiting = note.id === 'node-down' ? waitingOn(state, note.machine ?? '') : [];
    return { ...note, text: [note.text, ...escapeControlCharacters(waiting)].join('; ') };
  });
}

function waitingOn({ attachments, volumes, pods }: AttachedVolumes, node: string): readonly string[] {
  const attached = attachments.filter(({ spec }) => spec.nodeName === node);
  const texts = volumes
    .filter(isExclusive)
    .filter(({ metadata }) => attached.some(({ spec }) => spec.source.persistentVolumeName === metadata?.name))
    .flatMap((volume) =>
      usersOf(volume, pods).map((pod) => {
        const workload = workloadOf(pod);
        const user = workload === undefined ? `Pod ${podName(pod)}` : describeWorkload(workload);
        return `${user} waits for volume ${volume.metadata?.name} (claim ${claimOf(volume)}), which is still attached to ${node}`;
      }),
    );
  return [...new Set(texts)];
}
