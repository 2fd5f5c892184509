import { describe, expect, it } from 'vitest';
import { filesOf, NAME, replaceDisks, save } from './support/backups.ts';
import { awaitSettled } from './support/kubeadm.ts';
import { useShape } from './support/owned-cluster.ts';

const PREFIX = '10.153.0';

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
