# group access
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubeadm:cluster-admins
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: cluster-admin
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: kubeadm:cluster-admins
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubeadm:kubelet-bootstrap
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:node-bootstrapper
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:bootstrappers:kubeadm:default-node-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubeadm:node-autoapprove-bootstrap
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:certificates.k8s.io:certificatesigningrequests:nodeclient
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:bootstrappers:kubeadm:default-node-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubeadm:node-autoapprove-certificate-rotation
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:certificates.k8s.io:certificatesigningrequests:selfnodeclient
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:nodes
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kubeadm:get-nodes
rules:
  - apiGroups:
      - ""
    resources:
      - nodes
    verbs:
      - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubeadm:get-nodes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kubeadm:get-nodes
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:bootstrappers:kubeadm:default-node-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubeadm:apiserver-kubelet-client
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:kubelet-api-admin
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: User
    name: kube-apiserver-kubelet-client
---
apiVersion: v1
data:
  kubeconfig: |
    apiVersion: v1
    clusters:
      - cluster:
          certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCkFBQUEKLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=
          server: https://10.88.0.10:6443
        name: ""
    contexts: null
    current-context: ""
    kind: Config
    users: null
kind: ConfigMap
metadata:
  name: cluster-info
  namespace: kube-public
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kubeadm:bootstrap-signer-clusterinfo
  namespace: kube-public
rules:
  - apiGroups:
      - ""
    resourceNames:
      - cluster-info
    resources:
      - configmaps
    verbs:
      - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kubeadm:bootstrap-signer-clusterinfo
  namespace: kube-public
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kubeadm:bootstrap-signer-clusterinfo
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: User
    name: system:anonymous
---
apiVersion: v1
data:
  ClusterConfiguration: |
    apiServer:
      certSANs:
        - localhost
        - 127.0.0.1
      extraArgs:
        - name: admission-control-config-file
          value: /etc/kubernetes/kube-apiserver/admission.yaml
        - name: audit-log-maxage
          value: "30"
        - name: audit-log-maxbackup
          value: "10"
        - name: audit-log-maxsize
          value: "100"
        - name: audit-log-path
          value: /var/log/kubernetes/audit/audit.log
        - name: audit-policy-file
          value: /etc/kubernetes/kube-apiserver/audit-policy.yaml
        - name: authentication-config
          value: /etc/kubernetes/kube-apiserver/authentication.yaml
        - name: enable-admission-plugins
          value: NodeRestriction,EventRateLimit
        - name: encryption-provider-config
          value: /etc/kubernetes/enc/enc.yaml
        - name: encryption-provider-config-automatic-reload
          value: "true"
        - name: goaway-chance
          value: "0.001"
        - name: kubelet-certificate-authority
          value: /etc/kubernetes/pki/ca.crt
        - name: profiling
          value: "false"
        - name: request-timeout
          value: 1m0s
        - name: shutdown-delay-duration
          value: 5s
        - name: shutdown-watch-termination-grace-period
          value: 5s
        - name: tls-cipher-suites
          value: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
        - name: tls-min-version
          value: VersionTLS12
      extraVolumes:
        - hostPath: /var/log/kubernetes/audit
          mountPath: /var/log/kubernetes/audit
          name: audit-log
          pathType: DirectoryOrCreate
        - hostPath: /etc/kubernetes/kube-apiserver
          mountPath: /etc/kubernetes/kube-apiserver
          name: apiserver-config
          pathType: DirectoryOrCreate
          readOnly: true
        - hostPath: /etc/kubernetes/enc
          mountPath: /etc/kubernetes/enc
          name: encryption-config
          pathType: DirectoryOrCreate
          readOnly: true
    apiVersion: kubeadm.k8s.io/v1beta4
    certificatesDir: /etc/kubernetes/pki
    clusterName: demo
    controlPlaneEndpoint: 10.88.0.10:6443
    controllerManager:
      extraArgs:
        - name: bind-address
          value: 127.0.0.1
        - name: kube-api-burst
          value: "200"
        - name: kube-api-qps
          value: "100"
        - name: leader-elect
          value: "true"
        - name: leader-elect-lease-duration
          value: 15s
        - name: leader-elect-renew-deadline
          value: 10s
        - name: leader-elect-retry-period
          value: 1s
        - name: node-cidr-mask-size
          value: "24"
        - name: permit-port-sharing
          value: "true"
        - name: profiling
          value: "false"
        - name: terminated-pod-gc-threshold
          value: "12500"
        - name: tls-cipher-suites
          value: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
    dns: {}
    encryptionAlgorithm: ECDSA-P256
    etcd:
      local:
        dataDir: /var/lib/etcd
        extraArgs:
          - name: cipher-suites
            value: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
          - name: election-timeout
            value: "1000"
          - name: feature-gates
            value: InitialCorruptCheck=true
          - name: heartbeat-interval
            value: "100"
          - name: quota-backend-bytes
            value: "8589934592"
          - name: snapshot-count
            value: "1000"
          - name: watch-progress-notify-interval
            value: 30s
        imageTag: 3.6.16-0
    imageRepository: registry.k8s.io
    kind: ClusterConfiguration
    kubernetesVersion: v1.36.3
    networking:
      dnsDomain: cluster.local
      podSubnet: 10.42.0.0/16
      serviceSubnet: 10.43.0.0/16
    proxy: {}
    scheduler:
      extraArgs:
        - name: bind-address
          value: 127.0.0.1
        - name: leader-elect
          value: "true"
        - name: leader-elect-lease-duration
          value: 15s
        - name: leader-elect-renew-deadline
          value: 10s
        - name: leader-elect-retry-period
          value: 1s
        - name: permit-port-sharing
          value: "true"
        - name: profiling
          value: "false"
        - name: tls-cipher-suites
          value: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
