// The scripts of the workflows check, audit and nightly, and the gate of a release.

import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { componentVersions } from '../../src/artifacts/components.ts';
import { isInstalled } from '../helpers/machines/programs.ts';
import { ROOT, VERSION } from '../support/cli.ts';
import { startPublishers } from './publishers.ts';

const directory = await mkdtemp(join(tmpdir(), 'quorate-workflows-'));
afterAll(() => rm(directory, { recursive: true }));

it('installs the tools without which unit tests are skipped', async () => {
  await execa('sh', ['scripts/setup-host.sh', 'check'], { cwd: ROOT });
  expect(['age', 'jq', 'rclone', 'shellcheck', 'socat'].filter((name) => !isInstalled(name))).toEqual([]);
});

it('lists tests, for which make sets the host up', async () => {
  const env = { GITHUB_OUTPUT: join(directory, 'output') };
  await execa('sh', ['scripts/ci/list-tests.sh'], { cwd: ROOT, env });
  const tests: string[] = JSON.parse((await readFile(env.GITHUB_OUTPUT, 'utf8')).replace(/^tests=/, ''));
  expect(tests).toEqual(expect.arrayContaining(['main/main', 'install/release']));
  const { stdout } = await execa('make', ['--dry-run', 'test-all'], { cwd: ROOT, env: { ONLY: 'install/release' } });
  expect(stdout).toContain('setup-host.sh install');
});

it('refuses to release sources whose commit it cannot read', async () => {
  const gate = execa('make', ['require-proof'], { cwd: ROOT, env: { GIT_DIR: directory } });
  await expect(gate).rejects.toThrow('Not proven: git cannot read a commit here');
});

it('runs a suite in the checkout of another user', async () => {
  const cwd = await mkdtemp(join(directory, 'checkout-'));
  await writeFile(join(cwd, 'Makefile'), 'suite:\n\tgit status && git clone file://$(CURDIR) ../clone\n');
  await execa('sh', ['-c', 'git init && chown -R nobody .'], { cwd });
  const options = { cwd, env: { PATH: process.env.PATH, HOME: directory, GIT_CONFIG_NOSYSTEM: '1' }, extendEnv: false };
  await expect(execa('make', ['suite'], options)).rejects.toThrow('dubious ownership');
  await execa('sh', [join(ROOT, 'scripts/ci/run-suite.sh'), 'suite'], options);
});

it.each(['package-lock.json', 'site/package-lock.json'])('the audit of %s fails on an advisory', async (file) => {
  const { state, env, close } = await startPublishers(directory);
  onTestFinished(close);
  const audit = () => execa('sh', ['scripts/ci/audit.sh', file], { cwd: ROOT, env, extendEnv: false });
  expect((await audit()).stdout).toContain('found 0 vulnerabilities');
  const { dependencies, devDependencies } = JSON.parse(await readFile(join(ROOT, file), 'utf8')).packages[''];
  const [name = ''] = Object.keys({ ...devDependencies, ...dependencies });
  state.advisories = { [name]: [{ id: 1, title: 'a test advisory', severity: 'high', vulnerable_versions: '*' }] };
  await expect(audit()).rejects.toThrow('a test advisory');
});

// A dry run, because today's advisories must not decide a test.
it.each(['site/requirements.txt', 'test/aws/requirements.txt'])('pip-audit reads %s', async (file) => {
  const options = { cwd: ROOT, env: { PIPX_HOME: directory } };
  const { stderr } = await execa('sh', ['scripts/ci/audit.sh', file, '--dry-run'], options);
  expect(stderr).toMatch(/would have audited [1-9]\d+ packages/);
});

it('lists a newer patch release, and fails', async () => {
  const { etcd } = componentVersions(VERSION);
  const newer = etcd.replace(/\d+$/, '999');
  const proxy = createServer(({ url }, response) => response.end(url?.startsWith('/go.etcd.io/') ? newer : ''));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const env = { GOPROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` };
  const { exitCode, stdout } = await execa('make', ['newer'], { cwd: ROOT, env, reject: false });
  expect([exitCode, stdout]).toEqual([2, `etcd: ${etcd} is pinned, ${newer} is released`]);
});
