import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { runningApiServer } from '../../../../src/change/machine/processes.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { runCommand } from '../../../../src/core/processes/command.ts';
import type { Machine } from '../../../../src/machines/machine.ts';

it('reads the delay from the process, not from the manifest', async () => {
  const child = spawn('sh', ['-c', 'read -r line', 'kube-apiserver', '--shutdown-delay-duration=1m10s', '--v=2']);
  await once(child, 'spawn');
  const on = (pgrep: string) => {
    const exec: Machine['exec'] = (own, [shell = '', option = '', script, ...rest]) =>
      runCommand(own, [shell, option, `pgrep() { ${pgrep}; }\n${script}`, ...rest]);
    return runningApiServer(silentContext(), { exec } as Machine);
  };
  try {
    expect(await on(`echo ${child.pid}`)).toEqual({ pid: String(child.pid), delaySeconds: 70 });
    expect(await on('return 1')).toBeUndefined();
    await expect(on('return 3')).rejects.toMatchObject({ code: 'COMMAND_FAILED' });
  } finally {
    child.kill();
  }
});
