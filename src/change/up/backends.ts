import { byBackend } from '../../spec/owners.ts';
import { kubeadmBackend } from '../kubeadm/backend.ts';
import type { Backend } from '../lifecycle/backend.ts';
import { ownBackend } from '../own/backend.ts';

export const backendOf = byBackend<Backend>({ own: ownBackend, kubeadm: kubeadmBackend });
