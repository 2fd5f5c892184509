# A cluster for quorate. Preview changes: quorate plan. Apply them: quorate up
apiVersion: quorate/v1alpha1
kind: Cluster
metadata:
  name: demo
spec:
  # Version of all machines. Upgrade one minor version at a time.
  kubernetesVersion: v1.37.3
  # The virtual IP for all clients. If the control plane that holds it fails, another takes it.
  # The machines are in its /24, on a bridge of this host, which has the .1.
  controlPlaneEndpoint: 10.87.0.10:6443
  # More names and addresses for the API servers' certificates.
  certSANs: [localhost, 127.0.0.1]
  # These must not overlap networks that the machines use. Pod networks: docs/guides/pod-networks.md
  networking:
    podSubnet: 10.42.0.0/16
    serviceSubnet: 10.43.0.0/16
    dnsDomain: cluster.local
    cni: flannel
  # HAProxy and keepalived on the control planes.
  loadBalancer:
    type: haproxy
    # Each node balances over the API servers itself, and stays Ready while the endpoint is down.
    nodeLocal: true
  # An etcd member on each control plane.
  etcd:
    topology: stacked
    # Each control plane makes encrypted backups. Copy them to a bucket, or they are lost with the machines.
    snapshots:
      schedule: "0 */6 * * *"
      retention: 7d
      # s3: { endpoint: "https://s3.example.com", bucket: backups, credentialsFile: ~/.aws/credentials }
  # fast replaces a dead etcd leader, scheduler or API server sooner. It needs one LAN, and disks that are not shared.
  failover: default
  # Applications get over a dead node in seconds, not minutes (docs/guides/applications.md).
  applicationFailover: fast
  # Prometheus and Alertmanager in the cluster, and a node exporter on every machine. Enable them for production.
  monitoring:
    enabled: false
    # Where alerts go (docs/guides/monitoring.md).
    # alertmanagerConfig: ~/alertmanager.yml
  # For quorate node fence --watch, which restarts dead machines through their BMC (docs/guides/fence.md).
  fencing:
    # It also restarts a machine that answers, if only that one has such a fault for this long.
    unhealthy: { diskStalled: 1m, notReady: 5m }
  # For applications (docs/guides/storage-and-ingress.md).
  # Free addresses of the machines' network, which MetalLB gives to Services of type LoadBalancer.
  services:
    addresses: [10.87.0.200-10.87.0.249]
  # A default StorageClass. Its volumes are directories on one node, and do not move with their pod.
  storage:
    local: true
    # How long the data of a deleted volume stays on its node, for quorate backup restore.
    keepDeleted: 1d
  # Two replicas of Traefik for Gateway API and Ingress, at one of those addresses.
  gateway: false
  # Patch releases with security fixes. Each is a minimum; quorate upgrade shows newer ones.
  versions: { runc: v1.5.4 }
  # Pods cannot take over their machine. A namespace can have a level of its own (docs/guides/hardening.md).
  security:
    podSecurity: { enforce: baseline }
    longLivedTokens: false
  # Flags and fields of Kubernetes' own components, with upstream's names (docs/guides/settings.md).
  # apiServer: { extraArgs: { event-ttl: 2h } }
  kubelet: { seccompDefault: true, podPidsLimit: 4096 }
  # Control planes run only the cluster's own pods, unless this is true.
  allowSchedulingOnControlPlanes: false
  # Use an odd number of control planes in different zones: 3 survive the loss of any one, 5 of any two.
  machines:
    - { name: cp1, role: control-plane, zone: a, address: 10.87.0.11, local: {} }
    - { name: cp2, role: control-plane, zone: b, address: 10.87.0.12, local: {} }
    - { name: cp3, role: control-plane, zone: c, address: 10.87.0.13, local: {} }
    - { name: worker1, role: worker, zone: a, address: 10.87.0.21, local: {} }
    - { name: worker2, role: worker, zone: b, address: 10.87.0.22, local: {} }
