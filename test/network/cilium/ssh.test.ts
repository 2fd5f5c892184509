// Hosts over SSH get Cilium, and lose it again: what its agent has put into the kernel would work without it.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { expectHealthy } from '../../support/checks/health.ts';
import { mustRun } from '../../support/cli.ts';
import { useSshHosts } from '../../support/hosts/ssh-hosts.ts';

const { inside, clusterYaml } = useSshHosts('e2e-cilium-hosts', '10.93.1');
const directory = await mkdtemp(join(tmpdir(), 'quorate-ssh-'));
afterAll(() => rm(directory, { recursive: true, force: true }));

/** Interfaces, programs, rules, routes and files. */
const TRACES = `ls /sys/class/net; ls /sys/fs/bpf; nft list ruleset; ip rule; ip route show table all
  grep -E 'cgroup2|/bpf ' /proc/mounts; ls -d /run/cilium /etc/cni/net.d/* /opt/cni/bin/cilium-cni; ipset list -n`;

async function tracesOn(machine: string): Promise<string> {
  const { stdout } = await inside(
    machine,
    'sh',
    '-c',
    `{ ${TRACES}; } 2>/dev/null | grep -iE 'cilium|lxc|200[45]'; exit 0`,
  );
  return stdout.trim();
}

it('is removed from hosts without a trace', async () => {
  const file = join(directory, 'cluster.yaml');
  await writeFile(file, clusterYaml('e2e-cilium'));
  await mustRun(['up', '--yes', '-f', file]);
  await expectHealthy(file);
  expect(await tracesOn('w1')).toContain('cilium_host');
  await mustRun(['down', '--yes', '-f', file]);
  for (const machine of ['cp1', 'w1']) expect(await tracesOn(machine), machine).toBe('');
});
