// Flags that people give kubelets become fields, or are listed.
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import type { ManualChange } from '../../../../../src/change/files/by-hand/find.ts';
import { mergeChanges } from '../../../../../src/change/files/by-hand/merge.ts';
import { translateToSettings } from '../../../../../src/change/files/by-hand/translate.ts';
import { writeYaml } from '../../../../../src/core/formats/yaml.ts';
import { parseSpec } from '../../../../../src/spec/load.ts';
import type { Fields } from '../../../../../src/spec/yaml/values.ts';
import { clusterWith } from '../../../../helpers/spec/follow-fix.ts';

const NAMES = ['cp1', 'cp2', 'cp3', 'w1'];
const env = (flags: string) => `KUBELET_KUBEADM_ARGS="--node-ip=10.88.0.21 --node-labels=a=b${flags}"\n`;
const flags = (text: string, machine = 'w1'): ManualChange => {
  return { machine, path: '/var/lib/kubelet/kubeadm-flags.env', written: env(''), current: env(` ${text}`) };
};
const config = (lines: string): ManualChange => {
  return { machine: 'w1', path: '/var/lib/kubelet/config.yaml', written: 'a: 1\n', current: `a: 1\n${lines}\n` };
};

function imported(changes: readonly ManualChange[], own: Fields = {}) {
  const text = writeYaml(clusterWith({}, own));
  const result = mergeChanges(parseSpec(text).spec, NAMES, changes, text);
  const left = result.left.map(({ lines, reason }) => `${lines.join(' ')}: ${reason}`);
  return { ...result, left, worker: parse(result.text).spec.machines[3] };
}

it.each([
  [
    '--max-pods=200 --system-reserved=cpu=500m,memory=1Gi --eviction-hard=memory.available<500Mi --cluster-dns=10.43.0.10',
    'maxPods: 200, systemReserved: { cpu: 500m, memory: 1Gi }, evictionHard: { memory.available: 500Mi }, clusterDNS: [10.43.0.10]',
  ],
  [
    '--max-pods 90 --max_pods 91 -v 4 --oom-score-adj -900',
    'maxPods: 91, logging: { verbosity: 4 }, oomScoreAdj: -900',
  ],
  ['--kube-reserved=cpu=1 --kube-reserved=pid=1000', 'kubeReserved: { cpu: "1", pid: "1000" }'],
  ['--cpu-cfs-quota=0 --protect-kernel-defaults', 'cpuCFSQuota: false, protectKernelDefaults: true'],
  ['--image-gc-high-threshold=90 --pod-max-pids=99', 'imageGCHighThresholdPercent: 90, podPidsLimit: 99'],
  ['--reserved-cpus=0 --cpu-manager-policy=static', 'reservedSystemCPUs: "0", cpuManagerPolicy: static'],
  ['--feature-gates=MemoryQoS=true --kube-api-qps=70', 'featureGates: { MemoryQoS: true }, kubeAPIQPS: 70'],
  ["--minimum-image-ttl-duration='1h30m'", 'imageMinimumGCAge: 1h30m'],
  ['--reserved-memory=0:memory=1Gi', 'reservedMemory: [{ numaNode: 0, limits: { memory: 1Gi } }]'],
  ['--vmodule=pleg=5', 'logging: { vmodule: [{ filePattern: pleg, verbosity: 5 }] }'],
])('%s become fields', (text, fields) => {
  const { worker, left, warnings } = imported([flags(text)]);
  expect({ kubelet: worker.kubelet, left, warnings }).toEqual({
    kubelet: parse(`{ ${fields} }`),
    left: [],
    warnings: [],
  });
});

