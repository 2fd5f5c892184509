apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: prediction }
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.147.0.10:6443
  # With the default profile, each drill would wait six minutes for its own pods to be evicted.
  failover: fast
  machines:
    - { name: cp1, role: control-plane, zone: a, local: {} }
    - { name: cp2, role: control-plane, zone: b, local: {} }
    - { name: cp3, role: control-plane, zone: c, local: {} }
    - { name: w1, role: worker, zone: a, local: {} }
    - { name: w2, role: worker, zone: b, local: {} }
