// People copy what we show, so every complete cluster.yaml has the security settings of `quorate init`.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { demoSpec } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { SECURITY_DEFAULTS } from '../../../src/spec/settings/security-defaults.ts';
import { workloadMachines } from '../../../src/spec/types.ts';
import { clusterYaml } from '../../support/clusters.ts';
import { cli } from '../cli/harness.ts';
import { ROOT } from './sources.ts';

/** Tests also need files without the settings, such as those of the first release. Their help texts are ours. */
const PLACES = ['.', ':!test'];
const HELP = ['test/golden/cli/help*', 'test/golden/spec/init-*'];

const filesIn = (places: readonly string[]) =>
  execFileSync('git', ['grep', '-lE', '--untracked', '^ *kind: Cluster$', '--', ...places], { cwd: ROOT })
    .toString()
    .trim()
    .split('\n');

const paths = [...filesIn(PLACES), ...filesIn(HELP)];
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const EXAMPLE = /```yaml\n([\s\S]*?)```/.exec(read('README.md'))?.[1] ?? '';

/** From `kind` to the end of a block of code. Of a template, what it prints in any case. */
function documentsIn(text: string): readonly string[] {
  const plain = text.replace(/^%\{ (if|for) [\s\S]*?^%\{ end\1 ~\}\n/gm, '').replace(/\$\{.*?\}/g, 'value');
  return plain.match(/^ *kind: Cluster$[\s\S]*?(?=^ *```|^EOF$|(?![\s\S]))/gm) ?? [];
}

describe('a complete cluster.yaml', () => {
  it('is found in code, templates and pages', () => {
    const known = ['src/spec/init.ts', 'deploy/aws/templates/cluster.yaml.tftpl', 'README.md'];
    expect(paths).toEqual(expect.arrayContaining(known));
  });

  it('in the README is valid, and is the cluster of init for five hosts', () => {
    const { spec, warnings } = parseSpec(EXAMPLE);
    expect(warnings).toEqual([]);
    expect(spec).toEqual(demoSpec({ driver: 'ssh', name: 'prod', cni: 'cilium' }));
  });

  it.each(['README.md', 'docs/get-started/production-cluster.md'])(
    'in the README is what %s has init write',
    async (path) => {
      const args = /^quorate (init .*)/m.exec(read(path))?.[1]?.split(' ') ?? [];
      const written = async (...more: string[]) => parseSpec((await cli([...args, ...more, '-f', '-'])).stdout).spec;
      expect(await written()).toEqual(parseSpec(EXAMPLE).spec);
      expect(read(path)).toContain('--workers 0');
      const [three, life] = [await written('--workers', '0'), parseSpec(clusterYaml('life')).spec];
      expect(workloadMachines(three)).toHaveLength(3);
      expect(three.networking).toEqual(life.networking);
    },
  );

  it.each(paths.filter((path) => path.endsWith('.ts')))(
    'in %s takes the security settings from their source',
    (path) => {
      expect(read(path)).toMatch(/\$\{SECURITY_DEFAULTS_YAML\b/);
    },
  );

  it.each(paths.filter((path) => !path.endsWith('.ts')))('in %s has the security settings', (path) => {
    const documents = documentsIn(read(path));
    expect(documents).not.toEqual([]);
    // A pin in the module's template would reach running clusters. The first import adds it.
    const { versions: _pins, ...settings } = SECURITY_DEFAULTS;
    for (const document of documents)
      expect(parse(document).spec).toMatchObject(path.endsWith('.tftpl') ? settings : SECURITY_DEFAULTS);
  });
});
