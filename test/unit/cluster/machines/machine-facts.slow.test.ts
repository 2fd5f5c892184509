import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { FACTS_SCRIPT, parseMachineFacts } from '../../../../src/cluster/machines/machine-facts.ts';
import { CATALOGUE, MANAGED_PATHS, OBSERVED_UNITS, pathsOf } from '../../../../src/node/catalogue.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

/** Processes of their own, so that another agent on this host is not seen. */
const PRIVATE = [
  ...(process.getuid?.() === 0 ? [] : ['--map-root-user']),
  '--mount',
  '--pid',
  '--fork',
  '--mount-proc',
];
const canMount = spawnSync('unshare', [...PRIVATE, 'true']).status === 0;

const base64 = (text: string) => Buffer.from(text).toString('base64');
const RECORDS = [
  'fact\tnow\t1000250000000',
  'fact\thostname\tcp1',
  'fact\tarch\tx86_64',
  'fact\tmemory-kib\t1024',
  'fact\tcapabilities\t000001fffeffffff',
  'fact\tnofile\t20000',
  'cgroup\tversion\tv1',
  'fact\tetcd-data\tyes',
  'address\tlo\t127.0.0.1/8',
  'address\thost0\t10.87.0.11/24',
  'address\thost0\t10.87.0.10/32',
  'stat\t600\t1700000000.5000000000\t/etc/kubernetes/pki/ca.key',
  'sum\tabc123\t/etc/kubernetes/pki/ca.key',
  'unit\tId=kubelet.service',
  'unit\tActiveState=active',
  'unit\tUnitFileState=enabled',
  'unit\tActiveEnterTimestamp=Fri 2026-11-20 19:27:45.123456 UTC',
  'unit\t',
  'unit\tId=haproxy.service',
  'unit\tActiveState=inactive',
  'unit\tUnitFileState=disabled',
  'unit\tActiveEnterTimestamp=',
  'unit\t',
  'unit\tId=keepalived.service',
  'unit\tCanReload=yes',
  'unit\tStateChangeTimestamp=Fri 2026-11-20 20:00:00.5 UTC',
  'unit\tActiveEnterTimestamp=Fri 2026-11-20 19:27:45.123456 UTC',
  `pem\t/etc/kubernetes/pki/ca.crt\t${base64('PEM')}`,
  'image\tregistry.k8s.io/pause:3.10.2',
  'package\tsocat\tinstalled',
  'package\thaproxy\tconfig-files',
  'haproxy\t# pxname,svname,status',
  'haproxy\tkube-apiserver,FRONTEND,OPEN',
  'haproxy\tkube-apiserver,cp1,UP',
  'haproxy\tkube-apiserver,cp2,DOWN',
  'haproxy\tany-kube-apiserver,cp2,no check',
  `binaries\t${base64('{"/usr/local/bin/kubelet":{"version":"v1.36.3","sha256":"ff"}}')}`,
].join('\n');

describe('what a machine says of its backups', () => {
  const parse = (...records: [string, string][]) => {
    const lines = records.map(([name, text]) => `backup\t${name}\t${base64(text)}`);
    const { backup, rehearsal } = parseMachineFacts([RECORDS, ...lines].join('\n'), '10.87.0.11', {
      fromMs: 0,
      toMs: 0,
    });
    return { backup, rehearsal };
  };
  const state = { lastAttempt: '2026-11-21T11:45:00Z', outcome: 'failed', error: 'disk full' };
  const rehearsal = { at: '2026-11-21T12:00:00Z', outcome: 'ok', archive: 'demo.tar.age', restoreMs: 41000 };

  it('is read, and what the script keeps there for itself is not', () => {
    const text = JSON.stringify({ ...state, durationSeconds: 4 });
    expect(parse(['state', text], ['rehearsal', JSON.stringify(rehearsal)])).toEqual({ backup: state, rehearsal });
    expect(parse()).toEqual({ backup: undefined, rehearsal: undefined });
  });

  it.each(['', '{"lastAttempt": "2026-', '[]', 'null', '{"lastAttempt":"yesterday","outcome":"ok"}'])(
    'is nothing when it is %j',
    (text) => {
      expect(parse(['state', text], ['rehearsal', text])).toEqual({ backup: undefined, rehearsal: undefined });
    },
  );
});

