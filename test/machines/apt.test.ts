// Real apt and dpkg on a signed repository. Debian 12 verifies it with gpgv, Debian 13 with sqv.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  downloadWithApt,
  installWithApt,
  releasesIn,
  STAGED_PACKAGES,
  stageKubeadm,
  whyNotInstallable,
} from '../../src/change/kubeadm/apt.ts';
import { textFile } from '../../src/change/kubeadm/host.ts';
import { silentContext } from '../../src/core/context.ts';
import { INSTALL_SCRIPT } from '../../src/machines/apt/install.ts';
import { downloadUpgrades, type RuntimeScope, upgradeScript } from '../../src/machines/apt/upgrade.ts';
import type { Machine } from '../../src/machines/machine.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { Userland } from '../support/hosts/userland.ts';

const REPOSITORY = '/srv/core:/stable:/v1.37/deb';
const KEYRING = '/etc/apt/keyrings/kubernetes-apt-keyring.gpg';
const LIST = '/etc/apt/sources.list.d/kubernetes.list';
const SOURCE = `deb [signed-by=${KEYRING}] file:${REPOSITORY}/ /\n`;
const WANTED = ['kubeadm=1.37.3-*'];

/** As at pkgs.k8s.io, the publisher has extended the key since the host copied it. */
const PUBLISH = `export GNUPGHOME=$PWD/gpg
mkdir -m 700 gpg repo; cd repo
trap 'gpgconf --kill gpg-agent' EXIT
gpg --batch --passphrase '' --faked-system-time 20220825T000000 --quick-gen-key packages ed25519 sign 2024-11-02
gpg --export > expired.gpg
gpg --batch --faked-system-time 20241001T000000 --quick-set-expire "$(gpg -k --with-colons | awk -F : '/^fpr/ { print $10 }')" 0
gpg --export > renewed.gpg
gpg --armor --export > Release.key
for one in kubeadm_1.37.2-1.1 kubeadm_1.37.3-1.1 runc_1.1.5+ds1-1 runc_1.1.5+ds1-1+deb12u1 \\
  containerd.io_1.7.27-1 containerd.io_1.7.29-1~debian containerd.io_2.1.5-1~debian faulty_1-1 agent_1-1; do
  mkdir -p ../$one/DEBIAN ../$one/usr/bin
  printf 'Package: %s\\nVersion: %s\\nArchitecture: all\\nMaintainer: t\\nDescription: t\\n' $(echo $one | tr _ ' ') > ../$one/DEBIAN/control
  echo "echo $one" > ../$one/usr/bin/$(echo $one | sed 's/[._].*//')
  [ $one != faulty_1-1 ] || printf '#!/bin/sh\\nexit 1\\n' > ../$one/DEBIAN/postinst
  chmod -R 755 ../$one
  dpkg-deb -Znone -b ../$one $one.deb >&2
  cat ../$one/DEBIAN/control
  printf 'Filename: %s\\nSize: %s\\nSHA256: %.64s\\n\\n' $one.deb $(wc -c < $one.deb) "$(sha256sum $one.deb)"
done > Packages
printf 'Date: %s\\nSHA256:\\n %.64s %s Packages\\n' "$(date -Ru)" "$(sha256sum Packages)" $(wc -c < Packages) |
  gpg --clearsign > InRelease`;

const ctx = silentContext();
const directory = mkdtempSync(join(tmpdir(), 'quorate-apt-'));
beforeAll(async () => void (await execa('sh', ['-ec', PUBLISH], { cwd: directory })));
afterAll(() => rmSync(directory, { recursive: true }));

let userland: Userland;
const host = {
  name: 'cp1',
  exec: async (_ctx: unknown, argv: readonly string[], options?: { stdin?: string | Uint8Array }) => {
    const { exitCode, said } = await userland.run(argv, options?.stdin);
    return { exitCode, stdout: said, stderr: said };
  },
} as unknown as Machine;

async function sh(script: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, said } = await userland.run(['sh', '-ec', script, 'sh', ...args]);
  expect(exitCode, said).toBe(0);
  return said;
}

const paste = (hint = ''): Promise<string> => sh(hint.replace(/^renew the key: quorate machine exec cp1 -- /, ''));
const releases = (): Promise<string[]> => releasesIn(ctx, host, 'kubeadm', 'v1.37', []);

