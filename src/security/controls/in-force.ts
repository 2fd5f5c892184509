// What the benchmark takes for granted: the firewall is loaded, and components run as their manifests say.

import { MANIFESTS_DIR } from '../../node/paths.ts';
import { ETCD_CLIENT_PORT, KUBELET_PORT } from '../../spec/network/ports.ts';
import {
  CONTROL_PLANES,
  ETCD_MACHINES,
  FIX_RUN_UP,
  firstNames,
  type MachineControl,
  toFinding,
  unknownFinding,
} from '../control.ts';
import type { Program, ProgramName } from '../machine.ts';

const RELOAD = (name: string) => `quorate machine exec ${name} -- systemctl restart quorate-network`;

const firewall: MachineControl = {
  id: 'firewall-loaded',
  cis: '',
  title: 'The firewall closes internal ports',
  owner: 'quorate',
  expects: 'the nftables table inet quorate, with its rules',
  fix: RELOAD('NAME'),
  part: 'firewall',
  on: () => true,
  check: ({ name, firewall: table }) => {
    if (table === undefined) return unknownFinding('nft cannot list the tables');
    if (table === '') return toFinding(false, 'nftables has no table inet quorate', RELOAD(name));
    const drops = (port: number) => new RegExp(`^\\s*tcp dport .*\\b${port}\\b.* drop$`, 'm').test(table);
    const isClosed = [ETCD_CLIENT_PORT, KUBELET_PORT].every(drops) && !/\bflags dormant\b/.test(table);
    return toFinding(isClosed, `table inet quorate ${isClosed ? 'is loaded' : 'drops nothing'}`, RELOAD(name));
  },
};

/** Names only: a value may be a secret. The kubelet replaces $(NAME). */
function differingFlags(running: Program['flags'], written: Program['flags']): readonly string[] {
  return [...new Set([...Object.keys(running), ...Object.keys(written)])]
    .filter((flag) => !written[flag]?.some((value) => value.includes('$(')))
    .filter((flag) => JSON.stringify(running[flag]) !== JSON.stringify(written[flag]))
    .map((flag) => `--${flag}`);
}

const removeCopies = (name: string, program: ProgramName): string =>
  `restart it from its manifest, without the copies that the kubelet may run instead: quorate machine restart ${name} --component ${program}`;

function asWritten(program: ProgramName, on: MachineControl['on']): MachineControl {
  return {
    id: `${program}-as-written`,
    cis: '',
    title: `${program} runs with the flags of its manifest`,
    owner: 'quorate',
    expects: `the flags in ${MANIFESTS_DIR}/${program}.yaml`,
    fix: FIX_RUN_UP,
    adoptedFix: removeCopies('NAME', program),
    on,
    check: ({ name, programs, manifests }) => {
      const [running, written] = [programs[program]?.flags, manifests?.[program]];
      if (running === undefined) return unknownFinding(`${program} is not running`);
      if (written === undefined) return unknownFinding(`${MANIFESTS_DIR}/${program}.yaml cannot be read`);
      const different = differingFlags(running, written);
      if (different.length === 0) return toFinding(true, 'the flags match');
      const adoptedFix = removeCopies(name, program);
      const found = `the flags differ: ${firstNames(different)}`;
      return { ...toFinding(false, found, `${adoptedFix}; then run: ${FIX_RUN_UP}`), adoptedFix };
    },
  };
}

export const RUNTIME_STATE_CONTROLS: readonly MachineControl[] = [
  firewall,
  asWritten('etcd', ETCD_MACHINES),
  asWritten('kube-apiserver', CONTROL_PLANES),
  asWritten('kube-controller-manager', CONTROL_PLANES),
  asWritten('kube-scheduler', CONTROL_PLANES),
];
