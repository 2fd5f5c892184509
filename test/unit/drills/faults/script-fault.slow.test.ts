// Faults inside machines: what is placed there, in which order, and that scripts are shell that parses.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import { type ActiveFault, forEachTarget } from '../../../../src/drills/faults/fault.ts';
import { FAULTS } from '../../../../src/drills/faults/index.ts';
import { networkDrop } from '../../../../src/drills/faults/network.ts';
import { powerOff } from '../../../../src/drills/faults/power.ts';
import { scriptFault } from '../../../../src/drills/faults/script-fault.ts';
import { SCENARIOS } from '../../../../src/drills/scenarios/index.ts';
import { type FaultsHere, faultsHere } from '../../../helpers/machines/faults-here.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec();

const active = (options: ActiveFault['options'] = {}): ActiveFault => ({
  id: 'r-1',
  targets: spec.machines.filter(({ name }) => name === 'cp1'),
  options,
  watchdogSeconds: 90,
});

describe('a fault inside a machine', () => {
  const fault = scriptFault({
    name: 'x',
    title: () => 'x',
    script: `# name: x
inject() { echo injected >>"$did"; note_boot "$FAULT_DIR/boot"; }
heal() { if is_same_boot "$FAULT_DIR/boot"; then echo healed >>"$did"; else echo "another boot" >>"$did"; fi; }
. lib/fault.sh
`,
  });
  const ctx = silentContext();
  const timer = '/etc/systemd/system/quorate-drill-r-1.timer';
  const wanted = '/etc/systemd/system/timers.target.wants/quorate-drill-r-1.timer';
  const directory = '/var/lib/quorate/drills/r-1';
  let here: FaultsHere;
  const left = () => [timer, wanted, directory].filter((path) => existsSync(here.at(path)));

  beforeEach(async () => {
    here = faultsHere(spec);
    await fault.prepare?.(ctx, here.tools, active());
  });
  afterEach(() => here.remove());

  it('has a watchdog before it is injected, which a reboot starts again', async () => {
    expect(here.did()).toEqual(['systemctl start quorate-drill-r-1.timer']);
    expect(readFileSync(here.at(wanted), 'utf8')).toContain('OnActiveSec=90s');
    await fault.inject(ctx, here.tools, active());
    expect(here.did()).toEqual(['injected']);
  });

  it('is healed by the operator, who disarms the watchdog after that and leaves nothing', async () => {
    await fault.inject(ctx, here.tools, active());
    here.did();
    await fault.heal(ctx, here.tools, active());
    expect(here.did().slice(0, 2)).toEqual(['healed', 'systemctl stop quorate-drill-r-1.timer']);
    expect(left()).toEqual([]);
    expect(existsSync(here.at('/run/lock/quorate-drill-r-1'))).toBe(false);
  });

  it('is healed by its watchdog, which does not stop itself', async () => {
    await fault.inject(ctx, here.tools, active());
    here.did();
    here.watchdog('r-1');
    expect(here.did()).toEqual(expect.arrayContaining(['healed', 'systemctl stop quorate-drill-r-1.timer']));
    expect(left()).toEqual([]);
    await expect(fault.inject(ctx, here.tools, active())).rejects.toThrow('the fault is already healed');
  });

  it('can be healed again, and after another boot', async () => {
    await fault.inject(ctx, here.tools, active());
    writeFileSync(here.at(`${directory}/boot`), '00000000-0000-0000-0000-000000000000\n');
    here.did();
    for (const _ of [1, 2]) {
      await fault.heal(ctx, here.tools, active());
      expect(here.did()[0]).toBe('another boot');
    }
  });
});

