// What the restore of a kubeadm cluster decides before it changes anything.

import { beforeAll, describe, expect, it } from 'vitest';
import { canRead } from '../../../src/backup/programs.ts';
import { actionOf } from '../../../src/backup/restore-kubeadm/files.ts';
import { unmetRequirements } from '../../../src/backup/restore-kubeadm/hosts.ts';
import { chooseTargets } from '../../../src/backup/restore-kubeadm/targets.ts';
import { usesKms } from '../../../src/backup/saved-machines.ts';
import type { ArchiveMeta } from '../../../src/backup-archive/format.ts';
import { parseHostDescription, type SavedFile, type SavedMachine } from '../../../src/backup-archive/machine-files.ts';
import { whyNoStandIns } from '../../../src/change/recovery/stand-in-source.ts';
import { createCa } from '../../../src/pki/certificate.ts';
import { caHash } from '../../../src/pki/inspect.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { absentCluster, type Seen } from '../../helpers/observed.ts';
import { makeMachine } from '../../helpers/spec/spec.ts';
import { kubeadmControlPlane } from '../../support/hosts/layouts.ts';
import { makeFacts } from '../node/helpers.ts';
import { adoptedSpec } from './kubeadm-host.ts';

const ENCRYPTION = '/srv/encryption.yaml';
let ca: string;
let spec: ClusterSpec;
beforeAll(async () => {
  ca = (await createCa('kubernetes', Date.now())).certificate;
  spec = adoptedSpec({}, caHash(ca));
});

function file(path: string, text = '', type: SavedFile['type'] = 'file'): SavedFile {
  return {
    path,
    type,
    mode: 0o600,
    owner: { uid: 0, gid: 0, uname: 'root', gname: 'root' },
    content: Buffer.from(text),
  };
}

function saved(index: number, keys = 'key1', more: Partial<SavedMachine> = {}): SavedMachine {
  const [name, address] = [`cp${index}`, `10.0.0.1${index}`];
  const layout = kubeadmControlPlane({ name, address, apiFlags: { 'encryption-provider-config': ENCRYPTION } });
  const list = [file(layout.caFile, ca), file(ENCRYPTION, keys), file('/var/lib/kubelet/pki', '', 'directory')];
  const files = new Map(list.map((one) => [one.path, one]));
  const none = { programs: [], users: [], balancers: [], hostEntries: [], skipped: [] };
  return { name, address, savedAt: '2026-01-01T00:00:00Z', layout, files, ...none, ...more };
}

const backupOf = (...machines: readonly SavedMachine[]) => ({ meta: { machine: 'cp1' } as ArchiveMeta, machines });

function emptyHosts(cluster: ClusterSpec, off = ''): Seen {
  const seen = cluster.machines.map(({ name, address }) => [
    name,
    name === off
      ? { name, state: 'unreachable' }
      : { name, state: 'running', facts: makeFacts({ addresses: [address] }) },
  ]);
  return { ...absentCluster(cluster), machines: Object.fromEntries(seen) };
}

describe('the machines of a restore', () => {
  it('leave out those without files or at another address', () => {
    const { restored, warnings } = chooseTargets(
      spec,
      emptyHosts(spec),
      backupOf(saved(1), saved(2, 'key1', { address: '10.0.0.99' })),
    );
    expect(restored.map(({ machine }) => machine.name)).toEqual(['cp1']);
    expect(warnings).toEqual([
      'cp2 is stopped and not restored: its certificates and manifests are for the address 10.0.0.99',
      'cp3 is stopped and not restored: the backup has no files of it',
    ]);
  });

  it('get the encryption keys that fit the snapshot', () => {
    const { restored, warnings } = chooseTargets(
      spec,
      emptyHosts(spec),
      backupOf(saved(1, 'key2'), saved(2, 'key2'), saved(3)),
    );
    expect(restored.map((target) => target.saved.files.get(ENCRYPTION)?.content.toString())).toEqual([
      'key2',
      'key2',
      'key2',
    ]);
    expect(warnings).toEqual([expect.stringContaining('cp3 gets the encryption configuration of cp1')]);
  });

  it('must all answer, but workers need not', () => {
    expect(() => chooseTargets(spec, emptyHosts(spec, 'cp3'), backupOf(saved(1)))).toThrow(
      /unreachable machines\n {2}cp3/,
    );
    expect(chooseTargets(spec, emptyHosts(spec, 'w1'), backupOf(saved(1))).restored).toHaveLength(1);
  });

  it('are refused for another CA, and where no address is left', () => {
    const moved = adoptedSpec({ prefix: '10.7.0' }, caHash(ca));
    expect(() => chooseTargets(adoptedSpec(), emptyHosts(spec), backupOf(saved(1)))).toThrow('from another cluster');
    expect(() => chooseTargets(moved, emptyHosts(moved), backupOf(saved(1)))).toThrow(
      expect.objectContaining({ code: 'MACHINE_UNFIT', hint: expect.stringContaining('cp1 at 10.0.0.11') }),
    );
  });
});

