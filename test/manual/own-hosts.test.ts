// "On your own hosts" of the README, from a clone without node_modules to a cluster, without an editor.
import { appendFile, cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { SecurityReport } from '../../src/security/check.ts';
import { page, section, shellLines } from '../helpers/manual/pages.ts';
import { ROOT } from '../support/cli.ts';
import { typeLine } from '../support/clients/terminal.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';
import { VERSION } from '../support/versions.ts';

const NETWORK = '10.93.4';
const NOT_SOURCE = ['.git', '.venv', 'node_modules', 'dist', 'coverage'];

const hosts = useSshHosts('e2e-readme', NETWORK, { controlPlanes: 3, workers: 0 });
const home = await mkdtemp(join(tmpdir(), 'quorate-readme-'));
const [clone, cwd] = [join(home, 'quorate'), join(home, 'prod')];
const env = {
  HOME: home,
  npm_config_userconfig: process.env.npm_config_userconfig ?? join(homedir(), '.npmrc'),
  // The person who runs the tests may have a cluster named prod, and its key.
  QUORATE_STATE_DIR: join(home, 'state'),
};

const lines = shellLines(section(page('README.md'), 'On your own hosts')).map((line) =>
  line.replaceAll('192.0.2', NETWORK),
);
const afterInit = lines.findIndex((line) => line.startsWith('quorate init')) + 1;
const type = (line: string) => typeLine(line, { cwd, env: { ...env, PATH: `${clone}:${process.env.PATH}` } });

beforeAll(async () => {
  await cp(ROOT, clone, { recursive: true, filter: (path) => !NOT_SOURCE.includes(basename(path)) });
  // Real hosts do not have the names that init gives their machines.
  for (const { name } of hosts.machines) await hosts.inside(name, 'hostname', `server-${name}`);
  const login = `Host ${NETWORK}.*\n  User root\n  IdentityFile ${hosts.keyPath}\n`;
  await appendFile(process.env.QUORATE_SSH_CONFIG ?? expect.fail(), login);
});
afterAll(() => rm(home, { recursive: true, force: true }));

async function outputOf(line: string): Promise<string> {
  await type(`${line} > output.txt || { cat output.txt; exit 1; }`);
  return readFile(join(cwd, 'output.txt'), 'utf8');
}

// One shell, because these lines change its PATH and its directory.
it('init describes the three hosts', () => typeLine(lines.slice(0, afterInit).join(' && '), { cwd: clone, env }));

it.each(lines.slice(afterInit))('%s', type);

it('the cluster has Cilium, and survives a failure', async () => {
  await type('quorate health --wait 10m');
  const status = await outputOf('quorate status');
  process.stdout.write(status);
  expect(status).toContain('survives 1 more failure');
  expect(status).not.toContain('holds the Lease');
  expect(await outputOf('quorate kubectl -n kube-system get daemonset cilium --no-headers')).toMatch(
    /^cilium( +3){5} /,
  );
});

it('security check finds no failed control', async () => {
  const { counts, inForce } = JSON.parse(await outputOf('quorate security check -o json')) as SecurityReport;
  process.stdout.write(`${JSON.stringify(counts)}\n`);
  expect([counts.failed, counts.unknown, inForce.filter(({ state }) => state === 'failed')]).toEqual([0, 0, []]);
});

it('the control planes run an application', async () => {
  // The hosts have this image, and need no registry.
  await type(`quorate kubectl create deployment hello --replicas=2 --image=${imageReference('pause', VERSION)}`);
  await type('quorate kubectl rollout status deployment hello --timeout=10m');
});
