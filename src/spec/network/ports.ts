// Ports on the machines of a cluster: upstream's defaults (kubernetes.io, "Ports and Protocols").

export const API_SERVER_PORT = 6443;
/** On loopback. Talos uses the same port, so values for charts that were written for it fit. */
export const NODE_BALANCER_PORT = 7445;
export const ETCD_CLIENT_PORT = 2379;
export const ETCD_PEER_PORT = 2380;
/** Plain HTTP: metrics and /health without a client certificate. */
export const ETCD_METRICS_PORT = 2381;
export const KUBELET_HEALTH_PORT = 10248;
export const KUBELET_PORT = 10250;
export const CONTROLLER_MANAGER_PORT = 10257;
export const SCHEDULER_PORT = 10259;
export const KUBE_PROXY_METRICS_PORT = 10249;
/** For health checks by cloud load balancers. */
export const KUBE_PROXY_HEALTH_PORT = 10256;
/** Open only while one host copies a binary or an image to another. */
export const TRANSFER_PORT = 10290;
export const HAPROXY_METRICS_PORT = 8404;
export const NODE_EXPORTER_PORT = 9100;
/** UDP; Linux' default for VXLAN, which flannel and Cilium use. IANA's is 4789. */
export const VXLAN_PORT = 8472;
/** Of `networking` in cluster.yaml, or of the cluster record. */
export const vxlanPortOf = ({ vxlanPort }: { readonly vxlanPort?: number }): number => vxlanPort ?? VXLAN_PORT;
/** Cilium's VXLAN port after a migration from flannel: Linux allows only one kind of VXLAN device per port. */
export const SECOND_VXLAN_PORT = 8473;
/** Cilium agents use this port to check connectivity to each other and to each other's pods. */
export const CILIUM_HEALTH_PORT = 4240;
/** Probes of the pod networks, on loopback. */
export const CILIUM_AGENT_PROBE_PORT = 9879;
export const CILIUM_OPERATOR_PROBE_PORT = 9234;
export const FLANNEL_PROBE_PORT = 8081;
/** The NodePort of clustermesh-apiserver. */
export const MESH_NODE_PORT = 32379;
/** Metrics, with monitoring only. */
export const CILIUM_AGENT_METRICS_PORT = 9962;
export const CILIUM_OPERATOR_METRICS_PORT = 9963;
export const HUBBLE_METRICS_PORT = 9965;
/** TCP and UDP: MetalLB's speakers detect a dead node through it. */
export const MEMBERLIST_PORT = 7946;
export const METALLB_METRICS_PORT = 9120;

/** Ports already used on control planes and load balancers, which the endpoint cannot use. */
export const PORTS_IN_USE: ReadonlySet<number> = new Set([
  22,
  ETCD_CLIENT_PORT,
  ETCD_PEER_PORT,
  ETCD_METRICS_PORT,
  KUBELET_HEALTH_PORT,
  KUBELET_PORT,
  CONTROLLER_MANAGER_PORT,
  SCHEDULER_PORT,
  KUBE_PROXY_METRICS_PORT,
  KUBE_PROXY_HEALTH_PORT,
  HAPROXY_METRICS_PORT,
  NODE_EXPORTER_PORT,
]);
