apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: e2e-fips }
spec:
  kubernetesVersion: v1.37.3
  controlPlaneEndpoint: 10.140.0.10:6443
  fips: true
  loadBalancer: { nodeLocal: true }
  security: { podSecurity: { enforce: baseline }, longLivedTokens: false }
  kubelet: { seccompDefault: true, podPidsLimit: 4096 }
  machines:
    - { name: cp1, role: control-plane, address: 10.140.0.11, local: { memory: 4GiB } }
