// The layouts and the commands of every-command.slow.mocks.test.ts.

import type { ErrorCode } from '../../../../src/core/error-codes.ts';
import { HARDWARE_METRICS, REPORT_CONSTANTS } from '../../../../src/node/facts/hardware-report.ts';
import { ETCD_DATA_DIR, ETCD_MANIFEST, HARDWARE_REPORT_PATH } from '../../../../src/node/paths.ts';
import { SA_KEY_PATH } from '../../../../src/pki/names.ts';
import type { SimulatedCluster } from '../../../helpers/simulated-cluster/cluster.ts';
import { PREVIOUS_MINOR, VERSION } from '../../../support/versions.ts';

/** Fields of `spec` in cluster.yaml. */
export type Settings = Readonly<Record<string, unknown>>;

function machines(role: string, stem: string, count: number, first: number) {
  return Array.from({ length: count }, (_, index) => {
    const address = `192.0.2.${first + index}`;
    return { name: `${stem}${index + 1}`, role, address, ssh: { host: address } };
  });
}

const planes = (count: number) => machines('control-plane', 'cp', count, 11);
const worker = machines('worker', 'w', 1, 21);
const COMMON = { kubernetesVersion: PREVIOUS_MINOR, controlPlaneEndpoint: '192.0.2.10:6443' };
const AS_INIT = { ...COMMON, loadBalancer: { type: 'haproxy', nodeLocal: true }, applicationFailover: 'fast' };
const OWNERS = {
  ...COMMON,
  loadBalancer: { type: 'external' },
  networking: { podSubnet: '10.42.0.0/16', serviceSubnet: '10.96.0.0/12' },
};
const EXTERNAL = { ...COMMON, etcd: { topology: 'external' } };

export const LAYOUTS = {
  single: { ...AS_INIT, allowSchedulingOnControlPlanes: true, machines: planes(1) },
  three: { ...AS_INIT, allowSchedulingOnControlPlanes: true, machines: planes(3) },
  external: { ...EXTERNAL, machines: [...planes(2), ...machines('etcd', 'etcd', 3, 31), ...worker] },
  externalOne: { ...EXTERNAL, machines: [...planes(1), ...machines('etcd', 'etcd', 1, 31), ...worker] },
  adoptedOne: { ...OWNERS, machines: [...planes(1), ...worker] },
  adoptedThree: { ...OWNERS, machines: [...planes(3), ...worker] },
} as const satisfies Record<string, Settings>;

export type Layout = keyof typeof LAYOUTS;

export interface Row {
  /** MEMBER is the first machine with an etcd member, and OTHERS are the rest. */
  readonly line: string;
  /** What differs from other rows with this line. */
  readonly with?: string;
  /** Of cluster.yaml. */
  readonly edit?: (settings: Settings) => Settings;
  readonly before?: (cluster: SimulatedCluster) => void;
  /** In the other layouts it would repeat another row. */
  readonly only?: readonly Layout[];
  /** In all other layouts, it must finish. */
  readonly refuses?: Readonly<Partial<Record<Layout, ErrorCode>>>;
  /** A component whose manifest or unit has this text crashes, so the command must roll back instead. */
  readonly crashes?: string;
  /** It is also killed at each moment at which it has stopped something, and then run again. Implied by `crashes`. */
  readonly isKilled?: true;
  /** With `isKilled`: `up` refuses with this code meanwhile. */
  readonly blocksUp?: ErrorCode;
  /** The machines that no longer serve afterwards. */
  readonly stops?: 'all' | 'cp1' | 'MEMBER' | 'OTHERS';
}

const each = (layouts: readonly Layout[], code: ErrorCode) => Object.fromEntries(layouts.map((one) => [one, code]));
const ADOPTED = ['adoptedOne', 'adoptedThree'] as const;
const EXTERNALS = ['external', 'externalOne'] as const;
/** With one control plane and one etcd member. */
const LONE = ['single', 'externalOne', 'adoptedOne'] as const;
const SEVERAL = ['three', 'external', 'adoptedThree'] as const;
const ALL = [...LONE, ...SEVERAL];

const ONLY_BUILT = each(ADOPTED, 'ADOPTED_CLUSTER');
const LAST_MACHINE = {
  single: 'PKI_LAST_COPY',
  externalOne: 'PKI_LAST_COPY',
  adoptedOne: 'ETCD_QUORUM_AT_RISK',
} as const;
const LAST_VOTER = each(LONE, 'ETCD_QUORUM_AT_RISK');

const setting = (what: string, edit: Row['edit']): Row => ({
  line: 'up',
  with: what,
  edit,
  refuses: each(ADOPTED, 'SPEC_INVALID'),
});
const apiFlag = () => ({ apiServer: { extraArgs: { 'event-ttl': '2h' } } });
const etcdFlag = ({ etcd }: Settings) => ({ etcd: { ...(etcd as object), extraArgs: { 'snapshot-count': '5000' } } });

