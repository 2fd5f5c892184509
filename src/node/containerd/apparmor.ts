// Some kernels run `kubectl exec` and exec probes under containerd's AppArmor profile stacked with `unconfined`. That
// profile does not know the stack, so it denies such a process every signal, even to itself (containerd #12886).
// containerd keeps a loaded profile that has the name of its own, so quorate loads one that knows the stack.
import { differsIn } from '../../spec/local-differences.ts';
import { isNode } from '../../spec/types.ts';
import { type Component, PLACEMENTS, unitPath } from '../component.ts';
import { scriptFile, textFile } from '../file.ts';
import { APPARMOR_SCRIPT_PATH } from '../paths.ts';
import { sandbox } from '../scripts/sandbox.ts';
import { renderScript } from '../scripts/script.ts';
import script from './apparmor-profile.sh';

const UNIT = 'quorate-apparmor.service';
/** Not in /etc/apparmor.d, from which every host would load it. */
const PROFILE_PATH = '/etc/quorate/apparmor-profile';
/** Exists while quorate's profile is loaded. */
const LOADED_MARK = '/run/quorate-apparmor.loaded';
const NAME = 'cri-containerd.apparmor.d';

export const STACKED_PEER = `${NAME}//&unconfined`;

/** What the default profile of containerd 2.4 grants and denies (contrib/apparmor), plus the rules for STACKED_PEER. */
export const PROFILE = `# Written by quorate: the default AppArmor profile of pods.
abi <abi/3.0>,
include <tunables/global>

@{POD}=${NAME} ${STACKED_PEER}
@{RUNTIME}=unconfined runc crun

profile ${NAME} flags=(attach_disconnected,mediate_deleted) {
  include <abstractions/base>

  # Namespaces, capabilities and seccomp limit these.
  capability,
  file,
  network,
  umount,
  deny mount,

  signal (receive) peer=@{RUNTIME},
  signal (send,receive) peer=@{POD},
  ptrace (read,readby,trace,tracedby) peer=@{POD},

  # The kernel's memory, the firmware, power meters and security modules.
  deny @{PROC}/{kcore,sysrq-trigger} rwklx,
  deny /sys/{devices/virtual/powercap,firmware,kernel/security}/** rwklx,

  # In /proc, only the directories of processes and the sysctls kernel.shm* are writable.
  deny @{PROC}/* w,
  deny @{PROC}/[^1-9/]{,[^0-9/],[^0-9/][^0-9/][^0-9/]*}/** w,
  deny @{PROC}/[^1-9s/][^0-9y/][^0-9s/]/** w,
  deny @{PROC}/sys/{[^k]**,kernel/?,kernel/??,kernel/[^s][^h][^m]**} w,

  # In /sys, only cgroups are writable.
  deny /sys/{[^f],f[^s],fs/[^c],fs/c[^g],fs/cg[^r]}*/** wklx,
}
`;

/** It has no ExecStop: without the profile, running containers would be unconfined. */
const UNIT_FILE = `[Unit]
Description=quorate: load the AppArmor profile of pods, if the kernel stacks profiles
After=apparmor.service
Before=containerd.service kubelet.service

[Service]
Type=oneshot
RemainAfterExit=yes
TimeoutStopSec=15
ExecStart=${APPARMOR_SCRIPT_PATH} load
${sandbox({ capabilities: ['MAC_ADMIN'], writes: 'anywhere', hasNetwork: false, memory: '256M' })}
[Install]
WantedBy=multi-user.target
`;

export function profileScript(): string {
  return renderScript(script, { PROFILE_PATH, LOADED_MARK });
}

export const appArmorProfile: Component = {
  id: 'apparmor',
  part: 'runtime',
  what: 'AppArmor profile of pods',
  about: 'Allows signals in `kubectl exec` and exec probes. It is loaded only if the kernel stacks AppArmor profiles.',
  runsOn: {
    name: `${PLACEMENTS.nodes.name} over SSH`,
    has: (_spec, machine) => isNode(machine) && !differsIn('apparmor', machine),
  },
  files: [
    textFile(PROFILE_PATH, () => PROFILE, { restarts: UNIT }),
    scriptFile(APPARMOR_SCRIPT_PATH, () => profileScript(), { restarts: UNIT }),
    textFile(unitPath(UNIT), () => UNIT_FILE),
  ],
  units: [UNIT],
  change: 'in place',
  isAuxiliary: true,
};
