// Settings of the right type, compared with each other and with the rest of the cluster.
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseSpec } from '../../../../src/spec/load.ts';
import { parseQuantity } from '../../../../src/spec/upstream/kinds.ts';
import { deepMerge } from '../../../../src/spec/yaml/values.ts';
import { clusterWith, followFixes, problemsOf } from '../../../helpers/spec/follow-fix.ts';

const found = (settings: string, worker = '{}') => problemsOf(clusterWith(parse(settings), parse(worker)));

describe('a setting that contradicts the cluster', () => {
  it.each([
    [
      'kubelet: { clusterDNS: [10.96.0.10] }',
      '10.96.0.10 as their DNS server, but the DNS Service has the address 10.43.0.10',
    ],
    [
      '{ kubelet: { clusterDNS: [10.43.0.10] }, networking: { serviceSubnet: 10.96.0.0/12 } }',
      'has the address 10.96.0.10',
    ],
    ['kubelet: { clusterDNS: [] }', 'no DNS server of the cluster'],
    ['kubelet: { address: 127.0.0.1 }', 'kubectl logs'],
    ['kubelet: { healthzPort: 10249 }', 'listens on port 10249'],
    ['kubelet: { readOnlyPort: 10255 }', 'without authentication'],
    ['kubelet: { podLogsDir: /data/logs }', '/var/log/pods'],
    ['kubelet: { providerID: "aws:///a/i-1" }', 'the same providerID'],
    [
      '{ kubelet: { nodeLeaseDurationSeconds: 120 }, failover: fast }',
      'every 30s, and a node is marked unhealthy after 20s',
    ],
    ['controllerManager: { extraArgs: { node-monitor-grace-period: 8s } }', 'every 10s'],
    ['apiServer: { extraArgs: { service-node-port-range: 80-9000 } }', '2379, 2380, 2381, 6443, 8404'],
    ['apiServer: { extraArgs: { service-node-port-range: 6000+500 } }', 'needs: 6443'],
    [
      'apiServer: { extraArgs: { kubelet-preferred-address-types: "Hostname,InternalIP" } }',
      'would not reach kubelets',
    ],
    ['scheduler: { extraArgs: { bind-address: 10.88.0.11 } }', 'probes connect to 127.0.0.1'],
    ['controllerManager: { extraArgs: { controllers: -ttl } }', 'only the listed controllers run'],
    ['controllerManager: { extraArgs: { cloud-config: /etc/c/cloud.conf } }', 'no volume contains the file'],
    [
      'apiServer: { extraArgs: { tls-sni-cert-key: "/etc/kubernetes/pki/a.crt,/srv/a.key:a.example" } }',
      'use /srv/a.key:',
    ],
    ['etcd: { extraArgs: { client-crl-file: /etc/crl.pem } }', 'etcd cannot use /etc/crl.pem'],
    ['kubeProxy: { healthzBindAddress: "0.0.0.0:9999" }', 'on port 10256'],
    ['kubeProxy: { nodePortAddresses: [192.168.0.0/16] }', 'cp1, cp2, cp3 and w1'],
    [
      '{ security: { podSecurity: { enforce: baseline } }, apiServer: { extraArgs: { disable-admission-plugins: PodSecurity } } }',
      'security.podSecurity has no effect',
    ],
  ])('gets a warning: %s', (settings, message) => {
    expect(found(settings)).toMatchObject([{ kind: 'warning', message: expect.stringContaining(message) }]);
  });

  it('is reported at the machine that sets it', () => {
    expect(found('{}', 'kubelet: { clusterDNS: [10.96.0.10] }')).toMatchObject([
      { path: 'spec.machines[3].kubelet.clusterDNS' },
    ]);
  });
});

