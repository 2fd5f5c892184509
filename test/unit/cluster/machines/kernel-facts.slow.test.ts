// The real script against the real kernel, in namespaces that have mounts and nftables of their own, and no uplink.
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { fullFileSystems } from '../../../../src/cluster/health/machines/disks.ts';
import { FACTS_SCRIPT, parseMachineFacts } from '../../../../src/cluster/machines/machine-facts.ts';
import { driftOn } from '../../../../src/node/catalogue.ts';
import { BINARIES_STAMP, type MachineFacts } from '../../../../src/node/facts/facts.ts';
import { firewallRules, networkUnit } from '../../../../src/node/network/network.ts';
import { LOADED_TABLES_DIR } from '../../../../src/node/paths.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const PRIVATE = [...(process.getuid?.() === 0 ? [] : ['--map-root-user']), '--mount', '--net', '--pid', '--fork'];
const PATH = `/run/bin:${process.env.PATH}:/usr/sbin`;
const canRun = (command: string) =>
  spawnSync('unshare', [...PRIVATE, '--mount-proc', 'sh', '-c', command], { env: { PATH } }).status === 0;

const spec = makeSpec();
const worker = spec.machines.find(({ role }) => role === 'worker') ?? expect.fail('has one');

function factsAfter(commands: string, env: Readonly<Record<string, string>> = {}): MachineFacts {
  const script = `set -e
    for directory in /run /var/lib /var/log; do mount -t tmpfs -o size=10m none $directory; done
    mkdir /run/bin /var/lib/etcd
    ${commands}
    exec sh -c "$0" facts /run/managed -- \${UNIT-}`;
  const argv = [...PRIVATE, '--mount-proc', 'sh', '-c', script, FACTS_SCRIPT];
  const text = execFileSync('unshare', argv, { encoding: 'utf8', env: { PATH, ...env } });
  return parseMachineFacts(text, '', { fromMs: 0, toMs: 0 });
}

