// "On your own hosts" of the README, from a clone without node_modules to a cluster.
import { appendFile, cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { page, section, shellLines } from '../helpers/manual/pages.ts';
import { ROOT } from '../support/cli.ts';
import { typeLine } from '../support/clients/terminal.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';

const NETWORK = '10.93.4';
const NOT_SOURCE = ['.git', '.venv', 'node_modules', 'dist', 'coverage'];

const hosts = useSshHosts('e2e-readme', NETWORK, { controlPlanes: 3, workers: 2 });
const home = await mkdtemp(join(tmpdir(), 'quorate-readme-'));
const [clone, cwd] = [join(home, 'quorate'), join(home, 'prod')];
const env = {
  HOME: home,
  npm_config_userconfig: process.env.npm_config_userconfig ?? join(homedir(), '.npmrc'),
  // The person who runs the tests may have a cluster named prod, and its key.
  QUORATE_STATE_DIR: join(home, 'state'),
};

const lines = shellLines(section(page('README.md'), 'On your own hosts'));
const afterInit = lines.findIndex((line) => line.startsWith('quorate init')) + 1;
const type = (line: string) => typeLine(line, { cwd, env: { ...env, PATH: `${clone}:${process.env.PATH}` } });

beforeAll(async () => {
  await cp(ROOT, clone, { recursive: true, filter: (path) => !NOT_SOURCE.includes(basename(path)) });
  const login = `Host ${NETWORK}.*\n  User root\n  IdentityFile ${hosts.keyPath}\n`;
  await appendFile(process.env.QUORATE_SSH_CONFIG ?? expect.fail(), login);
});
afterAll(() => rm(home, { recursive: true, force: true }));

it('init writes a file in which only the addresses need to change', async () => {
  // One shell, because these lines change its PATH and its directory.
  await typeLine(lines.slice(0, afterInit).join(' && '), { cwd: clone, env });
  const file = join(cwd, 'cluster.yaml');
  const edited = (await readFile(file, 'utf8')).replaceAll('192.0.2', NETWORK);
  await writeFile(file, edited);
  for (const { address } of hosts.machines) expect(edited).toContain(`host: ${address}`);
});

it.each(lines.slice(afterInit))('%s', type);

it('ends with a cluster that survives a failure', async () => {
  await type('quorate health --wait 10m');
  await type('quorate status > status.txt');
  expect(await readFile(join(cwd, 'status.txt'), 'utf8')).toContain('survives 1 more failure');
});
