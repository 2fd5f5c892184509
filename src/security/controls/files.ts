// Controls 1.1 and 4.1: who can read and change files on machines.

import { shellJoin } from '../../core/text.ts';
import { ETCD_DATA_DIR, MANIFESTS_DIR } from '../../node/paths.ts';
import { certificatePath, KUBELET_CONF_PATH, PKI_DIR } from '../../pki/names.ts';
import {
  CONTROL_PLANES,
  ETCD_MACHINES,
  FIX_RUN_UP,
  firstNames,
  KUBE_PROXY_NODES,
  type MachineControl,
  type MachineSelector,
  NODES,
  toFinding,
  unknownFinding,
} from '../control.ts';
import type { FileFacts, SecurityFacts } from '../machine.ts';

interface FileDefinition {
  readonly id: string;
  readonly cis: string;
  /** The start of the control's title: `manifest of the API server`. */
  readonly what: string;
  readonly on: MachineSelector;
  readonly paths: RegExp;
  /** Machines that must have such a file. Default: all of `on`. */
  readonly needed?: MachineSelector;
  /** Check the mode of the directory, not of its files. */
  readonly isDirectory?: true;
}

const ROOT = 'root:root';

/** `most` is the most permissive mode that the benchmark accepts. */
function modeControl({ id, cis, what, on, paths, needed, isDirectory }: FileDefinition, most = 0o600): MachineControl {
  const wanted = most.toString(8).padStart(4, '0');
  return fileControl({ id: `${id}-mode`, cis, on, paths, needed }, `${what}: mode`, {
    expects: `${wanted} or stricter`,
    concerns: (file) => file.isDirectory === isDirectory,
    isCompliant: ({ mode }) => (mode & ~most & 0o777) === 0,
    shown: ({ mode }) => (mode & 0o777).toString(8).padStart(4, '0'),
    repair: ['chmod', wanted],
  });
}

function ownerControl({ id, cis, what, on, paths, needed }: FileDefinition, wanted = ROOT): MachineControl {
  return fileControl({ id: `${id}-owner`, cis, on, paths, needed }, `${what}: owner`, {
    expects: wanted,
    concerns: () => true,
    isCompliant: ({ owner }) => owner === wanted,
    shown: ({ owner }) => owner,
    repair: ['chown', wanted],
    user: wanted === ROOT ? undefined : wanted.split(':')[0],
  });
}

interface FileRule {
  readonly expects: string;
  readonly concerns: (file: FileFacts) => boolean;
  readonly isCompliant: (file: FileFacts) => boolean;
  readonly shown: (file: FileFacts) => string;
  readonly repair: readonly string[];
  /** The repair needs this account, which kubeadm does not create. */
  readonly user?: string;
}

function fileControl(
  { id, cis, on, paths, needed = on }: Omit<FileDefinition, 'what'>,
  title: string,
  { expects, concerns, isCompliant, shown, repair, user }: FileRule,
): MachineControl {
  return {
    id,
    cis,
    title,
    on,
    owner: 'quorate',
    expects,
    fix: FIX_RUN_UP,
    isSetting: true,
    check: ({ name, files }: SecurityFacts, spec) => {
      const found = files.filter((file) => paths.test(file.path) && concerns(file));
      const isNeeded = spec.machines.some((machine) => machine.name === name && needed(machine, spec));
      if (found.length === 0) return isNeeded ? unknownFinding('no such file was found') : undefined;
      const wrong = found.filter((file) => !isCompliant(file));
      if (wrong.length === 0) return toFinding(true, [...new Set(found.map(shown))].sort().join(', '));
      const command = shellJoin([
        'quorate',
        'machine',
        'exec',
        name,
        '--',
        ...repair,
        ...wrong.map(({ path }) => path),
      ]);
      const adoptedFix =
        user === undefined ? command : `create the user ${user} if it is missing, then run: ${command}`;
      return {
        adoptedFix,
        ...toFinding(false, firstNames(wrong.map((file) => `${file.path} has ${shown(file)}`)), command),
      };
    },
  };
}

const exactly = (...paths: readonly string[]): RegExp =>
  new RegExp(`^(${paths.map((path) => path.replaceAll('.', '\\.')).join('|')})$`);

