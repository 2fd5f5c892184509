import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  adoptedMarkText,
  EMPTY_LAYOUT,
  flagOf,
  parseAdoptedMark,
  parseLayout,
} from '../../../../src/node/facts/layout.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';

interface Process {
  readonly argv: readonly string[];
  readonly environment?: readonly string[];
  readonly unit?: string;
  readonly hasOwnNetwork?: true;
  /** It runs in no container. */
  readonly isOnHost?: true;
  /** The machine's directory by the container's. */
  readonly mounts?: Readonly<Record<string, string>>;
}

/** Runs `commands` after a discovery in a directory tree. Process IDs begin at 100. */
function inTree(files: Readonly<Record<string, string>>, processes: readonly Process[], commands: string): string {
  const root = mkdtempSync(join(tmpdir(), 'layout-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const place = (path: string) => {
    mkdirSync(dirname(root + path), { recursive: true });
    return root + path;
  };
  const base = { '/proc/sys/kernel/hostname': 'CP1.example.com\n', '/proc/1/ns/net': '', '/proc/1/comm': 'systemd\n' };
  for (const [path, text] of Object.entries({ ...base, ...files })) writeFileSync(place(path), text);
  symlinkSync(root, place('/proc/1/root'));
  mkdirSync(`${root}/run/systemd/system`, { recursive: true });
  for (const [index, { argv, environment = [], unit, hasOwnNetwork, isOnHost, mounts = {} }] of processes.entries()) {
    const at = (name: string) => place(`/proc/${100 + index}/${name}`);
    writeFileSync(at('comm'), `${argv[0]?.split('/').at(-1)?.slice(0, 15)}\n`);
    writeFileSync(at('cmdline'), `${argv.join('\0')}\0`);
    writeFileSync(at('environ'), environment.join('\0'));
    writeFileSync(at('cgroup'), unit ? `0::/system.slice/${unit}\n` : '0::/kubepods/burstable/pod1/2\n');
    if (isOnHost) symlinkSync(root, at('root'));
    if (!hasOwnNetwork) symlinkSync(`${root}/proc/1/ns/net`, at('ns/net'));
    for (const [inside, outside] of Object.entries(mounts)) symlinkSync(root + outside, at(`root${inside}`));
  }
  const script = renderScript(`. lib/layout.sh\ndiscover_layout "$1"\n${commands}`);
  return execFileSync('sh', ['-euc', script, 'layout', root], { encoding: 'utf8' });
}

function discover(files: Readonly<Record<string, string>>, processes: readonly Process[] = []) {
  const lines = inTree(files, processes, 'printf "%s\\n" "$layout"').trimEnd().split('\n');
  return parseLayout(lines.map((line) => line.split('\t').slice(1)));
}

function manifest(name: string, flags: readonly string[], mounts: Readonly<Record<string, string>> = {}): string {
  const each = (text: (inside: string, outside: string, index: number) => string) =>
    Object.entries(mounts)
      .map(([inside, outside], index) => text(inside, outside, index))
      .join('');
  return `apiVersion: v1
kind: Pod
metadata:
  labels:
    component: ${name}
  name: ${name}
spec:
  containers:
  - command:
${[name, ...flags].map((word) => `    - ${word}\n`).join('')}    # - --old=1
    image: registry.k8s.io/${name}:v1
    livenessProbe:
      httpGet:
        path: /livez
    name: ${name}
    volumeMounts:
${each((inside, _, index) => `    - mountPath: ${inside}\n      name: v${index}\n`)}  hostNetwork: true
  volumes:
${each((_, outside, index) => `  - hostPath:\n      path: ${outside}\n      type: Directory\n    name: v${index}\n`)}status: {}
`;
}

const PKI = '/etc/kubernetes/pki';
const ETCD_FLAGS = [
  '--name=old-name',
  '--data-dir=/var/lib/etcd',
  '--advertise-client-urls=https://10.0.0.11:12379',
  '--listen-client-urls=https://10.0.0.11:12379,https://127.0.0.1:12379',
  '--initial-advertise-peer-urls=https://10.0.1.11:12380',
  `--trusted-ca-file=${PKI}/etcd/ca.crt`,
];
const API_FLAGS = [
  '--secure-port=7443',
  `--client-ca-file=${PKI}/ca.crt`,
  '--encryption-provider-config=/enc/keys.yaml',
  '--admission-control-config-file=/enc/admission.yaml',
  '--audit-log-path=/var/log/audit.log',
  '--audit-policy-file=/etc/gone.yaml',
];
const KUBEADM = {
  '/lib/systemd/system/kubelet.service': '[Service]\nExecStart=/usr/bin/kubelet\n',
  '/lib/systemd/system/kubelet.service.d/10-kubeadm.conf': `[Service]
Environment="A=--kubeconfig=/etc/kubernetes/kubelet.conf --config /var/lib/kubelet/config.yaml"
EnvironmentFile=-/etc/default/kubelet
EnvironmentFile=-/etc/sysconfig/kubelet
ExecStart=
ExecStart=/usr/bin/kubelet $A \\
  $KUBELET_EXTRA_ARGS
`,
  '/etc/default/kubelet': 'KUBELET_EXTRA_ARGS="--node-ip=10.0.0.11 --root-dir=/data/kubelet"\n',
  '/etc/kubernetes/kubelet.conf': 'clusters:\n- cluster:\n    server: https://api.example.com:8443\n',
  '/var/lib/kubelet/config.yaml':
    'staticPodPath: /etc/kubernetes/manifests\ncontainerRuntimeEndpoint: "unix:///var/run/crio/crio.sock"\n',
  '/etc/kubernetes/manifests/etcd.yaml': manifest('etcd', ETCD_FLAGS, { '/var/lib/etcd': '/data/etcd' }),
  '/etc/kubernetes/manifests/kube-apiserver.yaml': manifest('kube-apiserver', API_FLAGS, { '/enc': "/srv/o'enc" }),
  '/etc/kubernetes/manifests/.kubelet-keep': '',
  "/srv/o'enc/keys.yaml": 'secret: c2VjcmV0\n',
  "/srv/o'enc/admission.yaml": 'plugins:\n- name: PodSecurity\n  path: pod-security.yaml\n',
  "/srv/o'enc/pod-security.yaml": '',
  '/data/etcd/member/wal/0.wal': '',
  [`${PKI}/ca.crt`]: '',
  [`${PKI}/etcd/healthcheck-client.crt`]: '',
  [`${PKI}/etcd/healthcheck-client.key`]: '',
};

describe('the layout of a host of kubeadm', () => {
  it('is read from manifests and units while nothing runs', () => {
    const layout = discover(KUBEADM);
    expect(layout).toMatchObject({
      node: { name: 'cp1.example.com', address: '10.0.0.11', server: 'https://api.example.com:8443' },
      runtime: { name: 'cri-o', socket: '/var/run/crio/crio.sock' },
      apiServer: { port: 7443, encryptionFile: "/srv/o'enc/keys.yaml" },
      member: {
        name: 'old-name',
        dataDir: '/data/etcd',
        localUrl: 'https://127.0.0.1:12379',
        peerUrls: ['https://10.0.1.11:12380'],
        client: { key: `${PKI}/etcd/healthcheck-client.key` },
      },
      components: { kubelet: { unit: 'kubelet.service' }, etcd: { pid: undefined, image: 'registry.k8s.io/etcd:v1' } },
      strayManifests: [],
    });
    expect(layout.node?.rootDir).toBe('/data/kubelet');
    expect(flagOf(layout.components['kube-apiserver'], 'old')).toBeUndefined();
  });

  it('has the files that flags name and that those name, but no logs', () => {
    const kinds = Object.fromEntries(discover(KUBEADM).files.map(({ path, kind }) => [path, kind]));
    expect(kinds).toMatchObject({
      '/etc/default/kubelet': 'file',
      "/srv/o'enc/pod-security.yaml": 'file',
      '/etc/gone.yaml': 'missing',
    });
    expect(kinds).not.toHaveProperty(['/var/log/audit.log']);
  });

  it('follows the process where a stray manifest has won', () => {
    const stray = '/etc/kubernetes/manifests/kube-apiserver.yaml.bak';
    const layout = discover({ ...KUBEADM, [stray]: manifest('kube-apiserver', []) }, [
      { argv: ['kube-apiserver', '--secure-port=1'], hasOwnNetwork: true },
      { argv: ['kube-apiserver', '--secure-port=2'], unit: 'quorate-rehearsal.service' },
      { argv: ['kube-apiserver', '--secure-port=6443', '--x-token=/hunter2'] },
    ]);
    expect(layout).toMatchObject({ apiServer: { port: 6443 }, strayManifests: [stray] });
    expect(layout.components['kube-apiserver']?.pid).toBe(102);
    expect(layout.components['kube-apiserver']).toMatchObject({
      copies: [stray],
      differingFlags: expect.arrayContaining(['--x-token']),
    });
    expect(JSON.stringify(layout)).not.toContain('hunter2');
  });

  it("does not take the host's own etcd or another kubelet for the cluster's", () => {
    const files = {
      ...KUBEADM,
      '/etc/kubernetes/manifests/etcd.yaml': manifest('etcd', ETCD_FLAGS),
      '/var/lib/etcd/x': '',
    };
    const { components, member } = discover(files, [
      { argv: ['etcd', '--initial-advertise-peer-urls=http://127.0.0.1:2380'], unit: 'etcd.service', isOnHost: true },
      { argv: ['kubelet'], unit: 'snap.microk8s.service', isOnHost: true },
    ]);
    expect([components.etcd?.pid, components.kubelet?.pid]).toEqual([undefined, undefined]);
    expect(member?.peerUrls).toEqual(['https://10.0.1.11:12380']);
  });

  it("does not take a workload's etcd for the member", () => {
    const workload = { argv: ['etcd', '--name=shop'] };
    const member = { argv: ['etcd', ...ETCD_FLAGS], mounts: { '/var/lib/etcd': '/data/etcd' } };
    expect(discover(KUBEADM, [workload, member]).components.etcd?.pid).toBe(101);
    expect(discover({}, [workload]).member).toBeUndefined();
  });

  it('is available to scripts', () => {
    const commands = 'layout_value member.data; layout_value none 7; layout_flag etcd name; layout_files | grep keys';
    expect(inTree(KUBEADM, [], commands)).toBe("/data/etcd\n7\nold-name\n/srv/o'enc/keys.yaml\n");
  });
});

describe('etcd as a service', () => {
  const environment = [
    'ETCD_NAME=etcd1',
    'ETCD_DATA_DIR=/srv/etcd',
    'ETCD_ADVERTISE_CLIENT_URLS=https://10.0.0.11:2379',
    'ETCD_TRUSTED_CA_FILE=/ssl/ca.pem',
    'ETCDCTL_CERT=/ssl/admin.pem',
    'ETCDCTL_KEY=/ssl/admin-key.pem',
  ];
  const files = {
    '/etc/systemd/system/etcd.service': '[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n',
    '/etc/etcd.env': environment.join('\n'),
    '/ssl/admin.pem': '',
    '/ssl/admin-key.pem': '',
  };
  const events = { argv: ['etcd'], environment: ['ETCD_NAME=events'], unit: 'etcd-events.service' };

  it.each([[[events]], [[events, { argv: ['etcd'], environment, unit: 'etcd.service' }]]])('is found', (processes) => {
    expect(discover(files, processes).member).toMatchObject({
      name: 'etcd1',
      dataDir: '/srv/etcd',
      localUrl: 'https://10.0.0.11:2379',
      caFile: '/ssl/ca.pem',
      client: { certificate: '/ssl/admin.pem' },
    });
  });
});

it('a bare host has the empty layout', () => {
  expect(discover({})).toEqual(EMPTY_LAYOUT);
});

it('the mark of adoption is read as it was written', () => {
  const mark = { name: 'shop', id: '5f0c', ca: 'sha256:00' };
  expect(parseAdoptedMark(adoptedMarkText(mark))).toEqual(mark);
});
