// A cluster.yaml as people type, paste and save it: it is read as they meant it, or they are told what to change.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { QuorateError } from '../../../src/core/errors.ts';
import { renderClusterYaml } from '../../../src/spec/init.ts';
import { loadSpec, parseSpec } from '../../../src/spec/load.ts';
import type { SpecProblem } from '../../../src/spec/problem.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const CONTROL_PLANES = ['cp1', 'cp2', 'cp3'].map((name) => `    - { name: ${name}, role: control-plane, local: {} }\n`);

/** A small file. `worker` is its last machine, `spec` further lines of spec. */
const fileWith = ({ worker = '{ name: worker1, role: worker, local: {} }', spec = '', endpoint = '192.0.2.10' }) =>
  `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: prod }
spec:
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: ${endpoint}
${spec}  machines:
${CONTROL_PLANES.join('')}    - ${worker}
`;

const workerWith = (fields: string) => `{ name: worker1, role: worker, local: {}, ${fields} }`;

function problemsOf(text: string): readonly SpecProblem[] {
  try {
    return parseSpec(text).warnings;
  } catch (error) {
    if (error instanceof QuorateError) return error.data.problems as readonly SpecProblem[];
    throw error;
  }
}

const shortly = (text: string) => problemsOf(text).map(({ line, message, fix }) => `${line}: ${message} | ${fix}`);

describe('a cluster.yaml that was saved again', () => {
  const directory = useDirectory();

  const text = `${renderClusterYaml()}# Zoë\n`;
  const windows = text.replaceAll('\n', '\r\n');
  it.each([
    ['by Notepad', `\uFEFF${windows}`],
    ['on an old Mac', text.replaceAll('\n', '\r')],
    ['with spaces at the ends of lines', text.replaceAll('\n', '  \n')],
    ['without a last line end', text.trimEnd()],
    ['with markers of documents', `---\n${text}---\n`],
  ])('%s means the same', async (_, content) => {
    const file = join(directory, 'cluster.yaml');
    writeFileSync(file, content);
    const { spec, warnings } = await loadSpec(file);
    expect({ ...spec, file: undefined, omitted: undefined }).toEqual({ ...parseSpec(text).spec, file: undefined });
    expect(warnings).toEqual([]);
  });

  it('is refused in a legacy code page, with the line of the undecodable name', async () => {
    const file = join(directory, 'cluster.yaml');
    writeFileSync(file, Buffer.from(text.replace('name: demo', 'name: zoë'), 'latin1'));
    await expect(loadSpec(file)).rejects.toThrow(/cluster.yaml: line 6: the text is not UTF-8/);
  });
});

describe('characters that are not what they look like', () => {
  it.each([
    ['a space of a web page behind a value', fileWith({ worker: '{ name: worker1, role: worker\u00A0, local: {} }' })],
    ['one behind a key', fileWith({ worker: '{ name:\u00A0worker1, role: worker, local: {} }' })],
    [
      'spaces of a web page as indentation',
      fileWith({ worker: 'name: worker1\n\u00A0\u00A0    role: worker\n      local: {}' }),
    ],
    ['an invisible one in a name', fileWith({ worker: '{ name: worker1\u200B, role: worker, local: {} }' })],
    ['quotes of a word processor', fileWith({ worker: '{ name: “worker1”, role: worker, local: {} }' })],
    ['a dash of a word processor', fileWith({ spec: '  certSANs:\n    – localhost\n' })],
    ['a colon of a Chinese keyboard', fileWith({ spec: '  failover：fast\n' })],
    ['a tab', fileWith({ spec: '  etcd:\n\ttopology: stacked\n' })],
    ['a code fence', `\`\`\`yaml\n${fileWith({})}\`\`\`\n`],
  ])('%s: the report names it', (_, text) => {
    expect(shortly(text)).toMatchSnapshot();
  });

  it('are a warning where a value may have them', () => {
    const [warning, ...more] = problemsOf(
      fileWith({ spec: '  monitoring: { alertmanagerConfig: ~/alerts.yml\u00A0 }\n' }),
    );
    expect(warning).toMatchObject({ kind: 'warning', path: 'spec.monitoring.alertmanagerConfig' });
    expect(warning?.message).toContain('the invisible character U+00A0');
    expect(more).toEqual([]);
  });

  it('do not hide other problems, and are not blamed for them', () => {
    const both = fileWith({ worker: '{ name: worker1\u200B, role: wrker, local: {} }', spec: '  failover: slow\n' });
    expect(problemsOf(both).map(({ line }) => line)).toEqual([7, 12, 12]);
    const path = fileWith({ spec: '  monitoring: { alertmanagerConfig: ~/a\u00A0b.yml }\n  failover: slow\n' });
    expect(problemsOf(path).filter(({ kind }) => kind !== 'warning')).toMatchObject([{ path: 'spec.failover' }]);
  });
});

