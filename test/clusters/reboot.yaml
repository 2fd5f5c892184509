apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: reb }
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.159.0.10:6443
  services: { addresses: [10.159.0.200-10.159.0.209] }
  gateway: true
  storage: { local: true }
  machines:
    - { name: cp1, role: control-plane, local: {} }
    - { name: cp2, role: control-plane, local: {} }
    - { name: cp3, role: control-plane, local: {} }
    - { name: w1, role: worker, local: {} }
    - { name: w2, role: worker, local: {} }
