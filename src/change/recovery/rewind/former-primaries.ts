// CloudNativePG promotes the primary that the older API names, and rewinds the other instances to it.
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import type { Declared } from '../../plan/irreversible.ts';
import { type Database, type OlderApi, toDatabase } from './older-api.ts';

const PARALLEL = 8;

/** `kube`: the present API, if it responds. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function rowsLostByRewind(
  older: OlderApi | undefined,
  source: string,
  kube: KubeClient | undefined,
): Promise<readonly Declared[]> {
  const found = await mapLimit([...(older?.databases ?? [])], PARALLEL, async ([id, stored]): Promise<Declared[]> => {
    const [namespace, name] = id.split('/');
    const path = `/apis/postgresql.cnpg.io/v1/namespaces/${namespace}/clusters/${name}`;
    const object = kube && (await unlessMissing(kube.request<object>(`read Cluster ${id}`, path)));
    const { primary } = toDatabase(object);
    if (primary === undefined ? stored.instances === 1 : primary === stored.primary) return [];
    const text = escapeControlCharacters(`CloudNativePG ${id} ${describe(stored, source, primary)}`);
    return [{ effect: 'deletes-data', name: `${namespace}/${stored.primary ?? name}`, text }];
  });
  return found.flat();
}

function describe({ primary: former }: Database, source: string, primary: string | undefined): string {
  const promotion = `returns to ${former ?? 'the primary'} of ${source}, and loses the rows that this instance lacks`;
  return primary === undefined
    ? `may have failed over. It ${promotion}`
    : `has failed over to ${primary}. Unless you switch back first, it ${promotion}`;
}
