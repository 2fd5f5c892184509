import { expect, it } from 'vitest';
import { requiredArtifacts } from '../../../../src/artifacts/catalog.ts';
import { messageOf } from '../../../../src/core/errors.ts';
import { CATALOGUE, extraPathsOf, pathsOf } from '../../../../src/node/catalogue.ts';
import { refusalOfPath } from '../../../../src/spec/checks/hosts/host-limits.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { demoSpec, renderClusterYaml } from '../../../../src/spec/init.ts';
import { type LoadedSpec, parseSpec } from '../../../../src/spec/load.ts';
import { hostSysctlsOn } from '../../../../src/spec/settings/host-settings.ts';

const SECRET = '271828';
const parse = (field: string): LoadedSpec => parseSpec(renderClusterYaml({}).replace(/^spec:\n/m, `$&  ${field}\n`));

function reportOf(field: string): string {
  try {
    return JSON.stringify(parse(field).warnings);
  } catch (error) {
    return messageOf(error);
  }
}

it('every path that quorate writes is refused', () => {
  const artifacts = requiredArtifacts({ ...demoSpec(), monitoring: { enabled: true } });
  const paths = [
    ...CATALOGUE.flatMap((one) => [...pathsOf(one), ...extraPathsOf(one), ...(one.data ?? [])]),
    ...artifacts.flatMap((one) => (one.kind === 'binary' ? one.installPath : [])),
  ];
  expect(paths.filter((path) => refusalOfPath(path) === undefined)).toEqual([]);
});

it.each([
  '/etc/containerd/conf.d/a.toml',
  '/etc/containerd/certs.d/registry:5000/client.key',
  '/etc/containerd/certs.d/registry:5000/hosts.toml',
  '/etc/systemd/system/kubelet.service.d/20-own.conf',
  '/var/lib/kubelet/seccomp/audit.json',
  '/root/.ssh/config',
])('%s is accepted', (path) => {
  expect(parse(`hostFiles: [{ path: "${path}", content: "" }]`).spec.hostFiles?.[0]).toEqual({ path, content: '' });
});

it.each([
  [`hostFiles: [{ path: /etc/containerd/config.toml, content: "${SECRET}" }]`, 'write a drop-in'],
  ['hostFiles: [{ path: /etc/a/../kubernetes/b, content: a }]', 'is not the absolute path'],
  ['hostFiles: [{ path: /etc//kubernetes/b, content: a }]', 'is not the absolute path'],
  ['hostFiles: [{ path: /usr/lib/sysctl.d/a.conf, content: a }]', 'use spec.hostSysctls'],
  [
    'registries: { mirrors: { quay.io: [a.example] } }\n  hostFiles: [{ path: /etc/containerd/certs.d/quay.io/hosts.toml, content: a }]',
    'or quay.io from spec.registries.mirrors',
  ],
  ['hostFiles: [{ path: /etc/a }]', 'has no content'],
  ['hostFiles: [{ path: /etc/a, content: a, source: b }]', 'several contents'],
  ['hostFiles: [{ path: /etc/a, content: a }, { path: /etc/a/b, content: a }]', 'lies below the file /etc/a'],
  ['hostFiles: [{ path: /etc/a, content: a, mode: 0644 }]', '"0644"'],
  [`hostFiles: [{ path: /etc/a, content: ${SECRET} }]`, 'must be a string'],
  [`hostFiles:\n    - path: /etc/a\n      content: pin: ${SECRET}`, 'problem'],
  ['hostFiles: [{ path: /etc/a, content: a, machines: [wroker1] }]', 'there is no machine wroker1'],
  ['hostFiles: [{ path: /etc/a, content: a, roles: [etcd] }]', 'selects no machine'],
  ['hostSysctls: [{ values: { net.ipv4.ip_forward: 0 } }]', 'would break the cluster'],
  ['hostSysctls: [{ values: { vm.swappiness: 1 } }]', 'not namespaced'],
  ['hostSysctls: [{ values: { net.netfilter.nf_conntrack_max: 999999 } }]', 'not namespaced'],
  ['hostSysctls: [{ values: { net.//.vm.swappiness: 1 } }]', 'is not the key of a sysctl'],
  ['hostSysctls: [{ values: { kernel.shmmax: 18446744073692774399 } }]', 'put the value in quotes'],
  ['hostSysctls: [{ values: { net.ipv4.ip_local_port_range: 1024 65535 } }]', 'ip_local_reserved_ports'],
  ['hostModules: [{ names: [rbd] }]', 'cannot load modules'],
])('on local machines, %j gives: %s', (field, text) => {
  const report = reportOf(field);
  expect(report).toContain(text);
  expect(report).not.toContain(SECRET);
});

it.each([
  ['/etc/apt/keyrings/a.asc', '', 'mode: "0644"'],
  ['/usr/share/keyrings/a.gpg', 'mode: "0640"', 'mode: "0644"'],
  ['/etc/systemd/network/10-eth.network', '', 'mode: "0644"'],
  ['/etc/systemd/network/10-eth.network.d/mtu.conf', 'owner: root:adm', 'mode: "0644"'],
  ['/etc/systemd/network/wg0.netdev', '', 'mode: "0640" and owner: root:systemd-network'],
  ['/etc/systemd/timesyncd.conf.d/ntp.conf', '', 'mode: "0644"'],
  ['/etc/krb5.conf', '', 'mode: "0644"'],
  ['/etc/cron.daily/trim', '', 'mode: "0755"'],
])('%s with %j is refused, which %s ends', (path, fields, fix) => {
  const reportWith = (more: string) => reportOf(`hostFiles: [{ path: ${path}, content: a, ${more} }]`);
  expect(reportWith(fields)).toContain(`fix: set ${fix}`);
  expect(reportWith(fix.replace(' and', ','))).toBe('[]');
});

it.each(['/etc/iscsi/iscsid.conf', '/etc/apt/auth.conf.d/a.conf', '/etc/netplan/a.yaml', '/etc/issue, mode: "0600"'])(
  '%s may be private',
  (entry) => expect(reportOf(`hostFiles: [{ content: a, path: ${entry} }]`)).toBe('[]'),
);

it('a copy of cluster.yaml omits contents, and is its own copy', () => {
  const text = clusterFileText(parse(`hostFiles: [{ path: /etc/a, content: "${SECRET}", roles: [worker] }]`).spec);
  expect(text).toContain('contentOmitted: true');
  expect(text).not.toContain(SECRET);
  expect(clusterFileText(parseSpec(text).spec)).toBe(text);
});

it('the last entry whose selectors all match wins', () => {
  const { machines } = demoSpec();
  const nodeSelector = { 'topology.kubernetes.io/zone': machines[0]?.zone ?? '' };
  const hostSysctls = [{ values: { a: 1 } }, { values: { a: 2 }, roles: ['control-plane'] as const, nodeSelector }];
  expect(machines.map((machine) => hostSysctlsOn({ hostSysctls }, machine).get('a')).join('')).toBe('21111');
});

it.each(['/etc/hosts', '/etc/systemd/timesyncd.conf'])('%s needs no mode, because it replaces a file', (path) => {
  expect(reportOf(`hostFiles: [{ content: a, path: ${path} }]`)).toBe('[]');
});