describe('machine facts', () => {
  it('hold every file that quorate writes, or a second run would write it again', async () => {
    const { machines } = await healthyCluster(makeSpec());
    const found = Object.values(machines).flatMap(({ facts }) => Object.keys(facts?.files ?? {}));
    const written = [...found, ...CATALOGUE.flatMap(pathsOf)];
    const isSeen = (path: string) =>
      MANAGED_PATHS.some((managed) => path === managed || path.startsWith(`${managed}/`));
    expect(written.length).toBeGreaterThan(50);
    expect(written.filter((path) => !isSeen(path))).toEqual([]);
  });

  const facts = parseMachineFacts(RECORDS, '10.87.0.11', { fromMs: 1_000_100, toMs: 1_000_200 });

  it('reads what the machine is', () => {
    expect(facts).toMatchObject({
      hostname: 'cp1',
      arch: 'amd64',
      memoryBytes: 1_048_576,
      cgroup: 'v1',
      hasEtcdData: true,
    });
  });

  it("knows whether etcd's disk is not mounted", () => {
    const away = parseMachineFacts(`${RECORDS}\nfact\tetcd-disk\taway`, '', { fromMs: 0, toMs: 0 });
    expect([facts.isEtcdDiskAway, away.isEtcdDiskAway]).toEqual([undefined, true]);
  });

  it('finds the interface of the address and the virtual IP beside it', () => {
    expect(facts.interface).toBe('host0');
    expect(facts.addresses).toEqual(['10.87.0.11', '10.87.0.10']);
  });

  it("says whether Cilium's agent has Envoy, if one runs", () => {
    const read = (...lines: readonly string[]) =>
      parseMachineFacts(lines.join('\n'), '', { fromMs: 0, toMs: 0 }).hasEnvoy;
    expect([read('fact\tenvoy\tyes'), read('fact\tenvoy\tno'), read()]).toEqual([true, false, undefined]);
  });

  it('sees that CAP_SYS_RESOURCE is missing', () => {
    expect(facts.hasCapSysResource).toBe(false);
    const full = parseMachineFacts('fact\tcapabilities\t000001ffffffffff', '', { fromMs: 0, toMs: 0 });
    expect(full.hasCapSysResource).toBe(true);
  });

  it('knows the user etcd, if there is a group of that name too', () => {
    const userIn = (record: string) => parseMachineFacts(record, '', { fromMs: 0, toMs: 0 }).etcdUser;
    expect(userIn('etcd-user\t998\t997')).toEqual({ uid: 998, gid: 997 });
    expect(userIn('etcd-user\t998')).toBeUndefined();
    expect(userIn('etcd-user')).toBeUndefined();
  });

  it('measures the clock against this host', () => {
    expect(facts.clockSkewMs).toBe(50);
    const early = parseMachineFacts(RECORDS, '', { fromMs: 1_000_300, toMs: 1_000_400 });
    expect(early.clockSkewMs).toBe(-50);
  });

  it('calls nothing skew that the time of the reading explains', () => {
    expect(parseMachineFacts(RECORDS, '', { fromMs: 1_000_000, toMs: 1_000_400 }).clockSkewMs).toBe(0);
  });

  it('reads files, units, certificates, images, binaries and backends', () => {
    expect(facts.files['/etc/kubernetes/pki/ca.key']).toEqual({
      sha256: 'abc123',
      mode: 0o600,
      mtimeMs: 1_700_000_000_500,
    });
    expect(facts.units['kubelet.service']).toMatchObject({ active: true, enabled: true });
    expect(facts.units['kubelet.service']?.activeSinceMs).toBe(Date.parse('2026-11-20T19:27:45.123Z'));
    expect(facts.units['haproxy.service']).toMatchObject({ active: false, enabled: false, activeSinceMs: 0 });
    expect(facts.units['keepalived.service']?.activeSinceMs).toBe(Date.parse('2026-11-20T20:00:00.500Z'));
    expect(facts.certificates).toEqual({ '/etc/kubernetes/pki/ca.crt': 'PEM' });
    expect(facts.images).toEqual(['registry.k8s.io/pause:3.10.2']);
    expect(facts.packages).toEqual(['socat']);
    expect(facts.binaries['/usr/local/bin/kubelet']?.version).toBe('v1.36.3');
    expect(facts.backends).toEqual({ cp1: 'UP', cp2: 'DOWN' });
  });

  it('comes from a script that runs on any Linux host', () => {
    const argv = ['-c', FACTS_SCRIPT, 'facts', ...MANAGED_PATHS, '--', ...OBSERVED_UNITS];
    const fromMs = Date.now();
    const text = execFileSync('sh', argv, { encoding: 'utf8' });
    const real = parseMachineFacts(text, '127.0.0.1', { fromMs, toMs: Date.now() });
    expect(real.cpus).toBeGreaterThan(0);
    expect(real.memoryBytes).toBeGreaterThan(0);
    expect(real.disks[0]).toMatchObject({ path: '/var/lib', mountPoint: expect.stringMatching(/^\//) });
    expect(real.disks[0]?.sizeBytes).toBeGreaterThan(real.disks[0]?.freeBytes ?? Number.NaN);
    expect(real.clockSkewMs).toBe(0);
    if (existsSync('/usr/bin/dpkg-query')) expect(real.packages).toContain('util-linux');
  });

  it.skipIf(!canMount)('has the start of a controller-manager that runs', () => {
    const withProgram = `
      directory=$(mktemp -d)
      cp "$(command -v perl)" "$directory/kube-controller-manager"
      "$directory/kube-controller-manager" -e "sleep 600" &
      until [ "$(cat /proc/$!/comm)" = kube-controller ]; do sleep 0.01; done
      sleep 1
      sh -c "$0" facts -- 2>/dev/null
      kill $!
      rm -r "$directory"`;
    const fromMs = Date.now();
    const text = execFileSync('unshare', [...PRIVATE, 'sh', '-c', withProgram, FACTS_SCRIPT], { encoding: 'utf8' });
    const toMs = Date.now();
    const { startedMs = {} } = parseMachineFacts(text, '127.0.0.1', { fromMs, toMs });
    expect(Object.keys(startedMs)).toEqual(['init', 'kube-controller-manager']);
    // Times in /proc are exact to 10 ms.
    expect(startedMs['kube-controller-manager']).toBeGreaterThanOrEqual(fromMs - 10);
    expect(startedMs['kube-controller-manager']).toBeLessThanOrEqual(toMs - 990);
  });

  const failed = (time: string) => `printf 'Id=kubelet.service\\nActiveState=failed\\nActiveEnterTimestamp=${time}\\n'`;
  const TIME = 'Fri 2026-11-20 19:27:45';
  const SINCE_MS = Date.UTC(2026, 10, 20, 19, 27, 45);

  it.skipIf(!canMount).each([
    [
      'has microseconds',
      `[ "$2" = --version ] || { [ "$2" = --timestamp=us+utc ] && ${failed(`${TIME}.250000 UTC`)}; }`,
      'failed',
      SINCE_MS + 250,
    ],
    [
      'has no --timestamp',
      `case $* in *--timestamp*) exit 1 ;; esac; [ "$TZ" = UTC ] && ${failed(`${TIME} UTC`)}`,
      'failed',
      SINCE_MS,
    ],
    ['does not answer', 'exit 1', 'unknown', 0],
  ])('has the state of a unit with a systemd that %s', (_what, systemctl, state, activeSinceMs) => {
    const withSystemd = `
      mount -t tmpfs run /run && mkdir -p /run/systemd/system && touch /run/systemd/system/kubelet.service
      printf '#!/bin/sh\\n%s\\n' "$1" > /run/systemctl && chmod +x /run/systemctl
      TZ=Asia/Tokyo PATH=/run:$PATH sh -c "$0" facts -- kubelet.service 2>/dev/null`;
    const argv = [...PRIVATE, 'sh', '-c', withSystemd, FACTS_SCRIPT, systemctl];
    const text = execFileSync('unshare', argv, { encoding: 'utf8' });
    const { units } = parseMachineFacts(text, '127.0.0.1', { fromMs: Date.now(), toMs: Date.now() });
    expect(units['kubelet.service']).toMatchObject({ active: false, state, activeSinceMs });
  });

  it.skipIf(!canMount)('has the name of a system without a version, such as Debian testing', () => {
    const withRelease = `mount -t tmpfs run /run && printf 'ID=debian\\nPRETTY_NAME=forky\\n' > /run/os-release
      mount --bind /run/os-release /etc/os-release && sh -c "$0" facts -- 2>/dev/null`;
    const text = execFileSync('unshare', [...PRIVATE, 'sh', '-c', withRelease, FACTS_SCRIPT], { encoding: 'utf8' });
    const { os } = parseMachineFacts(text, '127.0.0.1', { fromMs: Date.now(), toMs: Date.now() });
    expect(os).toEqual({ id: 'debian', versionId: '', name: 'forky' });
  });

  it.skipIf(!canMount)('has the unencrypted snapshots that earlier releases left, and no others', () => {
    const [old, mine] = ['before-v1.36.1-to-v1.36.3-20261120T120000Z.db', 'mine.db'];
    const withSnapshots = `mount -t tmpfs lib /var/lib && mkdir -p /var/lib/quorate/snapshots && cd /var/lib/quorate/snapshots
      touch ${old} ${mine} && sh -c "$0" facts -- 2>/dev/null`;
    const text = execFileSync('unshare', [...PRIVATE, 'sh', '-c', withSnapshots, FACTS_SCRIPT], { encoding: 'utf8' });
    const { files } = parseMachineFacts(text, '127.0.0.1', { fromMs: Date.now(), toMs: Date.now() });
    expect(Object.keys(files).filter((path) => path.endsWith('.db'))).toEqual([`/var/lib/quorate/snapshots/${old}`]);
  });

  it.skipIf(!canMount)("looks into the image that Cilium's agent runs from", () => {
    // A process with this name, and with files of its own.
    const inImage = (files: string) => `
      image=$(mktemp -d)
      cp "$(command -v perl)" "$image/cilium-agent"
      (cd "$image" && touch ${files})
      unshare --mount sh -c 'mount --bind "$0" /usr/bin && exec /usr/bin/cilium-agent -e "sleep 60"' "$image" &
      until [ "$(cat /proc/$!/comm)" = cilium-agent ]; do sleep 0.01; done
      sh -c "$0" facts -- 2>/dev/null | grep envoy
      kill $!
      rm -r "$image"`;
    const probe = (files: string) =>
      execFileSync('unshare', [...PRIVATE, 'sh', '-c', inImage(files), FACTS_SCRIPT], { encoding: 'utf8' });
    expect(probe('cilium-envoy')).toBe('fact\tenvoy\tyes\n');
    expect(probe('cilium-dbg')).toBe('fact\tenvoy\tno\n');
  });
});