kind: ConfigMap
metadata:
  name: kubeadm-config
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kubeadm:nodes-kubeadm-config
  namespace: kube-system
rules:
  - apiGroups:
      - ""
    resourceNames:
      - kubeadm-config
    resources:
      - configmaps
    verbs:
      - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kubeadm:nodes-kubeadm-config
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kubeadm:nodes-kubeadm-config
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:bootstrappers:kubeadm:default-node-token
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:nodes
---
apiVersion: v1
data:
  kubelet: |
    apiVersion: kubelet.config.k8s.io/v1beta1
    authentication:
      anonymous:
        enabled: false
      webhook:
        enabled: true
      x509:
        clientCAFile: /etc/kubernetes/pki/ca.crt
    authorization:
      mode: Webhook
    cgroupDriver: systemd
    clusterDNS:
      - 10.43.0.10
    clusterDomain: cluster.local
    containerLogMaxFiles: 5
    containerLogMaxSize: 10Mi
    containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
    healthzBindAddress: 127.0.0.1
    healthzPort: 10248
    kind: KubeletConfiguration
    readOnlyPort: 0
    rotateCertificates: true
    serverTLSBootstrap: true
    shutdownGracePeriodByPodPriority:
      - priority: 0
        shutdownGracePeriodSeconds: 60
      - priority: 1000000000
        shutdownGracePeriodSeconds: 30
      - priority: 2000000000
        shutdownGracePeriodSeconds: 10
    tlsCipherSuites:
      - TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
      - TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
      - TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
      - TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
    tlsMinVersion: VersionTLS12
kind: ConfigMap
metadata:
  name: kubelet-config
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kubeadm:kubelet-config
  namespace: kube-system
rules:
  - apiGroups:
      - ""
    resourceNames:
      - kubelet-config
    resources:
      - configmaps
    verbs:
      - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kubeadm:kubelet-config
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kubeadm:kubelet-config
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:nodes
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:bootstrappers:kubeadm:default-node-token
---
# group networking
apiVersion: v1
kind: Namespace
metadata:
  labels:
    k8s-app: flannel
    pod-security.kubernetes.io/enforce: privileged
  name: kube-flannel
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kube-proxy
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubeadm:node-proxier
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:node-proxier
subjects:
  - kind: ServiceAccount
    name: kube-proxy
    namespace: kube-system
