apiVersion: v1
kind: ServiceAccount
metadata:
  name: cilium
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cilium
rules:
  - apiGroups:
      - networking.k8s.io
    resources:
      - networkpolicies
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - discovery.k8s.io
    resources:
      - endpointslices
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - ""
    resources:
      - namespaces
      - services
      - pods
      - nodes
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - apiextensions.k8s.io
    resources:
      - customresourcedefinitions
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - cilium.io
    resources:
      - ciliumbgpadvertisements
      - ciliumbgpnodeconfigs
      - ciliumbgppeerconfigs
      - ciliumcidrgroups
      - ciliumclusterwideenvoyconfigs
      - ciliumclusterwidenetworkpolicies
      - ciliumdatapathplugins
      - ciliumegressgatewaypolicies
      - ciliumendpoints
      - ciliumendpointslices
      - ciliumenvoyconfigs
      - ciliumidentities
      - ciliuml2announcementpolicies
      - ciliumloadbalancerippools
      - ciliumlocalredirectpolicies
      - ciliumnetworkpolicies
      - ciliumnodeconfigs
      - ciliumnodes
      - ciliumpodippools
    verbs:
      - list
      - watch
  - apiGroups:
      - cilium.io
    resources:
      - ciliumidentities
      - ciliumendpoints
      - ciliumnodes
    verbs:
      - create
  - apiGroups:
      - cilium.io
    resources:
      - ciliumidentities
    verbs:
      - update
  - apiGroups:
      - cilium.io
    resources:
      - ciliumendpoints
    verbs:
      - delete
      - get
  - apiGroups:
      - cilium.io
    resources:
      - ciliumnodes
      - ciliumnodes/status
    verbs:
      - get
      - update
  - apiGroups:
      - cilium.io
    resources:
      - ciliumendpoints/status
      - ciliumendpoints
      - ciliuml2announcementpolicies/status
      - ciliumbgpnodeconfigs/status
    verbs:
      - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: cilium
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: cilium
subjects:
  - kind: ServiceAccount
    name: cilium
    namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: cilium-config-agent
  namespace: kube-system
