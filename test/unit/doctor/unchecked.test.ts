// Each input of `doctor` is taken away in turn: a check that needs it is not ok.
import { describe, expect, it } from 'vitest';
import { renderDoctor } from '../../../src/cli/commands/doctor.ts';
import type { HostInspection } from '../../../src/cluster/machines/inspect-host.ts';
import type { ObservedMachine } from '../../../src/cluster/observed.ts';
import { silentContext } from '../../../src/core/context.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { HOST_CHECKS, type Host, runHostCheck } from '../../../src/doctor/host/index.ts';
import { MACHINE_CHECKS, runMachineChecks } from '../../../src/doctor/machines/index.ts';
import { isNewMachine } from '../../../src/doctor/machines/types.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { ask, fakeHost, SPEC } from '../../helpers/machines/host.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec({ driver: 'ssh' });

describe('a check of this host', () => {
  /** They use this host itself. */
  const REAL = ['disk-latency', 'hostname', 'sources'];
  const blind: Host = {
    ...fakeHost(),
    read: async () => undefined,
    run: async () => ({ exitCode: 127, stdout: '', stderr: 'not found' }),
    freeBytes: () => Promise.reject(new Error('EIO')),
  };

  /** Notes whether a file was read, a command run or a disk measured. */
  const watched = (uses: string[]): Host => ({
    ...blind,
    read: (path) => blind.read(path).finally(() => uses.push(path)),
    run: (ctx, argv) => blind.run(ctx, argv).finally(() => uses.push(argv.join(' '))),
    freeBytes: (path) => blind.freeBytes(path).finally(() => uses.push(path)),
  });

  it.each([
    ['local machines', SPEC],
    ['hosts over SSH', spec],
  ])('for %s neither passes nor counts as irrelevant if all its inputs fail', async (_what, spec) => {
    const wrong: string[] = [];
    let asked = 0;
    for (const check of HOST_CHECKS.filter(({ id }) => !REAL.includes(id))) {
      const uses: string[] = [];
      const { state, unchecked } = await runHostCheck(silentContext(), check, { host: watched(uses), spec });
      if (uses.length > 0) asked += 1;
      if (uses.length > 0 && (state === 'ok' || (state === 'skipped' && !unchecked))) wrong.push(check.id);
    }
    expect(wrong).toEqual([]);
    expect(asked).toBeGreaterThan(5);
  });

  it('passes nothing about hosts in another network', async () => {
    const host = fakeHost({ commands: { 'timeout 3 tcpdump': '', 'ss -Hltn': '' } });
    const checks = HOST_CHECKS.filter(({ id }) => !REAL.includes(id));
    const results = await Promise.all(checks.map((check) => runHostCheck(silentContext(), check, { host, spec })));
    expect(results.flatMap(({ state, title }) => (state === 'ok' ? title : []))).toEqual([
      'OpenSSH is installed',
      'the programs that decrypt backups are installed',
      'there is enough disk space for artifacts',
      'the cluster survives the loss of a control plane',
      "the cluster's subnets are free on this host",
      "this host's clock is synchronised",
    ]);
  });

  it.each(['vip', 'vrrp'])("%s passes in the machines' network", async (id) => {
    const routes = '[{"dst":"10.88.0.0/24","dev":"eth0","protocol":"kernel"}]';
    const commands = { 'timeout 3 tcpdump': '', 'ip -4 -json route show': routes };
    expect(await ask(id, { commands }, spec)).toMatchObject({ state: 'ok' });
  });
});

