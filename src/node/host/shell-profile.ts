import { type Component, PLACEMENTS } from '../component.ts';
import { textFile } from '../file.ts';
import profile from './profile.sh';

export const shellProfile: Component = {
  id: 'shell-profile',
  part: 'host',
  what: 'shell profile',
  about: 'Lets kubectl and etcdctl work without flags in login shells.',
  runsOn: PLACEMENTS.controlPlanes,
  files: [textFile('/etc/profile.d/quorate.sh', () => profile)],
  change: 'rolled',
};
