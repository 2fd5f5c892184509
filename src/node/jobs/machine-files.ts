// Control planes cannot read each other's files, so those of a kubeadm cluster keep theirs in etcd (ADR 0012).
import { type ClusterSpec, type MachineSpec, machinesOf, withEtcdWorkers } from '../../spec/types.ts';
import { nodeBackend } from '../backend.ts';
import { type Component, type NodeInput, PLACEMENTS, timerUnit, unitPath } from '../component.ts';
import { scriptFile, textFile } from '../file.ts';
import { BACKUP_STATE_DIR, SCRIPTS_DIR } from '../paths.ts';
import { adoptedSandbox } from '../scripts/sandbox.ts';
import { renderScript } from '../scripts/script.ts';
import script from './share-files.sh';

export const SHARE_FILES_PATH = `${SCRIPTS_DIR}/share-files`;
/** A copy of the recipients that the machine last encrypted its files to. */
export const SHARED_STAMP = `${BACKUP_STATE_DIR}/shared-with.txt`;
/** After the machine's name, in a backup's directory `machines`. */
export const MACHINE_FILES_SUFFIX = '.tar.gz.age';
/** Entries beside a machine's files: the output of print_layout, and of describe_host. */
export const LAYOUT_ENTRY = '.quorate-layout';
export const HOST_ENTRY = '.quorate-host';

const TIMER = 'quorate-share-files.timer';
const INTERVAL_MINUTES = 15;

/** The machines whose files a backup holds. None where quorate can render the files again. */
export function machinesWithOwnFiles(spec: ClusterSpec): readonly MachineSpec[] {
  return withEtcdWorkers(
    spec,
    nodeBackend(spec).rolesWithOwnFiles.flatMap((role) => machinesOf(spec, role)),
  );
}

/** The keys in etcd. */
export function sharedFilesPrefix(spec: ClusterSpec): string {
  return `/quorate/${spec.name}/files/`;
}

export const machineFiles: Component = {
  id: 'machine-files',
  part: 'backups',
  what: 'backup of machine files',
  about: `Every ${INTERVAL_MINUTES} minutes, stores the machine's files in etcd, encrypted with the backup key, so that every backup has them.`,
  runsOn: {
    name: 'control planes and machines of role etcd, in adopted clusters',
    has: (spec, { role, etcd }) => etcd === true || nodeBackend(spec).rolesWithOwnFiles.includes(role),
  },
  files: [
    scriptFile(SHARE_FILES_PATH, shareScript),
    textFile(unitPath('quorate-share-files.service'), service),
    textFile(unitPath(TIMER), () =>
      timerUnit("save this machine's files for backups", [`OnCalendar=*:7/${INTERVAL_MINUTES}`]),
    ),
  ],
  units: [TIMER],
  owns: [SHARED_STAMP],
  change: 'in place',
};

function shareScript({ spec, machine }: NodeInput): string {
  const plane = ['kubelet', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
  const components = [
    ...(machine.role === 'control-plane' ? plane : []),
    ...(PLACEMENTS.members.has(spec, machine) ? ['etcd'] : []),
  ];
  return renderScript(script, {
    MACHINE: machine.name,
    MACHINE_ADDRESS: machine.address,
    MACHINES: machinesWithOwnFiles(spec)
      .map(({ name }) => name)
      .sort()
      .join(' '),
    COMPONENTS: components.join(' '),
    KEY_PREFIX: sharedFilesPrefix(spec),
    ENTRY_SUFFIX: MACHINE_FILES_SUFFIX,
    SHARED_STAMP,
    LAYOUT_ENTRY,
    HOST_ENTRY,
  });
}

function service(): string {
  return `[Unit]
Description=quorate: save this machine's files for backups

[Service]
Type=oneshot
ExecStart=${SHARE_FILES_PATH} put
TimeoutStartSec=300
TimeoutStopSec=15
Nice=10
${adoptedSandbox('512M')}`;
}
