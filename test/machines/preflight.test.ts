// What `doctor` and `up` refuse on real hosts: nothing changes, and the printed fix ends the refusal.
// Every address lies in the hosts' own bridge, whose /24 the tests divide.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { exists, findProgram } from '../../src/core/files/file.ts';
import { cacheDir } from '../../src/core/files/paths.ts';
import type { DoctorReport } from '../../src/doctor/doctor.ts';
import { CLUSTER_PATH } from '../../src/node/paths.ts';
import { renderClusterYaml } from '../../src/spec/init.ts';
import { expectError } from '../support/checks/errors.ts';
import { traces } from '../support/checks/host-state.ts';
import { type CliOptions, quorate } from '../support/cli.ts';
import type { Differences } from '../support/clusters.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';

const NET = '10.93.41';
const NAME = 'unfit';
const hosts = useSshHosts('preflight', NET, { workers: 0 });
const directory = await mkdtemp(join(tmpdir(), 'quorate-preflight-'));
const file = join(directory, 'cluster.yaml');
afterAll(() => rm(directory, { recursive: true }));

const onHost = async (script: string) => (await hosts.inside('cp1', 'sh', '-ec', script)).stdout;
const write = (spec: Differences = {}, controlPlane: object = {}) =>
  writeFile(file, hosts.clusterYaml(NAME, spec, { machines: () => controlPlane }));
const endpoint = (host: number) => ({ controlPlaneEndpoint: `${NET}.${host}:6443` });
const setAddress = (length: number) =>
  onHost(
    `ip -4 address flush host0; ip address add ${NET}.11/${length} dev host0; ip route add default via ${NET}.1 dev host0 onlink`,
  );
const hostState = () =>
  onHost(`find /etc /opt /usr/local /var/lib -xdev -type f ! -path '/var/lib/systemd/*' ! -name '*.db' -printf '%p %T@\\n' | sort
ip -4 -brief address; nft list ruleset`);

async function doctor(id: string, options?: CliOptions) {
  const { stdout, exitCode } = await quorate(['doctor', '-f', file, '-o', 'json'], options);
  return {
    exitCode,
    ...((JSON.parse(stdout) as DoctorReport).checks.find((one) => one.id === id) ?? expect.fail(stdout)),
  };
}

/** Returns the fix that both commands print. */
async function expectRefused(id: string, code: string, says: RegExp, options?: CliOptions): Promise<string> {
  const before = await hostState();
  const { fix = 'none', ...check } = await doctor(id, options);
  expect(check).toMatchObject({ exitCode: 3, state: 'failed', evidence: expect.stringMatching(says) });
  const up = await quorate(['up', '--yes', '-f', file], options);
  expectError(up, code, 3, says);
  expect(up.stderr).toContain(fix);
  expect(await hostState()).toBe(before);
  return fix;
}

/** `up` gets as far as its question. */
async function expectAccepted(id: string, options?: CliOptions, state = 'ok'): Promise<string> {
  expect(await doctor(id, options)).toMatchObject({ state });
  const { stderr } = await quorate(['up', '-f', file], options);
  expect(stderr).toContain('CONFIRMATION_NEEDED');
  return stderr;
}

beforeEach(async () => {
  await onHost(`echo nameserver ${NET}.1 > /etc/resolv.conf`);
  await setAddress(26);
  await write();
});

