// No boot and no shutdown waits for systemd's default timeout of 90 s.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, it, onTestFinished } from 'vitest';
import { stopContainersScript } from '../../../../src/node/kubelet/shutdown.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { SERVICES, textsOf, valuesOf } from '../every-unit.ts';

describe.each(SERVICES)('%s', (service) => {
  const texts = textsOf(service);

  it('stops within 45 s, or has no process left to stop', () => {
    expect(texts).not.toEqual([]);
    for (const text of texts) {
      const [timeout] = valuesOf(text, 'TimeoutStopSec');
      if (timeout !== undefined) expect(Number(timeout)).toBeLessThanOrEqual(45);
      else {
        expect(valuesOf(text, 'RemainAfterExit')).toEqual(['yes']);
        expect(valuesOf(text, 'ExecStop').join()).not.toMatch(/quorate\/|sleep/);
      }
    }
  });

  it('waits for nothing without a short timeout', () => {
    const loops = texts.flatMap((text) => valuesOf(text, 'Exec\\w+')).filter((line) => /until|while|sleep/.test(line));
    for (const line of loops) expect(line).toMatch(/^\/usr\/bin\/timeout [1-9] /);
  });
});

describe('stop-containers', () => {
  const dir = useDirectory();

  /** A real process, and its entry in a directory that stands for /proc. Resolves to how it ends. */
  async function start(name: string, cgroup: string, onTerm: string) {
    const child = spawn('sh', ['-c', `trap '${onTerm}' TERM; echo; while read -r _ || :; do :; done`]);
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child.stdout, 'data');
    const entry = join(dir, 'proc', String(child.pid));
    mkdirSync(entry, { recursive: true });
    writeFileSync(join(entry, 'comm'), `${name}\n`);
    writeFileSync(join(entry, 'cgroup'), `0::${cgroup}\n`);
    return { child, ended: once(child, 'exit') };
  }

  async function stop(state: string): Promise<string> {
    const stubs = `systemctl() { echo ${state}; }; pkill() { echo "pkill $*"; }; sleep() { command sleep 0.1; }\n`;
    const script = stopContainersScript(10).replaceAll('/proc/', `${dir}/proc/`);
    return (await execa('sh', ['-c', stubs + script])).stdout;
  }

  it('asks first, then kills what is left, and spares processes outside pods', async () => {
    const log = join(dir, 'log');
    writeFileSync(log, '');
    const stubborn = await start('sh', '/kubepods.slice/a', `echo stubborn >> ${log}`);
    const sandbox = await start('pause', '/kubepods/a', `echo sandbox >> ${log}`);
    const nested = await start('sh', '/machine.slice/m/kubepods/a', `echo nested >> ${log}`);
    expect(await stop('stopping')).toMatch(
      new RegExp(`still run after 10 s: ${stubborn.child.pid}\npkill -KILL .*-namespace k8s.io`),
    );
    const killed = [null, 'SIGKILL'];
    expect(await Promise.all([stubborn.ended, sandbox.ended])).toEqual([killed, killed]);
    expect(readFileSync(log, 'utf8')).toBe('stubborn\n');
    nested.child.kill('SIGHUP');
    expect(await nested.ended).toEqual([null, 'SIGHUP']);
  });

  it('ends nothing when only its unit is stopped', async () => {
    const pod = await start('sh', '/kubepods/a', 'exit 1');
    expect(await stop('running')).toBe('');
    pod.child.kill('SIGHUP');
    expect(await pod.ended).toEqual([null, 'SIGHUP']);
  });
});
