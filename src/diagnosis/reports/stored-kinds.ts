// Says what takes the space, where memory or etcd's quota runs out. Pure.

import type { Situation } from '../../cluster/findings/finding.ts';
import { bytes, count } from '../../core/terminal/format.ts';
import type { Cause } from '../fold.ts';
import type { StoredKind } from './types.ts';

/** The memory use of these components, and so of their machine, grows with the number of objects. */
const HOLDERS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'machine'];

export function growsWithObjects(component: string, resource: string): boolean {
  return HOLDERS.includes(component) && ['memory', 'database', 'data'].includes(resource);
}

/** `secrets: about 730 MiB in 1100 objects; most are in default (1090), shop (8)` */
export function storedLines(kinds: readonly StoredKind[] = []): readonly string[] {
  return kinds.map(({ resource, objects, bytes: size, namespaces, searched }) => {
    const amount = `${size === undefined ? 'an unknown size' : `about ${bytes(size)}`} in ${count(objects, 'object')}`;
    const places = namespaces.map(({ name, objects: number }) => `${name} (${number})`).join(', ');
    const most = searched === undefined ? 'most' : `in the first ${searched} namespaces, most`;
    return `${resource}: ${amount}${places && `; ${most} are in ${places}`}`;
  });
}

export function fullDatabaseCauses(
  kinds: readonly StoredKind[] | undefined,
  all: readonly Situation[],
): readonly Cause[] {
  return all
    .filter(({ id }) => id === 'etcd-nospace')
    .map((one) => ({ finding: { ...one, found: [...one.found, ...storedLines(kinds)] }, replaces: [one] }));
}
