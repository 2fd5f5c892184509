# Written by quorate for the cluster demo.
# Use a Prometheus that scrapes only this cluster: with etcd members of two clusters, a lost quorum goes unnoticed.
groups:
  - name: quorate-machines
    rules:
      - expr: max by (instance, zone) (up{job=~"node-exporter|kubelet|etcd|apiserver|kube-controller-manager|kube-scheduler|haproxy"})
        record: instance:up:max
      - alert: ControlPlaneDown
        annotations:
          description: "No component on this machine has responded for five minutes. The cluster keeps working while etcd has its quorum. Start with: quorate diagnose."
          runbook_url: docs/runbooks/control-plane-lost.md
          summary: Control plane {{ $labels.instance }} is down
        expr: instance:up:max == 0 and on (instance) up{job="apiserver"}
        for: 5m
        labels:
          severity: critical
      - alert: MachineDown
        annotations:
          description: "No component on this machine has responded for five minutes. Pods of a worker start on other nodes. Start with: quorate status."
          runbook_url: docs/runbooks/machine-down.md
          summary: Machine {{ $labels.instance }} is down
        expr: instance:up:max == 0 unless on (instance) up{job="apiserver"}
        for: 5m
        labels:
          severity: warning
      - alert: DiskStalled
        annotations:
          description: "For a minute, the disk has hung, returned errors or been read-only. The node and its pods may still be Ready. Start with: quorate diagnose."
          runbook_url: docs/runbooks/disk-stalled.md
          summary: A disk of {{ $labels.instance }} takes no writes
        expr: max by (instance) (quorate_disk_stalled_seconds{job="node-exporter"}) >= 60
        labels:
          severity: critical
      - alert: LinkFlaps
        annotations:
          description: "Its network interface has lost the carrier at least 3 times within 2 minutes. Start with: quorate diagnose."
          runbook_url: docs/runbooks/link-faulty.md
          summary: The link of {{ $labels.instance }} flaps
        expr: max_over_time(quorate_link_recent_carrier_losses{job="node-exporter"}[2m]) >= 3
        labels:
          severity: warning
      - alert: EtcdDiskNearlyFull
        annotations:
          description: "An etcd member that cannot write exits, and does not start until there is space. Check df and du on the machine: images, logs and backups take the most."
          runbook_url: docs/runbooks/disk-nearly-full.md
          summary: The etcd disk on {{ $labels.instance }} has only {{ $value | humanizePercentage }} free space
        expr: (min by (instance) (node_filesystem_avail_bytes{job="node-exporter",mountpoint="/var/lib/etcd"} / node_filesystem_size_bytes{job="node-exporter",mountpoint="/var/lib/etcd"}) or min by (instance) (node_filesystem_avail_bytes{job="node-exporter",mountpoint="/var/lib"} / node_filesystem_size_bytes{job="node-exporter",mountpoint="/var/lib"}) or min by (instance) (node_filesystem_avail_bytes{job="node-exporter",mountpoint="/var"} / node_filesystem_size_bytes{job="node-exporter",mountpoint="/var"}) or min by (instance) (node_filesystem_avail_bytes{job="node-exporter",mountpoint="/"} / node_filesystem_size_bytes{job="node-exporter",mountpoint="/"})) < 0.1 and on (instance) up{job="etcd"}
        for: 5m
        labels:
          severity: warning
      - alert: RebootRequired
        annotations:
          description: "Installed updates, such as a new kernel, take effect only after a reboot. Start with: quorate machine reboot --if-required."
          runbook_url: docs/runbooks/reboot-required.md
          summary: Machine {{ $labels.instance }} needs a reboot
        expr: quorate_reboot_required{job="node-exporter"} == 1
        for: 30m
        labels:
          severity: warning
      - alert: ClockSkew
        annotations:
          description: "New certificates and tokens may be refused there. Start with: timedatectl on the machine. Its time service is not running, or cannot reach an NTP server."
          runbook_url: docs/runbooks/clock-skew.md
          summary: The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off
        expr: abs((node_time_seconds{job="node-exporter"} - timestamp(node_time_seconds{job="node-exporter"})) - on () group_left () quantile(0.5, (node_time_seconds{job="node-exporter"} - timestamp(node_time_seconds{job="node-exporter"})))) > 0.5
        for: 5m
        labels:
          severity: warning
  - name: quorate-nodes
    rules:
      - alert: NodeNotReady
        annotations:
          description: "Its kubelet, container runtime or pod network does not work, or it cannot reach the API. Start with: quorate diagnose."
          runbook_url: docs/runbooks/node-broken.md
          summary: Node {{ $labels.instance }} is not ready, but its machine is up
        expr: max by (instance) (quorate_node_condition{job="node-exporter",condition="Ready"}) == 0
        for: 5m
        labels:
          severity: warning
      - alert: NodeUnderPressure
        annotations:
          description: "Its kubelet evicts pods, and takes few or no new ones. Start with: quorate kubectl describe node {{ $labels.instance }}."
          runbook_url: docs/runbooks/node-short.md
          summary: Node {{ $labels.instance }} has {{ $labels.condition }}
        expr: max by (instance, condition) (quorate_node_condition{job="node-exporter",condition=~".+Pressure"}) == 1
        for: 1m
        labels:
          severity: warning
      - alert: MachineDiskNearlyFull
        annotations:
          description: "Images, logs and local volumes need it. Start with: quorate diagnose."
          runbook_url: docs/runbooks/disk-nearly-full.md
          summary: A disk of {{ $labels.instance }} has only {{ $value | humanizePercentage }} of its space or inodes free
        expr: min by (instance) (node_filesystem_avail_bytes{job="node-exporter",mountpoint=~"/|/(var|opt)(/.*)?"} / node_filesystem_size_bytes{job="node-exporter",mountpoint=~"/|/(var|opt)(/.*)?"}) < 0.1 or min by (instance) (node_filesystem_files_free{job="node-exporter",mountpoint=~"/|/(var|opt)(/.*)?"} / node_filesystem_files{job="node-exporter",mountpoint=~"/|/(var|opt)(/.*)?"}) < 0.05
        for: 5m
        labels:
          severity: warning
      - alert: MachineMemoryLow
        annotations:
          description: "The kubelet will evict pods, or the kernel will kill processes. Start with: quorate kubectl top pods -A --sort-by memory."
          runbook_url: docs/runbooks/node-short.md
          summary: Machine {{ $labels.instance }} has only {{ $value | humanizePercentage }} of its memory available
        expr: min by (instance) (node_memory_MemAvailable_bytes{job="node-exporter"} / node_memory_MemTotal_bytes{job="node-exporter"}) < 0.1
        for: 10m
        labels:
          severity: warning
      - alert: ConntrackTableNearlyFull
        annotations:
          description: When the table is full, the kernel drops new connections. Raise net.netfilter.nf_conntrack_max on the machine.
          runbook_url: docs/runbooks/node-short.md
          summary: The conntrack table of {{ $labels.instance }} is {{ $value | humanizePercentage }} full
        expr: max by (instance) (node_nf_conntrack_entries{job="node-exporter"} / (node_nf_conntrack_entries_limit{job="node-exporter"} > 0)) > 0.8
        for: 5m
        labels:
          severity: warning
  - name: quorate-etcd
    rules:
      - alert: EtcdQuorumLost
        annotations:
          description: 'The cluster accepts no changes. Running pods continue. Down: {{ range query "(up{job=\"etcd\"} == 0 or avg_over_time(up{job=\"etcd\"}[1m]) < 0.5) or etcd_server_has_leader{job=\"etcd\"} == 0" }}{{ .Labels.instance }} {{ end }}. Start with: quorate diagnose, which shows how to fix it.'
          runbook_url: docs/runbooks/quorum-lost-machines-down.md
          summary: "etcd has lost its quorum: {{ $value }} of 3 members are up, 2 are needed"
        expr: (count(up{job="etcd"} == 1) or vector(0)) < 2
        for: 1m
        labels:
          severity: critical
      - alert: EtcdNoLeader
        annotations:
          description: "The cluster accepts no changes. If enough members are up, they cannot reach each other or are too slow to elect a leader. Start with: quorate etcd status."
          runbook_url: docs/runbooks/etcd-no-leader.md
          summary: etcd has had no leader for a minute
        expr: (max(etcd_server_has_leader{job="etcd"}) or vector(0)) == 0
        for: 1m
        labels:
          severity: critical
      - alert: EtcdSurvivesNoFailure
        annotations:
          description: 'Missing: {{ range query "(up{job=\"etcd\"} == 0 or avg_over_time(up{job=\"etcd\"}[1m]) < 0.5) or etcd_server_has_leader{job=\"etcd\"} == 0" }}{{ .Labels.instance }} {{ end }}. Do not restart, drain or upgrade any other control plane until they are back. Start with: quorate diagnose.'
          runbook_url: docs/runbooks/control-plane-lost.md
          summary: "The next failure stops writes: only {{ $value }} of 3 etcd members are up, and 2 are needed"
        expr: (count(etcd_server_has_leader{job="etcd"} == 1 unless on (instance) (up{job="etcd"} == 0 or avg_over_time(up{job="etcd"}[1m]) < 0.5)) or vector(0)) == 2
        for: 2m
        labels:
          severity: critical
      - alert: EtcdMemberDown
        annotations:
          description: "The member does not start, or keeps crashing. Start with: quorate machine logs {{ $labels.instance }} --component etcd."
          runbook_url: docs/runbooks/etcd-member-lost.md
          summary: The etcd member on {{ $labels.instance }} is down, but its machine is up
        expr: (up{job="etcd"} == 0 or avg_over_time(up{job="etcd"}[1m]) < 0.5) unless on (instance) instance:up:max == 0
        for: 3m
        labels:
          severity: warning
      - alert: EtcdMemberCutOff
        annotations:
          description: The member cannot reach its peers. Check TCP port 2380 between the machines, in both directions.
          runbook_url: docs/runbooks/etcd-no-leader.md
          summary: The etcd member on {{ $labels.instance }} is cut off from the leader
        expr: etcd_server_has_leader{job="etcd"} == 0 and on () max(etcd_server_has_leader{job="etcd"}) == 1
        for: 2m
        labels:
          severity: warning
      - alert: EtcdClusterSize
        annotations:
          description: A member was removed, or etcd has one that is not in cluster.yaml. It counts for the quorum even if it never starts. Compare quorate etcd members with cluster.yaml.
          runbook_url: docs/runbooks/etcd-member-lost.md
          summary: etcd has {{ $value }} members instead of 3
        expr: max(sum by (instance) (etcd_network_known_peers{job="etcd"})) != 3
        for: 10m
        labels:
          severity: warning
      - alert: EtcdDatabasesDiffer
        annotations:
          description: "All members should have the same data. One of them lags far behind or has wrong data. Start with: quorate etcd status."
          runbook_url: docs/runbooks/etcd-member-lost.md
          summary: "etcd members have different amounts of data: the largest has {{ $value | humanize }} times the smallest"
        expr: max(etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd"}) / min(etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd"}) > 1.5 and max(etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd"}) - min(etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd"}) > 50 * 1024 * 1024
        for: 10m
        labels:
          severity: warning
      - alert: EtcdDatabaseNearlyFull
        annotations:
          description: "At 100 % the cluster accepts no changes. Start with: quorate etcd status, which shows how much of the file is in use."
          runbook_url: docs/runbooks/etcd-nospace.md
          summary: The etcd database on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota
        expr: etcd_mvcc_db_total_size_in_bytes{job="etcd"} / etcd_server_quota_backend_bytes{job="etcd"} > 0.8
        for: 5m
        labels:
          severity: warning
      - alert: EtcdDatabaseGrows
        annotations:
          description: A client keeps creating objects, such as Events. Check which kind of object is the most frequent.
          runbook_url: docs/runbooks/etcd-nospace.md
          summary: The etcd database on {{ $labels.instance }} will reach its quota within four hours
        expr: predict_linear(etcd_mvcc_db_total_size_in_bytes{job="etcd"}[4h], 4 * 3600) > etcd_server_quota_backend_bytes{job="etcd"} and etcd_mvcc_db_total_size_in_bytes{job="etcd"} / etcd_server_quota_backend_bytes{job="etcd"} <= 0.8
        for: 10m
        labels:
          severity: warning
  - name: quorate-etcd-speed
    rules:
      - alert: EtcdSlowDisk
        annotations:
          description: Every write waits for this disk, and a slow leader is replaced. Check what else writes to the disk.
          runbook_url: docs/runbooks/etcd-slow.md
          summary: "The etcd disk on {{ $labels.instance }} is slow: a sync takes {{ $value | humanizeDuration }} (p99)"
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd"}[5m]))) > 0.1
        for: 5m
        labels:
          severity: warning
      - alert: EtcdSlowCommits
        annotations:
          description: Writing the database takes too long. Check the size of the database, and what else writes to the disk.
          runbook_url: docs/runbooks/etcd-slow.md
          summary: "etcd on {{ $labels.instance }} commits slowly: {{ $value | humanizeDuration }} (p99)"
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(etcd_disk_backend_commit_duration_seconds_bucket{job="etcd"}[5m]))) > 0.25
        for: 10m
        labels:
          severity: warning
      - alert: EtcdRequestsFail
        annotations:
          description: The API server on this machine gets errors. Check the log of the member, and alarms in quorate etcd status.
          runbook_url: docs/runbooks/etcd-slow.md
          summary: "{{ $value | humanizePercentage }} of the requests to etcd on {{ $labels.instance }} fail"
        expr: sum by (instance) (rate(grpc_server_handled_total{job="etcd",grpc_type="unary",grpc_code=~"Unknown|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m])) / sum by (instance) (rate(grpc_server_handled_total{job="etcd",grpc_type="unary"}[5m])) > 0.05
        for: 5m
        labels:
          severity: warning
      - alert: EtcdRequestsSlow
        annotations:
          description: The machine lacks CPU time, or a client reads a lot of data at once. Check for clients that list all objects.
          runbook_url: docs/runbooks/etcd-slow.md
          summary: etcd on {{ $labels.instance }} takes {{ $value | humanizeDuration }} to apply a request (p99)
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(etcd_server_apply_duration_seconds_bucket{job="etcd"}[5m]))) > 0.15
        for: 10m
        labels:
          severity: warning
      - alert: EtcdLeaderChanges
        annotations:
          description: Each change stops writes for a second or two. Check for a slow disk, packet loss, or a lack of CPU time.
          runbook_url: docs/runbooks/etcd-slow.md
          summary: etcd has changed its leader {{ $value | printf "%.0f" }} times within an hour
        expr: max(increase(etcd_server_leader_changes_seen_total{job="etcd"}[1h])) >= 4
        labels:
          severity: warning
      - alert: EtcdPeersSlow
        annotations:
          description: The network to member {{ $labels.To }} is slow, which slows every write. Check load and packet loss between the machines.
          runbook_url: docs/runbooks/etcd-slow.md
          summary: An etcd peer answers {{ $labels.instance }} only after {{ $value | humanizeDuration }} (p99)
        expr: histogram_quantile(0.99, sum by (instance, To, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket{job="etcd"}[5m]))) > 0.15
        for: 10m
        labels:
          severity: warning
      - alert: EtcdProposalsFail
        annotations:
          description: Writes were abandoned because the leader changed or the quorum was lost for a moment. Check for leader changes.
          runbook_url: docs/runbooks/etcd-slow.md
          summary: etcd on {{ $labels.instance }} has failed {{ $value | printf "%.0f" }} writes within 15 minutes
        expr: sum by (instance) (increase(etcd_server_proposals_failed_total{job="etcd"}[15m])) > 5
        labels:
          severity: warning
      - alert: EtcdMemoryHigh
        annotations:
          description: Near the limit it spends its time on garbage collection, and above it the kernel kills it. Check for clients that list all objects, and the number of objects.
          runbook_url: docs/runbooks/node-short.md
          summary: etcd on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit
        expr: max by (instance) (avg_over_time((go_memstats_sys_bytes{job="etcd"} - go_memstats_heap_released_bytes{job="etcd"})[5m:15s]) / go_gc_gomemlimit_bytes{job="etcd"}) > 0.8
        for: 10m
        labels:
          severity: warning
  - name: quorate-control-plane
    rules:
      - alert: ApiServersDown
        annotations:
          description: 'Down: {{ range query "up{job=\"apiserver\"} == 0" }}{{ .Labels.instance }} {{ end }}. Without an API server, kubectl fails and nothing in the cluster can change. Start with: quorate status.'
          runbook_url: docs/runbooks/api-server-trouble.md
          summary: Only {{ $value }} of 3 API servers are up
        expr: (count(up{job="apiserver"} == 1) or vector(0)) < 2
        for: 1m
        labels:
          severity: critical
      - alert: ApiServerDown
        annotations:
          description: "Load balancers use the other API servers. Start with: quorate machine logs {{ $labels.instance }} --component kube-apiserver. Also check the etcd member on this machine."
          runbook_url: docs/runbooks/api-server-trouble.md
          summary: The API server on {{ $labels.instance }} is down, but its machine is up
        expr: (up{job="apiserver"} == 0 or avg_over_time(up{job="apiserver"}[1m]) < 0.5) unless on (instance) instance:up:max == 0
        for: 5m
        labels:
          severity: warning
      - alert: ApiServerSlow
        annotations:
          description: Watches, logs and exec do not count. Check whether etcd is slow, and which client sends the most requests.
          runbook_url: docs/runbooks/api-server-trouble.md
          summary: The API server on {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a request (p95)
        expr: histogram_quantile(0.95, sum by (instance, le) (rate(apiserver_request_duration_seconds_bucket{job="apiserver",verb!~"WATCH|CONNECT",subresource!~"log|exec|attach|portforward|proxy"}[5m]))) > 1
        for: 5m
        labels:
          severity: warning
      - alert: ApiServerErrors
        annotations:
          description: Status codes 500 to 599. Check etcd first, then webhooks and aggregated APIs that do not answer.
          runbook_url: docs/runbooks/api-server-trouble.md
          summary: "{{ $value | humanizePercentage }} of the requests to the API server on {{ $labels.instance }} fail with a server error"
        expr: sum by (instance) (rate(apiserver_request_total{job="apiserver",code=~"5.."}[5m])) / sum by (instance) (rate(apiserver_request_total{job="apiserver"}[5m])) > 0.05
        for: 5m
        labels:
          severity: warning
      - alert: ControllerManagerNoLeader
        annotations:
          description: "Failed pods are not replaced, and nothing is scaled. Normally a standby takes over within 20 seconds. Start with: quorate status, which shows the leaders."
          runbook_url: docs/runbooks/no-leader-elected.md
          summary: No kube-controller-manager has been the leader for 30 seconds
        expr: (max(leader_election_master_status{job="kube-controller-manager",name="kube-controller-manager"}) or vector(0)) == 0
        for: 30s
        labels:
          severity: critical
      - alert: SchedulerNoLeader
        annotations:
          description: "New pods stay Pending. Normally a standby takes over within 20 seconds. Start with: quorate status, which shows the leaders."
          runbook_url: docs/runbooks/no-leader-elected.md
          summary: No kube-scheduler has been the leader for 30 seconds
        expr: (max(leader_election_master_status{job="kube-scheduler",name="kube-scheduler"}) or vector(0)) == 0
        for: 30s
        labels:
          severity: critical
      - alert: ControllerManagerLeaderChanges
        annotations:
          description: A leader that cannot renew its lease exits, and its work pauses until another takes over. Check for a slow etcd or API server, and for a lack of CPU time or memory.
          runbook_url: docs/runbooks/no-leader-elected.md
          summary: kube-controller-manager has changed its leader {{ $value }} times within an hour
        expr: sum(changes(leader_election_master_status{job="kube-controller-manager",name="kube-controller-manager"}[1h]) - resets(leader_election_master_status{job="kube-controller-manager",name="kube-controller-manager"}[1h])) > 3
        labels:
          severity: warning
      - alert: SchedulerLeaderChanges
        annotations:
          description: A leader that cannot renew its lease exits, and its work pauses until another takes over. Check for a slow etcd or API server, and for a lack of CPU time or memory.
          runbook_url: docs/runbooks/no-leader-elected.md
          summary: kube-scheduler has changed its leader {{ $value }} times within an hour
        expr: sum(changes(leader_election_master_status{job="kube-scheduler",name="kube-scheduler"}[1h]) - resets(leader_election_master_status{job="kube-scheduler",name="kube-scheduler"}[1h])) > 3
        labels:
          severity: warning
  - name: quorate-load-balancers
    rules:
      - alert: LoadBalancerDown
        annotations:
          description: "The virtual IP moves to another machine if there is one. Start with: systemctl status haproxy on this machine."
          runbook_url: docs/runbooks/load-balancer-trouble.md
          summary: HAProxy on {{ $labels.instance }} is down, but its machine is up
        expr: (up{job="haproxy"} == 0 or avg_over_time(up{job="haproxy"}[1m]) < 0.5) unless on (instance) instance:up:max == 0
        for: 2m
        labels:
          severity: warning
      - alert: LoadBalancerBackendDown
        annotations:
          description: "The API server is not ready, has a wrong certificate, or {{ $value }} load balancers cannot reach it. Start with: quorate status."
          runbook_url: docs/runbooks/load-balancer-trouble.md
          summary: Load balancers do not use the API server on {{ $labels.instance }}, although it is up
        expr: count by (instance) (label_replace(haproxy_server_status{job="haproxy",proxy="kube-apiserver",state="UP"} == 0, "instance", "$1", "server", "(.+)")) and on (instance) up{job="apiserver"} == 1
        for: 2m
        labels:
          severity: warning
      - alert: VirtualIpLost
        annotations:
          description: Clients cannot reach the API through its endpoint. API servers still answer at the addresses of their machines. Check keepalived and the load balancer on each machine.
          runbook_url: docs/runbooks/load-balancer-trouble.md
          summary: No machine holds the virtual IP 10.88.0.10
        expr: sum(quorate_virtual_ip_held) == 0
        for: 1m
        labels:
          severity: critical
      - alert: VirtualIpHeldTwice
        annotations:
          description: "Holders: {{ range query \"quorate_virtual_ip_held == 1\" }}{{ .Labels.instance }} {{ end }}. They do not receive each other's VRRP packets. Check that IP protocol 112 is allowed between them."
          runbook_url: docs/runbooks/load-balancer-trouble.md
          summary: "{{ $value }} machines hold the virtual IP 10.88.0.10"
        expr: sum(quorate_virtual_ip_held) > 1
        for: 1m
        labels:
          severity: critical
      - alert: VirtualIpFlaps
        annotations:
          description: Each move breaks all connections through the address. Check for packet loss, and for a load balancer that fails its checks intermittently.
          runbook_url: docs/runbooks/load-balancer-trouble.md
          summary: The virtual IP 10.88.0.10 has moved {{ $value | printf "%.0f" }} times within 15 minutes
        expr: sum(increase(quorate_virtual_ip_taken_total[15m])) >= 4
        labels:
          severity: warning
  - name: quorate-limits
    rules:
      - alert: ControlPlaneMemoryHigh
        annotations:
          description: "All replicas hold the same objects, so the kernel can kill them together. Start with: quorate diagnose."
          runbook_url: docs/runbooks/limit-reached.md
          summary: "{{ $labels.job }} on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit"
        expr: max by (instance, job) (avg_over_time((go_memstats_sys_bytes{job=~"apiserver|kube-controller-manager|kube-scheduler"} - go_memstats_heap_released_bytes{job=~"apiserver|kube-controller-manager|kube-scheduler"})[5m:15s]) / go_gc_gomemlimit_bytes{job=~"apiserver|kube-controller-manager|kube-scheduler"}) > 0.7
        for: 10m
        labels:
          severity: warning
      - alert: LoadBalancerConnectionsHigh
        annotations:
          description: "At the limit, new clients of the API time out. Start with: quorate diagnose."
          runbook_url: docs/runbooks/limit-reached.md
          summary: HAProxy on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections
        expr: max by (instance) (haproxy_process_current_connections{job="haproxy"} / haproxy_process_max_connections{job="haproxy"}) > 0.8
        for: 5m
        labels:
          severity: warning
      - alert: ServiceAddressesLow
        annotations:
          description: When none is left, Services cannot be created. Delete some, or add a ServiceCIDR.
          runbook_url: docs/runbooks/limit-reached.md
          summary: "{{ $value | humanizePercentage }} of the Service addresses are taken"
        expr: sum(max by (cidr) (kube_apiserver_clusterip_allocator_allocated_ips{job="apiserver"})) / sum(max by (cidr) (kube_apiserver_clusterip_allocator_allocated_ips{job="apiserver"} + kube_apiserver_clusterip_allocator_available_ips{job="apiserver"})) > 0.85
        for: 10m
        labels:
          severity: warning
  - name: quorate-workloads
    rules:
      - alert: ReplicasOnOneNode
        annotations:
          description: "Kubernetes does not move pods to a node that has returned. Start with: quorate up --rebalance."
          runbook_url: docs/runbooks/replicas-on-one-node.md
          summary: All pods of Deployment {{ $labels.namespace }}/{{ $labels.deployment }} run on {{ $labels.instance }}
        expr: count by (namespace, deployment, instance) (label_replace(group by (namespace, pod, instance) (kubelet_container_log_filesystem_used_bytes{job="kubelet",pod=~"(.+)-[4-9bcdf]{6,10}-[a-z0-9]{5}"}), "deployment", "$1", "pod", "(.+)-[4-9bcdf]{6,10}-[a-z0-9]{5}")) > 1 and on (namespace, deployment) count by (namespace, deployment) (count by (namespace, deployment, instance) (label_replace(group by (namespace, pod, instance) (kubelet_container_log_filesystem_used_bytes{job="kubelet",pod=~"(.+)-[4-9bcdf]{6,10}-[a-z0-9]{5}"}), "deployment", "$1", "pod", "(.+)-[4-9bcdf]{6,10}-[a-z0-9]{5}"))) == 1 and on () time() - max(process_start_time_seconds{job="kubelet"}) < 86400 unless on () up{job="kubelet"} == 0
        for: 15m
        labels:
          severity: warning
  - name: quorate-care
    rules:
      - alert: CertificateEndsSoon
        annotations:
          description: "Machines renew their certificates 30 days before they expire. This machine has not. Start with: quorate certs list --expiring-within 30d."
          runbook_url: docs/runbooks/certificates-expired.md
          summary: A certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
        expr: (min by (instance) (quorate_certificate_not_after_seconds) - time()) < 2419200 and (min by (instance) (quorate_certificate_not_after_seconds) - time()) >= 604800
        labels:
          severity: warning
      - alert: CertificateEndsVerySoon
        annotations:
          description: "Components that use the certificate will stop working. A negative time means that it has expired. Start with: quorate certs renew."
          runbook_url: docs/runbooks/certificates-expired.md
          summary: A certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
        expr: (min by (instance) (quorate_certificate_not_after_seconds) - time()) < 604800
        labels:
          severity: critical
      - alert: CertificateRenewalFailed
        annotations:
          description: "The machine retries every day. Start with: journalctl -u quorate-renew-certificates on the machine."
          runbook_url: docs/runbooks/certificates-expired.md
          summary: "{{ $labels.instance }} could not renew its certificates"
        expr: quorate_renewal_last_attempt_success == 0
        for: 5m
        labels:
          severity: warning
      - alert: BackupMissing
        annotations:
          description: "A restore would lose all changes since then. Start with: quorate backup list."
          runbook_url: docs/runbooks/backups-failing.md
          summary: The newest backup is {{ $value | humanizeDuration }} old, twice as long as the schedule allows
        expr: time() - (max(quorate_backup_last_success_timestamp_seconds) or min(process_start_time_seconds{job="etcd"}) and on () count(quorate_certificate_not_after_seconds) > 0) > 46800
        for: 5m
        labels:
          severity: critical
      - alert: BackupFailed
        annotations:
          description: "Backups on other machines may have succeeded. Start with: quorate status, which shows the reason under Backups."
          runbook_url: docs/runbooks/backups-failing.md
          summary: The last backup on {{ $labels.instance }} failed
        expr: quorate_backup_last_attempt_success == 0
        for: 5m
        labels:
          severity: warning
      - alert: RehearsalFailed
        annotations:
          description: "This backup could not restore the cluster. Start with: quorate backup rehearse latest."
          runbook_url: docs/runbooks/rehearse.md
          summary: The last test restore of a backup failed
        expr: avg(quorate_rehearsal_last_attempt_success) < 0.5
        labels:
          severity: warning
      - alert: RehearsalOverdue
        annotations:
          description: "Test that a backup restores. This takes about a minute and does not touch the cluster: quorate backup rehearse latest."
          runbook_url: docs/runbooks/rehearse.md
          summary: No backup has been test-restored for {{ $value | humanizeDuration }}
        expr: time() - (max(quorate_rehearsal_last_success_timestamp_seconds) or min(quorate_certificate_not_after_seconds{name="ca"}) - 315360000) > 7776000
        labels:
          severity: warning
  - name: quorate-monitoring
    rules:
      - alert: TargetDown
        annotations:
          description: The component is not running, or Prometheus cannot reach it. Alerts that need its metrics cannot fire. The first command of the runbook shows the reason.
          runbook_url: docs/runbooks/monitoring-trouble.md
          summary: Prometheus cannot read metrics from {{ $labels.job }} on {{ $labels.instance }}
        expr: (up{job!~"etcd|apiserver|haproxy"} == 0 or avg_over_time(up{job!~"etcd|apiserver|haproxy"}[1m]) < 0.5) unless on (instance) instance:up:max == 0
        for: 10m
        labels:
          severity: warning
      - alert: AlertsNotSent
        annotations:
          description: You get no notifications, unless the other replica can deliver them. Start with the pods in the namespace quorate-monitoring.
          runbook_url: docs/runbooks/monitoring-trouble.md
          summary: Prometheus {{ $labels.instance }} cannot deliver alerts to any Alertmanager
        expr: min by (instance) (rate(prometheus_notifications_dropped_total[5m])) > 0
        for: 5m
        labels:
          severity: warning
      - alert: Watchdog
        annotations:
          description: "This alert always fires. Send it to a service that notifies you when it stops: then Prometheus, Alertmanager or the delivery is broken."
          runbook_url: docs/runbooks/monitoring-trouble.md
          summary: Alerts are delivered
        expr: vector(1)
        labels:
          severity: none
