// Changes by hand become fields of cluster.yaml, or are listed.
import { describe, expect, it } from 'vitest';
import type { ManualChange } from '../../../../../src/change/files/by-hand/find.ts';
import { mergeChanges } from '../../../../../src/change/files/by-hand/merge.ts';
import { translateToSettings } from '../../../../../src/change/files/by-hand/translate.ts';
import { filesOf } from '../../../../../src/node/component.ts';
import { etcdService } from '../../../../../src/node/control-plane/etcd-service.ts';
import { staticPods } from '../../../../../src/node/control-plane/static-pods.ts';
import { kubelet } from '../../../../../src/node/kubelet/kubelet.ts';
import { parseSpec } from '../../../../../src/spec/load.ts';
import { nodeInput } from '../../../../helpers/system/files.ts';
import { makeFacts } from '../../../node/helpers.ts';

const TEXT = `apiVersion: quorate/v1alpha1
kind: Cluster
metadata:
  name: demo
spec:
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: 10.87.0.10:6443
  # Everything about the API.
  apiServer:
    extraArgs:
      event-ttl: 1h   # short
  machines:
    - { name: cp1, role: control-plane, address: 10.87.0.11, local: {} }   # the first
    - { name: cp2, role: control-plane, address: 10.87.0.12, local: {} }
    - { name: cp3, role: control-plane, address: 10.87.0.13, local: {} }
    - { name: w1, role: worker, address: 10.87.0.21, local: {} }
`;
const { spec } = parseSpec(TEXT);
const names = spec.machines.map(({ name }) => name);

/** A file of a machine, after sed-like changes. */
function edited(name: string, path: string, ...changes: readonly (readonly [RegExp, string])[]): ManualChange {
  const machine = spec.machines.find((candidate) => candidate.name === name) ?? expect.fail(name);
  const input = nodeInput(spec, machine, makeFacts());
  const files = [staticPods, kubelet, etcdService].flatMap((component) => filesOf(component, input));
  const written = String((files.find((file) => file.path === path) ?? expect.fail(path)).content);
  const current = changes.reduce((text, [pattern, by]) => text.replace(pattern, by), written);
  expect(current).not.toBe(written);
  return { machine: name, path, written, current };
}

const API_SERVER = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const KUBELET = '/var/lib/kubelet/config.yaml';
const addFlag = (flag: string) => [/^( +- )kube-apiserver$/m, `$1kube-apiserver\n$1--${flag}`] as const;
const setTtl = (value: string) => [/--event-ttl=1h/, `--event-ttl=${value}`] as const;
const merge = (...changes: readonly ManualChange[]) => mergeChanges(spec, names, changes, TEXT);

