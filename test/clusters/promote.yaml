apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: promote }
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.170.0.10:6443
  storage: { local: true }
  machines:
    - { name: cp1, role: control-plane, local: {} }
    - { name: w1, role: worker, local: {} }
    - { name: w2, role: worker, local: {} }