describe('dropped packets', () => {
  /** What nft is given, when it comes from standard input. */
  const rulesOf = async (options: ActiveFault['options']) => {
    const imitated = `nft() { cat >>"$did"; }
ip() { echo "2: eth0 inet 10.88.0.11/24"; }
sshd() { echo "listenaddress 0.0.0.0:2022"; }
`;
    const here = faultsHere(spec, imitated);
    try {
      await networkDrop.prepare?.(silentContext(), here.tools, active(options));
      here.did();
      await networkDrop.inject(silentContext(), here.tools, active(options));
      return here
        .did()
        .map((line) => line.trim())
        .join('\n');
    } finally {
      here.remove();
    }
  };
  const vipIsUnreachable = `arp saddr ip ${spec.endpoint.vip} drop`;

  it('are all but those of SSH, on the device of the machine, where it forwards too', async () => {
    const rules = await rulesOf({ peers: 'all' });
    expect(rules).toContain('hook prerouting priority -310');
    expect(rules).toMatch(/oifname != "eth0" accept\ntcp sport \{ .*2022.* \} accept\nicmpv6 .* accept\ndrop\n/);
  });

  it('can be limited to some machines, a port, or a percentage', async () => {
    const others = await rulesOf({ peers: 'others', port: 2380, percent: 30 });
    expect(others).toMatch(/^ip saddr \{ .*10\.88\.0\.12.* \} tcp dport 2380 numgen random mod 100 < 30 drop$/m);
    expect(others).toMatch(/^ip daddr \{ .* \} tcp sport 2380 /m);
    expect(others).not.toMatch(/saddr \{[^}]*10\.88\.0\.11/);
    const incoming = await rulesOf({ peers: 'all', port: 6443, direction: 'input' });
    expect(incoming.match(/^.*drop$/gm)).toEqual(['tcp dport 6443 drop']);
  });

  it('include the claim to the virtual IP if no machine may hear this one', async () => {
    expect(await rulesOf({ peers: 'all' })).toContain(vipIsUnreachable);
    expect(await rulesOf({ peers: 'all', direction: 'output' })).toContain(vipIsUnreachable);
    expect(await rulesOf({ peers: 'all', direction: 'input' })).not.toContain(vipIsUnreachable);
    expect(await rulesOf({ peers: 'others' })).not.toContain(vipIsUnreachable);
  });
});

describe('a power loss without a provider', () => {
  it('drops all packets, and ends with a restart', async () => {
    const here = faultsHere(
      spec,
      `nft() { if [ "$1" = list ]; then echo "table inet quorate_drill_r_1"; else cat >/dev/null; fi; }
ip() { :; }
sshd() { :; }
reboot() { echo "reboot $*" >>"$did"; }
sleep() { :; }
`,
    );
    try {
      expect(powerOff.title(['cp1'], {}, here.tools.fleet)).toBe(
        'cp1 loses its power (simulated: packets dropped, then a forced reboot)',
      );
      await powerOff.prepare?.(silentContext(), here.tools, active());
      await powerOff.inject(silentContext(), here.tools, active());
      here.did();
      expect(() => here.watchdog('r-1')).toThrow('the machine did not restart');
      expect(here.did()).toEqual(['reboot --force --force --no-sync']);
    } finally {
      here.remove();
    }
  });

  it('is healed again once the machine answers, because its connection ends with the restart', async () => {
    let restarts = 0;
    const { tools, log } = recordingTools(spec, (argv) => {
      if (argv.at(-1) === 'heal' && ++restarts === 1) throw new Error('the connection was lost');
      return '';
    });
    await powerOff.heal(silentContext(), tools, active());
    expect(log).toEqual([
      expect.stringMatching(/reboot --force[\s\S]* heal$/),
      expect.stringContaining('PreparingForShutdown'),
      expect.stringMatching(/reboot --force[\s\S]* heal$/),
    ]);
  });
});

it('work on several machines waits for all of them, even if the first fails', async () => {
  const ended: string[] = [];
  const work = forEachTarget({ ...active(), targets: spec.machines.slice(0, 2) }, async ({ name }) => {
    if (name === 'cp1') throw new Error('cp1 failed');
    await new Promise((resolve) => setTimeout(resolve, 5));
    ended.push(name);
  });
  await expect(work).rejects.toThrow('cp1 failed');
  expect(ended).toEqual(['cp2']);
});

describe('the scripts of all scenarios', () => {
  const calls = SCENARIOS.flatMap(({ faults }) => faults);
  const withoutScripts = ['power-cycle', 'certificate-expired', 'policy-change', 'gateway-kill', 'power-off-fence'];
  const kinds = new Map(calls.map((call) => [`${call.fault} ${JSON.stringify(call.options ?? {})}`, call]));

  it.each([...kinds.entries()])('%s is shell that parses, injected and healed', async (_name, call) => {
    const { tools, log, files } = recordingTools(spec);
    const fault = FAULTS.find(({ name }) => name === call.fault);
    if (withoutScripts.includes(call.fault)) return;
    await fault?.prepare?.(silentContext(), tools, active(call.options));
    if (call.fault !== 'data-damage') await fault?.heal?.(silentContext(), tools, active(call.options));
    const scripts = [
      ...files.values(),
      ...log.flatMap((line) => line.match(/: sh -c ([\s\S]*) [\w-]+ \w+$/)?.[1] ?? []),
    ];
    expect(scripts.length).toBeGreaterThan(0);
    for (const script of scripts) {
      expect(script).not.toContain('undefined');
      execFileSync('sh', ['-n'], { input: script });
    }
  });
});
