// This host where the cluster's machines are others, or where it is one of them.
import { describe, expect, it } from 'vitest';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { ask, type HostSetup, SPEC } from '../../helpers/machines/host.ts';

describe('host checks over SSH', () => {
  it('know the cluster that has this very host among its machines', async () => {
    const [first, ...others] = SPEC.machines;
    const machines = [{ ...first, address: '192.0.2.7' }, ...others].map((machine) => ({ ...machine, driver: 'ssh' }));
    const { machineNetwork: _none, ...rest } = SPEC;
    const own = { ...rest, machines } as ClusterSpec;
    const { podSubnet } = own.networking;
    const commands = {
      'ip -4 -json route show': `[{"dst":"default","dev":"eth0"},{"dst":"${podSubnet}","dev":"cni0"}]`,
      'ip -4 -json addr show': `[{"ifname":"eth0","addr_info":[{"local":"192.0.2.7"},{"local":"${own.endpoint.vip}"}]}]`,
      'ss -Hltn': 'LISTEN 0 4096 0.0.0.0:6443 0.0.0.0:*',
    };
    const joined = { '/etc/quorate/cluster': `${own.name}\n` };
    for (const id of ['subnets', 'vip', 'ports']) {
      expect((await ask(id, { commands, files: joined }, own)).state).toBe('ok');
      expect((await ask(id, { commands }, own)).state).not.toBe('ok');
    }
  });

  it('do not count what only machines on this host would feel', async () => {
    const elsewhere = {
      ...SPEC,
      machines: SPEC.machines.map((machine) => ({ ...machine, driver: 'ssh' })),
    } as ClusterSpec;
    const setup: HostSetup = {
      files: { '/proc/swaps': 'Filename Type\n/dev/sda2 partition\n', '/etc/resolv.conf': 'nameserver 127.0.0.1\n' },
      commands: { 'systemctl is-active firewalld': 'active\n', 'ip -4 -json route show': '[]' },
    };
    for (const id of ['swap', 'resolver', 'network-services', 'default-route'])
      expect(['ok', 'skipped']).toContain((await ask(id, setup, elsewhere)).state);
  });
});
