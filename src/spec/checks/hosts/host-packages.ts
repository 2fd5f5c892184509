import { invalid, type SpecFinding } from '../../problem.ts';
import type { SpecView } from '../view.ts';

/** Their units and drop-ins have the names or the ports of quorate's. */
const OWN_COMPONENTS: readonly string[] = ['containerd', 'containerd.io', 'etcd', 'etcd-server', 'kubeadm', 'kubelet'];

export function* checkHostPackages({ spec: { hostPackages } }: SpecView): Iterable<SpecFinding> {
  for (const [index, name] of (hostPackages ?? []).entries()) {
    if (!name || !OWN_COMPONENTS.includes(name)) continue;
    const message = `the package ${name} would replace or compete with a component that quorate installs`;
    yield invalid(['spec', 'hostPackages', index], message, 'remove it from spec.hostPackages');
  }
}
