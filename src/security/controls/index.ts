// Every control of the benchmark, in its order.
import type { Control } from '../control.ts';
import { API_SERVER_CONTROLS, CONTROLLER_AND_SCHEDULER_CONTROLS } from './control-plane.ts';
import { ETCD_CONTROLS } from './etcd.ts';
import { FILE_CONTROLS } from './files.ts';
import { KUBE_PROXY_CONTROLS, KUBELET_CONTROLS } from './nodes.ts';
import { AUTHN_AND_AUDIT_CONTROLS } from './people.ts';
import { POD_CONTROLS } from './pods.ts';
import { RBAC_CONTROLS } from './rbac.ts';
import { WORKLOAD_CONTROLS } from './workloads.ts';

/** Titles by number. A Map, because an object would list the integer key 2 first. */
export const SECTIONS: ReadonlyMap<string, string> = new Map([
  ['1.1', 'control plane files'],
  ['1.2', 'API server'],
  ['1.3', 'controller manager'],
  ['1.4', 'scheduler'],
  ['2', 'etcd'],
  ['3.1', 'user authentication'],
  ['3.2', 'audit log'],
  ['4.1', 'node files'],
  ['4.2', 'kubelets'],
  ['4.3', 'kube-proxy'],
  ['5.1', 'RBAC'],
  ['5.2', 'Pod Security'],
  ['5.3', 'network policies'],
  ['5.4', 'Secrets'],
  ['5.5', 'images'],
  ['5.6', 'workloads'],
]);

/** Sorts numerically: 1.2.9 before 1.2.10. */
function byNumber(a: Control, b: Control): number {
  return a.cis.localeCompare(b.cis, 'en', { numeric: true });
}

export const CONTROLS: readonly Control[] = [
  ...FILE_CONTROLS,
  ...API_SERVER_CONTROLS,
  ...CONTROLLER_AND_SCHEDULER_CONTROLS,
  ...ETCD_CONTROLS,
  ...AUTHN_AND_AUDIT_CONTROLS,
  ...KUBELET_CONTROLS,
  ...KUBE_PROXY_CONTROLS,
  ...RBAC_CONTROLS,
  ...POD_CONTROLS,
  ...WORKLOAD_CONTROLS,
].sort(byNumber);

/** True if the control is in the section: control 1.2.16 is in 1, 1.2 and 1.2.16. */
export function isInSection(section: string, { cis }: Pick<Control, 'cis'>): boolean {
  return cis === section || cis.startsWith(`${section}.`);
}

export function sectionOf(control: Pick<Control, 'cis'>): string {
  return [...SECTIONS.keys()].find((section) => isInSection(section, control)) ?? '';
}
