// MutatingAdmissionPolicy is stable from Kubernetes v1.36. Before that it is beta, and off unless flags enable it.
import type { ClusterSpec } from '../types.ts';
import { isOlderMinor } from '../versions/versions.ts';

export const STABLE_POLICY_API = 'admissionregistration.k8s.io/v1';
export const BETA_POLICY_API = 'admissionregistration.k8s.io/v1beta1';

const GATE = 'MutatingAdmissionPolicy';
const STABLE_FROM = 'v1.36.0';

/** With the gate, such an API server exits: it watches an API version that it does not serve. */
function emulatesBeta(word: string): boolean {
  const version = /^(?:kube=)?(\d+\.\d+)$/.exec(word)?.[1];
  return version !== undefined && isOlderMinor(`v${version}.0`, STABLE_FROM);
}

/** The API version of the policies. Undefined if cluster.yaml switches them off. */
export function mutatingPolicyApi(spec: ClusterSpec): string | undefined {
  const words = (flag: string) => [spec.apiServer?.extraArgs?.[flag] ?? []].flat().flatMap((text) => text.split(/, */));
  const api = isOlderMinor(spec.kubernetesVersion, STABLE_FROM) ? BETA_POLICY_API : STABLE_POLICY_API;
  const isOff =
    words('emulated-version').some(emulatesBeta) ||
    spec.featureGates?.[GATE] === false ||
    words('feature-gates').includes(`${GATE}=false`) ||
    words('disable-admission-plugins').includes(GATE) ||
    words('runtime-config').includes(`${api}=false`);
  return isOff ? undefined : api;
}

/** For the API server. */
export function mutatingPolicyFlags(spec: ClusterSpec): Readonly<Record<string, string>> {
  if (mutatingPolicyApi(spec) !== BETA_POLICY_API) return {};
  return { 'feature-gates': `${GATE}=true`, 'runtime-config': `${BETA_POLICY_API}=true` };
}