describe('a check of machines', () => {
  const inspection: HostInspection = {
    ...{ nameServers: { '/etc/resolv.conf': ['192.0.2.53'] }, firewalls: [], dropping: [], missing: [] },
    ...{ listeners: {}, connectFailures: {}, disk: { writes: 500, p50Ms: 1, p99Ms: 4 } },
  };

  const networks = [{ device: 'host0', cidr: '10.88.0.0/24' }];
  const responses = { dns: { '192.0.2.53': 'responds' }, arp: { '10.88.0.10': 'silent' } } as const;
  const queries = Object.fromEntries(spec.machines.map(({ name }) => [name, responses]));

  /** Five new hosts. The arguments change cp2. */
  async function questionWith(change: Partial<ObservedMachine> = {}, facts: Partial<MachineFacts> = {}) {
    const { machines } = await healthyCluster(spec);
    const all = Object.entries(machines).map(([name, machine]) => {
      const host = { ...machine.facts, cluster: undefined, units: {}, interface: 'host0', networks };
      const own = name === 'cp2' ? { facts: { ...host, ...facts }, ...change } : { facts: host };
      return [name, { ...machine, inspection, ...own }];
    });
    const proxy = { http: 'http://proxy.example.com:3128' };
    return { spec: { ...spec, proxy }, observed: { machines: Object.fromEntries(all) }, queries };
  }

  it('passes only for machines whose facts it has read', async () => {
    const { observed } = await questionWith();
    const read = new Set<string>();
    /** Every check reads these, to learn whether the machine has joined. */
    const common = new Set<PropertyKey>();
    const watched = <T extends object>(target: T, onRead: (key: PropertyKey) => unknown): T =>
      new Proxy(target, {
        get: (_target, key) => {
          onRead(key);
          return Reflect.get(target, key);
        },
      });
    isNewMachine(watched(observed.machines.cp1.facts, (key) => common.add(key)));
    for (const { name } of spec.machines) {
      const machine = observed.machines[name];
      for (const part of ['facts', 'inspection', 'boot'])
        machine[part] = watched(machine[part] ?? {}, (key) => common.has(key) || read.add(name));
    }
    // A host without ufw has no rules to read, units are common facts, and any CPU suits a worker.
    const exempt = ['machine-clients', 'machine-services', 'machine-cpu'];
    const passed = runMachineChecks({ spec, observed, queries }).filter(({ state }) => state === 'ok');
    const vacuous = passed.flatMap(({ id, machines }) => {
      read.clear();
      MACHINE_CHECKS.find((check) => check.id === id)?.find({ spec, observed, queries });
      return exempt.includes(id) ? [] : machines.flatMap((name) => (read.has(name) ? [] : `${id} ${name}`));
    });
    expect(vacuous).toEqual([]);
    expect(passed.length).toBeGreaterThan(12);
  });

  it('is skipped if it has nothing to examine', async () => {
    const skipped = runMachineChecks({ ...(await questionWith()), spec }).filter(({ state }) => state === 'skipped');
    expect(skipped.map(({ id }) => id.replace('machine-', ''))).toEqual([
      'service-addresses',
      'native-routing',
      'manifests',
      'outside',
    ]);
  });

  async function uncheckedIf(change: Partial<ObservedMachine>, facts: Partial<MachineFacts> = {}) {
    const results = runMachineChecks(await questionWith(change, facts));
    const open = results.filter(({ unchecked }) => unchecked);
    expect(results.filter(({ id, state }) => state === 'ok' && open.some((other) => other.id === id))).toEqual([]);
    return open.map(({ id, machines }) => `${id.replace('machine-', '')} ${machines}`);
  }

  it.each<[string, Partial<ObservedMachine>, Partial<MachineFacts>, string]>([
    ['nothing', {}, {}, ''],
    [
      'the inspection',
      { inspection: undefined },
      {},
      'system disk-latency ports reachability forwarding vmxnet3 clients name-servers outside',
    ],
    ['the speed of the disk', { inspection: { ...inspection, disk: undefined } }, {}, 'disk-latency'],
    ['its file systems', {}, { disks: [] }, 'disk'],
    ['its addresses', {}, { addresses: [] }, 'address virtual-ip virtual-ip-network'],
    ['its ids', {}, { bootId: '', machineId: '' }, 'identity'],
    ['its kernel', {}, { kernel: '' }, 'system'],
    ['its routes', {}, { networks: undefined }, 'virtual-ip-network'],
    ['a list of modules', { inspection: { ...inspection, unlistedModules: ['vxlan'] } }, {}, 'system'],
    [
      'systemctl',
      {},
      { units: { 'haproxy.service': { state: 'unknown', active: false, enabled: false, activeSinceMs: 0 } } },
      'services name-servers',
    ],
    ['nft', {}, { tables: undefined }, 'forwarding'],
  ])('names the machine that lacks %s', async (_what, change, facts, ids) => {
    const expected = ids.split(' ').flatMap((id) => (id === '' ? [] : `${id} cp2`));
    expect(await uncheckedIf(change, facts)).toEqual(expected);
  });

  it('claims nothing about a machine that is off, and needs nothing of one that does not exist yet', async () => {
    expect(await uncheckedIf({ state: 'stopped', facts: undefined })).toEqual(
      expect.arrayContaining(['cpu cp2', 'clock cp2']),
    );
    expect(await uncheckedIf({ state: 'absent', facts: undefined })).toEqual([]);
  });
});

it('the last line says how much is unknown', () => {
  const checks = [{ id: 'a', title: 'a', state: 'skipped', evidence: '', unchecked: true }] as const;
  const report = { cluster: 'demo', verdict: 'warning', checks } as const;
  expect(renderDoctor(report, PLAIN_THEME)).toMatch(
    /ready for quorate up, as far as checked: .* 0 skipped, 1 not checked$/,
  );
  expect(renderDoctor({ ...report, uninspected: ['cp1'] }, PLAIN_THEME)).toContain('demo could not be checked');
});
