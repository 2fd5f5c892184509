// The scripts that reboot a host, upgrade its packages, and repair its node.
import type { FakeAnswer } from '../fake-machines/fake-machine.ts';
import type { Call, Program } from './programs.ts';

export const RENEWED_MARK = '/var/lib/containerd/renewed';
/** It ends with the boot in which the kubelet was disabled. */
const SAME_BOOT_MARK = '/run/quorate-repair-held';
const KERNEL = 'linux-image-amd64';

function repairNode({ host, args: [stage] }: Call): FakeAnswer | string | undefined {
  const isHeld = !host.unit('kubelet').enabled;
  const isIdle = isHeld && !host.files.has(SAME_BOOT_MARK) && Object.keys(host.state.processes).length === 0;
  if (stage === 'is_idle' || (stage === 'discard' && !isIdle)) return { exitCode: isIdle ? 0 : 1 };
  if (stage === 'stage') return host.files.has(RENEWED_MARK) ? 'renewed' : isHeld ? 'held' : '';
  if (stage === 'hold') {
    host.write(SAME_BOOT_MARK, '');
    host.systemctl('disable', 'kubelet', 'containerd');
    host.systemctl('stop', 'kubelet');
  }
  if (stage === 'discard') host.state.hasImageArchive = false;
  if (stage === 'mark_renewed') host.write(RENEWED_MARK, '');
  if (stage === 'unmark') host.remove(RENEWED_MARK);
  if (stage === 'release') {
    host.remove(SAME_BOOT_MARK);
    for (const verb of ['enable', 'start']) host.systemctl(verb, 'containerd', 'kubelet');
  }
  return undefined;
}

function carryImages({ host, args: [stage] }: Call): string {
  if (stage === 'save' || stage === 'drop_copies') host.state.hasImageArchive = stage === 'save';
  return stage === 'inspect' ? '@disk\n/dev/sda 80000000 8000000 72000000 10% /\n@complete\n' : '';
}

function upgradePackages({ host: { state }, args: [stage] }: Call): string {
  if (stage === 'download') return (state.upgrades ?? [KERNEL]).map((name) => `${name}\n`).join('');
  if (state.upgrades?.some((name) => name.startsWith('linux-image'))) state.rebootRequired = 'a new kernel';
  state.upgrades &&= [];
  return '';
}

export const MAINTENANCE_PROGRAMS: Readonly<Record<string, Program>> = {
  'read-boot': ({ host }) => `${host.bootId}\n${host.state.rebootRequired ?? ''}\n`,
  'reboot-once': ({ host, args: [bootId] }) => (bootId === host.bootId ? host.boot() : undefined),
  'power-off': ({ host }) => {
    host.powerOff();
    return 'asked\n';
  },
  'upgrade-packages': upgradePackages,
  'repair-node': repairNode,
  'carry-images': carryImages,
};
