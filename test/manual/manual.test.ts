// The commands of the first pages, taken from these pages and typed into a terminal in their order.
import { mkdir, mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { codeInText, page, section, shellLines } from '../helpers/manual/pages.ts';
import { AGNHOST, loadAgnhostOnto } from '../support/applications/image.ts';
import { clustersOnHost, traces } from '../support/checks/host-state.ts';
import { LAUNCHER, mustRun, ROOT } from '../support/cli.ts';
import { typeLine } from '../support/clients/terminal.ts';

/** The pages use these names, so a cluster of the person who runs the tests can have them, too. */
async function claim(cluster: string): Promise<() => Promise<void>> {
  const hint = `to run this test, first remove your cluster: quorate down --cluster ${cluster}`;
  expect(await clustersOnHost(), hint).not.toContain(cluster);
  return async () => {
    if ((await clustersOnHost()).includes(cluster)) await mustRun(['down', '--cluster', cluster, '--yes']);
  };
}

describe('the quick start of the README', () => {
  beforeAll(() => claim('demo'));

  // `make test` runs suites such as this one.
  const lines = shellLines(section(page('README.md'), 'Quick start')).filter((line) => line !== 'make test');

  it.each(lines)('%s', (line) => typeLine(line, { cwd: ROOT }));

  it('leaves nothing on this host', async () => {
    expect(lines).toContain('make down');
    expect(await traces('demo')).toEqual([]);
  });
});

describe('get started', () => {
  const start = page('docs/get-started/local-cluster.md');
  const next = section(start, 'Run your first workload');
  const everyday = codeInText(section(start, 'Everyday commands')).filter((code) => code.startsWith('quorate '));
  let directory = '';
  const type = (line: string) =>
    typeLine(line, {
      cwd: join(directory, 'work'),
      env: { PATH: `${join(directory, 'bin')}:${process.env.PATH}`, KUBECONFIG: join(directory, 'kubeconfig') },
    });

  beforeAll(async () => {
    const release = await claim('lab');
    directory = await mkdtemp(join(tmpdir(), 'quorate-manual-'));
    for (const name of ['bin', 'work']) await mkdir(join(directory, name));
    await symlink(LAUNCHER, join(directory, 'bin', 'quorate'));
    return async () => {
      await release();
      await rm(directory, { recursive: true, force: true });
    };
  });

  it.each(shellLines({ ...start, text: start.text.replace(next.text, '') }))('%s', type);

  it('the image of the example is on the workers, because tests have no registry', async () => {
    expect(next.text).toContain(AGNHOST);
    await loadAgnhostOnto(join(directory, 'work', 'cluster.yaml'), ['worker1', 'worker2']);
  });

  it.each(shellLines(next))('%s', type);

  it.each(everyday)('%s', type);

  it('leaves nothing on this host', async () => {
    expect(everyday.at(-1)).toBe('quorate down');
    expect(await traces('lab')).toEqual([]);
  });
});
