// The manual's command against checksum offload, on an adapter that offers checksums and computes none.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parseInspection } from '../../../src/cluster/machines/inspect-host.ts';
import inspectScript from '../../../src/cluster/machines/look.pl';
import { shellJoin } from '../../../src/core/text.ts';
import { inNamespaces } from '../../helpers/machines/namespaces.ts';
import { hasProgram } from '../../helpers/machines/programs.ts';

const GUIDE = readFileSync(new URL('../../../docs/guides/pod-networks.md', import.meta.url), 'utf8');
const RECIPE = /^ethtool .*/m.exec(GUIDE)?.[0] ?? 'false';

/** socat copies frames between two nodes, without the kernel's mark that their checksums are unfinished. */
const NETWORK = `hash ethtool socat
for i in 1 2; do
  ip netns add w$i
  ip link add w$i up type veth peer name ens192 netns w$i
  ip -n w$i link set ens192 up
  ip -n w$i address add 192.0.2.$i/24 dev ens192
  ip -n w$i link add flannel.1 up type vxlan id 1 remote 192.0.2.$((3 - i)) dev ens192 dstport 8423 noudpcsum
  ip -n w$i address add 10.42.0.$i/24 dev flannel.1
done
socat INTERFACE:w1 INTERFACE:w2 &`;

const canRun = ['ip', 'ethtool', 'socat'].every(hasProgram) && !(await inNamespaces(NETWORK)).failed;

describe.skipIf(!canRun)('checksum offload (needs iproute2, ethtool and socat)', () => {
  it('lets ARP cross a tunnel, and TCP only after the command of the manual', async () => {
    const { stdout } = await inNamespaces(`${NETWORK}
dial() { LC_ALL=C ip netns exec w1 socat /dev/null TCP:10.42.0.2:53,connect-timeout=$1 2>&1 || true; }
until ip -n w1 neigh show 10.42.0.2 | grep -q lladdr; do dial 1 > /dev/null; done
dial 1
for i in 1 2; do ip netns exec w$i ${RECIPE} > /dev/null; done
dial 20`);
    expect(stdout).toMatch(/timed out\n.*refused$/);
  });

  it.each([
    ['true', true],
    [RECIPE, false],
  ])('is inspected after: %s', async (command, offloads) => {
    const { stdout } = await inNamespaces(`ip link add ens192 type veth
mount -t tmpfs tmpfs /sys/bus
mkdir -p /sys/bus/pci/drivers/vmxnet3/0000:0b:00.0/net/ens192
${command}
${shellJoin(['perl', '-e', inspectScript, '', '', '0', '', '', ''])}`);
    expect(parseInspection(stdout)?.vmxnet3).toEqual([{ device: 'ens192', offloads }]);
  });
});
