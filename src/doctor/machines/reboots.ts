import { type MachineCheck, reachableMachines } from './types.ts';

/** apt reads its files in the order of their names, and the last value wins. */
const SWITCH_OFF = `echo 'Unattended-Upgrade::Automatic-Reboot "false";' > /etc/apt/apt.conf.d/zz-no-automatic-reboot`;

export const unattendedRebootCheck: MachineCheck = {
  id: 'machine-unattended-reboot',
  title: 'no machine reboots by itself after updates',
  find: (input) =>
    reachableMachines(input)
      .filter(({ boot }) => boot?.rebootsUnattended)
      .map(({ machine }) => ({
        machine: machine.name,
        state: 'warning',
        what: 'has Unattended-Upgrade::Automatic-Reboot: it reboots without a drain, perhaps together with other machines and etcd members',
        fix: `on each, as root: ${SWITCH_OFF}; then reboot with: quorate machine reboot --if-required`,
      })),
};