describe('changes by hand', () => {
  it('turn flags into extraArgs, and keep comments', () => {
    const { text, left } = merge(edited('cp1', API_SERVER, addFlag('max-requests-inflight=800'), setTtl('2h')));
    expect(left).toEqual([]);
    expect(text).toBe(
      TEXT.replace('event-ttl: 1h   # short', 'event-ttl: 2h   # short\n      max-requests-inflight: 800'),
    );
  });

  it('treat a repeated flag as the API server does', () => {
    const { settings } = merge(
      edited('cp1', API_SERVER, addFlag('event-ttl=2h')),
      edited('cp2', API_SERVER, addFlag('tls-sni-cert-key=/a,/b'), addFlag('tls-sni-cert-key=/c,/d')),
    );
    // quorate's own comes last.
    expect(settings).toMatchObject([{ path: expect.arrayContaining(['tls-sni-cert-key']), value: ['/c,/d', '/a,/b'] }]);
  });

  it.each([
    ['$1 6Gi', '6Gi'],
    ['limits: {}', 'none'],
  ])('turn a memory limit into memoryLimit: %s', (by, value) => {
    const { settings, left } = merge(edited('cp2', API_SERVER, [/(limits:\s+memory:) \w+/, by]));
    expect(settings).toEqual([{ path: ['spec', 'apiServer', 'memoryLimit'], value, machines: ['cp2'] }]);
    expect(left).toEqual([]);
  });

  it('turn volumes into extraVolumes', () => {
    const { settings, left } = merge(
      edited(
        'cp2',
        API_SERVER,
        [
          /^( +)volumeMounts:\n/m,
          '$1volumeMounts:\n$1  - mountPath: /etc/hook\n$1    name: hook\n$1    readOnly: true\n',
        ],
        [/^( +)volumes:\n/m, '$1volumes:\n$1  - name: hook\n$1    hostPath: { path: /srv/hook, type: Directory }\n'],
      ),
    );
    const value = [
      { name: 'hook', hostPath: '/srv/hook', mountPath: '/etc/hook', readOnly: true, pathType: 'Directory' },
    ];
    expect(settings).toEqual([{ path: ['spec', 'apiServer', 'extraVolumes'], value, machines: ['cp2'] }]);
    expect(left).toEqual([]);
  });

  it('keep kubelet settings per machine, or for all machines', () => {
    const pods = (name: string, count: number) => edited(name, KUBELET, [/$/, `maxPods: ${count}\n`]);
    expect(merge(pods('w1', 200)).text).toContain(
      '- { name: w1, role: worker, address: 10.87.0.21, local: {}, kubelet: { maxPods: 200 } }',
    );
    const all = merge(...names.map((name) => pods(name, 200)));
    expect(all.settings).toMatchObject([{ path: ['spec', 'kubelet', 'maxPods'], value: 200, machines: names }]);
    expect(merge(...names.map((name, index) => pods(name, 200 + index))).settings).toHaveLength(names.length);
  });

  it('omit the admission plugins that quorate configures', () => {
    const path = '/etc/kubernetes/kube-apiserver/admission.yaml';
    const plugin = { name: 'DenyServiceExternalIPs', configuration: {} };
    const added = merge(edited('cp1', path, [/$/, `  - ${JSON.stringify(plugin)}\n`]));
    expect(added.settings).toMatchObject([{ path: ['spec', 'apiServer', 'admission', 'plugins'], value: [plugin] }]);
    const limited = merge(edited('cp1', path, [/qps: 50/, 'qps: 99']));
    expect(limited.settings).toMatchObject([{ value: [{ name: 'EventRateLimit' }] }]);
    expect(limited.text).toContain('99');
  });

  it('are left to the user if they conflict', () => {
    const { settings, left } = merge(edited('cp1', API_SERVER, setTtl('2h')), edited('cp2', API_SERVER, setTtl('3h')));
    expect(settings).toEqual([]);
    expect(left.map(({ machine, reason }) => `${machine}: ${reason}`)).toEqual([
      'cp1: the value differs between cp1 and cp2: name the machine to import it from',
      'cp2: the value differs between cp1 and cp2: name the machine to import it from',
    ]);
  });

  it('are listed with a reason if no field can hold them', () => {
    const { settings, left } = merge(
      edited('cp1', API_SERVER, [/^ +- --profiling=false\n/m, ''], [/cpu: 250m/, 'cpu: 500m']),
      edited('cp1', API_SERVER, addFlag('anonymous-auth=true')),
      { machine: 'w1', path: '/etc/containerd/config.toml', written: 'a\n', current: 'b\n' },
      { machine: 'w1', path: KUBELET, written: 'a: 1\n', current: 'a: [\n' },
    );
    expect(settings).toEqual([]);
    expect(left).toMatchObject([
      { lines: ['- --profiling=false'], reason: 'fields can change what quorate sets, but not remove it' },
      {
        lines: [expect.stringMatching(/^- {2,}cpu: 250m/), expect.stringMatching(/^\+ {2,}cpu: 500m/)],
        reason: 'cluster.yaml has no field for it',
      },
      { file: '/etc/containerd/config.toml', lines: ['- a', '+ b'], reason: 'cluster.yaml has no field for it' },
      { lines: ['- a: 1', '+ a: ['] },
      {
        machine: 'cp1',
        file: API_SERVER,
        lines: ['+ spec.apiServer.extraArgs.anonymous-auth: true'],
        reason: expect.stringMatching(/only health checks and cluster-info answer anonymous requests; remove it/),
      },
    ]);
  });

  it('are not written again if cluster.yaml has them', () => {
    const { written: current, current: written, ...about } = edited('cp1', API_SERVER, setTtl('3h'));
    const { settings, left, text } = merge({ ...about, written, current });
    expect({ settings, left, text }).toEqual({ settings: [], left: [], text: TEXT });
  });
});

describe('flags of services', () => {
  const change = (path: string, written: string, current: string) =>
    translateToSettings({ machine: 'm', path, written, current });

  it('become extraArgs for etcd on dedicated machines', () => {
    const unit = (...flags: readonly string[]) =>
      `[Service]\nExecStart=/usr/local/bin/etcd \\\n  ${flags.join(' \\\n  ')}\nRestart=always\n`;
    const written = unit('--name=etcd1', '--snapshot-count=1000');
    const path = '/etc/systemd/system/etcd.service';
    const current = unit('--name=etcd1', '--max-request-bytes=3000000', '--snapshot-count=5000');
    expect(change(path, written, current)).toEqual({
      settings: [
        { path: ['etcd', 'extraArgs', 'max-request-bytes'], value: 3_000_000 },
        { path: ['etcd', 'extraArgs', 'snapshot-count'], value: 5000 },
      ],
      rest: [],
    });
    expect(change(path, written, written.replace('always', 'no')).rest).toMatchObject([
      { lines: ['- Restart=always', '+ Restart=no'] },
    ]);
  });

  it('become configuration fields for the kubelet', () => {
    const flags = (text: string) => `KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.1${text}"\n`;
    expect(change('/var/lib/kubelet/kubeadm-flags.env', flags(''), flags(' --max-pods=50'))).toEqual({
      settings: [{ path: ['kubelet', 'maxPods'], value: 50, isOfMachine: true, isFlag: true }],
      rest: [],
    });
  });
});