describe('settings with which no kubelet starts', () => {
  it.each([
    ['cpuManagerPolicy: static', 'needs CPU in reservedSystemCPUs'],
    ['cpuManagerPolicyOptions: { full-pcpus-only: "true" }', 'needs the policy static'],
    ['memoryManagerPolicy: Static', 'needs reservedMemory'],
    ['memoryManagerPolicy: static', 'must be one of None, Static'],
    ['topologyManagerPolicy: single-numa', 'must be one of none'],
    ['evictionSoft: { memory.available: 1Gi }', 'needs a grace period'],
    ['evictionHard: { memory.availabel: 1Gi }', 'no eviction signal'],
    ['systemReserved: { memory: 1GiB }', 'must be an amount'],
    ['enforceNodeAllocatable: [pods, kube-reserved]', 'needs kubeReservedCgroup'],
    ['cgroupsPerQOS: false', 'enforceNodeAllocatable must be empty'],
    ['imageGCHighThresholdPercent: 70', 'imageGCLowThresholdPercent 80 must be less'],
    ['shutdownGracePeriod: 5s', 'shutdownGracePeriodCriticalPods 10s must not be more'],
    [
      'shutdownGracePeriod: 30s, shutdownGracePeriodByPodPriority: [{ priority: 0, shutdownGracePeriodSeconds: 9 }]',
      'must be 0s',
    ],
    ['serializeImagePulls: true, maxParallelImagePulls: 3', 'must be false'],
    ['containerLogMaxFiles: 1', 'at least 2'],
  ])('are refused with a fix that works: %s', (fields, message) => {
    const settings = `kubelet: { ${fields} }`;
    expect(found(settings)).toMatchObject([{ kind: 'invalid', message: expect.stringContaining(message) }]);
    expect(problemsOf(followFixes(clusterWith(parse(settings))).file)).toEqual([]);
  });

  it('include reserved memory that is not the sum of all reservations', () => {
    const reserving = (memory: string) =>
      `kubelet: { memoryManagerPolicy: Static, kubeReserved: { memory: 1Gi }, reservedMemory: [{ numaNode: 0, limits: { memory: ${memory} } }] }`;
    expect(found(reserving('1Gi'))).toMatchObject([{ fix: 'change limits.memory of its entries to 1124Mi in total' }]);
    expect(found(reserving('1124Mi'))).toEqual([]);
  });

  it('are judged with those for all machines', () => {
    expect(found('kubelet: { kubeReserved: { cpu: 500m } }', 'kubelet: { cpuManagerPolicy: static }')).toEqual([]);
  });
});

describe('settings that fit', () => {
  it.each([
    'kubelet: { clusterDNS: [169.254.20.10, 10.43.0.10], address: 0.0.0.0, healthzPort: 10248, readOnlyPort: 0 }',
    'kubelet: { logging: { flushFrequency: 0, options: { text: { infoBufferSize: "0" }, json: { infoBufferSize: 1Ki } } } }',
    'kubelet: { logging: { flushFrequency: 5s }, syncFrequency: .5s, kubeReserved: { cpu: ".5", memory: "1E9" } }',
    'kubelet: { shutdownGracePeriod: 0s, shutdownGracePeriodCriticalPods: 0s, imageMaximumGCAge: 0s, memorySwap: {} }',
    'kubelet: { shutdownGracePeriodByPodPriority: [{ priority: 0, shutdownGracePeriodSeconds: 9 }] }',
    'kubeProxy: { conntrack: { maxPerCore: null, tcpCloseWaitTimeout: null }, nodePortAddresses: null, oomScoreAdj: null }',
    'kubeProxy: { metricsBindAddress: "0.0.0.0:10249", nodePortAddresses: [10.88.0.0/24] }',
    'apiServer: { extraArgs: { service-node-port-range: 20000-32767 } }',
    'scheduler: { extraArgs: { bind-address: 0.0.0.0 } }',
  ])('get no remark: %s', (settings) => {
    expect(found(settings)).toEqual([]);
  });

  it("leave quorate's own value where Kubernetes has written null", () => {
    const { spec } = parseSpec(JSON.stringify(clusterWith({ kubeProxy: { conntrack: { maxPerCore: null } } })));
    expect(deepMerge({ conntrack: { maxPerCore: 0 } }, spec.kubeProxy)).toEqual({ conntrack: { maxPerCore: 0 } });
  });

  it('have amounts as Kubernetes reads them', () => {
    expect(['500m', '1Ki', '2G', '1e3', '1E', '7', '5%'].map(parseQuantity)).toEqual([
      0.5,
      1024,
      2e9,
      1e3,
      1e18,
      7,
      undefined,
    ]);
  });
});