describe('an empty host', () => {
  const line = (...fields: readonly string[]) => `program\t${fields.join('\t')}\n`;
  const kubelet = (version: string) =>
    line('kubelet', '/usr/bin/kubelet', version, 'dpkg', 'kubelet', `${version}-1.1`, 'hold');
  const fixes = (had: string, has: string, hostname = 'CP1') =>
    unmetRequirements(saved(1, '', parseHostDescription(had)), has, { hostname, arch: 'arm64' }).map(({ fix }) => fix);

  it('gets the command for the packages that the backup recorded', () => {
    const had = kubelet('1.36.3') + line('haproxy', '/usr/sbin/haproxy', '', 'dpkg', 'haproxy', '2.6.12-1', 'install');
    const command =
      'apt-get install -y --allow-downgrades --allow-change-held-packages kubelet=1.36.3-1.1 haproxy && apt-mark hold kubelet';
    expect(fixes(had, '')).toEqual([command]);
    expect(fixes(had, kubelet('1.37.0'))).toEqual([command]);
    expect(fixes(kubelet('1.36.3') + line('kubectl', '/usr/bin/kubectl'), kubelet('1.36.5'))).toEqual([]);
    expect(fixes(line('kubeadm', '/usr/bin/kubeadm', '1.36.3', 'rpm', 'kubeadm', '1.36.3-150500.1.1'), '')).toEqual([
      'dnf install -y --disableexcludes=all kubeadm-1.36.3-150500.1.1',
    ]);
  });

  it('gets commands for plain files, users and its host name', () => {
    expect(fixes(`${line('kubeadm', '/opt/bin/kubeadm', '1.36.3')}user\tetcd\n`, '', 'debian')).toEqual([
      'curl -fL -o /opt/bin/kubeadm https://dl.k8s.io/release/v1.36.3/bin/linux/arm64/kubeadm && chmod 755 /opt/bin/kubeadm',
      'useradd --system etcd',
      'hostnamectl set-hostname cp1',
    ]);
  });
});

it.each([
  ['/etc/kubernetes/pki/ca.key', 'replace'],
  ['/etc/haproxy/haproxy.cfg', 'replace'],
  ['/usr/local/bin/check-api', 'replace'],
  ['/usr/lib/systemd/system/kubelet.service', 'add'],
  ['/var/lib/kubelet/pki/kubelet-client-current.pem', 'add'],
  ['/etc/cni/net.d/calico-kubeconfig', 'add'],
  ['/etc/quorate/backup/recipients', 'add'],
  ['/etc/containerd/config.toml', 'offer'],
])('a restore treats %s with %s', (path, action) => {
  expect(actionOf(saved(1), file(path))).toBe(action);
});

it('a rehearsal knows what it cannot read', () => {
  expect(
    ['- kms:\n', '[{kms: {}}]', '# kms: later\n- aescbc:'].map((keys) => usesKms(backupOf(saved(1, keys)))),
  ).toEqual([true, true, false]);
  expect(['3.6.8', '3.5.21', '3.4.13', '3.7.0'].map((writer) => canRead('v3.6.16', writer))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

it('stand-ins need a member whose peers reach it at the address of cluster.yaml', () => {
  const layout = kubeadmControlPlane();
  const etcd = layout.components.etcd ?? expect.fail('has etcd');
  const flags = new Map(etcd.flags).set('peer-trusted-ca-file', ['/etc/kubernetes/pki/etcd/ca.crt']);
  const why = (address: string) =>
    whyNoStandIns(makeMachine({ name: 'cp1', address }), {
      layout: { ...layout, components: { etcd: { ...etcd, flags } } },
    });
  expect(why('10.0.0.11')).toBeUndefined();
  expect(why('10.1.0.11')).toContain('its peer URL is https://10.0.0.11:2380');
  flags.set('peer-cert-allowed-cn', ['etcd']);
  expect(why('10.0.0.11')).toContain('--peer-cert-allowed-cn');
});