describe.each(['bookworm', 'trixie'])('%s', (suite) => {
  beforeAll(async () => {
    userland = await Userland.of(suite);
    const read = (name: string): Buffer => readFileSync(join(directory, 'repo', name));
    await userland.write(
      readdirSync(join(directory, 'repo')).map((name) => ({
        path: `${REPOSITORY}/${name}`,
        content: read(name),
        mode: 0o644,
      })),
    );
    return () => userland.remove();
  });
  beforeEach(async () => {
    await sh(
      `rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/*; mkdir -p /var/lib/apt/lists
      echo "$1" > ${LIST}; install -D -m 644 ${REPOSITORY}/renewed.gpg ${KEYRING}`,
      SOURCE,
    );
  });

  it('names an expired key in every operation, and the hint renews it', async () => {
    await sh(`cp ${REPOSITORY}/expired.gpg ${KEYRING}`);
    const expired = /apt cannot use file:\S+v1\.37\/deb: its signing key [0-9A-F]+ has expired$/;
    await expect(releases()).rejects.toThrow(expired);
    await expect(stageKubeadm(ctx, host, WANTED[0] ?? '', [])).rejects.toThrow(expired);
    await expect(installWithApt(ctx, host, WANTED, [])).rejects.toThrow(expired);
    await expect(downloadUpgrades(ctx, makeSpec(), host)).rejects.toThrow(expired);
    await sh(`sed -i s/v1.37/v1.36/ ${LIST}`);
    const planned = [textFile(LIST, SOURCE)];
    const problem = await whyNotInstallable(ctx, host, WANTED, planned);
    process.stdout.write(`${problem?.text}\n${problem?.hint}\n`);
    expect(problem?.text).toMatch(expired);
    await paste(problem?.hint);
    expect(await releasesIn(ctx, host, 'kubeadm', 'v1.37', planned)).toEqual(['v1.37.3', 'v1.37.2']);
    await stageKubeadm(ctx, host, WANTED[0] ?? '', planned);
  });

  it('names a missing key of a deb822 source, and the hint installs it', async () => {
    const source = `Types: deb\nURIs: file://${REPOSITORY}\nSuites: /\nSigned-By: /etc/keys/k8s.asc`;
    await sh(`rm ${LIST}; echo "$1" > /etc/apt/sources.list.d/k8s.sources`, source);
    const problem = await whyNotInstallable(ctx, host, WANTED, []);
    expect(problem?.text).toMatch(/its signing key .*is missing/);
    await paste(problem?.hint);
    expect(await whyNotInstallable(ctx, host, WANTED, [])).toBeUndefined();
  });

  it.each([
    ['deb http://127.0.0.1:1/deb /', /apt cannot use http:\/\/127.0.0.1:1\/deb: .*connect/],
    ['deb file:/nowhere stable main', /apt cannot use file:\/nowhere: .*Release file/],
    ['deb nonsense', /Malformed/],
  ])('does not take %s for a missing version', async (source, reason) => {
    await sh(`echo "$1" > ${LIST}`, source);
    await expect(releases()).rejects.toThrow(reason);
    expect(await whyNotInstallable(ctx, host, WANTED, [])).toEqual({
      text: expect.stringMatching(reason),
      hint: expect.any(String),
    });
  });

  it('reports a missing version as that, and works beside a broken repository', async () => {
    expect(await whyNotInstallable(ctx, host, ['kubeadm=1.37.9-*'], [])).toEqual({
      text: expect.stringContaining('was not found'),
    });
    await sh('echo "deb file:/nowhere /" > /etc/apt/sources.list');
    expect(await releases()).toHaveLength(2);
  });

  it('installs downloaded packages without fetching them again', async () => {
    // apt would read the packages of a file: source where they are.
    const planned = [textFile(LIST, SOURCE.replace('file:', 'copy:'))];
    await sh(`sed -i s/v1.37/v1.36/ ${LIST}`);
    await downloadWithApt(ctx, host, WANTED, planned);
    expect(await sh(`command -v kubeadm || grep -o v1.36 ${LIST}`)).toBe('v1.36');
    await sh(`echo "$1" > ${LIST}; mv ${REPOSITORY}/kubeadm_1.37.3* /tmp`, planned[0]?.content ?? '');
    await installWithApt(ctx, host, WANTED, []);
    expect(await sh('kubeadm')).toBe('kubeadm_1.37.3-1.1');
    await sh(`mv /tmp/kubeadm_1.37.3* ${REPOSITORY}; rm -r ${STAGED_PACKAGES}; dpkg --purge kubeadm`);
  });

  it('removes a listed package whose script fails, so that others can be installed', async () => {
    const install = (name: string) =>
      userland.run(['env', 'IS_LISTED=yes', 'sh', '-c', INSTALL_SCRIPT, 'install-packages', 'fetch', name]);
    expect(await install('faulty')).toEqual({ exitCode: 100, said: expect.stringContaining('removed again: faulty') });
    expect(await install('agent')).toMatchObject({ exitCode: 0 });
    expect(await sh('dpkg --audit; agent')).toBe('agent_1-1');
  });

  it('upgrades the runtime as far as asked, says what it holds back, and requires a reboot', async () => {
    await installWithApt(ctx, host, ['kubeadm=1.37.2-*', 'runc=1.1.5+ds1-1', 'containerd.io=1.7.27-1'], []);
    const plan = async (scope?: RuntimeScope): Promise<string[]> => {
      const { packages, heldBack } = await downloadUpgrades(ctx, makeSpec(), host, scope);
      return [...packages, ...heldBack.map(({ name, reason }) => `${name}: ${reason}`)];
    };
    const install = (scope: RuntimeScope): Promise<string> =>
      sh('sh -c "$1" upgrade install "$2"; kubeadm; runc; containerd; ls /run/reboot-required', upgradeScript(), scope);
    expect(await plan()).toEqual(['containerd.io: minor', 'runc: excluded']);
    await sh('apt-mark hold runc; cp /bin/true /usr/local/bin/crun');
    expect(await plan('patch')).toEqual([
      'containerd.io',
      'containerd.io: minor',
      'runc: hold',
      '/usr/local/bin/crun: unpackaged',
    ]);
    await sh('apt-mark unhold runc; rm /usr/local/bin/crun');
    expect(await install('patch')).toMatch(/^kubeadm_1.37.2.*\nrunc_.*deb12u1\ncontainerd.io_1.7.29/);
    expect(await install('latest')).toMatch(/^kubeadm_1.37.2.*containerd.io_2.1.5/s);
    expect(await plan('latest')).toEqual([]);
  });
});
