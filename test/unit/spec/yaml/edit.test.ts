// An upgrade writes the new version into cluster.yaml, and nothing else.
import { chmodSync, lstatSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseYamlData, rewriteKubernetesVersion, withValues } from '../../../../src/spec/yaml/edit.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const TEXT = `# Zoë's
spec:
  kubernetesVersion: v1.36.1   # pinned
  machines: [ ]
`;

const directory = useDirectory();

describe('the version in cluster.yaml', () => {
  it.each([
    ['', '\n'],
    ['\uFEFF', '\r\n'],
    ['', '\r'],
  ])('changes alone in a file that begins with %j, with lines that end with %j', async (mark, end) => {
    const file = join(directory, 'cluster.yaml');
    const text = mark + TEXT.replaceAll('\n', end);
    writeFileSync(file, text);
    await rewriteKubernetesVersion(file, 'v1.36.3');
    expect(readFileSync(file, 'utf8')).toBe(text.replace('v1.36.1', 'v1.36.3'));
  });

  it.each(['"v1.36.1"', "'1.36.1'", '&version v1.36.1', '*other'])('replaces %s', async (written) => {
    const file = join(directory, 'cluster.yaml');
    writeFileSync(file, `x: &other v1.36.1\n${TEXT.replace('v1.36.1', written)}`);
    await rewriteKubernetesVersion(file, 'v1.36.3');
    const value = written.startsWith('&') ? '&version v1.36.3' : 'v1.36.3';
    expect(readFileSync(file, 'utf8')).toBe(`x: &other v1.36.1\n${TEXT.replace('v1.36.1', value)}`);
  });

  it('leaves a link and the mode of the file behind it', async () => {
    const [file, real] = [join(directory, 'cluster.yaml'), join(directory, 'prod.yaml')];
    writeFileSync(real, TEXT);
    chmodSync(real, 0o640);
    symlinkSync('prod.yaml', file);
    await rewriteKubernetesVersion(file, 'v1.36.3');
    expect(lstatSync(file).isSymbolicLink()).toBe(true);
    expect(readFileSync(real, 'utf8')).toContain('v1.36.3   # pinned');
    expect(statSync(real).mode & 0o777).toBe(0o640);
  });
});

describe('settings in cluster.yaml', () => {
  const maxPods = { path: ['spec', 'kubelet', 'maxPods'], value: 200 };

  it.each([
    ['a new map', 'spec:\n  a: 1 # one\n# end\n', 'spec:\n  a: 1 # one\n  kubelet:\n    maxPods: 200\n# end\n'],
    [
      'a map',
      'spec:\n  kubelet:\n    a: 1\n  # b\n  b: 2',
      'spec:\n  kubelet:\n    a: 1\n    maxPods: 200\n  # b\n  b: 2',
    ],
    ['braces', 'spec:\n  kubelet: {a: 1}   # one\n', 'spec:\n  kubelet: { a: 1, maxPods: 200 }   # one\n'],
    ['an empty field', 'spec:\n  kubelet:\n  b: 2\n', 'spec:\n  kubelet:\n    maxPods: 200\n  b: 2\n'],
    ['the last line without an end', 'spec:\r\n  a: 1', 'spec:\r\n  a: 1\r\n  kubelet:\r\n    maxPods: 200\r\n'],
    ['another value', 'spec: { kubelet: { maxPods: 1 } } # x\n', 'spec: { kubelet: { maxPods: 200 } } # x\n'],
  ])('are added to %s, and the rest stays', (_place, before, after) => {
    expect(withValues(before, [maxPods])).toBe(after);
  });

  it.each([
    ['a list', 'x:\n    - a: 1\n    # b\n    - b\n  # y\n  y: 1', '# b\n  x:\n    - c: 3\n      d: 4\n  # y\n  y: 1'],
    ['a list in brackets', 'x: [a] # a\n  y: 1', 'x: [ { c: 3, d: 4 } ] # a\n  y: 1'],
    ['a word', 'x: a # a', 'x: [ { c: 3, d: 4 } ] # a'],
  ])('replace %s', (_what, before, after) => {
    const edit = { path: ['spec', 'x'], value: [{ c: 3, d: 4 }] };
    expect(withValues(`spec:\n  ${before}\n`, [edit])).toBe(`spec:\n  ${after}\n`);
  });

  it('have quotes where YAML 1.1 needs them', () => {
    const edit = { path: ['spec', 'machines', 1, 'zone'], value: 'on' };
    const text = 'spec:\n  machines:\n  - name: a\n  - name: b\n  # c\n  - name: c\n';
    expect(withValues(text, [edit])).toBe(text.replace('name: b\n', 'name: b\n    zone: "on"\n'));
  });
});

describe('an edit of a file with anchors', () => {
  const edit = (index: number) => ({ path: ['machines', index, 'kubelet', 'maxPods'], value: 200 });
  const machinesOf = (text: string) => (parseYamlData(text) as { machines: unknown }).machines;
  const own = { kubelet: { eventBurst: 7 } };
  const changed = { kubelet: { eventBurst: 7, maxPods: 200 } };

  it.each([
    ['an anchor', 'machines:\n  - kubelet: &k { eventBurst: 7 } # big\n  - kubelet: *k\n'],
    ['a merge', 'machines:\n  - &m\n    kubelet:\n      eventBurst: 7 # big\n  - <<: *m\n'],
    ['a merge of an x- field', 'x-m: &m { kubelet: { eventBurst: 7 } } # big\nmachines:\n  - { <<: *m }\n  - <<: *m\n'],
  ])('changes one machine, and keeps what it has through %s', (_how, text) => {
    expect(machinesOf(withValues(text, [edit(0)]))).toEqual([changed, own]);
    expect(machinesOf(withValues(text, [edit(1)]))).toEqual([own, changed]);
    expect(withValues(text, [edit(0), edit(1)])).toContain('# big');
  });
});

it('an edit keeps the comments inside braces that it writes again', () => {
  const text = '# top\nspec:\n  kubelet: {\n    a: "#1", # why\n  }\n';
  expect(withValues(text, [{ path: ['spec', 'kubelet', 'b'], value: 2 }])).toBe(
    '# top\nspec:\n  # why\n  kubelet: { a: "#1", b: 2 }\n',
  );
});