rules:
  - apiGroups:
      - ""
    resources:
      - configmaps
    verbs:
      - get
      - list
      - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: cilium-config-agent
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: cilium-config-agent
subjects:
  - kind: ServiceAccount
    name: cilium
    namespace: kube-system
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: cilium-operator
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cilium-operator
rules:
  - apiGroups:
      - ""
    resources:
      - namespaces
      - nodes
      - pods
      - serviceaccounts
      - services
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - ""
    resourceNames:
      - cilium-config
    resources:
      - configmaps
    verbs:
      - patch
  - apiGroups:
      - ""
    resources:
      - services/status
    verbs:
      - update
      - patch
  - apiGroups:
      - discovery.k8s.io
    resources:
      - endpointslices
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - apiextensions.k8s.io
    resources:
      - customresourcedefinitions
    verbs:
      - create
      - get
      - list
      - watch
  - apiGroups:
      - apiextensions.k8s.io
    resourceNames:
      - ciliumbgpadvertisements.cilium.io
      - ciliumbgpnodeconfigs.cilium.io
      - ciliumbgppeerconfigs.cilium.io
      - ciliumcidrgroups.cilium.io
      - ciliumclusterwideenvoyconfigs.cilium.io
      - ciliumclusterwidenetworkpolicies.cilium.io
      - ciliumdatapathplugins.cilium.io
      - ciliumegressgatewaypolicies.cilium.io
      - ciliumendpoints.cilium.io
      - ciliumendpointslices.cilium.io
      - ciliumenvoyconfigs.cilium.io
      - ciliumidentities.cilium.io
      - ciliuml2announcementpolicies.cilium.io
      - ciliumloadbalancerippools.cilium.io
      - ciliumlocalredirectpolicies.cilium.io
      - ciliumnetworkpolicies.cilium.io
      - ciliumnodeconfigs.cilium.io
      - ciliumnodes.cilium.io
      - ciliumpodippools.cilium.io
      - ciliumbgpclusterconfigs.cilium.io
      - ciliumbgpnodeconfigoverrides.cilium.io
      - ciliumgatewayclassconfigs.cilium.io
    resources:
      - customresourcedefinitions
    verbs:
      - update
  - apiGroups:
      - apiextensions.k8s.io
    resourceNames:
      - ciliumbgpadvertisements.cilium.io
      - ciliumbgpnodeconfigs.cilium.io
      - ciliumbgppeerconfigs.cilium.io
      - ciliumbgpclusterconfigs.cilium.io
      - ciliumbgpnodeconfigoverrides.cilium.io
    resources:
      - customresourcedefinitions/status
    verbs:
      - update
  - apiGroups:
      - cilium.io
    resources:
      - ciliumnetworkpolicies
      - ciliumclusterwidenetworkpolicies
    verbs:
      - create
      - update
      - deletecollection
      - patch
      - get
      - list
      - watch
  - apiGroups:
      - cilium.io
    resources:
      - ciliumnetworkpolicies/status
      - ciliumclusterwidenetworkpolicies/status
    verbs:
      - patch
      - update
  - apiGroups:
      - cilium.io
    resources:
      - ciliumendpoints
      - ciliumidentities
    verbs:
      - delete
      - list
      - watch
      - update
  - apiGroups:
      - cilium.io
    resources:
      - ciliumnodes
    verbs:
      - create
      - update
      - delete
      - get
      - list
      - watch
  - apiGroups:
      - cilium.io
    resources:
      - ciliumnodes/status
    verbs:
      - update
  - apiGroups:
      - cilium.io
    resources:
      - ciliumbgpadvertisements
      - ciliumbgpclusterconfigs
      - ciliumbgpnodeconfigoverrides
      - ciliumbgpnodeconfigs
      - ciliumbgppeerconfigs
      - ciliumcidrgroups
      - ciliumendpointslices
      - ciliumenvoyconfigs
    verbs:
      - create
      - update
      - delete
      - deletecollection
      - patch
      - get
      - list
      - watch
  - apiGroups:
      - cilium.io
    resources:
      - ciliumbgpclusterconfigs/status
      - ciliumbgppeerconfigs/status
    verbs:
      - update
  - apiGroups:
      - cilium.io
    resources:
      - ciliumdatapathplugins
      - ciliumloadbalancerippools
      - ciliumpodippools
    verbs:
      - create
      - get
      - list
      - watch
  - apiGroups:
      - cilium.io
    resources:
      - ciliumloadbalancerippools/status
    verbs:
      - patch
  - apiGroups:
      - coordination.k8s.io
    resources:
      - leases
    verbs:
      - create
      - get
      - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: cilium-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: cilium-operator
subjects:
  - kind: ServiceAccount
    name: cilium-operator
    namespace: kube-system
---
apiVersion: v1
data:
  bpf-map-dynamic-size-ratio: "0.0025"
  bpf-root: /sys/fs/bpf
  cgroup-root: /run/cilium/cgroupv2
  cluster-health-port: "4240"
  cluster-name: default
  cni-chaining-mode: portmap
  cni-exclusive: "false"
  cni-log-file: /var/run/cilium/cilium-cni.log
  disable-envoy-version-check: "true"
  dnsproxy-enable-transparent-mode: "true"
  enable-bpf-masquerade: "false"
  enable-endpoint-health-checking: "true"
  enable-health-checking: "true"
  enable-hubble: "true"
  enable-ipv4: "true"
  enable-ipv4-masquerade: "true"
  enable-ipv6: "false"
  enable-l7-proxy: "true"
  enable-policy: default
  external-envoy-proxy: "false"
  hubble-socket-path: /var/run/cilium/hubble.sock
  identity-allocation-mode: crd
  identity-max-jitter: 0s
  ipam: kubernetes
  ipv4-native-routing-cidr: 10.42.0.0/16
  k8s-require-ipv4-pod-cidr: "true"
  kube-proxy-replacement: "false"
  monitor-aggregation: medium
  monitor-aggregation-flags: all
  operator-api-serve-addr: 127.0.0.1:9234
  preallocate-bpf-maps: "false"
  remove-cilium-node-taints: "false"
  routing-mode: tunnel
  set-cilium-is-up-condition: "false"
  tunnel-port: "8472"
  tunnel-protocol: vxlan
  unmanaged-pod-watcher-interval: "0"
  write-cni-conf-when-ready: /host/etc/cni/net.d/05-cilium.conflist
