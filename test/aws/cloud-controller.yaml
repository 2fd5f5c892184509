apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: ccm }
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.171.0.10:6443
  allowSchedulingOnControlPlanes: true
  machines:
    - { name: cp1, role: control-plane, zone: eu-central-1a, local: {} }
    - { name: cp2, role: control-plane, zone: eu-central-1b, local: {} }
    - { name: cp3, role: control-plane, zone: eu-central-1c, local: {} }
