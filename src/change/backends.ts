import { backendId } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { kubeadmBackend } from './kubeadm/backend.ts';
import type { Backend } from './lifecycle/backend.ts';
import { ownBackend } from './own/backend.ts';

export function backendOf(spec: ClusterSpec): Backend {
  return { own: ownBackend, kubeadm: kubeadmBackend }[backendId(spec)];
}
