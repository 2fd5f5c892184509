// Fixes for an adopted cluster, whose components neither cluster.yaml nor `quorate up` configures.
import { MANIFESTS_DIR } from '../node/paths.ts';
import { hasLevel, ownerOf } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import type { Control } from './control.ts';
import type { ProgramName } from './machine.ts';

const NEEDS_RENDERING = /quorate up|cluster\.yaml|quorate certs rotate/;

/** `fix`, or what the owner does instead. */
export function fixFor(spec: ClusterSpec, control: Control, fix: string): string {
  if (hasLevel(spec, 'built')) return fix;
  if (fix.includes('chown etcd:etcd')) return `create the user etcd if it is missing, then run: ${fix}`;
  // kubeadm leaves the host name alone, and other software on the host may depend on it.
  if (fix.includes('hostnamectl')) return 'join the node again under its host name, or accept the difference';
  if (!NEEDS_RENDERING.test(fix)) return fix;
  if (control.id.endsWith('-as-written')) return fix.replace(/; then run: quorate up$/, '');
  if (control.cis.startsWith('5.3.'))
    return 'use a pod network that enforces NetworkPolicies, and give each namespace one';
  if (control.id === 'etcd-own-authority') return 'issue the certificates of etcd and its clients from a separate CA';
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
