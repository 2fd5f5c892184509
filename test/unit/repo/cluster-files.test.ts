// People copy what we show, so the manual's lines for `quorate init` work, and the README's cluster.yaml is its file.
import { expect, it } from 'vitest';
import { parseSpec } from '../../../src/spec/load.ts';
import { page, shellLines } from '../../helpers/manual/pages.ts';
import { clusterYaml } from '../../support/clusters.ts';
import { cli } from '../cli/harness.ts';

/** The routes of this host can move the subnets. */
async function fileOf(path: string): Promise<string> {
  const line = shellLines(page(path)).find((one) => one.startsWith('quorate init')) ?? expect.fail();
  const { stdout } = await cli([...line.split(' ').slice(1), '-f', '-']);
  return stdout.replace(/^ {2}networking:\n( {4}\w+Subnet: .*\n)+/m, '');
}

it('the README shows what its init writes', async () => {
  expect(await fileOf('README.md')).toBe(/```yaml\n([\s\S]*?)```/.exec(page('README.md').text)?.[1]);
});

it('the VM test has the release that init chooses for hosts', async () => {
  const { kubernetesVersion } = parseSpec(await fileOf('README.md')).spec;
  expect(parseSpec(clusterYaml('vm-cilium')).spec.kubernetesVersion).toBe(kubernetesVersion);
});

it.each(['README.md', 'docs/get-started/production-cluster.md', 'docs/get-started/cloud.md'])(
  'the init of %s writes a file without warnings, with the pod network that the tests operate',
  async (path) => {
    const { spec, warnings } = parseSpec(await fileOf(path));
    expect([warnings, spec.networking]).toEqual([[], parseSpec(clusterYaml('life')).spec.networking]);
  },
);
