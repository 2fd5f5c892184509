// The page on a production cluster, from bare hosts to the handover. Only the network and the key are replaced.
import { appendFile, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import type { DrillReport } from '../../src/drills/judging/report-model.ts';
import { page, section, shellLines } from '../helpers/manual/pages.ts';
import { LAUNCHER } from '../support/cli.ts';
import { typeLine } from '../support/clients/terminal.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';

const NETWORK = '10.93.3';
/** Pass, fail and unknown: verdicts also depend on the speed of this host. */
const VERDICTS = [0, 8, 9];

const hosts = useSshHosts('e2e-manual', NETWORK, { controlPlanes: 3, workers: 2 });
const home = await mkdtemp(join(tmpdir(), 'quorate-manual-'));
const cwd = join(home, 'prod');
const env = {
  HOME: home,
  PATH: `${join(home, 'bin')}:${process.env.PATH}`,
  KUBECONFIG: join(home, 'kubeconfig'),
  // The person who runs the tests may have a cluster named prod, and its key.
  QUORATE_STATE_DIR: join(home, 'state'),
};

const linesOf = (heading: string) =>
  shellLines(section(page('docs/get-started/production-cluster.md'), heading)).map((line) =>
    line.replaceAll('192.0.2', NETWORK),
  );
const type = (line: string) => typeLine(line, { cwd, env });

beforeAll(async () => {
  for (const name of ['bin', 'prod']) await mkdir(join(home, name));
  await symlink(LAUNCHER, join(home, 'bin/quorate'));
  const login = /^Host .*\n( .*\n)+/m.exec(page('docs/get-started/production-cluster.md').text)?.[0] ?? expect.fail();
  const config = `${login.replace('192.0.2', NETWORK)}  IdentityFile ${hosts.keyPath}\n`;
  await appendFile(process.env.QUORATE_SSH_CONFIG ?? expect.fail(), config);
});
afterAll(() => rm(home, { recursive: true, force: true }));

it.each(hosts.machines.map(({ name }) => name))('prepares host %s', async (name) => {
  expect(await hosts.installSudo(name)).toBe(true);
  await hosts.inside(name, 'systemctl', 'enable', 'ssh.service');
  const key = (await readFile(`${hosts.keyPath}.pub`, 'utf8')).trim();
  for (const line of linesOf('1. Prepare the hosts'))
    await hosts.inside(name, 'sh', '-c', line.replace('YOUR PUBLIC KEY', key));
});

it('describes the cluster', async () => {
  for (const line of linesOf('2. Describe the cluster')) await type(line);
  const file = join(cwd, 'cluster.yaml');
  const document = parseDocument(await readFile(file, 'utf8'));
  expect(document.toJS().spec.machines).toMatchObject(
    hosts.machines.map(({ address }) => ({ ssh: { host: address } })),
  );
  document.setIn(['spec', 'monitoring'], { enabled: true });
  await writeFile(file, String(document));
});

it.each([...linesOf('3. Build it'), ...linesOf('4. Secure the backups')])('%s', type);

it.each(linesOf('5. Test a failure'))('%s', async (line) => {
  // A drill refuses to start while an API server on a busy host misses health checks.
  await type('quorate health --wait 10m');
  const drill = typeLine(line, { cwd, env, exitCodes: VERDICTS });
  await hosts.asFirmware(drill);
  await drill;
  await typeLine('quorate drill report -o json > report.json', { cwd, env, exitCodes: VERDICTS });
  const { scenarios } = JSON.parse(await readFile(join(cwd, 'report.json'), 'utf8')) as DrillReport;
  expect(scenarios.map(({ runs }) => runs.map(({ error }) => error))).toEqual([[undefined], [undefined]]);
  expect(scenarios.flatMap(({ checks }) => checks.filter(({ verdict }) => verdict === 'fail'))).toEqual([]);
});

it.each(linesOf('6. Hand it over'))('%s', type);

it('ends with a cluster that survives a failure', async () => {
  await type('quorate health --wait 10m');
  await type('quorate status > status.txt');
  expect(await readFile(join(cwd, 'status.txt'), 'utf8')).toContain('survives 1 more failure');
});
