apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: objects }
spec:
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: 10.171.0.10:6443
  storage: { local: true }
  services: { addresses: [10.171.0.200-10.171.0.209] }
  machines:
    - { name: cp1, role: control-plane, local: {} }
    - { name: w1, role: worker, local: {} }