/** Each entry yields two controls: mode, then owner. */
const PAIRS: readonly (readonly [modeCis: string, ownerCis: string, definition: Omit<FileDefinition, 'cis'>])[] = [
  ['1.1.1', '1.1.2', manifest('kube-apiserver', 'the API server')],
  ['1.1.3', '1.1.4', manifest('kube-controller-manager', 'the controller manager')],
  ['1.1.5', '1.1.6', manifest('kube-scheduler', 'the scheduler')],
  ['1.1.7', '1.1.8', { ...manifest('etcd', 'etcd'), needed: ETCD_MACHINES }],
  [
    '1.1.9',
    '1.1.10',
    {
      id: 'pod-network-files',
      what: 'CNI files',
      on: NODES,
      needed: (_machine, { networking }) => networking.cni !== 'none',
      paths: /^\/(etc\/cni\/net\.d|var\/lib\/cni\/networks)\/.*(?<!\.lock|\/lock)$/,
    },
  ],
  [
    '1.1.13',
    '1.1.14',
    {
      id: 'admin-kubeconfig',
      what: 'admin kubeconfigs',
      on: CONTROL_PLANES,
      paths: exactly('/etc/kubernetes/admin.conf', '/etc/kubernetes/super-admin.conf'),
    },
  ],
  [
    '1.1.15',
    '1.1.16',
    {
      id: 'scheduler-kubeconfig',
      what: 'kubeconfig of the scheduler',
      on: CONTROL_PLANES,
      paths: exactly('/etc/kubernetes/scheduler.conf'),
    },
  ],
  [
    '1.1.17',
    '1.1.18',
    {
      id: 'controller-manager-kubeconfig',
      what: 'kubeconfig of the controller manager',
      on: CONTROL_PLANES,
      paths: exactly('/etc/kubernetes/controller-manager.conf'),
    },
  ],
  [
    '4.1.1',
    '4.1.2',
    {
      id: 'kubelet-unit',
      what: 'systemd unit of the kubelet',
      on: NODES,
      paths: /^\/etc\/systemd\/system\/kubelet\.service(\.d\/.*\.conf)?$/,
    },
  ],
  [
    '4.1.3',
    '4.1.4',
    {
      id: 'kube-proxy-kubeconfig',
      what: 'kubeconfig of kube-proxy, if the machine has one',
      on: KUBE_PROXY_NODES,
      needed: () => false,
      paths: exactly('/etc/kubernetes/kube-proxy.conf'),
    },
  ],
  [
    '4.1.5',
    '4.1.6',
    { id: 'kubelet-kubeconfig', what: 'kubeconfig of the kubelet', on: NODES, paths: exactly(KUBELET_CONF_PATH) },
  ],
  [
    '4.1.7',
    '4.1.8',
    {
      id: 'client-authority',
      what: 'client CA file',
      on: NODES,
      paths: exactly(certificatePath('ca')),
    },
  ],
  [
    '4.1.9',
    '4.1.10',
    {
      id: 'kubelet-configuration',
      what: 'configuration of the kubelet',
      on: NODES,
      paths: exactly('/var/lib/kubelet/config.yaml'),
    },
  ],
];

function manifest(program: string, what: string): Omit<FileDefinition, 'cis'> {
  const paths = exactly(`${MANIFESTS_DIR}/${program}.yaml`);
  return { id: `${program}-manifest`, what: `manifest of ${what}`, on: CONTROL_PLANES, paths };
}

const DATA = {
  id: 'etcd-data',
  what: 'etcd data directory',
  on: ETCD_MACHINES,
  paths: exactly(ETCD_DATA_DIR),
  isDirectory: true,
} as const;
const HOLDERS: MachineSelector = (machine, spec) => NODES(machine, spec) || ETCD_MACHINES(machine, spec);
const SERVERS: MachineSelector = (machine, spec) => CONTROL_PLANES(machine, spec) || ETCD_MACHINES(machine, spec);
const below = (ending: string) => new RegExp(`^${PKI_DIR}/.*${ending}$`);

export const FILE_CONTROLS: readonly MachineControl[] = [
  ...PAIRS.flatMap(([modeCis, ownerCis, definition]) => [
    modeControl({ ...definition, cis: modeCis }),
    ownerControl({ ...definition, cis: ownerCis }),
  ]),
  modeControl({ ...DATA, cis: '1.1.11' }, 0o700),
  ownerControl({ ...DATA, cis: '1.1.12' }, 'etcd:etcd'),
  ownerControl({
    id: 'pki',
    cis: '1.1.19',
    what: 'certificates and keys',
    on: HOLDERS,
    paths: new RegExp(`^${PKI_DIR}(/.*)?$`),
  }),
  modeControl({ id: 'certificates', cis: '1.1.20', what: 'certificates', on: HOLDERS, paths: below('\\.crt') }, 0o644),
  modeControl({
    id: 'keys',
    cis: '1.1.21',
    what: 'private keys',
    on: HOLDERS,
    needed: SERVERS,
    paths: below('\\.key'),
  }),
];
