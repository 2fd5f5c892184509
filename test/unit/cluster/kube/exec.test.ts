// The shell that ends a program in a container when its client has gone.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import script from '../../../../src/cluster/kube/kill-on-disconnect.sh';

const run = (...argv: readonly string[]) => spawn('sh', ['-c', script, 'quorate', ...argv]);

describe('a program without standard input', () => {
  it('ends with the connection', async () => {
    const shell = run('sh', '-c', 'echo $$; exec sleep 1000');
    const [line] = (await once(shell.stdout, 'data')) as [Buffer];
    shell.stdin.end();
    await once(shell, 'close');
    expect(() => process.kill(Number(line.toString()), 0)).toThrow('ESRCH');
  });

  it('ends by itself otherwise, with its own exit code', async () => {
    const shell = run('sh', '-c', 'echo said; exit 7');
    let text = '';
    shell.stdout.on('data', (chunk: Buffer) => {
      text += chunk.toString();
    });
    expect(await once(shell, 'close')).toEqual([7, null]);
    expect(text).toBe('said\n');
  });
});
