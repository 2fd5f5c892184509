import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { tunedKubeadm } from '../../../bench/kubeadm.ts';
import { tunedBalancerFiles, tunedConfiguration } from '../../../bench/kubeadm-tuning.ts';
import { parseOptions } from '../../../bench/options.ts';
import { quorate } from '../../../bench/quorate.ts';
import { benchCluster } from '../../../bench/spec.ts';
import { withTestedRelease } from '../../../src/artifacts/releases/upstream-ranges.ts';
import { podNetworkYaml } from '../../../src/lab/kubeadm/commands.ts';
import { initConfig } from '../../../src/lab/kubeadm/config.ts';
import { HAPROXY_CONFIG_PATH, KEEPALIVED_CONFIG_PATH } from '../../../src/node/paths.ts';
import { demoSpec, renderClusterYaml } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { nodeTimingsOf } from '../../../src/spec/settings/node-timings.ts';
import { fileOf, machineOf, makeFacts } from '../node/helpers.ts';

const { spec } = benchCluster(tunedKubeadm);
const machine = machineOf(spec, 'cp1');

it("quorate's cluster is that of init", () => {
  const own = benchCluster({ isDemo: true }).spec;
  const init = demoSpec({ name: own.name, subnet: '10.90.0.0/24' });
  expect({ ...own, machines: own.machines.length }).toEqual({ ...init, machines: init.machines.length });
});

it("with Cilium, kubeadm's cluster gets quorate's Cilium and no flannel", () => {
  const manifest = podNetworkYaml(benchCluster({ ...tunedKubeadm, cni: 'cilium' }).spec);
  expect([manifest.includes('cilium-operator'), manifest.includes('kube-flannel')]).toEqual([true, false]);
});

it('with Cilium, both tools get the release that init chooses for hosts over SSH', () => {
  const { kubernetesVersion, networking } = parseSpec(
    withTestedRelease((version) => renderClusterYaml({ driver: 'ssh', kubernetesVersion: version })),
    'cluster.yaml',
  ).spec;
  const { cni } = parseOptions([]);
  expect(cni).toBe(networking.cni);
  for (const tool of [tunedKubeadm, quorate])
    expect(benchCluster({ ...tool, cni }).spec.kubernetesVersion).toBe(kubernetesVersion);
});

it('the largest cluster has valid addresses, also over SSH', () => {
  const { machines } = benchCluster({ machines: 230, keyPath: '/a key' }).spec;
  expect(machines).toHaveLength(230);
  expect(machines.at(-1)).toMatchObject({ address: '10.90.0.247', ssh: { user: 'root', keyPath: '/a key' } });
});

it("the tuned kubeadm has quorate's timers, and nothing that only quorate installs", () => {
  const text = initConfig(spec, machine, makeFacts(), undefined, tunedConfiguration(spec));
  const [, cluster, kubelet] = parseAllDocuments(text).map((document) => document.toJS());
  const flags = [cluster.apiServer, cluster.controllerManager].flatMap(({ extraArgs }) => extraArgs);
  const ours = nodeTimingsOf(demoSpec());
  expect(Object.fromEntries(flags.map(({ name, value }) => [name, value]))).toMatchObject({
    'node-monitor-grace-period': `${ours?.graceSeconds}s`,
    'default-not-ready-toleration-seconds': String(ours?.tolerationSeconds),
    'default-unreachable-toleration-seconds': String(ours?.tolerationSeconds),
    'shutdown-delay-duration': '5s',
  });
  expect(kubelet).toMatchObject({ nodeLeaseDurationSeconds: ours?.leaseSeconds, syncFrequency: '10s' });
  expect(cluster.etcd.local.imageTag).toBeDefined();
  expect(text).not.toMatch(/audit|encryption-provider|allowedUnsafeSysctls/);
  expect([spec.applicationFailover, spec.loadBalancer.nodeLocal].filter(Boolean)).toEqual([]);
});

it("its load balancer checks /readyz, and has the script that keepalived's configuration names", () => {
  const files = tunedBalancerFiles(spec, machine, makeFacts());
  const vrrp = fileOf(files, KEEPALIVED_CONFIG_PATH);
  expect(vrrp).toContain('advert_int 0.2');
  expect(fileOf(files, /script "\S+ (\S+)"/.exec(vrrp)?.[1] ?? '')).toContain('show stat');
  expect(fileOf(files, HAPROXY_CONFIG_PATH)).toMatch(/uri \/readyz.*inter 1000ms/s);
});
