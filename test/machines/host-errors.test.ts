// What can go wrong on a real host before a cluster exists: each `up` fails with one error that names the next step,
// and leaves nothing behind.
import { chmod, chown, cp, mkdir, mkdtemp, open, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { silentContext } from '../../src/core/context.ts';
import { createLocalDriver } from '../../src/machines/local/index.ts';
import type { MachineProvider } from '../../src/machines/machine.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { artifactPath } from '../support/artifacts.ts';
import { expectError } from '../support/checks/errors.ts';
import { clustersOnHost, kernelSettings, traces } from '../support/checks/host-state.ts';
import { type CliOptions, type CliResult, quorate, VERSION } from '../support/cli.ts';
import { fromInit } from '../support/clusters.ts';

const NAME = 'wrong';

/** A worker is counted with 0.3 GiB (src/doctor/host/resources.ts): as many as this host cannot hold. */
const TOO_MANY_WORKERS = Math.ceil(totalmem() / 1024 ** 3 / 0.3);
/** In the /24 of a cluster. */
const ROOM_FOR_WORKERS = 200;

let directory: string;
let settings: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-errors-'));
});

beforeEach(async () => {
  settings = await kernelSettings();
});

afterEach(async () => {
  expect(await traces(NAME)).toEqual([]);
  expect(await clustersOnHost()).not.toContain(NAME);
  expect(await kernelSettings()).toBe(settings);
});

afterAll(() => rm(directory, { recursive: true, force: true }));

/** A cluster of three control planes, and as many workers. */
async function up(options: CliOptions = {}, workers = 0): Promise<CliResult> {
  const path = join(directory, 'cluster.yaml');
  await writeFile(path, fromInit({ name: NAME, subnet: '10.97.0.0/24', workers }));
  return quorate(['up', '--yes', '-f', path], options);
}

describe('the network', () => {
  it('a subnet of another cluster', async () => {
    const other = makeSpec({ name: 'ct-other', prefix: '10.97.0', driver: 'local', controlPlanes: 1, workers: 0 });
    const provider = createLocalDriver().provider as MachineProvider;
    const ctx = silentContext();
    await provider.prepareHost(ctx, other);
    try {
      expectError(await up(), 'NETWORK_CLASH', 3, /10\.97\.0\.0\/24/, /ct-other/);
    } finally {
      await provider.releaseHost(ctx, other);
    }
  });

  it('a subnet that a bridge of this host has, and a virtual IP that is taken', async () => {
    await execa('ip', ['link', 'add', 'ct-bridge', 'type', 'bridge']);
    try {
      await execa('ip', ['address', 'add', '10.97.0.10/24', 'dev', 'ct-bridge']);
      await execa('ip', ['link', 'set', 'ct-bridge', 'up']);
      expectError(await up(), 'NETWORK_CLASH', 3, /10\.97\.0\.0\/24/, /ct-bridge/);
    } finally {
      await execa('ip', ['link', 'delete', 'ct-bridge']);
    }
  });
});

describe('this host', () => {
  it('not root', async () => {
    const under = ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'];
    const home = await mkdtemp(join(tmpdir(), 'quorate-home-'));
    try {
      await chmod(directory, 0o755);
      await chown(home, 65_534, 65_534);
      expectError(await up({ under, env: { HOME: home } }), 'NOT_ROOT', 3, /root/, /sudo/);
    } finally {
      await rm(home, { recursive: true, force: true });
    }
  });

  it('systemd-nspawn is not installed', async () => {
    const programs = join(directory, 'bin');
    await mkdir(programs);
    for (const name of await readdir('/usr/bin'))
      if (name !== 'systemd-nspawn') await symlink(join('/usr/bin', name), join(programs, name));
    const result = await up({ env: { PATH: `${programs}:/usr/sbin` } });
    expectError(result, 'HOST_TOOL_MISSING', 3, /systemd-nspawn/, /apt-get install.* systemd-container/);
  });

  it('too little disk', async () => {
    const small = join(directory, 'small');
    await mkdir(small);
    await execa('mount', ['-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', small]);
    try {
      const result = await up({ env: { QUORATE_STATE_DIR: join(small, 'state') } });
      expectError(result, 'HOST_UNFIT', 3, /disk space/, /QUORATE_STATE_DIR/);
      expect(await readdir(join(small, 'state', 'clusters')).catch(() => [])).toEqual([]);
    } finally {
      await execa('umount', [small]);
    }
  });

  it.skipIf(TOO_MANY_WORKERS > ROOM_FOR_WORKERS)('too little memory', async () => {
    expectError(await up({}, TOO_MANY_WORKERS), 'HOST_UNFIT', 3, /memory/);
  });
});

describe('the artifacts', () => {
  it('a file of the cache that has changed is named', async () => {
    const cache = join(directory, 'cache');
    const program = await artifactPath('kubectl');
    const copy = join(cache, `artifacts/kubectl/${VERSION}`);
    await cp(join(program, '..'), copy, { recursive: true, preserveTimestamps: true });
    const file = await open(join(copy, 'kubectl'), 'r+');
    await file.write('x', 1_000);
    await file.close();
    const result = await quorate(['artifacts', 'verify'], { env: { QUORATE_CACHE_DIR: cache } });
    expectError(result, 'ARTIFACT_CORRUPT', 10, /kubectl/, /quorate artifacts pull/);
  });

  it.each([
    { what: 'a binary', names: ['kubectl'], cause: /\bGo\b/ },
    { what: 'everything', names: [], cause: /Debian packages/ },
  ])('no network and no Go, for $what', async ({ names, cause }) => {
    const cache = join(directory, 'empty');
    const script =
      'for d in /usr/local/go "$HOME/go" "$HOME/sdk"; do [ ! -d "$d" ] || mount -t tmpfs tmpfs "$d"; done; exec "$@"';
    const under = ['unshare', '--net', '--mount', 'sh', '-c', script, 'sh'];
    const env = { QUORATE_CACHE_DIR: cache, PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' };
    const result = await quorate(['artifacts', 'pull', ...names], { under, env });
    expectError(result, 'ARTIFACT_UNAVAILABLE', 10, /download/, cause, /--bundle/);
    expect((await readdir(join(cache, 'artifacts'))).filter((name) => !name.startsWith('.'))).toEqual([]);
  });
});
