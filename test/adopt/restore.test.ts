// Backups, certificates and restores of clusters that kubeadm built.
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import type { RehearsalReport } from '../../src/backup/rehearse.ts';
import type { CertificateList } from '../../src/certificates/survey.ts';
import { LAUNCHER, mustRun, quorate } from '../support/cli.ts';
import { awaitSettled } from './support/kubeadm.ts';
import { useShape } from './support/owned-cluster.ts';
import { OWNERS_SECRET } from './support/shapes.ts';

const [NAME, PREFIX] = ['keep', '10.153.0'];
type Cluster = ReturnType<typeof useShape>;

const OWNERS_FILES = `for place in /etc/kubernetes /etc/haproxy /etc/keepalived /etc/ssl/etcd /etc/etcd.env /var/lib/kubelet/*.*; do
  [ ! -e $place ] || find $place -name tmp -prune -o -printf '%p %y %m %u %g %l\\n' -type f -exec sha256sum {} +; done | sort`;
const filesOf = (c: Cluster, hosts: readonly string[]) =>
  Promise.all(hosts.map((host) => c.hosts.run(host, OWNERS_FILES)));

async function json<T>(c: Cluster, ...args: readonly string[]): Promise<T> {
  const { stdout } = await quorate([...args, '-f', c.file, '-o', 'json'], { env: c.env });
  return JSON.parse(stdout) as T;
}

/** Returns the path of a new backup on this host. */
async function save(c: Cluster): Promise<string> {
  const directory = join(c.hosts.directory, 'backups');
  rmSync(directory, { recursive: true, force: true });
  await c.run('etcd', 'snapshot', 'save', '--to', directory);
  return join(directory, readdirSync(directory).find((name) => name.endsWith('.age')) ?? '');
}

/** Gives the hosts empty disks, and runs the commands that the refusal of a restore names. */
async function replaceDisks(c: Cluster, archive: string, hosts: readonly string[]): Promise<void> {
  await c.hosts.add(...hosts);
  const { exitCode, stderr } = await c.attempt('restore', archive, '--confirm', NAME);
  expect(exitCode).not.toBe(0);
  const fixes = [...stderr.matchAll(/on (\w+): (apt-get install .*kubeadm=.*)/g)];
  expect(fixes.map(([, host]) => host).sort()).toEqual([...hosts].sort());
  for (const host of hosts) expect(await c.hosts.run(host, 'find /etc/quorate -name adopted')).toBe('');
  await Promise.all(fixes.map(([, host = '', command = '']) => c.hosts.run(host, command)));
}

