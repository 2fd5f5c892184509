# All settings and their defaults: docs/reference/cluster-yaml.md
# Apply changes: quorate up
apiVersion: quorate/v1alpha1
kind: Cluster
metadata:
  name: demo
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.87.0.10:6443  # the virtual IP; the machines are in its /24
  machines:
    - { name: cp1, role: control-plane, zone: a, address: 10.87.0.11, local: {} }
    - { name: cp2, role: control-plane, zone: b, address: 10.87.0.12, local: {} }
    - { name: cp3, role: control-plane, zone: c, address: 10.87.0.13, local: {} }
    - { name: worker1, role: worker, zone: a, address: 10.87.0.21, local: {} }
    - { name: worker2, role: worker, zone: b, address: 10.87.0.22, local: {} }
