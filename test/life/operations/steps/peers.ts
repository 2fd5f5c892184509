// A firewall rule that fails no health check.

import { expect } from 'vitest';
import type { Diagnosis } from '../../../../src/diagnosis/diagnose.ts';
import { CLUSTER_FILE, mustOnMachine, quorate } from '../../../support/cli.ts';
import type { Step } from '../../step.ts';

const TABLE = 'table inet forgotten { chain out { type filter hook output priority 0; tcp dport 5999 drop; }; }';
const UNDO = 'nft delete table inet forgotten';

export const peers: Step = {
  name: 'peers',
  title: 'diagnose notes the firewall rule of one worker, and no other difference between machines',
  run: async () => {
    await mustOnMachine('w1', `echo '${TABLE}' | nft -f -`);
    try {
      const { stdout } = await quorate(['diagnose', '-o', 'json', '-f', CLUSTER_FILE]);
      const { notes = [] } = JSON.parse(stdout) as Diagnosis;
      expect(notes.filter(({ id }) => id === 'differs-from-peers')).toMatchObject([
        { fix: `quorate machine exec w1 -- ${UNDO}` },
      ]);
      expect(stdout).not.toContain('the comparison with peers is incomplete');
    } finally {
      await mustOnMachine('w1', UNDO);
    }
  },
};