kind: ConfigMap
metadata:
  name: cilium-config
  namespace: kube-system
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    k8s-app: cilium
  name: cilium
  namespace: kube-system
spec:
  selector:
    matchLabels:
      k8s-app: cilium
  template:
    metadata:
      annotations:
        quorate/config: 25090d01c6132ad2a21065dac5d4d29316c1d502c058149ec556321576094ce4
      labels:
        k8s-app: cilium
    spec:
      containers:
        - args:
            - --config-dir=/tmp/cilium/config-map
          command:
            - cilium-agent
          env:
            - name: K8S_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: CILIUM_K8S_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: KUBERNETES_SERVICE_HOST
              value: 10.88.0.10
            - name: KUBERNETES_SERVICE_PORT
              value: "6443"
            - name: HTTP2_READ_IDLE_TIMEOUT_SECONDS
              value: "5"
            - name: HTTP2_PING_TIMEOUT_SECONDS
              value: "3"
          image: quay.io/cilium/cilium:v1.20.5
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 10
            httpGet:
              host: 127.0.0.1
              httpHeaders:
                - name: brief
                  value: "true"
                - name: require-k8s-connectivity
                  value: "false"
              path: /healthz
              port: 9879
            periodSeconds: 30
            timeoutSeconds: 5
          name: cilium-agent
          readinessProbe:
            httpGet:
              host: 127.0.0.1
              httpHeaders:
                - name: brief
                  value: "true"
              path: /healthz
              port: 9879
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 200Mi
          securityContext:
            privileged: true
          startupProbe:
            failureThreshold: 300
            httpGet:
              host: 127.0.0.1
              httpHeaders:
                - name: brief
                  value: "true"
              path: /healthz
              port: 9879
            periodSeconds: 2
            timeoutSeconds: 5
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - mountPath: /tmp/cilium/config-map
              name: config
              readOnly: true
            - mountPath: /var/run/cilium
              name: run
            - mountPath: /var/run/cilium/netns
              mountPropagation: HostToContainer
              name: netns
            - mountPath: /sys/fs/bpf
              name: bpf
            - mountPath: /host/etc/cni/net.d
              name: cni-conf
            - mountPath: /lib/modules
              name: modules
              readOnly: true
            - mountPath: /run/xtables.lock
              name: xtables-lock
      hostNetwork: true
      initContainers:
        - command:
            - nsenter
            - --cgroup=/hostproc/1/ns/cgroup
            - --mount=/hostproc/1/ns/mnt
            - sh
            - -ec
            - |-
              mkdir -p /run/cilium/cgroupv2 /sys/fs/bpf
              mountpoint -q /run/cilium/cgroupv2 || mount -t cgroup2 none /run/cilium/cgroupv2
              mountpoint -q /sys/fs/bpf || mount -t bpf bpf /sys/fs/bpf
          image: quay.io/cilium/cilium:v1.20.5
          imagePullPolicy: IfNotPresent
          name: mount-file-systems
          securityContext:
            privileged: true
          volumeMounts:
            - mountPath: /hostproc
              name: proc
        - command:
            - sh
            - -ec
            - cp /opt/cni/bin/cilium-cni /host/.cilium-cni && mv /host/.cilium-cni /host/cilium-cni
          image: quay.io/cilium/cilium:v1.20.5
          imagePullPolicy: IfNotPresent
          name: install-cni-binaries
          securityContext:
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - mountPath: /host
              name: cni-bin
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-node-critical
      serviceAccountName: cilium
      terminationGracePeriodSeconds: 1
      tolerations:
        - operator: Exists
      volumes:
        - configMap:
            name: cilium-config
          name: config
        - hostPath:
            path: /var/run/cilium
            type: DirectoryOrCreate
          name: run
        - hostPath:
            path: /var/run/netns
            type: DirectoryOrCreate
          name: netns
        - hostPath:
            path: /sys/fs/bpf
            type: DirectoryOrCreate
          name: bpf
        - hostPath:
            path: /opt/cni/bin
            type: DirectoryOrCreate
          name: cni-bin
        - hostPath:
            path: /etc/cni/net.d
            type: DirectoryOrCreate
          name: cni-conf
        - hostPath:
            path: /proc
            type: Directory
          name: proc
        - hostPath:
            path: /lib/modules
            type: DirectoryOrCreate
          name: modules
        - hostPath:
            path: /run/xtables.lock
            type: FileOrCreate
          name: xtables-lock
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 1
    type: RollingUpdate
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    io.cilium/app: operator
    name: cilium-operator
  name: cilium-operator
  namespace: kube-system