---
apiVersion: v1
data:
  config.conf: |
    apiVersion: kubeproxy.config.k8s.io/v1alpha1
    bindAddress: 0.0.0.0
    clientConnection:
      kubeconfig: /var/lib/kube-proxy/kubeconfig.conf
    clusterCIDR: 10.42.0.0/16
    conntrack:
      maxPerCore: 0
    kind: KubeProxyConfiguration
    metricsBindAddress: 127.0.0.1:10249
    mode: nftables
  kubeconfig.conf: |
    apiVersion: v1
    clusters:
      - cluster:
          certificate-authority: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
          server: https://10.88.0.10:6443
        name: default
    contexts:
      - context:
          cluster: default
          namespace: default
          user: default
        name: default
    current-context: default
    kind: Config
    users:
      - name: default
        user:
          tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
kind: ConfigMap
metadata:
  labels:
    app: kube-proxy
  name: kube-proxy
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kube-proxy
  namespace: kube-system
rules:
  - apiGroups:
      - ""
    resourceNames:
      - kube-proxy
    resources:
      - configmaps
    verbs:
      - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kube-proxy
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kube-proxy
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:bootstrappers:kubeadm:default-node-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: flannel
rules:
  - apiGroups:
      - ""
    resources:
      - pods
    verbs:
      - get
  - apiGroups:
      - ""
    resources:
      - nodes
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - ""
    resources:
      - nodes/status
    verbs:
      - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: flannel
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: flannel
subjects:
  - kind: ServiceAccount
    name: flannel
    namespace: kube-flannel
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: flannel
  namespace: kube-flannel
---
apiVersion: v1
data:
  ip6tables: |
    #!/usr/bin/echo v1.8.0
  iptables: |
    #!/usr/bin/echo v1.8.0
  net-conf.json: |
    {
      "Network": "10.42.0.0/16",
      "EnableNFTables": true,
      "Backend": {
        "Type": "vxlan",
        "Port": 8472
      }
    }
kind: ConfigMap
metadata:
  labels:
    app: flannel
    k8s-app: flannel
    tier: node
  name: kube-flannel-cfg
  namespace: kube-flannel
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: flannel-standby
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: flannel
subjects:
  - kind: ServiceAccount
    name: flannel-standby
    namespace: kube-system
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: flannel-standby
  namespace: kube-system
---
apiVersion: v1
data:
  ip6tables: |
    #!/usr/bin/echo v1.8.0
  iptables: |
    #!/usr/bin/echo v1.8.0
  net-conf.json: |
    {
      "Network": "10.42.0.0/16",
      "EnableNFTables": true,
      "Backend": {
        "Type": "vxlan",
        "Port": 8472
      }
    }
  standby: |
    #!/bin/sh
    # Written by quorate. Runs its arguments, flanneld, until the flanneld of kube-flannel-ds runs on this node.
    HEAD_START_SECONDS=10
    POLL_SECONDS=5
    SOCKET_TABLE=/proc/net/tcp
    HEALTH_LISTENER='0100007F:1F91 00000000:0000 0A'
    set -u
    trap 'exit 0' TERM

    # The shell handles a signal during `wait`, but not during a command.
    pause() {
      sleep "$1" &
      wait $!
    }

    flanneld=
    pause "$HEAD_START_SECONDS"
    until grep -qF "$HEALTH_LISTENER" "$SOCKET_TABLE"; do
      if [ -z "$flanneld" ] || ! kill -0 "$flanneld" 2>/dev/null; then
        echo 'kube-flannel-ds does not run on this node: starting flanneld'
        "$@" &
        flanneld=$!
      fi
      pause "$POLL_SECONDS"
    done
    # flanneld leaves its device and routes in place.
    [ -z "$flanneld" ] || kill "$flanneld"
    echo 'kube-flannel-ds runs on this node'
    pause infinity
kind: ConfigMap
metadata:
  name: flannel-standby
  namespace: kube-system
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    k8s-app: kube-proxy
  name: kube-proxy
  namespace: kube-system
