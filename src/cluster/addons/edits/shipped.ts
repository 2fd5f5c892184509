// The objects that quorate ships to a cluster, as it would apply them.
import { readFile } from 'node:fs/promises';
import { fileKey, lookUpCache } from '../../../artifacts/cache.ts';
import type { ManifestArtifact } from '../../../artifacts/types.ts';
import { addonsOf, monitoring } from '../../../node/addons/catalogue.ts';
import { stagesOf } from '../../../node/addons/index.ts';
import { alertmanagerSecret } from '../../../node/addons/monitoring/alertmanager.ts';
import { isUpstreamPatch, parseManifest, patchUpstream, withoutDefinitions } from '../../../node/addons/upstream.ts';
import type { KubeObject } from '../../../node/object.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { addonKey, stampAddon } from '../../kube/addons.ts';
import { readAlertmanagerFile } from '../../named-files/alertmanager-config.ts';
import type { Observed } from '../../observed.ts';
import { inputOf, stampedAlertmanagerSecret } from '../addon-input.ts';

export interface ShippedObject {
  readonly key: string;
  readonly addon: string;
  /** Stamped, but without what comes from a file of this host. */
  readonly outline: KubeObject;
  /** The whole object, or why this host cannot render it. Downloads nothing. */
  complete(): Promise<KubeObject | string>;
}

type Manifest = readonly KubeObject[] | undefined;

/** In an order in which they can be applied. */
export function shippedObjects(spec: ClusterSpec, observed: Observed): readonly ShippedObject[] {
  const input = inputOf(spec, observed);
  const manifests = new Map<string, Promise<Manifest>>();
  const complete = async (object: KubeObject): Promise<KubeObject | string> => {
    if (!isUpstreamPatch(object)) return object;
    const { name } = object.upstream;
    const needsDefinitions = object.kind === 'CustomResourceDefinition';
    const key = `${name} ${needsDefinitions}`;
    if (!manifests.has(key)) manifests.set(key, cachedManifest(object.upstream, needsDefinitions));
    const manifest = await manifests.get(key);
    return manifest ? patchUpstream(manifest, object) : `this host lacks ${name}; get it: quorate artifacts pull`;
  };
  return addonsOf(spec).flatMap((addon) => [
    ...stagesOf(addon, spec, input)
      .flat()
      .map(stampAddon)
      .map((outline) => ({ key: addonKey(outline), addon: addon.id, outline, complete: () => complete(outline) })),
    ...(addon === monitoring ? [alertmanagerConfig(spec)] : []),
  ]);
}

async function cachedManifest(artifact: ManifestArtifact, needsDefinitions: boolean): Promise<Manifest> {
  const found = await lookUpCache(fileKey(artifact));
  if (found.state !== 'cached') return undefined;
  const text = await readFile(found.entry.path, 'utf8');
  return parseManifest(needsDefinitions ? text : withoutDefinitions(text));
}

function alertmanagerConfig(spec: ClusterSpec): ShippedObject {
  const path = spec.monitoring.alertmanagerConfig;
  const outline = alertmanagerSecret('');
  const complete = async (): Promise<KubeObject | string> => {
    if (path === undefined) return stampedAlertmanagerSecret(spec, undefined);
    const file = await readAlertmanagerFile(path).catch(() => undefined);
    return file && file.problem === undefined ? stampedAlertmanagerSecret(spec, file) : `cannot use ${path}`;
  };
  return { key: addonKey(outline), addon: monitoring.id, outline, complete };
}
