// What commands and scripts do on a simulated host. Those that no component depends on succeed and print nothing.
import { createHash } from 'node:crypto';
import { allUnitsOf, CATALOGUE } from '../../../src/node/catalogue.ts';
import * as paths from '../../../src/node/paths.ts';
import { certificatePath, ENCRYPTION_CONFIG_PATH } from '../../../src/pki/names.ts';
import { NEEDS_RESTART_TO_RELOAD, servingPorts } from '../../../src/pki/serving.ts';
import { NODE_BALANCER } from '../../../src/spec/network/node-api.ts';
import type { FakeAnswer, FakeCommand } from '../fake-machines/fake-machine.ts';
import { factsText, timestamp } from '../machines/facts-text.ts';
import { KEYSPACE } from './backup.ts';
import { describeCommand } from './changes.ts';
import type { SimulatedCluster } from './cluster.ts';
import { factsOf } from './facts.ts';
import { ETCD_WAL, type Host, manifestPath, STATIC_PODS } from './host.ts';
import { KUBEADM_PROGRAMS } from './kubeadm.ts';
import { MAINTENANCE_PROGRAMS } from './maintenance.ts';
import { restoreState, saveState } from './rollback.ts';

export interface Call {
  readonly cluster: SimulatedCluster;
  readonly host: Host;
  readonly args: readonly string[];
  readonly stdin: Uint8Array;
}

/** A string is standard output. */
export type Program = ((call: Call) => FakeAnswer | string | undefined) | ((call: Call) => void);

const words = (text = ''): string[] => text.split(' ').filter(Boolean);
const lines = (rows: readonly (readonly unknown[])[]): string => rows.map((row) => `${row.join('\t')}\n`).join('');
const succeedsIf = (condition: unknown): FakeAnswer => ({ exitCode: condition ? 0 : 1 });
const BACKUP_STATE = `${paths.BACKUP_STATE_DIR}/state.json`;

function systemctl({ cluster, host, args }: Call): FakeAnswer | string | undefined {
  const [verb = '', ...units] = args.filter((word) => !word.startsWith('-'));
  const [unit = ''] = units;
  if (verb === 'is-active') return succeedsIf(host.isActive(unit));
  if (unit === 'quorate-backup.service') {
    const result = cluster.etcd.hasQuorum ? { outcome: 'ok', archive: 'backup' } : { outcome: 'failed' };
    host.write(BACKUP_STATE, JSON.stringify({ lastAttempt: new Date().toISOString(), ...result }));
  } else host.systemctl(verb, ...units);
  if (args.includes('--now')) host.systemctl(verb === 'enable' ? 'start' : 'stop', ...units);
  return undefined;
}

/** A connection to the kubelet of another host. */
function knock({ cluster, args }: Call): FakeAnswer | undefined {
  const target = cluster.hosts.find(({ spec }) => args.includes(spec.address));
  if (target === undefined || target.isUp) return undefined;
  return { exitCode: 1, stderr: target.state.refusesConnections ? 'Connection refused' : 'No route to host' };
}

function moveManifests({ host, args: [where] }: Call): void {
  for (const pod of STATIC_PODS.slice(1)) {
    const [live, stopped] = [manifestPath(pod), `${paths.STOPPED_MANIFEST_PREFIX}${pod}.yaml`];
    if (where === 'delete') host.remove(live, stopped);
    else host.move(where === 'aside' ? live : stopped, where === 'aside' ? stopped : live);
  }
}

function stopControlPlane(host: Host): void {
  for (const verb of ['stop', 'disable']) host.systemctl(verb, 'etcd');
  host.systemctl('stop', 'kubelet');
  for (const pod of STATIC_PODS) host.kill(pod);
  host.remove(...STATIC_PODS.map(manifestPath), ETCD_WAL);
}

/** What ports present. Servers reload their certificates. */
function serving({ cluster, host, args }: Call): string {
  const presented = (target: string) => {
    const { path } =
      servingPorts(cluster.spec, host.spec).find((port) => port.target.split(':')[1] === target.split(':')[1]) ?? {};
    if (!target.endsWith(':6443') && target !== NODE_BALANCER.authority) return host.read(path ?? '');
    return cluster.serverAt(target.split(':')[0] ?? '')?.read(certificatePath('apiserver'));
  };
  const programs = Object.keys(NEEDS_RESTART_TO_RELOAD).filter((program) => host.serves(program));
  return lines([
    ...args.map((target) => ['served', target, btoa(presented(target) ?? '')]),
    ...programs.map((program) => ['program', program, 'fresh']),
  ]);
}