spec:
  replicas: 2
  selector:
    matchLabels:
      io.cilium/app: operator
      name: cilium-operator
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
    type: RollingUpdate
  template:
    metadata:
      annotations:
        quorate/config: 25090d01c6132ad2a21065dac5d4d29316c1d502c058149ec556321576094ce4
      labels:
        io.cilium/app: operator
        name: cilium-operator
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  io.cilium/app: operator
                  name: cilium-operator
              topologyKey: kubernetes.io/hostname
      containers:
        - args:
            - --config-dir=/tmp/cilium/config-map
          command:
            - cilium-operator-generic
          env:
            - name: K8S_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: CILIUM_K8S_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: KUBERNETES_SERVICE_HOST
              value: 10.88.0.10
            - name: KUBERNETES_SERVICE_PORT
              value: "6443"
            - name: HTTP2_READ_IDLE_TIMEOUT_SECONDS
              value: "5"
            - name: HTTP2_PING_TIMEOUT_SECONDS
              value: "3"
          image: quay.io/cilium/operator-generic:v1.20.5
          imagePullPolicy: IfNotPresent
          livenessProbe:
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 9234
            initialDelaySeconds: 60
            periodSeconds: 10
            timeoutSeconds: 3
          name: cilium-operator
          readinessProbe:
            failureThreshold: 5
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 9234
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests:
              cpu: 20m
              memory: 60Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - mountPath: /tmp/cilium/config-map
              name: config
              readOnly: true
      hostNetwork: true
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-cluster-critical
      serviceAccountName: cilium-operator
      tolerations:
        - key: CriticalAddonsOnly
          operator: Exists
        - effect: NoSchedule
          key: node-role.kubernetes.io/control-plane
        - effect: NoExecute
          key: node.kubernetes.io/not-ready
          operator: Exists
        - effect: NoExecute
          key: node.kubernetes.io/unreachable
          operator: Exists
          tolerationSeconds: 30
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              io.cilium/app: operator
              name: cilium-operator
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - configMap:
            name: cilium-config
          name: config
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    io.cilium/app: operator
    name: cilium-operator
  name: cilium-operator
  namespace: kube-system
