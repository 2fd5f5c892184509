// One mistake gets one message, and its fix keeps the author's value.
import { describe, expect, it } from 'vitest';
import { renderClusterYaml } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { clusterText, problemsOf } from '../../helpers/spec/follow-fix.ts';

const said = (text: string) => problemsOf(text).map(({ message, fix }) => `${message} | ${fix}`);
const file = (field: string) => `hostFiles: [{ path: /etc/a/b, content: a, ${field} }]`;
const bgp = (field: string) =>
  `services: { addresses: [198.51.100.0/24], bgp: { peers: [{ address: 192.0.2.1, asn: 1 }], ${field} } }`;
const chart = (field: string) => `addons: [{ name: a, chart: a, ${field} }]`;
const version = (field: string) => chart(`repository: "https://a.example.com", ${field}`);
const bucket = (field: string) => `etcd: { snapshots: { s3: { credentialsFile: a, ${field} } } }`;
const inSpec = (wrap: (field: string) => string) => (field: string) => clusterText(wrap(field));
const below = (parent: string) => inSpec((field) => `${parent}: { ${field} }`);
const worker = (field: string) => clusterText('').replace('name: w1, role: worker, local: {}', `name: w1, ${field}`);
const local = (field: string) => worker(`role: worker, local: { ${field} }`);
const hold = inSpec((field) => bgp(`localASN: 2, ${field}`));

describe('the fix of a value', () => {
  it.each([
    [inSpec(file), 'mode: 644', 'mode: "644"'],
    [inSpec(file), 'mode: 400', 'mode: "400"'],
    [inSpec(file), 'mode: 0420', 'mode: "0420"'],
    [inSpec(file), 'mode: 0o640', 'mode: "0640"'],
    [inSpec(file), 'mode: rw-r-----', 'mode: "0640"'],
    [hold, 'holdSeconds: 6s', 'holdSeconds: 6'],
    [hold, 'holdSeconds: 1m30s', 'holdSeconds: 90'],
    [inSpec(bgp), 'localASN: AS65001', 'localASN: 65001'],
    [inSpec(chart), 'timeout: 1h30m', 'timeout: 90m'],
    [inSpec(chart), 'timeout: 5 minutes', 'timeout: 5m'],
    [below('storage'), 'keepDeleted: 30 days', 'keepDeleted: 30d'],
    [clusterText, 'monitoring: false', 'monitoring: { enabled: false }'],
    [clusterText, 'gateway: { enabled: false }', 'gateway: false'],
    [clusterText, 'gateway: disabled', 'gateway: false'],
    [clusterText, 'failover: [default]', 'failover: default'],
    [below('networking'), 'dnsDomain: K8s.Corp.', 'dnsDomain: k8s.corp'],
    [inSpec((name) => `certSANs: ["${name}"]`), 'https://API.a.io:6443', 'api.a.io'],
    [local, 'cpus: 1500m', 'cpus: 1.5'],
    [
      (field: string) => worker(`role: worker, local: {}, ${field}`),
      'taints: gpu=a100:NoSchedule',
      'taints: [ { key: gpu, value: a100, effect: NoSchedule } ]',
    ],
  ])('%#: keeps its meaning', (textWith, wrong, right) => {
    const fixes = problemsOf(textWith(wrong)).map(({ fix }) => fix.replace(/^[^:]+: /, ''));
    expect(fixes).toEqual([right]);
    expect(said(textWith(right))).toEqual([]);
  });

  it.each([
    [inSpec(file), 'mode: 420'],
    [inSpec(file), 'mode: 493'],
    [inSpec(file), 'mode: 384'],
    [inSpec(file), 'owner: syslog'],
    [inSpec(file), 'roles: master'],
    [inSpec(bgp), 'localASN: 1.10'],
    [inSpec(version), 'version: 1.20'],
    [inSpec(version), 'version: ^4.2.1'],
    [inSpec(chart), 'timeout: 300'],
    [inSpec((field) => chart(`version: 1.0.0, ${field}`)), 'repository: a.io/b'],
    [inSpec((field) => bucket(`bucket: abc, ${field}`)), 'endpoint: s3.a.io'],
    [inSpec((field) => bucket(`endpoint: https://a.io, ${field}`)), 'bucket: s3://mine/'],
    [below('storage'), 'keepDeleted: 30'],
    [below('fencing'), 'agent: redfish'],
    [clusterText, 'timeFactor: 2x'],
    [local, 'memory: 6'],
    [local, 'memory: 6144'],
    [(field: string) => worker(`local: {}, ${field}`), 'role: agent'],
  ])('%#: is a rule where a value would be a guess', (textWith, wrong) => {
    expect(problemsOf(textWith(wrong)).map(({ fix }) => fix)).toEqual([
      expect.not.stringContaining(`${wrong.split(' ')[0]} `),
    ]);
  });

  it.each([
    [hold('holdSeconds: 1'), 'write a whole number from 3 to 65535'],
    [hold('holdSeconds: 500ms'), 'write a whole number from 3 to 65535'],
    [clusterText('failover: slow'), 'write one of: default, fast'],
    [clusterText('gateway: traefik'), 'write true or false'],
    [inSpec(version)('version: latest'), 'in a form such as'],
    [below('storage')('keepDeleted: 1M'), 'in a form such as'],
    [inSpec(file)('mode: "420"'), 'write "0644", or "0420" to keep this mode'],
  ])('%#: offers no other value if it cannot tell', (text, words) => {
    expect(said(text)).toEqual([expect.stringContaining(words)]);
  });

  it.each([
    'addons:\n  - name: a\n    chart: ./a\n    values: |\n      password: hunter2',
    'addons:\n  name: a\n  chart: ./a\n  values:\n    password: hunter2\n  timeout: 1m',
    'addons:\n  - name: a\n    chart: ./a\n    values:\n      password: "hunter2',
    'hostFiles: { path: /etc/a/b, content: hunter2 }',
  ])('shows no password of %j', (lines) => {
    expect(() => parseSpec(clusterText(lines))).toThrow(/^(?!.*hunter2).*1 problem/s);
  });
});