describe.skipIf(!canRun('mount -t tmpfs none /run'))('the running kernel', () => {
  const disk = (options: string, at = '/var/lib/etcd') => `mount -t tmpfs -o size=1m${options} none ${at}`;
  const fill = (at: string) => `head -c 1000000 /dev/zero > ${at}/filler`;

  it.each([
    ['has room', disk(''), []],
    ['is full', `${disk('')}; ${fill('/var/lib/etcd')}`, ['has 0 MiB left below /var/lib/etcd']],
    [
      'has no inodes',
      `${disk(',nr_inodes=40')}; touch $(seq -f /var/lib/etcd/%g 39)`,
      ['has 0 inodes left below /var/lib/etcd'],
    ],
    ['is read-only', disk(',ro'), ['has a read-only file system below /var/lib/etcd']],
  ])("etcd's own disk %s", (_how, commands, found) => {
    expect(fullFileSystems(factsAfter(commands)).map(({ what }) => what)).toEqual(found);
  });

  it('names every directory on a full file system', () => {
    const facts = factsAfter('head -c 10000000 /dev/zero > /var/lib/filler', { BACKUP_DIRECTORY: '/var/lib/b' });
    expect(fullFileSystems(facts)).toMatchObject([{ paths: ['/var/lib', '/var/lib/etcd', '/var/lib/b'] }]);
  });

  it('follows a link to another disk', () => {
    const commands = `mkdir '/run/a b'; ${disk(',ro', "'/run/a b'")}; ln -s '/run/a b' /var/lib/kubelet`;
    expect(fullFileSystems(factsAfter(commands))).toMatchObject([
      { cause: 'read-only', mountPoint: '/run/a b', paths: ['/var/lib/kubelet'] },
    ]);
  });

  it('measures the disk for backups before the first backup', () => {
    const facts = factsAfter(`mkdir /run/nas; ${disk('', '/run/nas')}; ${fill('/run/nas')}`, {
      BACKUP_DIRECTORY: '/run/nas/prod/backups',
    });
    expect(fullFileSystems(facts)).toMatchObject([{ mountPoint: '/run/nas', paths: ['/run/nas/prod/backups'] }]);
  });

  it('names a directory that df cannot measure', () => {
    expect(factsAfter('ln -s kubelet /var/lib/kubelet').unmeasured).toEqual([
      '/var/lib/kubelet: Too many levels of symbolic links',
    ]);
  });

  it('shows a sysctl that was changed', () => {
    const drift = (value: number) =>
      driftOn(spec, worker, factsAfter(`echo ${value} > /proc/sys/net/ipv4/ip_forward`)).join();
    expect(drift(0)).toContain('net.ipv4.ip_forward is 0 instead of 1');
    expect(drift(1)).not.toContain('ip_forward');
  });

  it('has the mode and the checksum of each file, also where they fill several buffers', () => {
    const { files } = factsAfter(
      'mkdir /run/managed; umask 27; for i in $(seq 200); do echo $i > "/run/managed/a $i"; done',
    );
    for (let i = 1; i <= 200; i++) {
      const sha256 = createHash('sha256').update(`${i}\n`).digest('hex');
      expect(files[`/run/managed/a ${i}`]).toMatchObject({ mode: 0o640, sha256 });
    }
  });

  it('fails without a working awk, instead of finding no files', () => {
    expect(() => factsAfter('echo "exit 2" > /run/bin/awk; chmod +x /run/bin/awk; exec 2>/dev/null')).toThrow(
      expect.objectContaining({ status: 2, stdout: expect.not.stringContaining('complete') }),
    );
  });

  it.each([
    ['true', false],
    ['touch -d tomorrow 1.log', true],
  ])("reads from etcd's newest log whether its data was lost, after `%s`", (command, hasEtcdData) => {
    const [wal, logs] = ['/var/lib/etcd/member/wal', '/var/log/pods/kube-system_etcd-cp1_1/etcd'];
    const facts = factsAfter(`mkdir -p ${wal} ${logs}; touch ${wal}/0000000000000000-0000000000000000.wal; cd ${logs}
      echo 'panic: Was the raft log corrupted, truncated, or lost?' > 0.log; ${command}`);
    expect(facts.hasEtcdData).toBe(hasEtcdData);
  });

  it('shows the modules that modprobe would load', () => {
    const says =
      'insmod /lib/modules/6/net/udp_tunnel.ko.xz \\ninsmod /lib/modules/6/vxlan.ko.xz \\ninstall /bin/false';
    const modprobe = `mount -t tmpfs none /sys/module; echo 'printf "${says}\\n"' > /run/bin/modprobe; chmod +x /run/bin/*`;
    const drift = driftOn(spec, worker, factsAfter(modprobe));
    expect(drift.filter((what) => what.includes('module'))).toEqual(['kernel module vxlan is not loaded']);
  });

  it('does not count a deleted program as installed', () => {
    const stamp = JSON.stringify({ '/bin/sh': { version: '1' }, '/run/bin/kubelet': { version: '1' } });
    const facts = factsAfter(
      `mount -t tmpfs none /usr/local; mkdir -p $(dirname ${BINARIES_STAMP}); echo '${stamp}' > ${BINARIES_STAMP}`,
    );
    expect([Object.keys(facts.binaries), facts.deletedBinaries]).toEqual([['/bin/sh'], ['/run/bin/kubelet']]);
  });

  it('hashes the programs that were touched since their installation, and no others', () => {
    const names = ['intact', 'edited', 'backdated', 'linked', 'touched'];
    const sha256 = createHash('sha256').update('1\n').digest('hex');
    const stamp = Object.fromEntries(names.map((name) => [`/run/bin/${name}`, { version: '1', sha256 }]));
    const facts = factsAfter(`mount -t tmpfs none /usr/local; mkdir -p $(dirname ${BINARIES_STAMP}); cd /run/bin
      for name in ${names.join(' ')}; do echo 1 > $name; chmod 755 $name; done
      echo '${JSON.stringify(stamp)}' > ${BINARIES_STAMP}; sleep 0.05
      echo 2 > edited; echo 2 > backdated; touch -d yesterday backdated; ln -sf edited linked; touch touched`);
    const inBin = (paths: readonly string[] = []) => paths.flatMap((path) => /^\/run\/bin\/(.*)/.exec(path)?.[1] ?? []);
    expect(inBin(facts.alteredBinaries)).toEqual(['edited', 'backdated', 'linked']);
    expect(inBin(Object.keys(facts.files))).toEqual(['edited', 'backdated', 'touched']);
  });

  it('has open directories, and the settings of drop-ins without their values', () => {
    const dropIn = '/run/systemd/system/a.service.d/b.conf';
    const commands = `mkdir -p /run/managed/open $(dirname ${dropIn}); chmod 777 /run/managed/open
      printf '[Service]\\n# A comment\\nEnvironment=TOKEN=x\\n Restart = no' > ${dropIn}`;
    const { openDirectories, dropIns } = factsAfter(commands, { UNIT: 'a.service' });
    expect(openDirectories).toEqual({ '/run/managed/open': { mode: 0o777 } });
    expect(dropIns).toEqual({ [dropIn]: ['Environment', 'Restart'] });
  });
});

describe.skipIf(!hasProgram('nft') || !canRun('nft add table inet trial'))('nftables', () => {
  const keep = /^ExecStartPost=-(.*inet quorate.*)$/m.exec(networkUnit(spec, worker))?.[1];
  const proxy = `table ip kube-proxy {
    map service-ips { type ipv4_addr : verdict; }
    chain services { ip daddr vmap @service-ips; }
  }`;
  const alteredAfter = (command: string) =>
    factsAfter(`echo "$RULES" | nft -f -; mkdir ${LOADED_TABLES_DIR}; ${keep}; ${command}`, {
      RULES: `${firewallRules(spec)}${proxy}`,
    }).alteredTables;

  it('lists tables with and without chains', () => {
    const { tables } = factsAfter('echo "$RULES" | nft -f -; nft add table inet empty', { RULES: proxy });
    expect(tables).toEqual(['ip kube-proxy', 'inet empty']);
  });

  it.each([
    ['nft add table inet filter', undefined],
    [`sed -i '2s/$/\t# count 3/' ${LOADED_TABLES_DIR}/*`, undefined],
    ['nft delete table inet quorate', ['inet quorate']],
    ['nft flush chain inet quorate input', ['inet quorate']],
    ['nft insert rule inet quorate input accept', ['inet quorate']],
    ['nft flush set inet quorate machines', ['inet quorate']],
    ['nft flush table ip kube-proxy', ['ip kube-proxy']],
  ])('after `%s`, has these altered tables: %j', (command, tables) => {
    expect(alteredAfter(command)).toEqual(tables);
  });
});
