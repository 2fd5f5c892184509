import { differsIn } from '../../spec/local-differences.ts';
import { type Component, PLACEMENTS, unitPath } from '../component.ts';
import { textFile } from '../file.ts';

/** A login is part of ssh.service until it has a session. By default, systemd stops a unit that has lost a process. */
const DROP_IN = '# Written by quorate.\n[Service]\nOOMPolicy=continue\n';

export const sshdOomPolicy: Component = {
  id: 'sshd',
  part: 'host',
  what: 'OOM policy of sshd',
  about: 'Keeps sshd running when the OOM killer ends a login.',
  runsOn: { name: `${PLACEMENTS.all.name} over SSH`, has: (_spec, machine) => !differsIn('sshd', machine) },
  files: [textFile(`${unitPath('ssh.service')}.d/20-quorate-oom.conf`, () => DROP_IN)],
  change: 'in place',
  isAuxiliary: true,
};