describe('advice', () => {
  it.each([
    ['kubernetes: 1.30', 'kubernetes: "1.30"'],
    ['rack: 007', 'rack: "007"'],
    ['size: 1e3', 'size: "1e3"'],
    ['id: 0x1F', 'id: "0x1F"'],
    ['gpu: true', 'gpu: "true"'],
    ['role: ', 'role: ""'],
    ['role: ~', 'role: ""'],
  ])('keeps what was written for the label %s', (written, fix) => {
    const [problem] = problemsOf(fileWith({ worker: workerWith(`labels: { ${written} }`) }));
    expect(problem?.fix).toContain(fix);
    expect(problemsOf(fileWith({ worker: workerWith(`labels: { ${fix} }`) }))).toEqual([]);
  });

  it.each([
    [fileWith({}).replace('v1.36.3', '1.35'), expect.stringContaining('in a form such as')],
    [fileWith({ spec: '  monitoring: { enabled: no }\n' }), 'write: enabled: false'],
    [fileWith({ worker: '{ name: worker1, role: worker, local: { memory: 8 gib } }' }), 'write: memory: 8Gi'],
    [fileWith({ worker: '{ name: worker1, role: worker, local: { cpus: "1.5" } }' }), 'write: cpus: 1.5'],
    [fileWith({ spec: '  certSANs: [1.10]\n' }), 'put it in quotes: "1.10"'],
  ])('keeps other values too: %#', (text, fix) => {
    expect(problemsOf(text).map((problem) => problem.fix)).toEqual([fix]);
  });

  it('refuses a key that is read as another one', () => {
    const text = fileWith({ worker: workerWith('labels: { 1.30: a, 12: b }') });
    expect(parseSpec(text, 'stored', { misread: 'allow' }).spec.machines.at(-1)?.labels).toEqual({
      '1.3': 'a',
      12: 'b',
    });
    expect(shortly(text)).toEqual(['11: 1.30 without quotes is the number 1.3 | put it in quotes: "1.30"']);
  });
});

describe('IPv6', () => {
  it.each([
    ...['"[2001:db8::10]:6443"', '[2001:db8::10]:6443', '[2001:db8::10]', '2001:db8::10', '"::1"'].map((endpoint) => ({
      endpoint,
    })),
    { worker: workerWith('address: "fe80::1%eth0"') },
    {
      spec: '  etcd: { snapshots: { s3: { endpoint: "https://[::1]:9000", bucket: backups, credentialsFile: a } } }\n',
    },
  ])('is reported as unsupported in %j', (parts) => {
    const problems = problemsOf(fileWith(parts));
    expect(problems).toMatchObject([{ kind: 'unsupported', code: 'SPEC_UNSUPPORTED' }]);
    expect(problems[0]?.message).toContain('is IPv6, which this release does not support');
  });

  it('may be on certificates', () => {
    expect(problemsOf(fileWith({ spec: '  certSANs: ["2001:db8::10"]\n' }))).toEqual([]);
  });
});

describe('merge keys', () => {
  const first = '&worker { name: worker1, role: worker, zone: a, local: { cpus: 2 } }';

  it('take over the fields of another machine', () => {
    const { spec } = parseSpec(
      fileWith({
        worker: `${first}\n    - { <<: *worker, name: worker2 }\n    - { name: worker3, zone: b, <<: [*worker] }`,
      }),
    );
    expect(spec.machines.slice(-3)).toMatchObject([
      { name: 'worker1', zone: 'a', local: { cpus: 2 } },
      { name: 'worker2', zone: 'a', local: { cpus: 2 } },
      { name: 'worker3', zone: 'b', local: { cpus: 2 } },
    ]);
  });

  it('may take them from a field of the author', () => {
    const text = fileWith({ worker: '{ <<: *large, name: worker1, labels: { <<: *labels, disk: ssd } }' });
    const shared =
      'x-large: &large { role: worker, local: { memory: 8GiB } }\nx-labels: &labels { disk: hdd, team: web }\n';
    expect(parseSpec(shared + text).spec.machines.at(-1)).toMatchObject({
      role: 'worker',
      local: { memoryBytes: 8 * 2 ** 30 },
      labels: { disk: 'ssd', team: 'web' },
    });
    expect(problemsOf(shared.replace('8GiB', '8') + text)).toMatchObject([
      { line: 1, path: 'spec.machines[3].local.memory' },
    ]);
  });

  it('lead to the place of a mistake, once', () => {
    const wrong = first.replace('cpus: 2', 'cpus: many');
    const problems = problemsOf(fileWith({ worker: `${wrong}\n    - { <<: *worker, name: worker2 }` }));
    expect(problems).toMatchObject([{ line: 11, path: 'spec.machines[3].local.cpus' }]);
  });

  it.each([
    ['<<: *nobody', '*nobody refers to nothing above it'],
    ['<<: 5', '<< merges only maps, and this value is not a map'],
  ])('are reported in place if they cannot be resolved: %s', (merge, message) => {
    expect(problemsOf(fileWith({ worker: workerWith(merge) }))).toMatchObject([{ line: 11, message }]);
  });
});
