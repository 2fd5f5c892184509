// Who would undo a patch of an object, by the marks that operators and deployment tools leave on it.
import type { V1ObjectMeta } from '../../cluster/kube/api-types.ts';
import type { Manager } from '../recording.ts';

/** Labels and annotations whose value names the source. The outermost tool comes first: Flux runs Helm. */
const NAMING: readonly (readonly [key: string, tool: string])[] = [
  ['quorate/addons-entry', 'quorate'],
  ['argocd.argoproj.io/tracking-id', 'Argo CD'],
  ['argocd.argoproj.io/instance', 'Argo CD'],
  ['helm.toolkit.fluxcd.io/name', 'Flux HelmRelease'],
  ['kustomize.toolkit.fluxcd.io/name', 'Flux Kustomization'],
  ['meta.helm.sh/release-name', 'Helm'],
];
/** Labels and annotations that identify a tool by their key alone. */
const MARKING: readonly (readonly [key: string, tool: string])[] = [
  ['objectset.rio.cattle.io/hash', "Rancher's deploy controller"],
  ['eks.amazonaws.com/component', 'the EKS add-on'],
  ['k0s.k0sproject.io/stack', 'k0s'],
  ['kapp.k14s.io/app', 'kapp'],
  ['olm.owner', 'OLM'],
  ['webhook.kyverno.io/managed-by', 'Kyverno'],
  ['helm.sh/chart', 'Helm'],
];
const FIELD_MANAGERS: readonly (readonly [RegExp, tool: string])[] = [
  [/^argocd/, 'Argo CD'],
  [/^(kustomize|helm)-controller$/, 'Flux'],
  [/^helm$/, 'Helm'],
  [/terraform|^HashiCorp$/i, 'Terraform'],
  [/^pulumi/, 'Pulumi'],
];

export function managerOf(metadata: V1ObjectMeta = {}): Manager | undefined {
  const { labels = {}, annotations = {}, ownerReferences = [], managedFields = [] } = metadata;
  const markOf = (key: string): string | undefined => labels[key] ?? annotations[key];
  const owner = ownerReferences.find(({ controller }) => controller) ?? ownerReferences[0];
  if (owner !== undefined) return { tool: 'operator', name: `${owner.kind} ${owner.name}` };
  for (const [key, tool] of NAMING) {
    const name = markOf(key)?.split(':')[0];
    if (name) return { tool, name };
  }
  if (labels['addonmanager.kubernetes.io/mode'] === 'Reconcile') return { tool: 'the add-on manager' };
  const declared = labels['app.kubernetes.io/managed-by'];
  const tool =
    FIELD_MANAGERS.find(([pattern]) => managedFields.some(({ manager = '' }) => pattern.test(manager)))?.[1] ??
    // kustomize only renders.
    (/^(kustomize|kubectl)/i.test(declared ?? '') ? undefined : declared) ??
    MARKING.find(([key]) => markOf(key) !== undefined)?.[1];
  return tool ? { tool } : undefined;
}