describe('a virtual IP', () => {
  const ID = 'machine-virtual-ip-network';

  it('in another network is refused, until cluster.yaml has one of the named network', async () => {
    await write(endpoint(100));
    expect(await expectRefused(ID, 'MACHINE_UNFIT', /cp1 is not in the network/)).toContain(`address of ${NET}.0/26`);
    await write(endpoint(62));
    await expectAccepted(ID);
  });

  it('beside a /32 address is refused, until the host has the printed route', async () => {
    await setAddress(32);
    const fix = await expectRefused(ID, 'MACHINE_UNFIT', /host0 has only a \/32 address/);
    await onHost(/ip route add .*/.exec(fix)?.[0] ?? 'false');
    await expectAccepted(ID);
  });

  it('of a second interface is refused, until the machine has its address there', async () => {
    await onHost(`ip link add second up type bridge; ip address add ${NET}.70/26 dev second`);
    onTestFinished(async () => void (await onHost('ip link delete second')));
    await write(endpoint(100));
    expect(await expectRefused(ID, 'MACHINE_UNFIT', /on second, but/)).toContain(`the one in ${NET}.64/26`);
    await write(endpoint(100), { address: `${NET}.70` });
    await expectAccepted(ID);
  });

  it.each([
    ['that the host holds', 'failed', `ip address add ${NET}.100/32 dev host0`],
    ['behind a router', 'failed', `ip route add ${NET}.64/26 via ${NET}.1 dev host0 onlink`],
    ["in the interface's second subnet", 'ok', `ip address add ${NET}.70/26 dev host0 label host0:1`],
    ['with a route in another table', 'ok', `ip route add ${NET}.64/26 dev host0 table 7`],
  ])('%s is %s', async (_what, state, setup) => {
    await onHost(setup);
    await write(endpoint(100));
    expect(await doctor(ID)).toMatchObject({ state });
  });

  it('cannot be the broadcast address', async () => {
    await write(endpoint(63));
    expect(await doctor(ID)).toMatchObject({ state: 'failed', evidence: expect.stringContaining('broadcast') });
  });
});

it('addresses for Services in another network cause a warning', async () => {
  await write({ services: { addresses: [`${NET}.200-${NET}.210`] } });
  expect(await expectAccepted('machine-service-addresses', {}, 'warning')).toContain('may not reach a Service');
});

// Only cgroup v1 can lose a controller without a reboot.
describe.runIf((await execa('mountpoint', ['/sys/fs/cgroup/memory'], { reject: false })).exitCode === 0)(
  'without the memory cgroup',
  () => {
    const UNMOUNT = 'umount --recursive --lazy /sys/fs/cgroup/memory';
    const commandOf = (fix: string) => /run as root: ([^;]+)/.exec(fix)?.[1] ?? 'false';

    it('a host over SSH is refused, until the printed command has run', async () => {
      await onHost(UNMOUNT);
      await onHost(
        commandOf(await expectRefused('machine-cgroups', 'MACHINE_UNFIT', /cp1 has cgroup v1 without memory/)),
      );
      await expectAccepted('machine-cgroups');
    });

    it('the host of local machines is refused, until the printed command has run', async () => {
      const after = (script: string) => ({ under: ['unshare', '--mount', 'sh', '-ec', `${script}; exec "$@"`, 'sh'] });
      await writeFile(file, renderClusterYaml({ name: NAME, single: true, subnet: '10.93.42.0/24' }));
      const fix = await expectRefused('cgroups', 'HOST_UNFIT', /cgroup v1 without memory/, after(UNMOUNT));
      expect(await traces(NAME)).toEqual([]);
      expect(await doctor('cgroups', after(`${UNMOUNT}; ${commandOf(fix)}`))).toMatchObject({ state: 'ok' });
    });
  },
);

// No supported Debian has it.
describe.runIf(await findProgram('micromamba'))('with OpenSSL 1.1.1', () => {
  const prefix = join(cacheDir(), 'test-tools/openssl-1.1.1');
  const env = { PATH: `${prefix}/bin:${process.env.PATH}` };
  beforeAll(async () => {
    if (await exists(join(prefix, 'bin/openssl'))) return;
    await execa('micromamba', [
      'create',
      '--yes',
      '--prefix',
      prefix,
      '--override-channels',
      '-c',
      'conda-forge',
      'openssl=1.1.1',
    ]);
  });

  it('a new cluster with fips is refused, until the printed command has run', async () => {
    await write({ fips: true });
    const fix = await expectRefused('fips-backups', 'HOST_TOOL_MISSING', /OpenSSL 1\.1\.1.* cannot decrypt/, { env });
    await expectAccepted('fips-backups', { env, under: ['sh', '-ec', `${fix}; exec "$@"`, 'sh'] });
  });

  it('a cluster that exists gets a warning', async () => {
    await write({ fips: true });
    await onHost(`mkdir -p "$(dirname ${CLUSTER_PATH})"; echo ${NAME} > ${CLUSTER_PATH}`);
    onTestFinished(async () => void (await onHost(`rm ${CLUSTER_PATH}`)));
    expect(await expectAccepted('fips-backups', { env }, 'warning')).toContain('export QUORATE_OPENSSL=');
  });
});
