// What applying shipped objects changes in those that the cluster has.
import { editorsOf } from '../../cluster/addons/edits/compare.ts';
import { objectName } from '../../cluster/addons/edits/edit.ts';
import { differences, pathText } from '../../cluster/addons/edits/fields.ts';
import { addonDigest, addonKey } from '../../cluster/kube/addons.ts';
import type { KubernetesObject } from '../../cluster/kube/api-types.ts';
import { observedAddons } from '../../cluster/observe/read-kube.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { ObjectName } from '../../node/addons/addon.ts';
import type { KubeObject } from '../../node/object.ts';
import { changedLines, shownLines } from '../files/changed-lines.ts';
import type { Target } from '../plan/step.ts';

type WithData = KubernetesObject & { readonly data?: Readonly<Record<string, string>> };

function liveObject({ kube }: Observed, key: string): WithData | undefined {
  return (kube && observedAddons(kube))?.find((one) => addonKey(one) === key);
}

/** `wanted`: absent for an object that is deleted. */
export function objectTarget(observed: Observed, object: ObjectName, wanted?: KubeObject): Target {
  const key = addonKey(object);
  const [applied, live] = [observed.kube?.addons[key], liveObject(observed, key)];
  const editors = live === undefined ? [] : editorsOf(live);
  const { namespace } = object.metadata;
  return {
    name: `${objectName(key)}${namespace === undefined ? '' : ` in ${namespace}`}`,
    from: applied === undefined ? undefined : `${applied} ${live?.metadata?.generation}`,
    to: wanted && addonDigest(wanted),
    byHand: editors.length === 0 ? undefined : JSON.stringify([editors, live?.data]),
  };
}

/** The changed lines of ConfigMaps. Of other objects only the names of fields, because any value may be a secret. */
export function explainObjects(ctx: Context, observed: Observed, objects: readonly KubeObject[]): readonly string[] {
  return objects.flatMap((object) => {
    const live = liveObject(observed, addonKey(object));
    // A seed is the user's, and only gets a new digest.
    if (live === undefined || 'seed' in object) return [];
    const name = objectName(addonKey(object));
    if (object.kind === 'ConfigMap') return dataLines(ctx, name, live, object as WithData);
    const { apiVersion: _version, kind: _kind, ...content } = object;
    const fields = 'upstream' in object ? [] : differences(content, live).filter(isSet);
    return fields.length === 0 ? name : `${name}: ${abbreviateNames(fields.map(({ path }) => pathText(path)))}`;
  });
}

/** The API adds defaults, and omits empty values. */
function isSet({ wanted, actual }: { readonly wanted: unknown; readonly actual: unknown }): boolean {
  const isEmpty = !wanted || (typeof wanted === 'object' && Object.keys(wanted).length === 0);
  return wanted !== undefined && !(isEmpty && actual === undefined);
}

function dataLines(ctx: Context, name: string, { data: old = {} }: WithData, { data = {} }: WithData): string[] {
  return Object.keys({ ...old, ...data }).flatMap((key) => {
    const lines = changedLines(old[key] ?? '', data[key] ?? '');
    return lines.length === 0 ? [] : [`${name}: ${key}`, ...shownLines(ctx, lines)].join('\n  ');
  });
}