const etcdctl: Program = ({ cluster, host, args }) => cluster.etcd.etcdctl(host, args);

/** By the name of the program or the script. */
const PROGRAMS: Readonly<Record<string, Program>> = {
  ...KUBEADM_PROGRAMS,
  ...MAINTENANCE_PROGRAMS,
  systemctl,
  serving,
  timeout: knock,
  facts: ({ cluster, host }) => factsText(factsOf(cluster, host)),
  systemd_show: ({ host, args: [, , unit = ''] }) => {
    const since = timestamp(host.unit(unit).sinceMs ?? 0);
    return `ActiveState=${host.isActive(unit) ? 'active' : 'inactive'}\nActiveEnterTimestamp=${since}\n`;
  },
  date: () => `${Date.now()}000000\n`,
  'set-server': ({ host, args: [path = '', from = '', to = ''] }) =>
    host.write(path, host.read(path)?.replace(from, to) ?? ''),
  'restore-last-good': ({ host }) => restoreState(host, paths.LAST_GOOD_DIR),
  'restore-member': ({ cluster, host, args: [stamp = ''] }) => {
    cluster.etcd.state.revision = JSON.parse(stamp).revision;
    host.write(ETCD_WAL, '');
  },
  'read-database': ({ cluster }) => JSON.stringify({ revision: cluster.etcd.state.revision }),
  'move-manifests': moveManifests,
  etcdctl,
  run_etcdctl: etcdctl,
  'etcd-status': ({ cluster, args }) => cluster.etcd.status(args),
  'change-units': ({ host, args: [, restarts, reloads, idle] }) => {
    host.systemctl('restart', ...words(restarts));
    host.systemctl('reload', ...words(reloads));
    for (const verb of ['enable', 'start']) host.systemctl(verb, ...words(idle));
  },
  'retire-units': ({ host, args: [units, ...files] }) => {
    for (const verb of ['disable', 'stop']) host.systemctl(verb, ...words(units));
    host.remove(...files);
  },
  rm: ({ host, args }) => host.remove(...args),
  delete: ({ host, args: [verb, ...files] }) => host.remove(...(verb === 'delete_trees' ? files : [])),
  test: ({ host, args }) => succeedsIf(host.find(args.at(-1) ?? '').length > 0),
  sha256sum: ({ host, args }) => {
    const sumOf = (path: string) => createHash('sha256').update(host.read(path) ?? '');
    return args.map((path) => `${sumOf(path).digest('hex')}  ${path}\n`).join('');
  },
  awk: ({ cluster, host, args: [program] }) => {
    if (!cluster.etcd.servesOn(host)) return '';
    return program?.includes('k8s:enc') ? 'all 0\n' : `${KEYSPACE.contentHash} -\nkeys\t${KEYSPACE.keys}\n`;
  },
  perl: ({ args }) => lines(args.slice(6).map((target) => ['reached', target])),
  'api-clients': ({ cluster, host, args }) =>
    lines(
      args.flatMap((address) => {
        const isUsed = (path: string) =>
          host.read(path)?.includes(address) && cluster.serverAt(address.split(':')[0] ?? '');
        const programs = Object.entries(NEEDS_RESTART_TO_RELOAD).filter(
          ([name, path]) => host.serves(name) && isUsed(path),
        );
        return [
          ['resolved', address, address],
          ...programs.map(([name]) => ['socket', '', address, name.slice(0, 15)]),
        ];
      }),
    ),
  'read-hardware-report': ({ host }) => host.read(paths.HARDWARE_REPORT_PATH),
  'backup-status': ({ host }) => `inactive\n${host.read(BACKUP_STATE) ?? ''}`,
  'restart-kubelet': ({ host }) => host.systemctl('restart', 'kubelet.service'),
  'start-etcd': ({ host }) => {
    for (const verb of ['enable', 'start']) host.systemctl(verb, 'etcd');
  },
  uname: () => 'x86_64\n',
  own_pids: ({ host, args: [program = ''] }) =>
    `${host.state.processes[host.programNamed(program.slice(0, 15)) ?? '']?.pid ?? ''}\n`,
  pgrep: ({ host, args }) => {
    const { pid } = host.state.processes[host.programNamed(args.at(-1) ?? '') ?? ''] ?? {};
    return pid === undefined ? { exitCode: 1 } : `${pid}\n`;
  },
  signal_program: ({ host, args: [, program = ''] }) => void host.kill(program.slice(0, 15)),
  terminate: ({ host }) => host.kill('kube-apiserver'),
  stop_program: ({ host, args: [program = ''] }) => {
    const wasRunning = host.programNamed(program) !== undefined;
    host.kill(program);
    return wasRunning ? 'stopped\n' : '';
  },
  'running-api-server': ({ host }) => {
    const { pid } = host.state.processes['kube-apiserver'] ?? {};
    return pid === undefined ? '' : `${pid} 0s\n`;
  },
  ip: ({ cluster, host }) => cluster.virtualIpsOn(host).join('\n'),
  'keep-last-good': ({ host, args: [state = ''] }) => {
    if (!host.files.has(paths.LAST_GOOD_MARK)) {
      saveState(host, paths.LAST_GOOD_DIR);
      for (const path of [`${paths.LAST_GOOD_DIR}/state`, paths.LAST_GOOD_MARK]) host.write(path, state);
    }
    return host.read(paths.LAST_GOOD_MARK);
  },
  'label-images': ({ host, args: [value, ...args] }) => {
    const pins = args.map((image) => `/var/lib/containerd/pinned/${image}`);
    if (value !== 'pinned') return host.remove(...pins);
    host.state.images = [...new Set([...host.state.images, ...args])];
    for (const path of pins) host.write(path, '');
  },
  'wipe-machine': ({ host }) => {
    for (const verb of ['disable', 'stop']) host.systemctl(verb, ...CATALOGUE.flatMap(allUnitsOf));
    Object.assign(host.state, { processes: {}, images: [] });
    host.files.clear();
  },
  'stop-etcd': ({ host, args }) => {
    for (const verb of ['disable', 'stop']) host.systemctl(verb, 'etcd');
    host.remove(...args);
    host.kill('etcd');
  },
  'set-aside-member': ({ host, args }) => host.remove(...args),
  'fence-control-plane': ({ host }) => stopControlPlane(host),
  'fence-kubeadm': ({ host }) => stopControlPlane(host),
  'systemd-run': ({ cluster, args }) => {
    cluster.etcd.state.standIns.push(...args.flatMap((flag) => /^--name=(.*)/.exec(flag)?.[1] ?? []));
  },
  'use-services': ({ cluster: { spec } }) =>
    lines([['used', 'pod', spec.networking.dnsServiceIP, 'ok', spec.networking.apiServiceIP]]),
  'end-stand-ins': ({ cluster, host }) => {
    cluster.etcd.state.standIns = [];
    host.remove(paths.STAND_IN_DIR, paths.STAND_IN_DATA_DIR);
  },
  'pod-sandboxes': ({ cluster, host }) =>
    lines(
      cluster.objects
        .ofKind('Pod')
        .flatMap(({ metadata, spec }) => (spec.nodeName === host.spec.name ? [[metadata.uid]] : [])),
    ),
  'loaded-encryption': ({ cluster, host }) => {
    const hash = createHash('sha256').update(host.read(ENCRYPTION_CONFIG_PATH) ?? '');
    return cluster.servesApi(host) ? `hash="sha256:${hash.digest('hex')}"` : succeedsIf(false);
  },
};

export function run(cluster: SimulatedCluster, host: Host, { argv, stdin }: FakeCommand): FakeAnswer {
  const start = argv[0] === 'env' ? argv.findIndex((word) => ['sh', 'etcdctl', 'awk'].includes(word)) : 0;
  const command = argv.slice(start);
  const isScript = command[1] === '-c';
  const [name = '', ...args] = command.slice(isScript ? 3 : 0);
  const call = { cluster, host, args, stdin };
  const result = PROGRAMS[name]?.(call) ?? {};
  const answer: FakeAnswer = typeof result === 'string' ? { stdout: result } : result;
  const change = answer.exitCode ? undefined : describeCommand(name, call);
  if (change !== undefined) cluster.api.did(change);
  return answer;
}