spec:
  selector:
    matchLabels:
      k8s-app: kube-proxy
  template:
    metadata:
      labels:
        k8s-app: kube-proxy
    spec:
      containers:
        - command:
            - /usr/local/bin/kube-proxy
            - --config=/var/lib/kube-proxy/config.conf
            - --hostname-override=$(NODE_NAME)
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: HTTP2_READ_IDLE_TIMEOUT_SECONDS
              value: "5"
            - name: HTTP2_PING_TIMEOUT_SECONDS
              value: "3"
          image: registry.k8s.io/kube-proxy:v1.36.3
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 4
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 10249
            periodSeconds: 10
            terminationGracePeriodSeconds: 5
            timeoutSeconds: 5
          name: kube-proxy
          resources:
            requests:
              cpu: 50m
              memory: 40Mi
          securityContext:
            privileged: true
          startupProbe:
            failureThreshold: 86400
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 10249
            periodSeconds: 1
          volumeMounts:
            - mountPath: /var/lib/kube-proxy
              name: kube-proxy
            - mountPath: /run/xtables.lock
              name: xtables-lock
            - mountPath: /usr/sbin
              name: sbin
              readOnly: true
            - mountPath: /lib
              name: lib
              readOnly: true
            - mountPath: /lib64
              name: lib64
              readOnly: true
            - mountPath: /usr/lib
              name: usr-lib
              readOnly: true
      hostNetwork: true
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-node-critical
      serviceAccountName: kube-proxy
      tolerations:
        - operator: Exists
      volumes:
        - configMap:
            name: kube-proxy
          name: kube-proxy
        - hostPath:
            path: /run/xtables.lock
            type: FileOrCreate
          name: xtables-lock
        - hostPath:
            path: /usr/sbin
          name: sbin
        - hostPath:
            path: /usr/lib
          name: lib
        - hostPath:
            path: /usr/lib64
          name: lib64
        - hostPath:
            path: /usr/lib
          name: usr-lib
  updateStrategy:
    type: RollingUpdate
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app: flannel
    k8s-app: flannel
    tier: node
  name: kube-flannel-ds
  namespace: kube-flannel
spec:
  selector:
    matchLabels:
      app: flannel
  template:
    metadata:
      labels:
        app: flannel
        k8s-app: flannel
        tier: node
    spec:
      containers:
        - args:
            - --kube-subnet-mgr
            - --iface=$(HOST_IP)
            - --ip-masq=false
            - --iptables-forward-rules=false
            - --healthz-ip=127.0.0.1
            - --healthz-port=8081
          command:
            - /opt/bin/flanneld
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: KUBERNETES_SERVICE_HOST
              value: 10.88.0.10
            - name: KUBERNETES_SERVICE_PORT
              value: "6443"
            - name: PATH
              value: /usr/sbin:/etc/kube-flannel/
            - name: EVENT_QUEUE_DEPTH
              value: "5000"
            - name: HTTP2_READ_IDLE_TIMEOUT_SECONDS
              value: "5"
            - name: HTTP2_PING_TIMEOUT_SECONDS
              value: "3"
          image: ghcr.io/flannel-io/flannel:v0.28.4
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 4
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 8081
            periodSeconds: 10
            terminationGracePeriodSeconds: 5
            timeoutSeconds: 5
          name: kube-flannel
          resources:
            requests:
              cpu: 50m
              memory: 50Mi
          securityContext:
            capabilities:
              add:
                - NET_ADMIN
                - NET_RAW
            privileged: false
          startupProbe:
            failureThreshold: 86400
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 8081
            periodSeconds: 1
          volumeMounts:
            - mountPath: /run/flannel
              name: run
            - mountPath: /etc/kube-flannel/
              name: flannel-cfg
            - mountPath: /usr/sbin
              name: sbin
              readOnly: true
            - mountPath: /lib
              name: lib
              readOnly: true
            - mountPath: /lib64
              name: lib64
              readOnly: true
            - mountPath: /etc/alternatives
              name: alternatives
              readOnly: true
            - mountPath: /usr/lib
              name: usr-lib
              readOnly: true
            - mountPath: /usr/bin
              name: bin
              readOnly: true
      hostNetwork: true
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-node-critical
      serviceAccountName: flannel
      tolerations:
        - operator: Exists
      volumes:
        - hostPath:
            path: /run/flannel
            type: DirectoryOrCreate
          name: run
        - configMap:
            defaultMode: 493
            name: kube-flannel-cfg
          name: flannel-cfg
        - hostPath:
            path: /usr/sbin
          name: sbin
        - hostPath:
            path: /usr/lib
          name: lib
        - hostPath:
            path: /usr/lib64
          name: lib64
        - hostPath:
            path: /etc/alternatives
          name: alternatives
        - hostPath:
            path: /usr/lib
          name: usr-lib
        - hostPath:
            path: /usr/bin
          name: bin
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app: flannel-standby
  name: flannel-standby
  namespace: kube-system
