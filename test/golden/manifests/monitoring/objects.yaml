apiVersion: v1
kind: Namespace
metadata:
  name: quorate-monitoring
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: prometheus
  namespace: quorate-monitoring
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate:prometheus
rules:
  - nonResourceURLs:
      - /metrics
    verbs:
      - get
  - apiGroups:
      - ""
    resources:
      - nodes/metrics
    verbs:
      - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: quorate:prometheus
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: quorate:prometheus
subjects:
  - kind: ServiceAccount
    name: prometheus
    namespace: quorate-monitoring
---
apiVersion: v1
data:
  prometheus.yml, against monitoring/scrape.yaml: |
    + alerting:
    +   alertmanagers:
    +     - dns_sd_configs:
    +         - names:
    +             - alertmanager-peers.quorate-monitoring.svc.cluster.local.
    +           port: 9093
    +           refresh_interval: 15s
    +           type: A
    +     - static_configs:
    +         - targets:
    +             - 10.43.0.12:9093
    + global:
    +   evaluation_interval: 10s
    +   external_labels:
    +     cluster: demo
    +   scrape_interval: 10s
    +   scrape_timeout: 8s
    + rule_files:
    +   - /etc/prometheus/rules.yml
    @ scrape_configs:
    -     scrape_interval: 10s
    -     scrape_interval: 10s
    -     scrape_interval: 10s
    -     scrape_interval: 10s
    -     scrape_interval: 10s
    -     scrape_interval: 10s
    -     scrape_interval: 10s
    +   - dns_sd_configs:
    +       - names:
    +           - prometheus-peers.quorate-monitoring.svc.cluster.local.
    +         port: 9090
    +         refresh_interval: 15s
    +         type: A
    @ scrape_configs:
    +     job_name: prometheus
    +     metric_relabel_configs:
    +       - regex: (apiserver_request_duration_seconds|etcd_disk_backend_commit_duration_seconds|etcd_disk_wal_fsync_duration_seconds|etcd_network_peer_round_trip_time_seconds|etcd_server_apply_duration_seconds)_bucket
    +         replacement: kept
    +         source_labels:
    +           - __name__
    +         target_label: __tmp_kept
    +       - action: drop
    +         regex: .+_bucket;
    +         source_labels:
    +           - __name__
    +           - __tmp_kept
    +       - action: labeldrop
    +         regex: __tmp_kept
    @ scrape_configs:
    +   - dns_sd_configs:
    +       - names:
    +           - alertmanager-peers.quorate-monitoring.svc.cluster.local.
    +         port: 9093
    +         refresh_interval: 15s
    +         type: A
    @ scrape_configs:
    +     job_name: alertmanager
    +     metric_relabel_configs:
    +       - regex: (apiserver_request_duration_seconds|etcd_disk_backend_commit_duration_seconds|etcd_disk_wal_fsync_duration_seconds|etcd_network_peer_round_trip_time_seconds|etcd_server_apply_duration_seconds)_bucket
    +         replacement: kept
    +         source_labels:
    +           - __name__
    +         target_label: __tmp_kept
    +       - action: drop
    +         regex: .+_bucket;
    +         source_labels:
    +           - __name__
    +           - __tmp_kept
    +       - action: labeldrop
    +         regex: __tmp_kept
    + storage:
    +   tsdb:
    +     retention:
    +       size: 1GB
    +       time: 7d
kind: ConfigMap
metadata:
  name: prometheus
  namespace: quorate-monitoring
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: prometheus
  name: prometheus
  namespace: quorate-monitoring
