// Services as in kubeadm's documentation: "Creating Highly Available Clusters with kubeadm"
// (kubernetes.io), and docs/ha-considerations.md in kubernetes/kubeadm for HAProxy and keepalived as services of the
// operating system.
import type { FileContent } from '../src/core/files/file.ts';
import type { MachineFacts } from '../src/node/facts/facts.ts';
import { KUBELET_DEFAULTS_PATH } from '../src/node/kubelet/kubelet.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../src/spec/types.ts';

/** API servers' own port; the load balancer is on the same machines and has the endpoint's. */
const API_SERVER_PORT = 6443;

/**
 * The units of Kubernetes' own packages (kubernetes/release, cmd/krel/templates), with this image's path of the
 * binary.
 */
export function kubeletUnitFiles(): readonly FileContent[] {
  const unit = `[Unit]
Description=kubelet: The Kubernetes Node Agent
Documentation=https://kubernetes.io/docs/
Wants=network-online.target
After=network-online.target

[Service]
ExecStart=/usr/local/bin/kubelet
Restart=always
StartLimitInterval=0
RestartSec=10

[Install]
WantedBy=multi-user.target
`;
  const dropIn = `[Service]
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
EnvironmentFile=-/etc/default/kubelet
ExecStart=
ExecStart=/usr/local/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
`;
  return [
    { path: '/etc/systemd/system/kubelet.service', content: unit, mode: 0o644 },
    { path: '/etc/systemd/system/kubelet.service.d/10-kubeadm.conf', content: dropIn, mode: 0o644 },
  ];
}

/** Nodes have the same zones as quorate's, because the node controller evicts by zone. */
export function kubeletDefaults({ zone }: MachineSpec): FileContent {
  const content = `KUBELET_EXTRA_ARGS=--node-labels=topology.kubernetes.io/zone=${zone}\n`;
  return { path: KUBELET_DEFAULTS_PATH, content, mode: 0o644 };
}

/** HAProxy and keepalived with the values of docs/ha-considerations.md; VRRP and log to what these machines have. */
export function stockBalancerFiles(
  spec: ClusterSpec,
  machine: MachineSpec,
  facts: MachineFacts,
): readonly FileContent[] {
  return [
    { path: '/etc/haproxy/haproxy.cfg', content: haproxyConfig(spec), mode: 0o644 },
    { path: '/etc/keepalived/keepalived.conf', content: keepalivedConfig(spec, machine, facts), mode: 0o644 },
    { path: '/etc/keepalived/check_apiserver.sh', content: checkScript(spec), mode: 0o755 },
  ];
}

function haproxyConfig(spec: ClusterSpec): string {
  const servers = controlPlanes(spec).map(
    ({ name, address }) => `    server ${name} ${address}:${API_SERVER_PORT} check verify none`,
  );
  return `global
    log stdout format raw local0 notice
    daemon
    # The document has none; the machine's hard limit of open files has to carry it.
    maxconn 4000

defaults
    mode                    http
    log                     global
    option                  httplog
    option                  dontlognull
    option http-server-close
    option forwardfor       except 127.0.0.0/8
    option                  redispatch
    retries                 1
    timeout http-request    10s
    timeout queue           20s
    timeout connect         5s
    timeout client          35s
    timeout server          35s
    timeout http-keep-alive 10s
    timeout check           10s

frontend apiserver
    bind *:${spec.endpoint.port}
    mode tcp
    option tcplog
    default_backend apiserverbackend

backend apiserverbackend
    option httpchk
    http-check connect ssl
    http-check send meth GET uri /healthz
    http-check expect status 200
    mode tcp
    balance     roundrobin
${servers.join('\n')}
`;
}

function keepalivedConfig(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): string {
  const isFirst = controlPlanes(spec)[0]?.name === machine.name;
  return `global_defs {
    router_id LVS_DEVEL
    script_user root
    enable_script_security
}

vrrp_script check_apiserver {
    script "/etc/keepalived/check_apiserver.sh"
    interval 3
    weight -2
    fall 10
    rise 2
}

vrrp_instance VI_1 {
    state ${isFirst ? 'MASTER' : 'BACKUP'}
    interface ${facts.interface}
    virtual_router_id 51
    priority ${isFirst ? 101 : 100}
    authentication {
        auth_type PASS
        auth_pass 42
    }
    virtual_ipaddress {
        ${spec.endpoint.host}
    }
    track_script {
        check_apiserver
    }
}
`;
}

function checkScript({ endpoint }: ClusterSpec): string {
  return `#!/bin/sh

errorExit() {
    echo "*** $*" 1>&2
    exit 1
}

curl -sfk --max-time 2 https://localhost:${endpoint.port}/healthz -o /dev/null || errorExit "Error GET https://localhost:${endpoint.port}/healthz"
`;
}
