// People copy what we show, so the README's cluster.yaml is what `quorate init` writes.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { demoSpec } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { workloadMachines } from '../../../src/spec/types.ts';
import { clusterYaml } from '../../support/clusters.ts';
import { cli } from '../cli/harness.ts';
import { ROOT } from './sources.ts';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const EXAMPLE = /```yaml\n([\s\S]*?)```/.exec(read('README.md'))?.[1] ?? '';

describe('a complete cluster.yaml', () => {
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
});