describe('three control planes with encrypted Secrets and their own balancer', () => {
  const c = useShape('C', NAME, PREFIX);
  const planes = ['cp1', 'cp2', 'cp3'];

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

  it('return on empty hosts from a backup that was made while one was off, without cluster.yaml, after a kill', async () => {
    const before = await filesOf(c, planes);
    await save(c);
    await c.hosts.kill('cp1');
    const archive = await save(c);
    await c.hosts.kill('cp2', 'cp3');
    const { conditions } = await json<RehearsalReport>(c, 'etcd', 'snapshot', 'rehearse', archive);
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

describe('external etcd under standalone kubelets', () => {
  const c = useShape('G', NAME, PREFIX);

  it('is restored onto running and empty hosts', async () => {
    expect((await c.adopt('--yes')).exitCode).toBe(0);
    expect.soft(await c.run('certs', 'check')).toContain('cannot renew apiserver-etcd-client of cp1');
    await c.kubectl('create configmap kept');
    const archive = await save(c);
    await c.kubectl('create configmap lost');
    const before = await filesOf(c, c.hosts.present);
    await replaceDisks(c, archive, ['etcd2']);
    await c.run('restore', archive, '--confirm', NAME);
    expect(await c.kubectl('get configmap kept lost --ignore-not-found -o name')).toBe('configmap/kept\n');
    expect(await filesOf(c, c.hosts.present)).toEqual(before);
  });
});

/** `expire CA` signs a certificate again, with an end in the past. */
const IN_PKI = `cd /etc/kubernetes/pki
  expire() {
    old=$(openssl x509)
    openssl x509 -x509toreq -copy_extensions copy -key $1.key <<< "$old" |
      openssl x509 -req -copy_extensions copy -force_pubkey <(openssl x509 -noout -pubkey <<< "$old") \
        -CA $1.crt -CAkey $1.key -set_serial $RANDOM -days -1
  }`;
const EXPIRE = `${IN_PKI}
  for name in apiserver apiserver-kubelet-client; do expire ca < $name.crt > new; mv new $name.crt; done
  for name in apiserver-etcd-client etcd/{server,peer,healthcheck-client}; do expire etcd/ca < $name.crt > new; mv new $name.crt; done
  for file in ../{admin,super-admin,scheduler,controller-manager}.conf; do
    data=$(sed -n 's/^ *client-certificate-data: //p' $file | base64 -d | expire ca | base64 -w0)
    sed -i "s,client-certificate-data: .*,client-certificate-data: $data," $file
  done
  file=$(realpath /var/lib/kubelet/pki/kubelet-client-current.pem)
  { expire ca < $file; openssl pkey -in $file; } > new; mv new $file`;

describe('a single machine with etcd in /data/etcd', () => {
  const c = useShape('D', NAME, PREFIX);
  const serial = () => c.hosts.run('cp1', 'openssl x509 -noout -serial -in /etc/kubernetes/pki/apiserver.crt');

  it('renews and defragments by its timers', async () => {
    expect((await c.adopt('--yes')).exitCode).toBe(0);
    const before = await serial();
    const renew =
      '. /etc/quorate/renewal.env; export PORTS API_SERVERS HAS_MEMBER; /usr/local/lib/quorate/renew-certificates';
    expect(await c.hosts.run('cp1', `export RENEW_BELOW_DAYS=366; ${renew}`)).toContain('ok: renewed apiserver ');
    expect(await serial()).not.toBe(before);
    expect(await c.hosts.run('cp1', '/usr/local/lib/quorate/defragment-etcd 2>&1')).toBe('');
  });

  it('works again after all certificates have expired', async () => {
    await c.hosts.run('cp1', EXPIRE);
    await c.hosts.kill('cp1');
    await c.hosts.start('cp1');
    expect((await c.attempt('certs', 'check')).exitCode).toBe(7);
    await c.run('certs', 'renew', '--yes');
    await awaitSettled(c.hosts);
    await c.run('certs', 'check');
  });

  it('is restored in place from a backup whose certificate has expired since', async () => {
    const file = 'apiserver-kubelet-client.crt';
    await c.hosts.run('cp1', `${IN_PKI}; expire ca < ${file} > new; mv new ${file}`);
    const archive = await save(c);
    await c.kubectl('create configmap lost');
    await c.run('restore', archive, '--confirm', NAME);
    expect(await c.kubectl('get configmap lost --ignore-not-found -o name')).toBe('');
    expect(await c.hosts.run('cp1', 'ls /data/etcd')).toMatch(/^before-restore-\d+\nmember\n$/);
    await c.run('certs', 'check');
  });
});

describe("kubespray's paths, with etcd as a service", () => {
  const c = useShape('H', NAME, PREFIX);

  it('are renewed, backed up and restored', async () => {
    expect((await c.adopt('--yes')).exitCode).toBe(0);
    await c.run('certs', 'renew', 'apiserver', '--yes');
    expect.soft((await c.attempt('certs', 'check')).exitCode).toBe(0);
    const [archive, before] = [await save(c), await filesOf(c, ['cp1'])];
    await c.hosts.run(
      'cp1',
      'systemctl stop etcd; rm -r /etc/kubernetes/* /etc/ssl/etcd /etc/etcd.env /var/lib/etcd/member',
    );
    await c.hosts.kill('cp1');
    await c.hosts.start('cp1');
    await c.run('restore', archive, '--confirm', NAME);
    expect(await filesOf(c, ['cp1'])).toEqual(before);
  });
});
