import { type Finding, invalid, type SpecPath } from '../problem.ts';
import type { SpecView } from './view.ts';

const CILIUM: SpecPath = ['spec', 'networking', 'cilium'];

/** Reports settings for a component that the cluster does not run. */
export function* checkPodNetwork({ spec }: SpecView): Iterable<Finding> {
  const { cni = 'flannel', cilium } = spec.networking ?? {};
  const network = cni === 'none' ? 'your own' : cni;
  if (cni !== 'cilium' && spec.security?.networkPolicy?.default === 'deny') {
    const message = `spec.security.networkPolicy needs Cilium, and the pod network is ${network}`;
    const fix = 'write: networking: { cni: cilium }, or remove this setting';
    yield invalid(['spec', 'security', 'networkPolicy'], message, fix, { at: 'key' });
  }
  if (cilium === undefined) return;
  if (cni !== 'cilium') {
    const message = `spec.networking.cilium has no effect: the pod network is ${network}`;
    yield invalid(CILIUM, message, 'write: cni: cilium, or remove these settings', { at: 'key' });
  } else if (cilium?.kubeProxyReplacement === true && spec.kubeProxy !== undefined) {
    const message = 'spec.kubeProxy has no effect: Cilium serves Services, and there is no kube-proxy';
    const fix = 'remove it, or write: kubeProxyReplacement: false';
    yield invalid(['spec', 'kubeProxy'], message, fix, { at: 'key' });
  }
}