const MAJORITIES: readonly Layout[] = ['three', 'external', 'adoptedThree'];

function loseMajority({ hosts, etcd }: SimulatedCluster): void {
  for (const host of hosts.filter((one) => etcd.memberOn(one)).slice(1)) {
    host.remove(ETCD_DATA_DIR, ETCD_MANIFEST);
    host.systemctl('stop', 'etcd');
  }
}

function replaceKey(cluster: SimulatedCluster): void {
  cluster.host('cp1').write(SA_KEY_PATH, 'another');
}

function changePeerUrl({ etcd }: SimulatedCluster): void {
  for (const member of etcd.state.members.slice(-1)) member.peerUrl = 'http://127.0.0.1:2380';
}

function hangDisk(cluster: SimulatedCluster): void {
  const { state, timestamp } = HARDWARE_METRICS;
  const report = `node_time_seconds 1\n${timestamp} 1\n${state}{path="/var/lib"} ${REPORT_CONSTANTS.DISK_HUNG}\n`;
  cluster.host('cp1').write(HARDWARE_REPORT_PATH, report);
}

const setData = (name: string, data: object) => (cluster: SimulatedCluster) => {
  const metadata = { namespace: 'kube-system', name };
  const { objects } = cluster;
  (objects.get('ConfigMap', name) ?? objects.add({ apiVersion: 'v1', kind: 'ConfigMap', metadata })).data = data;
};

function loseMemberUnderNewerQuorate(cluster: SimulatedCluster): void {
  setData('quorate-runs', { version: '99.0.0' })(cluster);
  cluster.host('cp1').remove(ETCD_DATA_DIR, ETCD_MANIFEST);
}

/** What a record or a newer quorate rules out. */
const refused = (line: string, what: string, before: Row['before'], code: ErrorCode): Row => ({
  line,
  with: what,
  before,
  only: ['three', 'adoptedThree'],
  refuses: each(ALL, code),
});
const RECORD_ROWS: readonly Row[] = [
  ...['up', 'machine replace cp1', 'upgrade --rollback', `upgrade --to ${VERSION} --control-planes-only`].map((line) =>
    refused(line, 'a damaged record', setData('quorate-cluster', { 'record.json': '{' }), 'RECORD_UNREADABLE'),
  ),
  refused('up', 'a newer record', setData('quorate-cluster', { 'record.json': '{"format":99}' }), 'QUORATE_TOO_OLD'),
  refused('machine reboot', 'a damaged entry', setData('quorate-reboot', { cp1: '{' }), 'RECORD_UNREADABLE'),
  refused('machine replace cp1', 'an older quorate', loseMemberUnderNewerQuorate, 'QUORATE_TOO_OLD'),
  {
    ...refused('etcd member replace cp1', 'an older quorate', loseMemberUnderNewerQuorate, 'QUORATE_TOO_OLD'),
    only: ['three'],
  },
];

const FENCE: Row = {
  line: 'node fence cp1',
  with: 'a dead disk',
  edit: () => ({ powerOffCommand: ['false'] }),
  before: hangDisk,
};

