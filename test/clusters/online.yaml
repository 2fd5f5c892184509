apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: e2e-online }
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.143.0.10:6443
  machines:
    - { name: cp1, role: control-plane, address: 10.143.0.11, local: { memory: 4GiB } }
