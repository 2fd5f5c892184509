// What a cluster.yaml may hold, and how the rest is refused.
import { describe, expect, it } from 'vitest';
import { FILE_LIMITS, MAX_ALIASES } from '../../../src/core/files/limits.ts';
import { readYaml } from '../../../src/core/formats/read-yaml.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { withValues } from '../../../src/spec/yaml/edit.ts';
import { clusterText, problemsOf } from '../../helpers/spec/follow-fix.ts';
import { VERSION } from '../../support/versions.ts';

const said = (text: string) => problemsOf(text).map(({ message, fix }) => `${message} | ${fix}`);
const withChartValues = (values: string) => clusterText(`addons: [{ name: a, chart: ./a, values: ${values} }]`);

const hosts = (ssh: string, more = '') => `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: prod }
spec:
  kubernetesVersion: ${VERSION}
  controlPlaneEndpoint: 10.1.0.10
  machines:
    - { name: cp1, role: control-plane, ${ssh} }
    - { name: cp2, role: control-plane, ssh: { host: 10.1.0.12 } }
    - { name: cp3, role: control-plane, ssh: { host: 10.1.0.13 } }
${more}`;

it('500 workers share an anchor that has another inside, and an upgrade can edit the file', () => {
  const workers = Array.from({ length: 500 }, (_, index) => {
    const host = `10.1.${1 + Math.floor(index / 250)}.${1 + (index % 250)}`;
    return `    - { <<: *worker, name: w${index}, ssh: { host: ${host} } }\n`;
  });
  const anchors = 'x-labels: &labels { disk: ssd }\nx-worker: &worker { role: worker, labels: *labels }\n';
  const subnet = '  networking: { podSubnet: 10.64.0.0/12 }\n';
  const text = anchors + hosts('ssh: { host: 10.1.0.11 }', workers.join('') + subnet);
  expect(parseSpec(text).spec.machines.at(-1)).toMatchObject({ name: 'w499', labels: { disk: 'ssd' } });
  const edited = withValues(text, [{ path: ['spec', 'kubernetesVersion'], value: 'v1.99.0' }]);
  expect(edited).toBe(text.replace(VERSION, 'v1.99.0'));
}, 60_000);

describe('past a limit', () => {
  const doubling = Array.from({ length: 30 }, (_, n) => `x-${n + 1}: &a${n + 1} [*a${n}, *a${n}]\n`).join('');

  it.each([
    ['brackets', withChartValues(`{ a: ${'['.repeat(100_000)} }`), /line \d+: maps and lists are nested more than 200/],
    ['dashes', `${clusterText('')}x-a:\n  ${'- '.repeat(110_000)}`, /nested more than 200/],
    ['a cycle', withChartValues('&v { a: *v }'), /line \d+: this alias is inside its own anchor/],
    ['doubling', `x-0: &a0 a\n${doubling}${clusterText('')}`, /more than 200,000 keys and values with its aliases/],
    ['aliases', `x-0: &a a\nx-1: [${'*a,'.repeat(MAX_ALIASES + 1)}]\n${clusterText('')}`, /more than 10,000 aliases/],
  ])('%s are one clear problem', (_, text, words) => {
    expect(said(text)).toEqual([expect.stringMatching(words)]);
  });

  it('values and lines are counted before the text is parsed', () => {
    const limit = { ...FILE_LIMITS.cluster, values: 10 };
    expect(readYaml(`[${'a, '.repeat(9)}]`, limit).documents[0].toJS()).toHaveLength(9);
    expect(() => readYaml(`[${'a, '.repeat(10)}]`, limit)).toThrow(/^it has more than 10 keys and values,/);
    expect(readYaml('# a\n'.repeat(30), limit).documents[0].toJS()).toBeNull();
    expect(() => readYaml('# a\n'.repeat(31), limit)).toThrow(/^it has more than 30 lines,/);
    expect(() => readYaml(`[${','.repeat(100)}]`, limit)).toThrow('with its comments and punctuation');
  });

  it.each(['\n', '---\n'])('lines of %j after the last document count too', (line) => {
    const text = `${clusterText('')}\n---\n${line.repeat(600_000)}`;
    expect(said(text)).toEqual([expect.stringMatching(/more than 600,000 lines/)]);
  });
});

describe('an ordinary file', () => {
  const plain = parseSpec(clusterText('')).spec;

  it.each(['---\n# notes\n', '---\n---\n', '...\n--- # end\n\n'])('may end with %j', (end) => {
    const text = clusterText('') + end;
    expect(parseSpec(text).spec).toEqual(plain);
    expect(withValues(text, [{ path: ['metadata', 'name'], value: 'b' }])).toBe(text.replace('name: demo', 'name: b'));
  });

  it.each(['networking', 'etcd', 'monitoring', 'loadBalancer'])('may have all of %s commented out', (section) => {
    expect(parseSpec(clusterText(`${section}:\n  # a: b`)).spec).toEqual(plain);
  });

  it.each(['etcd:\n  snapshots:\n    schedule: */30 * * * *', 'certSANs:\n  - *.example.com'])(
    'needs quotes in %j',
    (lines) => {
      expect(said(clusterText(lines))).toEqual([
        'a value that begins with * is an alias in YAML | put the value in quotes',
      ]);
    },
  );

  it.each([
    ['address: 10.1.0.11, ssh: { host: "10.1.0.11:2222" }', 'host: 10.1.0.11, port: 2222'],
    ['ssh: { host: root@10.1.0.11 }', 'host: 10.1.0.11, user: root'],
    ['ssh: { host: 10.1.0.011 }', 'without leading zeros'],
  ])('is told what is wrong with %s', (ssh, fix) => {
    const errors = problemsOf(hosts(ssh)).filter(({ kind }) => kind !== 'warning');
    expect(errors).toMatchObject([{ path: 'spec.machines[0].ssh.host', fix: expect.stringContaining(fix) }]);
  });
});

describe('a line break or a control character', () => {
  const bucket = (field: string) =>
    clusterText(`etcd: { snapshots: { s3: { endpoint: "https://a.io", bucket: abc, credentialsFile: c, ${field} } } }`);

  it.each([
    [bucket('region: "r\\nextra = line"'), 'region has a line break'],
    [bucket('profile: "a\\e[31m"'), 'profile has the control character U+001B'],
    [clusterText('monitoring: { alertmanagerConfig: "a\\rb" }'), 'U+000D'],
  ])('%#: is refused in any field', (text, words) => {
    expect(problemsOf(text).filter(({ kind }) => kind === 'invalid')).toHaveLength(1);
    expect(said(text).join()).toContain(words);
  });

  it('is only a warning in a stored file', () => {
    expect(parseSpec(bucket('region: "r\\n"'), 'stored', { misread: 'allow' }).warnings).toHaveLength(1);
  });

  it('is allowed in values and scripts', () => {
    expect(said(withChartValues('{ a: "b\\nc" }'))).toEqual([]);
    expect(said(clusterText('powerOffCommand: [sh, -c, "a\\nb"]'))).toEqual([]);
  });
});