spec:
  minReadySeconds: 15
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: prometheus
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
    type: RollingUpdate
  template:
    metadata:
      labels:
        app.kubernetes.io/name: prometheus
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: prometheus
                topologyKey: node-role.kubernetes.io/worker
              weight: 100
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: prometheus
                topologyKey: node-role.kubernetes.io/control-plane
              weight: 100
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app.kubernetes.io/name: prometheus
              topologyKey: kubernetes.io/hostname
      containers:
        - args:
            - --config.file=/etc/prometheus/prometheus.yml
            - --config.auto-reload
            - --storage.tsdb.path=/prometheus
            - --log.level=warn
          image: quay.io/prometheus/prometheus:v3.15.0
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /-/healthy
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
          name: prometheus
          ports:
            - containerPort: 9090
              name: http
              protocol: TCP
          readinessProbe:
            httpGet:
              path: /-/ready
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            limits:
              memory: 1000Mi
            requests:
              cpu: 50m
              memory: 250Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
            runAsGroup: 65534
            runAsNonRoot: true
            runAsUser: 65534
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - mountPath: /etc/prometheus
              name: config
              readOnly: true
            - mountPath: /prometheus
              name: data
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-cluster-critical
      serviceAccountName: prometheus
      tolerations:
        - key: CriticalAddonsOnly
          operator: Exists
        - effect: NoSchedule
          key: node-role.kubernetes.io/control-plane
        - effect: NoExecute
          key: node.kubernetes.io/not-ready
          operator: Exists
          tolerationSeconds: 30
        - effect: NoExecute
          key: node.kubernetes.io/unreachable
          operator: Exists
          tolerationSeconds: 30
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/name: prometheus
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - configMap:
            name: prometheus
          name: config
        - emptyDir:
            sizeLimit: 3Gi
          name: data
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/name: prometheus
  name: prometheus
  namespace: quorate-monitoring
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: prometheus
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: prometheus
  name: prometheus
  namespace: quorate-monitoring
spec:
  clusterIP: 10.43.0.11
  ports:
    - name: http
      port: 9090
      protocol: TCP
      targetPort: 9090
  selector:
    app.kubernetes.io/name: prometheus
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: prometheus
  name: prometheus-peers
  namespace: quorate-monitoring
spec:
  clusterIP: None
  ports:
    - name: http
      port: 9090
      protocol: TCP
      targetPort: 9090
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: prometheus
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: alertmanager
  name: alertmanager
  namespace: quorate-monitoring
spec:
  minReadySeconds: 15
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: alertmanager
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
    type: RollingUpdate
  template:
    metadata:
      annotations:
        quorate/config: b65eb292ceab6020be9d0c48ca9b0ddef1f34f02b8380e82d5655caa78f88955
      labels:
        app.kubernetes.io/name: alertmanager
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: alertmanager
                topologyKey: node-role.kubernetes.io/worker
              weight: 100
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: alertmanager
                topologyKey: node-role.kubernetes.io/control-plane
              weight: 100
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app.kubernetes.io/name: alertmanager
              topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      containers:
        - args:
            - --config.file=/etc/alertmanager/alertmanager.yml
            - --storage.path=/alertmanager
            - --cluster.advertise-address=$(POD_IP):9094
            - --cluster.peer=alertmanager-peers.quorate-monitoring.svc.cluster.local.:9094
            - --log.level=warn
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          image: quay.io/prometheus/alertmanager:v0.34.2
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /-/healthy
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
          name: alertmanager
          ports:
            - containerPort: 9093
              name: http
              protocol: TCP
          readinessProbe:
            httpGet:
              path: /-/ready
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            limits:
              memory: 200Mi
            requests:
              cpu: 50m
              memory: 50Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
            runAsGroup: 65534
            runAsNonRoot: true
            runAsUser: 65534
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - mountPath: /etc/alertmanager
              name: config
              readOnly: true
            - mountPath: /alertmanager
              name: data
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-cluster-critical
      tolerations:
        - key: CriticalAddonsOnly
          operator: Exists
        - effect: NoSchedule
          key: node-role.kubernetes.io/control-plane
        - effect: NoExecute
          key: node.kubernetes.io/not-ready
          operator: Exists
          tolerationSeconds: 30
        - effect: NoExecute
          key: node.kubernetes.io/unreachable
          operator: Exists
          tolerationSeconds: 30
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/name: alertmanager
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - name: config
          secret:
            secretName: alertmanager
        - emptyDir:
            sizeLimit: 256Mi
          name: data
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/name: alertmanager
  name: alertmanager
  namespace: quorate-monitoring
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: alertmanager
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: alertmanager
  name: alertmanager
  namespace: quorate-monitoring
spec:
  clusterIP: 10.43.0.12
  ports:
    - name: http
      port: 9093
      protocol: TCP
      targetPort: 9093
  selector:
    app.kubernetes.io/name: alertmanager
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: alertmanager
  name: alertmanager-peers
  namespace: quorate-monitoring
spec:
  clusterIP: None
  ports:
    - name: http
      port: 9093
      protocol: TCP
      targetPort: 9093
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: alertmanager