it('flags without a field, with a wrong value, or that validate refuses are listed with their values', () => {
  const { worker, left } = imported([
    flags('--root-dir=/data --max-pods=many --cgroup-driver=cgroupfs --cpu-manager-policy=static --event-burst=9'),
  ]);
  expect(worker.kubelet).toEqual({ eventBurst: 9 });
  expect(left).toEqual([
    '+ --root-dir=/data: KubeletConfiguration v1.37 has no field for it',
    '+ --max-pods=many: its value does not fit the field maxPods',
    expect.stringMatching(/cgroupDriver: cgroupfs: quorate sets/),
    expect.stringMatching(/cpuManagerPolicy: static: cpuManagerPolicy static needs CPU/),
  ]);
});

it('a flag that makes a field of cluster.yaml wrong is the one that is left', () => {
  const own = { kubelet: { imageGCLowThresholdPercent: 85 } };
  const { worker, left } = imported([flags('--image-gc-high-threshold=82 --max-pods=9')], own);
  expect(worker.kubelet).toEqual({ imageGCLowThresholdPercent: 85, maxPods: 9 });
  expect(left).toEqual([expect.stringContaining('imageGCHighThresholdPercent: 82')]);
});

it('labels go to the machine, and maps keep the keys of cluster.yaml', () => {
  const own = { kubelet: { kubeReserved: { pid: '9' } } };
  const { worker } = imported([flags('--node-labels=disk=ssd --kube-reserved=cpu=1')], own);
  expect([worker.labels, worker.kubelet]).toEqual([{ disk: 'ssd' }, { kubeReserved: { pid: '9', cpu: '1' } }]);
});

it('a flag wins over the configuration, whose value and comments are listed', () => {
  const { worker, left } = imported([config('maxPods: 50 # for the tests'), flags('--max-pods=60')]);
  expect(worker.kubelet).toEqual({ maxPods: 60 });
  expect(left).toEqual([
    '+ # for the tests: comments are not imported',
    '+ spec.kubelet.maxPods: 50: a flag in /var/lib/kubelet/kubeadm-flags.env overrides it',
  ]);
});

it("a flag of all machines is not hidden by one machine's own field", () => {
  const { worker } = imported(
    NAMES.map((name) => flags('--max-pods=60', name)),
    { kubelet: { maxPods: 50 } },
  );
  expect(worker.kubelet).toEqual({ maxPods: 60 });
});

it('a flag that contradicts the cluster is kept with the warning of validate', () => {
  expect(imported([flags('--cluster-dns=10.96.0.10')]).warnings).toMatchObject([
    { path: 'spec.machines[3].kubelet.clusterDNS' },
  ]);
});

it.each([
  ['/etc/default/kubelet', 'KUBELET_EXTRA_ARGS=--max-pods=60 --event-qps=7\n'],
  ['/etc/default/kubelet', 'KUBELET_EXTRA_ARGS="--max-pods=60 \\\n  --event-qps=7"\n'],
  [
    '/etc/systemd/system/kubelet.service.d/10-kubeadm.conf',
    'Environment="KUBELET_EXTRA_ARGS=--max-pods=60 --event-qps=7"\n',
  ],
])('flags in %s count too: %j', (path, current) => {
  const { worker, left } = imported([{ machine: 'w1', path, written: '', current }]);
  expect([worker.kubelet, left]).toEqual([{ maxPods: 60, eventRecordQPS: 7 }, []]);
});

it('a mount with fields that extraVolumes lacks is listed, not changed into another', () => {
  const pod = (volumeMounts: object[], volumes: object[]) =>
    writeYaml({ spec: { containers: [{ command: ['kube-scheduler'], volumeMounts }], volumes } });
  const current = pod([{ name: 'a', mountPath: '/a', subPath: 'b' }], [{ name: 'a', hostPath: { path: '/a' } }]);
  const path = '/etc/kubernetes/manifests/kube-scheduler.yaml';
  expect(translateToSettings({ machine: 'cp1', path, written: pod([], []), current })).toMatchObject({
    settings: [],
    rest: [{ lines: expect.arrayContaining([expect.stringMatching(/^\+ +subPath: b/)]) }],
  });
});
