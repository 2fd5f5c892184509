// What the facts script (src/cluster/machines/facts.sh) prints on a machine with given facts: the way back from
// parsing.
import type { MachineFacts } from '../../../src/node/facts/facts.ts';

/** Every record but those of `clockText`, which change with each look. */
export function factsText(facts: MachineFacts): string {
  const records = [
    ...Object.entries(plainFacts(facts)).map(([name, value]) => ['fact', name, value]),
    ['cgroup', 'version', facts.cgroup],
    ...facts.running.map((name) => ['running', name]),
    ...Object.entries(facts.startedMs ?? {}).map(([name, atMs]) => ['started', name, ticks(atMs)]),
    ['address', 'lo', '127.0.0.1/8'],
    ...facts.addresses.map((address) => ['address', facts.interface, `${address}/24`]),
    ...Object.entries(facts.files).map(([path, { mode, mtimeMs, owner = 0 }]) => [
      'stat',
      mode.toString(8),
      seconds(mtimeMs),
      path,
      owner,
    ]),
    ...Object.entries(facts.files).map(([path, { sha256 }]) => ['sum', sha256, path]),
    ...unitLines(facts.units).map((line) => ['unit', line]),
    ...Object.entries(facts.certificates).map(([path, pem]) => ['pem', path, base64(pem)]),
    ...facts.images.map((reference) => ['image', reference]),
    ...facts.pinnedImages.map((reference) => ['pinned', reference]),
    ...(facts.tables ? [...facts.tables.map((name) => `table ${name}`), 'listed'] : []).map((line) => ['table', line]),
    ...facts.disks.map((disk) => [
      'filesystem',
      disk.path,
      disk.sizeBytes / 1024,
      disk.freeBytes / 1024,
      disk.mountPoint,
    ]),
    ...backendLines(facts.backends).map((line) => ['haproxy', line]),
    ...facts.packages.map((name) => ['package', name, 'installed']),
    ...(facts.etcdUser ? [['etcd-user', facts.etcdUser.uid, facts.etcdUser.gid]] : []),
    ...(facts.backup ? [['backup', 'state', base64(JSON.stringify(facts.backup))]] : []),
    ...(facts.rehearsal ? [['backup', 'rehearsal', base64(JSON.stringify(facts.rehearsal))]] : []),
    ...(facts.renewal ? [['renewal', base64(JSON.stringify(facts.renewal))]] : []),
    ['binaries', base64(JSON.stringify(facts.binaries))],
    ['fact', 'complete', 'yes'],
  ];
  return `${records.map((record) => record.join('\t')).join('\n')}\n`;
}

/** The records that the script prints first. `atMs` is milliseconds since the Unix epoch. */
export function clockText(atMs: number): string {
  return `fact\tnow\t${atMs}000000\nstarted\tself\t${ticks(atMs)}\n`;
}

/** As on a machine that booted at the Unix epoch. */
const ticks = (atMs: number): number => Math.floor(atMs / 10);

function plainFacts(facts: MachineFacts): Record<string, string | number> {
  return {
    hostname: facts.hostname,
    kernel: facts.kernel,
    arch: facts.arch === 'amd64' ? 'x86_64' : 'aarch64',
    'machine-id': facts.machineId,
    'boot-id': facts.bootId,
    cpus: facts.cpus,
    'memory-kib': facts.memoryBytes / 1024,
    // Bit 24 is CAP_SYS_RESOURCE.
    capabilities: facts.hasCapSysResource ? '000001ffffffffff' : '000001fffeffffff',
    nofile: facts.nofileHard,
    ...(facts.cluster === undefined ? {} : { cluster: facts.cluster }),
    ...(facts.hasEnvoy === undefined ? {} : { envoy: facts.hasEnvoy ? 'yes' : 'no' }),
    ...(facts.hasEtcdData ? { 'etcd-data': 'yes' } : {}),
    'os-id': facts.os.id,
    'os-version': facts.os.versionId,
    'os-name': facts.os.name,
  };
}

/** As find(1) prints %T@. */
function seconds(ms: number): string {
  return (ms / 1000).toFixed(10);
}

/** As `systemctl show` prints them: a block a unit, an empty line between blocks. */
function unitLines(units: MachineFacts['units']): string[] {
  const blocks = Object.entries(units).map(([id, { state, enabled, activeSinceMs }]) => [
    `Id=${id}`,
    `ActiveState=${state}`,
    `UnitFileState=${enabled ? 'enabled' : 'disabled'}`,
    `ActiveEnterTimestamp=${activeSinceMs === 0 ? '' : timestamp(activeSinceMs)}`,
  ]);
  return blocks.flatMap((block, index) => (index === 0 ? block : ['', ...block]));
}

/** systemd's form with --timestamp=us+utc: `Fri 2026-11-20 19:27:45.123000 UTC`. */
export function timestamp(ms: number): string {
  const date = new Date(ms);
  const [day = '', time = ''] = date.toISOString().slice(0, -1).split('T');
  return `${date.toUTCString().slice(0, 3)} ${day} ${time}000 UTC`;
}

function backendLines(backends: MachineFacts['backends']): string[] {
  const rows = Object.entries(backends).map(([name, status]) => `kube-apiserver,${name},${status}`);
  return rows.length === 0 ? [] : ['# pxname,svname,status', 'kube-apiserver,FRONTEND,OPEN', ...rows];
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
