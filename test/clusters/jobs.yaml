apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: jobs }
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.166.0.10:6443
  services: { addresses: [10.166.0.200-10.166.0.209] }
  gateway: true
  traefik:
    extraArgs: { entryPoints.web.transport.respondingTimeouts.readTimeout: 3s }
  storage: { local: true }
  monitoring: { enabled: true }
  machines:
    - { name: cp1, role: control-plane, local: {} }
    - { name: w1, role: worker, local: {} }
    - { name: w2, role: worker, local: {} }
