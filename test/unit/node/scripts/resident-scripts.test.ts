// The scripts that keep running on machines.
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { nodeBalancer } from '../../../../src/node/load-balancers/node-balancer.ts';
import { SCRIPTS_DIR } from '../../../../src/node/paths.ts';
import { sandboxIn } from '../../../../src/node/scripts/sandbox.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { SERVICES, textsOf, valuesOf } from '../every-unit.ts';
import { fileOf, filesOn, machineOf } from '../helpers.ts';

/** They run only after a change or a boot. */
const UNCONFINED = ['flannel-cni.service', 'quorate-etcd-files.service', 'quorate-host-sysctls.service'];

it('the other services that run a script have a sandbox and a memory limit', () => {
  const lacking = (key: string) =>
    SERVICES.filter((service) => !UNCONFINED.includes(service)).filter((service) =>
      textsOf(service).some((text) => text.includes(`ExecStart=${SCRIPTS_DIR}/`) && valuesOf(text, key).length === 0),
    );
  expect(lacking('CapabilityBoundingSet')).toEqual([]);
  expect(lacking('MemoryMax')).toEqual([]);
  // It runs only on adopted hosts, which may have SELinux.
  expect(lacking('NoNewPrivileges')).toEqual(['quorate-share-files.service']);
});

it('the timers of an adopted cluster have limits, and can still inspect processes and read keys', () => {
  const spec = makeSpec({ overrides: { adopted: { id: 'a', ca: 'b', level: 'manage' } } });
  const lines = sandboxIn(spec, { capabilities: [], writes: 'state', hasNetwork: true, memory: '256M' });
  expect(lines).toMatch(/^CapabilityBoundingSet=~.*CAP_SYS_MODULE.*\nMemoryMax=256M\n$/);
  expect(lines).not.toMatch(/PTRACE|DAC_/);
});

describe('watch-node-balancer', () => {
  const spec = makeSpec({ overrides: { loadBalancer: { type: 'haproxy', nodeLocal: true } } });
  const script = fileOf(filesOn(spec, machineOf(spec, 'w1'), nodeBalancer), `${SCRIPTS_DIR}/watch-node-balancer`);
  const [OK, REFUSED, HUNG] = [0, 1, 124];

  it.each<[string, readonly number[], readonly number[]]>([
    ['kills after three checks that hang', [OK, HUNG, HUNG, HUNG, OK], [4]],
    ['gives the new process three checks too', [HUNG, HUNG, HUNG, HUNG, HUNG, HUNG], [3, 6]],
    ['spares one that responds in between', [HUNG, HUNG, OK, HUNG, HUNG], []],
    ['leaves a stopped one to systemd', [REFUSED, REFUSED, REFUSED, REFUSED], []],
  ])('%s', async (_what, checks, killedIn) => {
    const stubs = `round=0; checks='${checks.join(' ')} '
      sleep() { round=$((round + 1)); check=\${checks%% *}; checks=\${checks#* }; [ -n "$check" ]; }
      timeout() { return "$check"; }
      systemctl() { echo "$round: $*" >&2; }\n`;
    const { stderr } = await execa('sh', ['-c', stubs + script]);
    expect(stderr).toBe(
      killedIn.map((round) => `${round}: kill --signal=KILL quorate-node-balancer.service`).join('\n'),
    );
  });

  it('kills within 30 s of the last response', async () => {
    const stubs = `sleep() { echo "$1"; }
      timeout() { echo "$1" >&3; return ${HUNG}; }
      systemctl() { exit; }
      exec 3>&1\n`;
    const { stdout } = await execa('sh', ['-c', stubs + script]);
    const waits = stdout.split('\n').slice(0, -1).map(Number);
    expect(waits).toHaveLength(6);
    expect(waits.reduce((sum, seconds) => sum + seconds)).toBeLessThanOrEqual(30);
  });
});