export const ROWS: readonly Row[] = [
  ...RECORD_ROWS,
  setting('a flag of the API server', apiFlag),
  setting('a field of the kubelet', () => ({ kubelet: { maxPods: 100 } })),
  setting('a flag of etcd', etcdFlag),
  setting("a flag of etcd, a new runtime, and a field that resets the kubelet's state", (settings) => ({
    ...etcdFlag(settings),
    versions: { containerd: 'v2.4.3' },
    kubelet: { cpuManagerPolicy: 'static', reservedSystemCPUs: '0' },
  })),
  {
    line: 'up',
    with: 'a new endpoint',
    edit: () => ({ controlPlaneEndpoint: '192.0.2.9:6443', previousEndpoints: [COMMON.controlPlaneEndpoint] }),
  },
  {
    line: 'up',
    with: 'cp1 left out',
    edit: (settings) => ({ machines: (settings.machines as readonly object[]).slice(1) }),
    only: EXTERNALS,
    refuses: { externalOne: 'SPEC_INVALID' },
    stops: 'cp1',
  },
  { ...setting('a flag that crashes the API server', apiFlag), crashes: 'event-ttl', only: ['single', ...EXTERNALS] },
  {
    ...setting('a flag that crashes etcd', etcdFlag),
    crashes: 'snapshot-count=5000',
    only: ['single', 'three', 'externalOne'],
  },
  { line: `upgrade --to ${VERSION}` },
  {
    line: `upgrade --to ${VERSION}`,
    with: 'an API server that crashes',
    crashes: `apiserver:${VERSION}`,
    only: ['single', 'adoptedOne'],
  },
  { line: `upgrade --to ${VERSION}`, with: 'an etcd that crashes', crashes: 'etcd:3.7', only: ['single'] },
  { line: 'up', with: 'another sa.key on cp1', before: replaceKey, only: ['three', 'adoptedThree'], isKilled: true },
  { line: 'up', with: 'a wrong peer URL', before: changePeerUrl, only: ['three', 'adoptedThree'] },
  {
    line: 'up',
    with: 'a majority of members without data',
    before: loseMajority,
    only: MAJORITIES,
    refuses: each(MAJORITIES, 'ETCD_MEMBER_LOST'),
  },
  { line: 'machine restart cp1 --component kube-apiserver' },
  { line: 'machine restart cp1 --component etcd', only: ['single', 'three', 'adoptedThree'] },
  { line: 'machine reboot' },
  { line: 'machine reboot cp1 --upgrade-packages' },
  { line: 'machine reboot cp1 --repair', isKilled: true },
  { line: 'machine replace cp1', refuses: LAST_MACHINE },
  { line: 'machine replace etcd1', only: EXTERNALS, refuses: LAST_MACHINE },
  { line: 'reset cp1', refuses: LAST_MACHINE, stops: 'cp1' },
  { line: 'reset etcd1', only: EXTERNALS, refuses: LAST_MACHINE, stops: 'MEMBER' },
  { line: 'machine stop', stops: 'all' },
  { line: 'machine stop cp1', only: SEVERAL, stops: 'cp1' },
  { line: 'node drain cp1' },
  // The question that --yes does not answer comes after all checks, so no power command runs.
  { ...FENCE, refuses: { ...each(ALL, 'CONFIRMATION_NEEDED'), ...each(LONE, 'FENCE_REFUSED') } },
  {
    ...FENCE,
    with: 'a dead disk, while cp2 is off',
    before: (cluster) => {
      hangDisk(cluster);
      cluster.host('cp2').powerOff();
    },
    only: SEVERAL,
    refuses: each(SEVERAL, 'FENCE_REFUSED'),
  },
  { line: 'certs renew' },
  { line: 'certs renew kubelet-client' },
  { line: 'certs rotate-ca', refuses: ONLY_BUILT },
  { line: 'certs rotate-sa-key', refuses: ONLY_BUILT },
  { line: 'certs rotate-encryption-key', refuses: ONLY_BUILT },
  { line: 'etcd defrag' },
  { line: 'etcd compact --keep 10' },
  { line: 'etcd move-leader', refuses: each(LONE, 'ETCD_UNAVAILABLE') },
  { line: 'etcd member replace MEMBER', refuses: { ...LAST_VOTER, ...ONLY_BUILT } },
  { line: 'etcd member remove MEMBER --force', refuses: LAST_VOTER, stops: 'MEMBER' },
  { line: 'restore latest --confirm table', only: ['three', 'external', 'adoptedThree'] },
  { line: 'restore latest --confirm table', only: LONE, isKilled: true, blocksUp: 'RESTORE_UNFINISHED' },
  {
    line: 'recover quorum --survivor MEMBER --lost OTHERS --confirm table',
    only: ['three', 'external'],
    before: loseMajority,
  },
  {
    line: 'recover quorum --survivor MEMBER --lost OTHERS --confirm table',
    only: ['adoptedThree'],
    before: loseMajority,
    isKilled: true,
    blocksUp: 'QUORUM_RECOVERY_UNFINISHED',
    stops: 'OTHERS',
  },
  { line: 'release', refuses: each(['single', 'three', ...EXTERNALS], 'USAGE') },
  { line: 'down', refuses: ONLY_BUILT, stops: 'all' },
];

/** The other commands that take --yes, by the reason why they need no row. */
export const WITHOUT_ROW: Readonly<Record<string, readonly string[]>> = {
  'it is `up`': ['apply'],
  'it writes only to the API': [
    ...['node cordon', 'node uncordon', 'node unfence', 'token create', 'token revoke', 'kubeconfig revoke'],
    'backup restore',
  ],
  'it writes only files that no component of the cluster reads': [
    ...['adopt', 'import settings', 'import terraform', 'import kubeadm', 'artifacts pull', 'artifacts bundle'],
    ...['backup save', 'backup prune', 'backup fetch', 'backup rehearse', 'backup key create', 'volume purge'],
  ],
  'it changes only local volumes and their claims': ['volume recover'],
  'it only starts machines': ['machine start'],
  'stopping is its last step': ['machine kill', 'recover split'],
  'it stops no more than `etcd defrag`': ['etcd alarms clear'],
  'its faults end by a timer on the machine, and the suite of drills runs each': ['drill run'],
};
