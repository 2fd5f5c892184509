// What the objects of add-ons take from the cluster and from this host, besides cluster.yaml.
import type { AddonInput } from '../../node/addons/addon.ts';
import { alertmanagerConfig, alertmanagerSecret, configDigest } from '../../node/addons/monitoring/alertmanager.ts';
import type { KubeObject } from '../../node/object.ts';
import { MESH_CA } from '../../pki/mesh.ts';
import { certificatePath } from '../../pki/names.ts';
import { type ClusterSpec, controlPlanes, isNode } from '../../spec/types.ts';
import { addonKey, DIGEST_ANNOTATION, MANAGED_BY, objectOfKey } from '../kube/addons.ts';
import type { AlertmanagerFile } from '../named-files/alertmanager-config.ts';
import { manuallyJoinedNodes } from '../nodes/joined-by-hand.ts';
import type { Observed } from '../observed.ts';

/** cluster-info contains the CA certificate, which a new cluster does not have yet. */
export function inputOf(spec: ClusterSpec, observed: Observed): AddonInput {
  const path = certificatePath('ca');
  const pems = controlPlanes(spec).map(({ name }) => observed.machines[name]?.facts?.certificates[path]);
  const manualNodes = manuallyJoinedNodes(spec, observed).map(({ name }) => name);
  return {
    caCertificate: pems.find((pem) => pem !== undefined) ?? '',
    alertmanagerConfig: expectedConfig(spec, observed),
    meshCa: observed.kube?.meshCertificates?.[MESH_CA] ?? observed.meshCaFile?.certificate,
    hasEnvoy: hasEnvoy(spec, observed),
    hasPolicyEnforcer: observed.kube?.hasPolicyEnforcer,
    manualNodes: manualNodes.sort(),
    applied: Object.keys(observed.kube?.addons ?? {}).map(objectOfKey),
  };
}

/** Whether all nodes have Envoy. false: some node lacks it, or will. undefined: unknown, so nothing changes. */
function hasEnvoy({ machines: planned, networking: { cilium } }: ClusterSpec, observed: Observed): boolean | undefined {
  if (cilium === undefined) return undefined;
  const nodes = planned.filter(isNode).map(({ name }) => {
    const { state, facts } = observed.machines[name] ?? {};
    if (facts?.hasEnvoy !== undefined) return facts.hasEnvoy;
    // A node without an agent will get this host's cached image.
    const hasNoAgent = facts !== undefined || state === 'absent';
    return hasNoAgent && observed.cachedEnvoy === false ? false : undefined;
  });
  if (nodes.includes(false)) return false;
  return nodes.includes(undefined) ? undefined : true;
}

export const ALERTMANAGER_KEY = addonKey(alertmanagerSecret(''));

/** Digest of the wanted configuration. Without the operator's file, the digest in the cluster, if any. */
export function expectedConfig(spec: ClusterSpec, observed: Observed): string | undefined {
  const own = observed.alertmanagerConfig?.sha256;
  const isLost = spec.monitoring.alertmanagerConfig !== undefined && own === undefined;
  return isLost ? observed.kube?.addons[ALERTMANAGER_KEY] : configDigest(spec, own);
}

/** Its digest tells later runs whether the Secret is up to date. */
export function stampedAlertmanagerSecret(spec: ClusterSpec, own: AlertmanagerFile | undefined): KubeObject {
  const secret = alertmanagerSecret(alertmanagerConfig(spec, own?.text));
  const annotations = { [DIGEST_ANNOTATION]: configDigest(spec, own?.sha256) };
  return { ...secret, metadata: { ...secret.metadata, labels: MANAGED_BY, annotations } };
}