spec:
  minAvailable: 1
  selector:
    matchLabels:
      io.cilium/app: operator
      name: cilium-operator
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-cilium-rules
spec:
  failurePolicy: Fail
  matchConditions:
    - expression: "oldObject == null || dyn(object).?specs.orValue([]) + (has(object.spec) ? [dyn(object).spec] : []) != dyn(oldObject).?specs.orValue([]) + (has(oldObject.spec) ? [dyn(oldObject).spec] : [])"
      name: new-rules
  matchConstraints:
    resourceRules:
      - apiGroups:
          - cilium.io
        apiVersions:
          - v2
        operations:
          - CREATE
          - UPDATE
        resources:
          - ciliumnetworkpolicies
          - ciliumclusterwidenetworkpolicies
  validations:
    - expression: "!(variables.rules.exists(rule, !(size((rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([]))) > 0)))"
      message: "a rule needs an entry in ingress, egress, ingressDeny or egressDeny: to allow nothing, write ingress: [{}] (docs/guides/network-policies.md)"
    - expression: "!(request.resource.resource == 'ciliumnetworkpolicies' && variables.rules.exists(rule, has(rule.nodeSelector)))"
      message: a nodeSelector needs a CiliumClusterwideNetworkPolicy (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([])).exists(entry, (size(entry.?fromEndpoints.orValue([])) > 0 ? 1 : 0) + (size(entry.?fromCIDR.orValue([])) > 0 ? 1 : 0) + (size(entry.?fromCIDRSet.orValue([])) > 0 ? 1 : 0) + (size(entry.?fromEntities.orValue([])) > 0 ? 1 : 0) + (size(entry.?fromNodes.orValue([])) > 0 ? 1 : 0) + (size(entry.?fromGroups.orValue([])) > 0 ? 1 : 0) > 1)) || variables.rules.exists(rule, (rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, (size(entry.?toEndpoints.orValue([])) > 0 ? 1 : 0) + (size(entry.?toCIDR.orValue([])) > 0 ? 1 : 0) + (size(entry.?toCIDRSet.orValue([])) > 0 ? 1 : 0) + (size(entry.?toEntities.orValue([])) > 0 ? 1 : 0) + (size(entry.?toNodes.orValue([])) > 0 ? 1 : 0) + (size(entry.?toGroups.orValue([])) > 0 ? 1 : 0) + (size(entry.?toServices.orValue([])) > 0 ? 1 : 0) + (size(entry.?toFQDNs.orValue([])) > 0 ? 1 : 0) > 1)))"
      message: "an entry can have only one kind of peer, such as toEndpoints or toFQDNs: write an entry for each kind (docs/guides/network-policies.md)"
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, size(entry.?icmps.orValue([])) > 0 && size(entry.?toPorts.orValue([])) > 0)))"
      message: "an entry cannot have both icmps and toPorts: write an entry for each (docs/guides/network-policies.md)"
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, to.?ports.orValue([]).exists(port, has(port.port) && !(port.port.matches('^(0|[1-9][0-9]{0,4})$') ? int(port.port) <= 65535 : size(port.port) <= 15 && port.port.matches('^[a-zA-Z0-9](-?[a-zA-Z0-9])*$') && port.port.matches('[a-zA-Z]')))))))"
      message: "a port must be a number up to 65535, or a name of up to 15 characters: for a range, add endPort (docs/guides/network-policies.md)"
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, to.?ports.orValue([]).exists(port, !(port.?protocol.orValue('ANY') in ['TCP', 'UDP', 'SCTP', 'ANY']) && has(port.port) && port.port.matches('^(0|[1-9][0-9]{0,4})$') && port.port != '0')))))"
      message: 'only TCP, UDP and SCTP have ports: write port: "0" (docs/guides/network-policies.md)'
    - expression: "!(variables.rules.exists(rule, rule.?ingress.orValue([]).exists(entry, entry.?toPorts.orValue([]).exists(to, size(to.?rules.?dns.orValue([])) > 0 || has(to.listener)))))"
      message: DNS rules and listeners work only in egress (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, has(rule.nodeSelector) && size(to.?rules.?http.orValue([])) > 0))))"
      message: a rule with a nodeSelector cannot have HTTP rules (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, size(to.?rules.?dns.orValue([])) > 0 && !(size(to.?ports.orValue([])) > 0)))))"
      message: 'DNS rules need a port: write ports: [{ port: "53" }] (docs/guides/network-policies.md)'
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, to.?ports.orValue([]).exists(port, has(port.endPort) && size(to.?rules.?dns.orValue([])) > 0 && has(port.port) && port.port.matches('^(0|[1-9][0-9]{0,4})$') && port.endPort > int(port.port))))))"
      message: "DNS rules cannot have a range of ports: remove endPort (docs/guides/network-policies.md)"
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, to.?ports.orValue([]).exists(port, port.?port.orValue('') == '0' && size((to.?rules.?http.orValue([]) + to.?rules.?dns.orValue([]))) > 0)))))"
      message: DNS and HTTP rules need a port other than 0 (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, to.?ports.orValue([]).exists(port, port.?protocol.orValue('ANY') != 'TCP' && size(to.?rules.?http.orValue([])) > 0)))))"
      message: "HTTP rules need protocol: TCP (docs/guides/network-policies.md)"
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, has(to.serverNames) && !has(to.terminatingTLS) && size((to.?rules.?http.orValue([]) + to.?rules.?dns.orValue([]))) > 0))))"
      message: serverNames need terminatingTLS if the port also has DNS or HTTP rules (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, has(to.listener) && size((to.?rules.?http.orValue([]) + to.?rules.?dns.orValue([]))) > 0))))"
      message: a port with a listener cannot have DNS or HTTP rules (docs/guides/network-policies.md)
    - expression: "!(!(request.resource.resource == 'ciliumnetworkpolicies') && variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, to.?listener.?envoyConfig.?kind.orValue('') == 'CiliumEnvoyConfig'))))"
      message: "the listener of a CiliumClusterwideNetworkPolicy needs kind: CiliumClusterwideEnvoyConfig (docs/guides/network-policies.md)"
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, to.?rules.?http.orValue([]).exists(http, size([''.matches(http.?path.orValue('')), ''.matches(http.?method.orValue(''))]) == 0)))))"
      message: path and method must be regular expressions (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?icmps.orValue([]).exists(icmp, icmp.?fields.orValue([]).exists(field, string(field.type).matches(field.?family.orValue('') == 'IPv6' ? '^(Redirect|Echo|RouterSelection|Timestamp|TimestampReply|Photuris)$| ' : '^(Packet|Multicast|RouterSolicitation|RouterRenumbering|Neighbor|RedirectMessage|ICMP|Inverse|Home|Mobile|Duplicate)| '))))))"
      message: "the ICMP family has no type of this name: write the right family, or the number of the type (docs/guides/network-policies.md)"
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, (entry.?fromCIDR.orValue([]) + entry.?toCIDR.orValue([])).join(' ').matches('(^|[ .])0[0-9]+[./]'))))"
      message: a CIDR cannot have leading zeros (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, (entry.?fromCIDRSet.orValue([]) + entry.?toCIDRSet.orValue([])).exists(set, has(set.cidr) && (!set.cidr.contains(':') && !isCIDR(set.cidr) || set.?except.orValue([]).exists(hole, !hole.contains(':') && !isCIDR(hole) || isCIDR(set.cidr) && isCIDR(hole) && !cidr(set.cidr).containsCIDR(cidr(hole))))))))"
      message: each network in except must lie within its cidr, and a CIDR cannot have leading zeros (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, [has(rule.nodeSelector) ? rule.nodeSelector : rule.endpointSelector].exists(selector, selector.?matchLabels.orValue({}).exists(key, format.qualifiedName().validate(key.matches('^[A-Za-z0-9]+:') ? key.split(':', 2)[1] : key).hasValue() || format.labelValue().validate(selector.matchLabels[key]).hasValue()) || selector.?matchExpressions.orValue([]).exists(term, format.qualifiedName().validate(term.key.matches('^[A-Za-z0-9]+:') ? term.key.split(':', 2)[1] : term.key).hasValue() || (term.operator in ['In', 'NotIn']) != (size(term.?values.orValue([])) > 0) || term.?values.orValue([]).exists(value, format.labelValue().validate(value).hasValue())))))"
      message: a selector needs valid label keys and values, and has values with In and NotIn, but with no other operator (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, (entry.?fromEndpoints.orValue([]) + entry.?toEndpoints.orValue([]) + entry.?fromNodes.orValue([]) + entry.?toNodes.orValue([])).exists(selector, selector.?matchLabels.orValue({}).exists(key, format.qualifiedName().validate(key.matches('^[A-Za-z0-9]+:') ? key.split(':', 2)[1] : key).hasValue() || format.labelValue().validate(selector.matchLabels[key]).hasValue()) || selector.?matchExpressions.orValue([]).exists(term, format.qualifiedName().validate(term.key.matches('^[A-Za-z0-9]+:') ? term.key.split(':', 2)[1] : term.key).hasValue() || (term.operator in ['In', 'NotIn']) != (size(term.?values.orValue([])) > 0) || term.?values.orValue([]).exists(value, format.labelValue().validate(value).hasValue()))))))"
      message: a selector needs valid label keys and values, and has values with In and NotIn, but with no other operator (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, (entry.?fromCIDRSet.orValue([]) + entry.?toCIDRSet.orValue([])).map(set, has(set.cidrGroupSelector), set.cidrGroupSelector).exists(selector, selector.?matchLabels.orValue({}).exists(key, format.qualifiedName().validate(key.matches('^[A-Za-z0-9]+:') ? key.split(':', 2)[1] : key).hasValue() || format.labelValue().validate(selector.matchLabels[key]).hasValue()) || selector.?matchExpressions.orValue([]).exists(term, format.qualifiedName().validate(term.key.matches('^[A-Za-z0-9]+:') ? term.key.split(':', 2)[1] : term.key).hasValue() || (term.operator in ['In', 'NotIn']) != (size(term.?values.orValue([])) > 0) || term.?values.orValue([]).exists(value, format.labelValue().validate(value).hasValue()))))))"
      message: a selector needs valid label keys and values, and has values with In and NotIn, but with no other operator (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, has(to.terminatingTLS) || has(to.originatingTLS)))) || variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, to.?rules.?http.orValue([]).exists(http, http.?headerMatches.orValue([]).exists(header, has(header.secret)))))))"
      message: terminatingTLS, originatingTLS and headers from Secrets need enable-policy-secrets-sync, policy-secrets-only-from-secrets-namespace, policy-secrets-namespace in networking.cilium.extraConfig (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, has(to.listener)))))"
      message: rules with a listener need enable-envoy-config in networking.cilium.extraConfig (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, size((entry.?fromNodes.orValue([]) + entry.?toNodes.orValue([]))) > 0)))"
      message: fromNodes and toNodes need enable-node-selector-labels in networking.cilium.extraConfig (docs/guides/network-policies.md)
    - expression: "!(!(request.resource.resource == 'ciliumnetworkpolicies') && variables.rules.exists(rule, has(rule.nodeSelector)))"
      message: rules with a nodeSelector need enable-host-firewall in networking.cilium.extraConfig (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?toPorts.orValue([]).exists(to, to.?ports.orValue([]).exists(port, !has(port.port))))))"
      message: protocols without a port need enable-extended-ip-protocols in networking.cilium.extraConfig (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, entry.?authentication.?mode.orValue('') == 'required')))"
      message: rules that require authentication need mesh-auth-enabled in networking.cilium.extraConfig (docs/guides/network-policies.md)
    - expression: "!(variables.rules.exists(rule, (rule.?ingress.orValue([]) + rule.?ingressDeny.orValue([]) + rule.?egress.orValue([]) + rule.?egressDeny.orValue([])).exists(entry, size((entry.?fromGroups.orValue([]) + entry.?toGroups.orValue([]))) > 0)))"
      message: "fromGroups and toGroups need Cilium's operator for AWS, which quorate does not install: use a CiliumCIDRGroup (docs/guides/network-policies.md)"
  variables:
    - expression: "dyn(object).?specs.orValue([]) + (has(object.spec) ? [dyn(object).spec] : [])"
      name: rules
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-cilium-rules
spec:
  policyName: quorate-cilium-rules
  validationActions:
    - Deny