describe('a comma in braces', () => {
  it.each([
    ['hostSysctls: [{ values: { net.ipv4.ip_local_reserved_ports: %s } }]', '30000-32767,8080,9090', 'invalid'],
    ['apiServer: { extraArgs: { disable-admission-plugins: %s } }', 'LimitRanger,ResourceQuota', 'invalid'],
    ['networking: { podSubnet: %s, serviceSubnet: "10.43.0.0/16,fd43::/112" }', '10.42.0.0/16,fd42::/56', 'invalid'],
  ])('is named in %s', (lines, value, kind) => {
    const problems = problemsOf(clusterText(lines.replace('%s', value)));
    expect(problems).toMatchObject([{ kind, fix: expect.stringContaining(`: "${value}"`) }]);
    expect(said(clusterText(lines.replace('%s', `"${value}"`)))).toEqual([]);
  });

  it("is only a warning for a restore, where a chart's values keep their meaning", () => {
    const { spec, warnings } = parseSpec(clusterText(chart('values: { hosts: a.io,b.io }')), 'stored', {
      misread: 'allow',
    });
    expect(spec.addons?.[0]?.values).toEqual({ hosts: 'a.io', 'b.io': null });
    expect(warnings).toMatchObject([{ path: 'spec.addons[0].values.hosts', fix: 'put the value in quotes' }]);
  });
});

describe('a block of a guide below the file of init', () => {
  it('is one problem, which names the first spec', () => {
    const text = renderClusterYaml();
    const line = text.split('\n').indexOf('spec:') + 1;
    expect(said(`${text}spec:\n  hostPackages: [nfs-common]\n`)).toEqual([
      `spec is written twice | move its fields into the spec of line ${line}`,
    ]);
  });
});

it('tabs in every line are one problem', () => {
  expect(said(clusterText('').replace(/^ +/gm, (spaces) => '\t'.repeat(spaces.length / 2)))).toEqual([
    expect.stringContaining('indent with spaces'),
  ]);
});
