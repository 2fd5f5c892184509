- name: apiserver
  path: /etc/kubernetes/pki/apiserver.crt
  kind: pair
  issuer: ca
  commonName: kube-apiserver
  organizations: []
  sans:
    - cp1
    - kubernetes
    - kubernetes.default
    - kubernetes.default.svc
    - kubernetes.default.svc.cluster.local
    - 10.43.0.1
    - 10.87.0.11
    - 10.87.0.10
    - localhost
    - 127.0.0.1
    - k8s.example.com
  usages:
    - server
  hasChain: true
- name: apiserver-kubelet-client
  path: /etc/kubernetes/pki/apiserver-kubelet-client.crt
  kind: pair
  issuer: ca
  commonName: kube-apiserver-kubelet-client
  organizations: []
  sans: []
  usages:
    - client
- name: front-proxy-client
  path: /etc/kubernetes/pki/front-proxy-client.crt
  kind: pair
  issuer: front-proxy-ca
  commonName: front-proxy-client
  organizations: []
  sans: []
  usages:
    - client
- name: apiserver-etcd-client
  path: /etc/kubernetes/pki/apiserver-etcd-client.crt
  kind: pair
  issuer: etcd/ca
  commonName: kube-apiserver-etcd-client
  organizations: []
  sans: []
  usages:
    - client
- name: etcd-server
  path: /etc/kubernetes/pki/etcd/server.crt
  kind: pair
  issuer: etcd/ca
  commonName: cp1
  organizations: []
  sans:
    - cp1
    - localhost
    - 10.87.0.11
    - 127.0.0.1
    - ::1
  usages:
    - server
    - client
- name: etcd-peer
  path: /etc/kubernetes/pki/etcd/peer.crt
  kind: pair
  issuer: etcd/ca
  commonName: cp1
  organizations: []
  sans:
    - cp1
    - localhost
    - 10.87.0.11
    - 127.0.0.1
    - ::1
  usages:
    - server
    - client
- name: etcd-healthcheck-client
  path: /etc/kubernetes/pki/etcd/healthcheck-client.crt
  kind: pair
  issuer: etcd/ca
  commonName: kube-etcd-healthcheck-client
  organizations: []
  sans: []
  usages:
    - client
- name: admin.conf
  path: /etc/kubernetes/admin.conf
  kind: kubeconfig
  issuer: ca
  commonName: kubernetes-admin
  organizations:
    - kubeadm:cluster-admins
  sans: []
  usages:
    - client
  server: https://10.87.0.10:6443
- name: super-admin.conf
  path: /etc/kubernetes/super-admin.conf
  kind: kubeconfig
  issuer: ca
  commonName: kubernetes-super-admin
  organizations:
    - system:masters
  sans: []
  usages:
    - client
  server: https://10.87.0.10:6443
- name: controller-manager.conf
  path: /etc/kubernetes/controller-manager.conf
  kind: kubeconfig
  issuer: ca
  commonName: system:kube-controller-manager
  organizations: []
  sans: []
  usages:
    - client
  server: https://10.87.0.11:6443
- name: scheduler.conf
  path: /etc/kubernetes/scheduler.conf
  kind: kubeconfig
  issuer: ca
  commonName: system:kube-scheduler
  organizations: []
  sans: []
  usages:
    - client
  server: https://10.87.0.11:6443
- name: kubelet-client
  path: /var/lib/kubelet/pki/kubelet-client-current.pem
  kind: kubelet
  issuer: ca
  commonName: system:node:cp1
  organizations:
    - system:nodes
  sans: []
  usages:
    - client
