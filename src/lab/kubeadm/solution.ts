// Steps that several solutions have.

import type { ClusterSpec } from '../../spec/types.ts';
import type { SolutionStep } from '../exercise.ts';
import { balancerOf } from '../scene.ts';
import { HAPROXY_CONFIG, haproxyConfig } from './balancer.ts';

/** Works at any time, also when the output of kubeadm init is gone. */
export function joinCommand(on: string): SolutionStep {
  return {
    does: 'Store the certificates in the cluster for two hours, and print the command that joins a control plane.',
    on: [on],
    run: `kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}' > /root/cluster.yaml
KEY=$(kubeadm init phase upload-certs --upload-certs --config /root/cluster.yaml | tail -n 1)
kubeadm token create --print-join-command --certificate-key "$KEY"`,
    gives: 'JOIN',
  };
}

export function joinWith(...on: readonly string[]): SolutionStep {
  return {
    does: 'Join, one machine after the other.',
    on,
    run: '$JOIN --ignore-preflight-errors=all',
  };
}

export function configureBalancer(spec: ClusterSpec): SolutionStep {
  return {
    does: 'Send connections only to API servers that are ready, and enable HAProxy at boot.',
    on: [balancerOf(spec).name],
    run: `cat > ${HAPROXY_CONFIG} <<'EOT'
${haproxyConfig(spec)}EOT
systemctl enable haproxy
systemctl restart haproxy`,
  };
}

/** The ID of an etcd member by its name. */
export function memberId(name: string): string {
  return `$(etcdctl member list | awk -F ', ' '$3 == "${name}" { print $1 }')`;
}
