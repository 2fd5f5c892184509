# The cluster of test/main on machines that run Debian 13, whatever this host runs.
apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: debian-13 }
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.88.13.10:6443
  loadBalancer: { nodeLocal: true }
  security: { podSecurity: { enforce: baseline }, longLivedTokens: false }
  kubelet: { seccompDefault: true, podPidsLimit: 4096 }
  applicationFailover: fast
  services: { addresses: [10.88.13.200-10.88.13.249] }
  storage: { local: true }
  machines:
    - { name: cp1, role: control-plane, zone: a, local: { os: debian-13 } }
    - { name: cp2, role: control-plane, zone: b, local: { os: debian-13 } }
    - { name: cp3, role: control-plane, zone: c, local: { os: debian-13 } }
    - { name: w1, role: worker, zone: a, local: { os: debian-13 } }
    - { name: w2, role: worker, zone: b, local: { os: debian-13 } }
