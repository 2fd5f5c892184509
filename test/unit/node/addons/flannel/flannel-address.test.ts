// flannel's address outlives its device, and goes with Cilium. In a network namespace, with a real VXLAN device.
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import keepFlannelAddress from '../../../../../src/change/pod-network/keep-flannel-address.sh';
import removeCilium from '../../../../../src/change/pod-network/remove-cilium.sh';
import removeFlannel from '../../../../../src/change/pod-network/remove-flannel.sh';
import { shellQuote } from '../../../../../src/core/text.ts';
import { renderScript } from '../../../../../src/node/scripts/script.ts';
import { hasProgram } from '../../../../helpers/machines/programs.ts';

const NETWORK = `set -e
mount -t tmpfs tmpfs /run
mount -t sysfs sysfs /sys
ip link set lo up
ip link add eth0 type veth peer name other
ip link set eth0 up
ip address add 192.0.2.1/24 dev eth0
ip link add flannel.1 type vxlan id 1 local 192.0.2.1 dev eth0 dstport 8472 nolearning
ip link set flannel.1 up
ip address add 10.42.1.0/32 dev flannel.1
ip route add 10.42.2.0/24 via 10.42.2.0 dev flannel.1 onlink
`;
const ADDRESSES = "ip -4 -o address show to 10.42.0.0/16 | awk '{ print $2, $4 }'";
const ROUTE = 'ip route show 10.42.2.0/24';

function inNewNetwork(script: string) {
  const user = process.getuid?.() === 0 ? [] : ['--map-root-user'];
  return execa('unshare', [...user, '--net', '--mount', 'sh', '-c', `${NETWORK}${script}`], { reject: false });
}

const run = (script: string, ...args: readonly string[]) =>
  ['sh', '-c', renderScript(script), 'script', ...args].map(shellQuote).join(' ');

async function after(...commands: readonly string[]): Promise<readonly string[]> {
  const { stdout, stderr, exitCode } = await inNewNetwork([...commands, ADDRESSES, ROUTE].join('\n'));
  expect([stderr, exitCode]).toEqual(['', 0]);
  return stdout.split('\n').filter((line) => line !== '');
}

const canRun = hasProgram('ip') && !(await inNewNetwork('')).failed;

describe.skipIf(!canRun)("flannel's address (needs iproute2, and a kernel with VXLAN)", () => {
  const route = expect.stringContaining('via 10.42.2.0 dev flannel.1');

  it('is on `lo` too before Cilium starts, and flannel goes on', async () => {
    const twice = [run(keepFlannelAddress), run(keepFlannelAddress)];
    expect(await after(...twice)).toEqual(['lo 10.42.1.0/32', 'flannel.1 10.42.1.0/32', route]);
  });

  it('stays when the device goes, also on a machine that has restarted since', async () => {
    expect(await after(run(keepFlannelAddress), run(removeFlannel, 'all'))).toEqual(['lo 10.42.1.0/32']);
    expect(await after(run(removeFlannel, 'all'))).toEqual(['lo 10.42.1.0/32']);
  });

  it('leaves `lo` with Cilium', async () => {
    expect(await after(run(keepFlannelAddress), run(removeCilium))).toEqual(['flannel.1 10.42.1.0/32', route]);
  });
});
