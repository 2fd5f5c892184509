// What faults leave alone, so that the operator can continue and heal.
import { execFileSync } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import type { FaultOptions } from '../../../../src/drills/faults/fault.ts';
import { faultNamed } from '../../../../src/drills/faults/index.ts';
import operator from '../../../../src/drills/faults/scripts/lib/operator.sh';
import type { MachineProvider } from '../../../../src/machines/machine.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const dir = useDirectory();

/** An sshd in the PATH that answers so. */
function sshdSays(script: string): void {
  writeFileSync(join(dir, 'sshd'), `#!/bin/sh\n${script}\n`);
  chmodSync(join(dir, 'sshd'), 0o755);
}

/** The ports that are found by a script whose login has this in its environment, and which has none of that itself. */
function sshPorts(login: NodeJS.ProcessEnv): readonly string[] {
  const clean = 'env -i PATH="$PATH" sh -euc "$1"; :';
  const env = { PATH: `${dir}:${process.env.PATH}`, ...login };
  const ports = execFileSync('sh', ['-c', clean, 'sh', `${operator}ssh_ports`], { env, encoding: 'utf8' });
  return ports.trim().split(',');
}

describe('the ports of the SSH server', () => {
  it('are the port that quorate connected through, whatever was dialled, and the listening ports', () => {
    sshdSays('echo "port 22"; echo "listenaddress 0.0.0.0:22"; echo "listenaddress [::]:2022"');
    const ports = sshPorts({ SSH_CONNECTION: '2001:db8::1 50022 10.88.0.11 2222' });
    expect(ports).toEqual(expect.arrayContaining(['22', '2022', '2222']));
  });

  it('are the port that quorate connected through, if the server reports none', () => {
    sshdSays('echo "Missing privilege separation directory: /run/sshd" >&2; exit 255');
    expect(sshPorts({ SSH_CONNECTION: '192.0.2.1 50022 10.88.0.11 2222' })).toContain('2222');
  });

  it('default to 22 on a machine without an SSH server', () => {
    sshdSays('exit 127');
    // Tests may be run over SSH themselves.
    const own = process.env.SSH_CONNECTION?.split(' ')[3] ?? '22';
    expect(sshPorts({})).toEqual([own]);
  });
});

it('the processes above a script are those by which it was started', () => {
  const pids = execFileSync('sh', ['-euc', `${operator}ancestors`], { encoding: 'utf8' }).split('\n');
  expect(pids).toContain(String(process.pid));
  expect(pids).not.toContain('1');
});

describe('the host that the drill is run from', () => {
  const spec = makeSpec();
  // Every machine is this host.
  const { tools } = recordingTools(spec, ([sh = '', ...args]) => execFileSync(sh, args, { encoding: 'utf8' }));
  const whyNot = (fault: string, options: FaultOptions = {}, provider?: MachineProvider) => {
    const fleet = { ...tools.fleet, ...(provider === undefined ? {} : { provider }) };
    return faultNamed(fault).whyNot?.(silentContext(), { ...tools, fleet }, spec.machines.slice(0, 1), options);
  };
  const isOwn = (fate: string) => `cp1: this host runs the drill, and would be ${fate}`;

  it('is not restarted, frozen or cut off', async () => {
    expect(await whyNot('power-off')).toBe(isOwn('restarted'));
    expect(await whyNot('power-cycle')).toBe(isOwn('restarted'));
    expect(await whyNot('machine-hang')).toBe(isOwn('frozen'));
    expect(await whyNot('network-drop', { peers: 'all' })).toBe(isOwn('cut off'));
    expect(await whyNot('network-drop', { peers: 'others', direction: 'input' })).toBe(isOwn('cut off'));
  });

  it('may lose a port, or some packets', async () => {
    expect(await whyNot('network-drop', { peers: 'others', port: 2380 })).toBeUndefined();
    expect(await whyNot('network-drop', { peers: 'others', percent: 5 })).toBeUndefined();
  });

  it('is not confused with a local machine that runs on it', async () => {
    for (const fault of ['power-off', 'machine-hang', 'network-drop'])
      expect(await whyNot(fault, { peers: 'all' }, {} as MachineProvider)).toBeUndefined();
  });
});
