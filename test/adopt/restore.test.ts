// Backups, certificates, a replaced machine and restores of a cluster that kubeadm built.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import type { RehearsalReport } from '../../src/backup/rehearse.ts';
import type { CertificateList } from '../../src/certificates/survey.ts';
import { LAUNCHER, mustRun } from '../support/cli.ts';
import { filesOf, json, NAME, replaceDisks, save } from './support/backups.ts';
import { members } from './support/clients.ts';
import { importsEncryption, secretOn } from './support/encryption.ts';
import { awaitSettled } from './support/kubeadm.ts';
import { useShape } from './support/owned-cluster.ts';
import { OWNERS_SECRET } from './support/shapes.ts';

const PREFIX = '10.153.0';

describe('three control planes with encrypted Secrets and their own balancer', () => {
  const c = useShape('C', NAME, PREFIX);
  const planes = ['cp1', 'cp2', 'cp3'];
  const balancer = () => c.hosts.run('cp1', 'sha256sum /etc/haproxy/haproxy.cfg /etc/keepalived/*');

  it('get backups without a restart', async () => {
    const before = await c.processes();
    expect((await c.adopt('--yes')).exitCode).toBe(0);
    await save(c);
    expect(await c.processes()).toEqual(before);
  });

  it('renew their certificates with the same names and kind of key, while API servers and etcd keep running', async () => {
    const leaves = async () =>
      (await json<CertificateList>(c, 'certs', 'list')).certificates.filter(({ kind }) => kind === 'leaf');
    const [before, processes] = [await leaves(), await c.processes()];
    await c.run('certs', 'renew', '--yes');
    const after = await leaves();
    expect(after).toHaveLength(31);
    expect(after.map(({ path, sans }) => [path, sans])).toEqual(before.map(({ path, sans }) => [path, sans]));
    expect(after.filter(({ serial }) => before.some((old) => old.serial === serial))).toEqual([]);
    expect(await c.hosts.run('cp2', 'openssl x509 -noout -text -in /etc/kubernetes/pki/apiserver.crt')).toContain(
      '(2048 bit)',
    );
    expect(await c.processes()).toEqual(processes);
    await c.run('certs', 'check');
    expect((await c.attempt('certs', 'rotate-ca', '--yes')).stderr).toContain('is an adopted kubeadm cluster');
  });

  it('refuse to replace a machine until the encryption is imported', async () => {
    await importsEncryption(c, 'machine', 'replace', 'cp3');
  });

  it('replace a control plane whose host was installed again', async () => {
    const before = await balancer();
    await c.hosts.add('cp3');
    const writer = c.write();
    expect((await c.attempt('up', '--yes')).stderr).toContain('quorate machine replace cp3');
    const { exitCode, stderr } = await c.attempt('machine', 'replace', 'cp3', '--yes');
    expect(exitCode).toBe(0);
    expect(stderr).toContain(`needs ${PREFIX}.13:6443 as a backend`);
    expect(stderr).not.toContain('no connection to');
    expect(await c.hosts.run('cp3', 'apt-mark showhold')).toBe('kubeadm\nkubectl\nkubelet\n');
    expect((await writer.stop()).lost).toEqual([]);
    expect(await members(c)).toEqual(['cp1', 'cp2', 'cp3']);
    expect([await secretOn(c, 'cp3'), await balancer()]).toEqual([OWNERS_SECRET.value, before]);
  });

  it('return on empty hosts from a backup that was made while one was off, without cluster.yaml, after a kill', async () => {
    const before = await filesOf(c, planes);
    await save(c);
    await c.hosts.kill('cp1');
    const archive = await save(c);
    await c.hosts.kill('cp2', 'cp3');
    const { conditions } = await json<RehearsalReport>(c, 'backup', 'rehearse', archive);
    const states = Object.fromEntries(conditions.map(({ id, state }) => [id, state]));
    expect.soft(states, JSON.stringify(conditions)).toMatchObject({ files: 'ok', 'api-counts': 'ok', secrets: 'ok' });

    rmSync(c.file);
    rmSync(archive.replace(/tar\.age$/, 'json'));
    const key = join(c.env.QUORATE_STATE_DIR, 'keys', `${NAME}.agekey`);
    await mustRun(['restore', archive, '--identity', key, '--write-spec', c.file], { env: c.env });
    await replaceDisks(c, archive, planes);
    const first = execa(LAUNCHER, ['restore', archive, '--confirm', NAME, '-f', c.file, '-o', 'plain'], {
      env: c.env,
      reject: false,
    });
    for await (const line of first.iterable({ from: 'stderr' }))
      if (line.startsWith('Restore the etcd members: ok')) first.kill('SIGKILL');
    expect.soft((await first).signal, (await first).stderr).toBe('SIGKILL');
    const sinceMs = Date.now();
    await c.run('restore', archive, '--confirm', NAME);
    process.stdout.write(`the restore took ${Date.now() - sinceMs} ms\n`);

    expect(await filesOf(c, planes)).toEqual(before);
    const value = await c.kubectl(`get secret ${OWNERS_SECRET.name} -o jsonpath='{.data.value}' | base64 -d`, 'cp3');
    expect(value).toBe(OWNERS_SECRET.value);
    await awaitSettled(c.hosts);
    expect((await json<{ changes: number }>(c, 'plan')).changes).toBe(0);
  });

  it('regain their quorum when two are lost, with every write', async () => {
    await c.kubectl('create configmap after-the-backup');
    await c.hosts.kill('cp2', 'cp3');
    const result = await c.attempt('recover', 'quorum', '--survivor', 'cp1', '--lost', 'cp2,cp3', '--confirm', NAME);
    // 12: the lost machines were skipped.
    expect(result).toMatchObject({ exitCode: 12, stdout: expect.stringContaining('has a quorum again') });
    expect(await c.kubectl('get configmap after-the-backup -o name')).toContain('after-the-backup');
    expect(await c.kubectl('get nodes -o name')).toBe('node/cp1\nnode/w1\n');
  });
});
