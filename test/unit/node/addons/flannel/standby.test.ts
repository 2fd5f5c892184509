import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { standbyScript } from '../../../../../src/node/addons/flannel/standby.ts';
import { eventually } from '../../../../helpers/eventually.ts';
import { useDirectory } from '../../../../helpers/system/directory.ts';

const table = join(useDirectory(), 'tcp');
const LISTENING = '   3: 0100007F:1F91 00000000:0000 0A 00000000:00000000\n';
const TIME_WAIT = '   9: 0100007F:1F91 0100007F:C350 06 00000000:00000000\n';
const FLANNELD = 'trap "echo stopped; exit" TERM; echo started; sleep infinity & wait';

function start(sockets: string, flanneld: string = FLANNELD) {
  writeFileSync(table, sockets);
  const script = standbyScript({ HEAD_START_SECONDS: 0, POLL_SECONDS: 0.05, SOCKET_TABLE: table });
  const child = spawn('sh', ['-c', script, 'standby', 'sh', '-c', flanneld], { detached: true });
  const seen = { child, output: '' };
  child.stdout.on('data', (text) => {
    seen.output += text;
  });
  onTestFinished(() => {
    try {
      process.kill(-Number(child.pid), 'SIGKILL');
    } catch {
      // The whole group has ended.
    }
  });
  return seen;
}

it('starts nothing beside flannel, and ends on SIGTERM', async () => {
  const standby = start(LISTENING);
  await eventually(() => expect(standby.output).toBe('kube-flannel-ds runs on this node\n'));
  standby.child.kill();
  expect(await once(standby.child, 'exit')).toEqual([0, null]);
});

it('runs one flanneld until flannel listens', async () => {
  const standby = start(TIME_WAIT);
  await eventually(() => expect(standby.output).toContain('started'));
  writeFileSync(table, LISTENING);
  await eventually(() => expect(standby.output).toContain('stopped'));
  expect(standby.output.match(/started/g)).toHaveLength(1);
});

it('restarts a flanneld that exits', async () => {
  const standby = start('', 'echo crashed');
  await eventually(() => expect(standby.output).toMatch(/crashed.*crashed/s));
});
