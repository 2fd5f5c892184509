// Fixes for an adopted cluster, whose components neither cluster.yaml nor `quorate up` configures.
import { MANIFESTS_DIR } from '../node/paths.ts';
import { hasLevel, ownerOf } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import type { Control, ControlFinding } from './control.ts';
import type { ProgramName } from './machine.ts';

/** The finding's fix, or what the owner does instead. */
export function fixFor(spec: ClusterSpec, control: Control, finding: Partial<ControlFinding> = {}): string {
  const { fix = control.fix, adoptedFix = control.adoptedFix } = finding;
  if (hasLevel(spec, 'built')) return fix;
  if (adoptedFix !== undefined || !(control.isSetting || control.program)) return adoptedFix ?? fix;
  // With self-signed kubelets, the flag would break kubectl logs and exec.
  const first = control.id === 'kubelet-authority' ? 'fix 4.2.9 first; then it ' : '';
  return `${first}needs ${control.expects}: ${whereToChange(spec, control.program ?? ('on' in control ? undefined : control.reads?.[0]))}`;
}

function whereToChange(spec: ClusterSpec, program: ProgramName | undefined): string {
  if (program === undefined) return "change the component's configuration, and kubeadm's";
  if (program === 'kubelet')
    return "edit the kubelet's configuration file on each node and the ConfigMap kubelet-config, then restart the kubelets";
  if (program === 'kube-proxy') return 'edit the ConfigMap kube-proxy, then restart its DaemonSet';
  if (program === 'etcd' && ownerOf(spec, 'etcd') === 'owner') return 'change it with the tool that set up etcd';
  return `edit ${MANIFESTS_DIR}/${program}.yaml, one control plane at a time, and the ConfigMap kubeadm-config`;
}
