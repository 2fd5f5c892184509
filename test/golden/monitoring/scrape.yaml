# Written by quorate for the cluster demo.
# Use a Prometheus that scrapes only this cluster: with etcd members of two clusters, a lost quorum goes unnoticed.
scrape_configs:
  - job_name: etcd
    metric_relabel_configs:
      - regex: (apiserver_request_duration_seconds|etcd_disk_backend_commit_duration_seconds|etcd_disk_wal_fsync_duration_seconds|etcd_network_peer_round_trip_time_seconds|etcd_server_apply_duration_seconds)_bucket
        replacement: kept
        source_labels:
          - __name__
        target_label: __tmp_kept
      - action: drop
        regex: .+_bucket;
        source_labels:
          - __name__
          - __tmp_kept
      - action: labeldrop
        regex: __tmp_kept
    scrape_interval: 10s
    static_configs:
      - labels:
          instance: cp1
        targets:
          - 10.88.0.11:2381
      - labels:
          instance: cp2
        targets:
          - 10.88.0.12:2381
      - labels:
          instance: cp3
        targets:
          - 10.88.0.13:2381
  - authorization:
      credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token
    job_name: apiserver
    metric_relabel_configs:
      - regex: (apiserver_request_duration_seconds|etcd_disk_backend_commit_duration_seconds|etcd_disk_wal_fsync_duration_seconds|etcd_network_peer_round_trip_time_seconds|etcd_server_apply_duration_seconds)_bucket
        replacement: kept
        source_labels:
          - __name__
        target_label: __tmp_kept
      - action: drop
        regex: .+_bucket;
        source_labels:
          - __name__
          - __tmp_kept
      - action: labeldrop
        regex: __tmp_kept
      - action: drop
        regex: apiserver_request_(sli|slo)_duration_seconds_.+
        source_labels:
          - __name__
      - action: drop
        regex: apiserver_request_duration_seconds_bucket;(CONNECT|WATCH)
        source_labels:
          - __name__
          - verb
      - action: drop
        regex: apiserver_request_duration_seconds_bucket;(0\.005|0\.6|1\.25|(3|4|6|8|15|20|45)(\.0)?)
        source_labels:
          - __name__
          - le
    scheme: https
    scrape_interval: 10s
    static_configs:
      - labels:
          instance: cp1
        targets:
          - 10.88.0.11:6443
      - labels:
          instance: cp2
        targets:
          - 10.88.0.12:6443
      - labels:
          instance: cp3
        targets:
          - 10.88.0.13:6443
    tls_config:
      ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
  - authorization:
      credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token
    job_name: kube-controller-manager
    metric_relabel_configs:
      - regex: (apiserver_request_duration_seconds|etcd_disk_backend_commit_duration_seconds|etcd_disk_wal_fsync_duration_seconds|etcd_network_peer_round_trip_time_seconds|etcd_server_apply_duration_seconds)_bucket
        replacement: kept
        source_labels:
          - __name__
        target_label: __tmp_kept
      - action: drop
        regex: .+_bucket;
        source_labels:
          - __name__
          - __tmp_kept
      - action: labeldrop
        regex: __tmp_kept
    scheme: https
    scrape_interval: 10s
    static_configs:
      - labels:
          instance: cp1
        targets:
          - 10.88.0.11:10257
      - labels:
          instance: cp2
        targets:
          - 10.88.0.12:10257
      - labels:
          instance: cp3
        targets:
          - 10.88.0.13:10257
    tls_config:
      insecure_skip_verify: true
  - authorization:
      credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token
    job_name: kube-scheduler
    metric_relabel_configs:
      - regex: (apiserver_request_duration_seconds|etcd_disk_backend_commit_duration_seconds|etcd_disk_wal_fsync_duration_seconds|etcd_network_peer_round_trip_time_seconds|etcd_server_apply_duration_seconds)_bucket
        replacement: kept
        source_labels:
          - __name__
        target_label: __tmp_kept
      - action: drop
        regex: .+_bucket;
        source_labels:
          - __name__
          - __tmp_kept
      - action: labeldrop
        regex: __tmp_kept
    scheme: https
    scrape_interval: 10s
    static_configs:
      - labels:
          instance: cp1
        targets:
          - 10.88.0.11:10259
      - labels:
          instance: cp2
        targets:
          - 10.88.0.12:10259
      - labels:
          instance: cp3
        targets:
          - 10.88.0.13:10259
    tls_config:
      insecure_skip_verify: true
  - authorization:
      credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token
    job_name: kubelet
    metric_relabel_configs:
      - regex: (apiserver_request_duration_seconds|etcd_disk_backend_commit_duration_seconds|etcd_disk_wal_fsync_duration_seconds|etcd_network_peer_round_trip_time_seconds|etcd_server_apply_duration_seconds)_bucket
        replacement: kept
        source_labels:
          - __name__
        target_label: __tmp_kept
      - action: drop
        regex: .+_bucket;
        source_labels:
          - __name__
          - __tmp_kept
      - action: labeldrop
        regex: __tmp_kept
    scheme: https
    scrape_interval: 10s
    static_configs:
      - labels:
          instance: cp1
        targets:
          - 10.88.0.11:10250
      - labels:
          instance: cp2
        targets:
          - 10.88.0.12:10250
      - labels:
          instance: cp3
        targets:
          - 10.88.0.13:10250
      - labels:
          instance: w1
        targets:
          - 10.88.0.21:10250
      - labels:
          instance: w2
        targets:
          - 10.88.0.22:10250
    tls_config:
      ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
  - job_name: haproxy
    scrape_interval: 10s
    static_configs:
      - labels:
          instance: cp1
        targets:
          - 10.88.0.11:8404
      - labels:
          instance: cp2
        targets:
          - 10.88.0.12:8404
      - labels:
          instance: cp3
        targets:
          - 10.88.0.13:8404
  - job_name: node-exporter
    scrape_interval: 10s
    static_configs:
      - labels:
          instance: cp1
        targets:
          - 10.88.0.11:9100
      - labels:
          instance: cp2
        targets:
          - 10.88.0.12:9100
      - labels:
          instance: cp3
        targets:
          - 10.88.0.13:9100
      - labels:
          instance: w1
        targets:
          - 10.88.0.21:9100
      - labels:
          instance: w2
        targets:
          - 10.88.0.22:9100