spec:
  selector:
    matchLabels:
      app: flannel-standby
  template:
    metadata:
      labels:
        app: flannel-standby
    spec:
      containers:
        - args:
            - --kube-subnet-mgr
            - --iface=$(HOST_IP)
            - --ip-masq=false
            - --iptables-forward-rules=false
          command:
            - /usr/bin/sh
            - /etc/kube-flannel/standby
            - /opt/bin/flanneld
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: KUBERNETES_SERVICE_HOST
              value: 10.88.0.10
            - name: KUBERNETES_SERVICE_PORT
              value: "6443"
            - name: PATH
              value: /usr/sbin:/usr/bin:/etc/kube-flannel/
            - name: EVENT_QUEUE_DEPTH
              value: "5000"
            - name: HTTP2_READ_IDLE_TIMEOUT_SECONDS
              value: "5"
            - name: HTTP2_PING_TIMEOUT_SECONDS
              value: "3"
          image: ghcr.io/flannel-io/flannel:v0.28.4
          imagePullPolicy: IfNotPresent
          name: flannel-standby
          resources:
            requests:
              cpu: 10m
              memory: 5Mi
          securityContext:
            capabilities:
              add:
                - NET_ADMIN
                - NET_RAW
            privileged: false
          volumeMounts:
            - mountPath: /run/flannel
              name: run
            - mountPath: /etc/kube-flannel/
              name: flannel-cfg
            - mountPath: /usr/sbin
              name: sbin
              readOnly: true
            - mountPath: /lib
              name: lib
              readOnly: true
            - mountPath: /lib64
              name: lib64
              readOnly: true
            - mountPath: /etc/alternatives
              name: alternatives
              readOnly: true
            - mountPath: /usr/lib
              name: usr-lib
              readOnly: true
            - mountPath: /usr/bin
              name: bin
              readOnly: true
      hostNetwork: true
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-node-critical
      serviceAccountName: flannel-standby
      tolerations:
        - operator: Exists
      volumes:
        - hostPath:
            path: /run/flannel
            type: DirectoryOrCreate
          name: run
        - configMap:
            defaultMode: 493
            name: flannel-standby
          name: flannel-cfg
        - hostPath:
            path: /usr/sbin
          name: sbin
        - hostPath:
            path: /usr/lib
          name: lib
        - hostPath:
            path: /usr/lib64
          name: lib64
        - hostPath:
            path: /etc/alternatives
          name: alternatives
        - hostPath:
            path: /usr/lib
          name: usr-lib
        - hostPath:
            path: /usr/bin
          name: bin
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 100%
    type: RollingUpdate
---
# group dns
apiVersion: v1
kind: ServiceAccount
metadata:
  name: coredns
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: system:coredns
rules:
  - apiGroups:
      - ""
    resources:
      - endpoints
      - services
      - pods
      - namespaces
    verbs:
      - list
      - watch
  - apiGroups:
      - discovery.k8s.io
    resources:
      - endpointslices
    verbs:
      - list
      - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: system:coredns
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:coredns
subjects:
  - kind: ServiceAccount
    name: coredns
    namespace: kube-system
