# The cluster of `make test`: the shape that the README shows, on a network of its own.
apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: main }
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.88.0.10:6443
  loadBalancer: { nodeLocal: true }
  security: { podSecurity: { enforce: baseline }, longLivedTokens: false }
  kubelet: { seccompDefault: true, podPidsLimit: 4096 }
  applicationFailover: fast
  services: { addresses: [10.88.0.200-10.88.0.249] }
  storage: { local: true }
  machines:
    - { name: cp1, role: control-plane, zone: a, local: {} }
    - { name: cp2, role: control-plane, zone: b, local: {} }
    - { name: cp3, role: control-plane, zone: c, local: {} }
    - { name: w1, role: worker, zone: a, local: {} }
    - { name: w2, role: worker, zone: b, local: {} }
