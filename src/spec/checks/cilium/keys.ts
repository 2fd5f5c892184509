// Keys of cilium-config that quorate sets itself, and keys whose feature needs more than a setting.
import { type OwnedNames, own } from '../components/owned.ts';

const setBy = (names: string, field: string, example = 'VALUE'): OwnedNames =>
  own(names, `networking.cilium.${field} sets this value`, `write ${field}: ${example} beside extraConfig`);

export const OWNED_CILIUM_KEYS: OwnedNames = {
  ...setBy('cluster-name', 'clusterName'),
  ...setBy('cluster-id', 'clusterID'),
  ...setBy('routing-mode', 'routing'),
  ...setBy('auto-direct-node-routes', 'routing', 'native'),
  ...setBy('kube-proxy-replacement', 'kubeProxyReplacement'),
  ...setBy('enable-hubble', 'hubble'),
  ...own('ipv4-native-routing-cidr', 'networking.podSubnet sets this value'),
  ...own('tunnel-port', 'networking.vxlanPort sets this value', 'write vxlanPort: PORT below spec.networking'),
  ...own('tunnel-protocol route-metric', 'the firewall and health checks expect its VXLAN tunnels'),
  ...own('ipam k8s-require-ipv4-pod-cidr ipv4-range', 'the controller manager gives each node its pod CIDR'),
  ...own('enable-ipv4 enable-ipv6 k8s-require-ipv6-pod-cidr', 'networking.podSubnet sets this value'),
  ...own(
    'enable-k8s k8s-kubeconfig-path k8s-api-server-urls k8s-namespace',
    'Cilium runs in kube-system and reaches the API at controlPlaneEndpoint',
  ),
  ...own(
    'identity-allocation-mode kvstore kvstore-opt skip-crd-creation disable-endpoint-crd',
    'Cilium keeps its state in custom resources, which backups contain',
  ),
  ...own(
    'enable-policy enable-k8s-networkpolicy enable-cilium-network-policy enable-cilium-clusterwide-network-policy',
    'security.networkPolicy and the security controls rely on enforced policies',
  ),
  ...own('external-envoy-proxy disable-envoy-version-check', 'Envoy runs in the agent, if its image has one'),
  ...own(
    'enable-health-checking enable-endpoint-health-checking cluster-health-port agent-health-port ' +
      'operator-api-serve-addr kube-proxy-replacement-healthz-bind-address hubble-socket-path socket-path',
    'probes, health checks and quorate hubble connect there',
  ),
  ...own(
    'prometheus-serve-addr operator-prometheus-serve-addr enable-metrics hubble-metrics-server',
    'monitoring.enabled sets this value, and the firewall protects these ports',
    'write monitoring: { enabled: true }',
  ),
  ...own(
    'write-cni-conf-when-ready read-cni-conf cni-exclusive cni-chaining-mode cni-chaining-target',
    'a node is Ready once this CNI configuration exists',
  ),
  ...own('config config-dir bpf-root cgroup-root state-dir lib-dir', 'the pods have their volumes at these paths'),
  ...own(
    'unmanaged-pod-watcher-interval remove-cilium-node-taints set-cilium-node-taints set-cilium-is-up-condition',
    'no pod starts on a node before its agent, so the operator has no permissions to change nodes or pods',
  ),
};

const needs = (names: string, what: string): Readonly<Record<string, string>> =>
  Object.fromEntries(names.split(' ').map((name) => [name, what]));

/** What upstream's Helm chart installs together with a key, and quorate does not. */
export const CILIUM_KEY_NEEDS: Readonly<Record<string, string>> = {
  ...needs(
    'enable-ingress-controller enable-gateway-api',
    'Envoy, a class, a namespace for Secrets and more RBAC rules',
  ),
  ...needs('enable-policy-secrets-sync', 'a namespace for Secrets and more RBAC rules'),
  ...needs('enable-ipsec', 'a Secret with keys, mounted in the agents'),
  ...needs('clustermesh-config', 'a volume at that path (networking.cilium.mesh needs no such key)'),
  ...needs('mesh-auth-mutual-enabled', 'SPIRE'),
  ...needs('enable-ztunnel', 'the DaemonSet ztunnel'),
  ...needs('enable-ip-masq-agent', 'a ConfigMap mounted in the agents'),
  ...needs('hubble-listen-address', 'TLS certificates mounted in the agents'),
  ...needs(
    'enable-l2-announcements enable-bgp-control-plane annotate-k8s-node hubble-drop-events ' +
      'enable-k8s-cluster-network-policy clustermesh-enable-endpoint-sync clustermesh-enable-mcs-api',
    'more RBAC rules',
  ),
};