---
apiVersion: v1
data:
  Corefile: |
    .:53 {
        errors
        health {
           lameduck 5s
        }
        ready
        kubernetes cluster.local in-addr.arpa ip6.arpa {
           pods insecure
           fallthrough in-addr.arpa ip6.arpa
           ttl 30
        }
        prometheus :9153
        forward . /etc/resolv.conf {
           max_concurrent 1000
        }
        cache 30 {
           disable success cluster.local
           disable denial cluster.local
        }
        loop
        reload
        loadbalance
    }
kind: ConfigMap
metadata:
  name: coredns
  namespace: kube-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    k8s-app: kube-dns
  name: coredns
  namespace: kube-system
spec:
  replicas: 2
  selector:
    matchLabels:
      k8s-app: kube-dns
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
    type: RollingUpdate
  template:
    metadata:
      labels:
        k8s-app: kube-dns
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  k8s-app: kube-dns
              topologyKey: kubernetes.io/hostname
      containers:
        - args:
            - -conf
            - /etc/coredns/Corefile
          env:
            - name: HTTP2_READ_IDLE_TIMEOUT_SECONDS
              value: "5"
            - name: HTTP2_PING_TIMEOUT_SECONDS
              value: "3"
          image: registry.k8s.io/coredns/coredns:v1.14.2
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 5
            httpGet:
              path: /health
              port: liveness-probe
              scheme: HTTP
            initialDelaySeconds: 60
            timeoutSeconds: 5
          name: coredns
          ports:
            - containerPort: 53
              name: dns
              protocol: UDP
            - containerPort: 53
              name: dns-tcp
              protocol: TCP
            - containerPort: 9153
              name: metrics
              protocol: TCP
            - containerPort: 8080
              name: liveness-probe
              protocol: TCP
            - containerPort: 8181
              name: readiness-probe
              protocol: TCP
          readinessProbe:
            httpGet:
              path: /ready
              port: readiness-probe
              scheme: HTTP
            periodSeconds: 2
          resources:
            limits:
              memory: 170Mi
            requests:
              cpu: 100m
              memory: 70Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              add:
                - NET_BIND_SERVICE
              drop:
                - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - mountPath: /etc/coredns
              name: config-volume
              readOnly: true
      dnsPolicy: Default
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-cluster-critical
      serviceAccountName: coredns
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
              k8s-app: kube-dns
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - configMap:
            items:
              - key: Corefile
                path: Corefile
            name: coredns
          name: config-volume
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    k8s-app: kube-dns
  name: coredns
  namespace: kube-system
spec:
  minAvailable: 1
  selector:
    matchLabels:
      k8s-app: kube-dns
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    prometheus.io/port: "9153"
    prometheus.io/scrape: "true"
  labels:
    k8s-app: kube-dns
    kubernetes.io/cluster-service: "true"
    kubernetes.io/name: CoreDNS
  name: kube-dns
  namespace: kube-system
spec:
  clusterIP: 10.43.0.10
  ports:
    - name: dns
      port: 53
      protocol: UDP
      targetPort: 53
    - name: dns-tcp
      port: 53
      protocol: TCP
      targetPort: 53
    - name: metrics
      port: 9153
      protocol: TCP
      targetPort: 9153
  selector:
    k8s-app: kube-dns
---
# group node-watch
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate:watch-nodes
rules:
  - apiGroups:
      - ""
    resources:
      - nodes
    verbs:
      - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: quorate:watch-nodes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: quorate:watch-nodes
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:nodes
---
# group sole-writers
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: quorate-shared-claims
spec:
  failurePolicy: Ignore
  matchConditions:
    - expression: ('ReadWriteMany' in object.spec.accessModes || !object.spec.accessModes.exists(mode, mode in ["ReadWriteOnce","ReadWriteOncePod"])) && !object.metadata.?labels[?'quorate/shared'].hasValue()
      name: lacks-the-label
  matchConstraints:
    resourceRules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - persistentvolumeclaims
  mutations:
    - applyConfiguration:
        expression: "Object{metadata: Object.metadata{labels: {'quorate/shared': 'true'}}}"
      patchType: ApplyConfiguration
  reinvocationPolicy: IfNeeded
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: quorate-shared-claims
spec:
  policyName: quorate-shared-claims
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  annotations:
    quorate/params: persistentvolumeclaims
  name: quorate-sole-writers
spec:
  failurePolicy: Ignore
  matchConditions:
    - expression: "object.spec.?volumes.orValue([]).exists(v, params == null ? (has(v.persistentVolumeClaim) && !v.persistentVolumeClaim.?readOnly.orValue(false)) || (has(v.iscsi) && !v.iscsi.?readOnly.orValue(false)) || (has(v.fc) && !v.fc.?readOnly.orValue(false)) || (has(v.rbd) && !v.rbd.?readOnly.orValue(false)) : (has(v.persistentVolumeClaim) && !v.persistentVolumeClaim.?readOnly.orValue(false)) && v.persistentVolumeClaim.claimName == params.metadata.name)"
      name: has-the-volume
    - expression: params == null || !has(params.metadata.deletionTimestamp) && ('ReadWriteMany' in params.spec.accessModes || !params.spec.accessModes.exists(mode, mode in ["ReadWriteOnce","ReadWriteOncePod"]))
      name: claim-is-shared
    - expression: "!object.metadata.?ownerReferences.orValue([]).exists(o, o.kind.endsWith('StatefulSet'))"
      name: is-replaced-at-once
  matchConstraints:
    resourceRules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - pods
  mutations:
    - jsonPatch:
        expression: "variables.added.transformList(removed, i, JSONPatch{op: 'remove', path: '/spec/tolerations/' + string(i - removed)}) + variables.keys.filter(key, variables.isSole).map(key, JSONPatch{op: 'add', path: '/spec/tolerations/0', value: {'key': key, 'operator': 'Exists', 'effect': 'NoExecute'}}) + (size(object.metadata.?annotations.orValue({})) > 0 ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}]) + (variables.shared == variables.noted ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations/quorate~1shared-claims', value: variables.shared.join(',')}])"
      patchType: JSONPatch
  paramKind:
    apiVersion: v1
    kind: PersistentVolumeClaim
  reinvocationPolicy: IfNeeded
  variables:
    - expression: object.spec.containers + object.spec.?initContainers.orValue([])
      name: containers
    - expression: object.spec.?volumes.orValue([]).filter(v, variables.containers.exists(c, c.?volumeMounts.orValue([]).exists(m, m.name == v.name && !m.?readOnly.orValue(false)) || c.?volumeDevices.orValue([]).exists(d, d.name == v.name)))
      name: written
    - expression: object.metadata.?annotations[?'quorate/shared-claims'].orValue('').split(',').filter(name, name != '')
      name: noted
    - expression: "params == null || params.metadata.name in variables.noted ? variables.noted : variables.noted + [string(params.metadata.name)]"
      name: shared
    - expression: variables.written.exists(v, (has(v.iscsi) && !v.iscsi.?readOnly.orValue(false)) || (has(v.fc) && !v.fc.?readOnly.orValue(false)) || (has(v.rbd) && !v.rbd.?readOnly.orValue(false)) || (has(v.persistentVolumeClaim) && !v.persistentVolumeClaim.?readOnly.orValue(false)) && !(v.persistentVolumeClaim.claimName in variables.shared))
      name: isSole
    - expression: object.spec.?tolerations.orValue([])
      name: tolerations
    - expression: "[\"node.kubernetes.io/unreachable\",\"node.kubernetes.io/not-ready\"].filter(key, variables.tolerations.exists(t, t.?key.orValue('') == key && has(t.tolerationSeconds) && t.tolerationSeconds in [300]))"
      name: keys
    - expression: variables.tolerations.transformList(i, t, t.?key.orValue('') in variables.keys && t.?effect.orValue('') == 'NoExecute' && !has(t.tolerationSeconds), i)
      name: added
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: quorate-sole-writers
spec:
  policyName: quorate-sole-writers
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: quorate-sole-writers-claims
spec:
  paramRef:
    parameterNotFoundAction: Allow
    selector:
      matchExpressions:
        - key: quorate/shared
          operator: Exists
  policyName: quorate-sole-writers
---
# group refuse-policies
---
# group metrics
apiVersion: v1
kind: ServiceAccount
metadata:
  name: metrics-server
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    k8s-app: metrics-server
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  name: system:aggregated-metrics-reader
rules:
  - apiGroups:
      - metrics.k8s.io
    resources:
      - pods
      - nodes
    verbs:
      - get
      - list
      - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: system:metrics-server
rules:
  - apiGroups:
      - ""
    resources:
      - nodes/metrics
    verbs:
      - get
  - apiGroups:
      - ""
    resources:
      - pods
      - nodes
    verbs:
      - get
      - list
      - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: system:metrics-server
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:metrics-server
subjects:
  - kind: ServiceAccount
    name: metrics-server
    namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metrics-server:system:auth-delegator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
  - kind: ServiceAccount
    name: metrics-server
    namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: metrics-server-auth-reader
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: extension-apiserver-authentication-reader
subjects:
  - kind: ServiceAccount
    name: metrics-server
    namespace: kube-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    k8s-app: metrics-server
  name: metrics-server
  namespace: kube-system
spec:
  replicas: 2
  selector:
    matchLabels:
      k8s-app: metrics-server
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
    type: RollingUpdate
  template:
    metadata:
      labels:
        k8s-app: metrics-server
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  k8s-app: metrics-server
              topologyKey: kubernetes.io/hostname
      containers:
        - args:
            - --cert-dir=/tmp
            - --secure-port=10250
            - --kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname
            - --kubelet-use-node-status-port
            - --kubelet-certificate-authority=/var/run/secrets/kubernetes.io/serviceaccount/ca.crt
            - --metric-resolution=10s
            - --kubelet-request-timeout=5s
          env:
            - name: HTTP2_READ_IDLE_TIMEOUT_SECONDS
              value: "5"
            - name: HTTP2_PING_TIMEOUT_SECONDS
              value: "3"
          image: registry.k8s.io/metrics-server/metrics-server:v0.9.0
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 3
            httpGet:
              path: /livez
              port: https
              scheme: HTTPS
            initialDelaySeconds: 10
            periodSeconds: 10
          name: metrics-server
          ports:
            - containerPort: 10250
              name: https
              protocol: TCP
          readinessProbe:
            failureThreshold: 3
            httpGet:
              path: /readyz
              port: https
              scheme: HTTPS
            periodSeconds: 5
          resources:
            requests:
              cpu: 50m
              memory: 100Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 1000
            seccompProfile:
              type: RuntimeDefault
          startupProbe:
            failureThreshold: 600
            httpGet:
              path: /readyz
              port: https
              scheme: HTTPS
            initialDelaySeconds: 5
            periodSeconds: 1
          volumeMounts:
            - mountPath: /tmp
              name: tmp-dir
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-cluster-critical
      serviceAccountName: metrics-server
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
              k8s-app: metrics-server
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - emptyDir:
            medium: Memory
            sizeLimit: 16Mi
          name: tmp-dir
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    k8s-app: metrics-server
  name: metrics-server
  namespace: kube-system
spec:
  minAvailable: 1
  selector:
    matchLabels:
      k8s-app: metrics-server
---
apiVersion: v1
kind: Service
metadata:
  labels:
    k8s-app: metrics-server
  name: metrics-server
  namespace: kube-system
spec:
  ports:
    - appProtocol: https
      name: https
      port: 443
      protocol: TCP
      targetPort: https
  selector:
    k8s-app: metrics-server
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  labels:
    k8s-app: metrics-server
  name: v1beta1.metrics.k8s.io
spec:
  group: metrics.k8s.io
  groupPriorityMinimum: 100
  insecureSkipTLSVerify: true
  service:
    name: metrics-server
    namespace: kube-system
  version: v1beta1
  versionPriority: 100
