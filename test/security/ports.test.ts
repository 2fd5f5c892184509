// Scans of all ports find what the manual lists. This host is the neighbour: in the network, but not in the cluster.
import { createSocket } from 'node:dgram';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { removeWorkload, startWorkload } from '../support/applications/workload.ts';
import { useSharedCluster } from '../support/checks/health.ts';
import { ADDRESSES, addressOf, mustOnMachine } from '../support/cli.ts';
import { CONTROL_PLANE, documented, INSIDER, NEIGHBOUR, openPorts, processIn } from '../support/clients/port-scan.ts';
import { kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

const networkOf = async (machine: string, program: string) =>
  processIn(await mustOnMachine(machine, `readlink /proc/$(pgrep -n -x ${program})/ns/net`));

describe('a scan of all TCP ports', () => {
  beforeAll(async () => {
    await startWorkload();
    // It has a NodePort.
    await kubectl(['delete', 'service', 'web']);
  });
  afterAll(removeWorkload);

  it('from a neighbour finds only the API at the virtual IP', async () => {
    expect(await openPorts(addressOf(10))).toEqual([6443]);
  });

  it.each(Object.entries(ADDRESSES))('from a neighbour finds the documented ports of %s', async (name, address) => {
    expect(await openPorts(address)).toEqual(documented(name, NEIGHBOUR));
  });

  it.each(Object.entries(ADDRESSES))('from a pod finds the documented ports of %s', async (name, address) => {
    expect(await openPorts(address, await networkOf('w1', 'agnhost'))).toEqual(documented(name, INSIDER));
  });

  it('from a control plane finds etcd too', async () => {
    expect(await openPorts(ADDRESSES.cp2, await networkOf('cp1', 'kubelet'))).toEqual(documented('cp2', CONTROL_PLANE));
  });
});

// A scan cannot tell an open UDP port from a filtered one.
describe.each(['cp2', 'w1'] as const)('UDP on %s', (machine) => {
  const ports = documented(machine, INSIDER, 'udp');

  it('has only the documented sockets', async () => {
    const sockets = await mustOnMachine(machine, "ss -Hlun 'not src 127.0.0.0/8' | awk '{ print $4 }'");
    expect(new Set(sockets.split('\n').map((socket) => Number(socket.split(':').at(-1))))).toEqual(new Set(ports));
  });

  it.each(ports)("drops a neighbour's packets to port %i", async (port) => {
    const rule = new RegExp(`@machines udp dport ${port} counter packets (\\d+)`);
    const drops = async () => Number(rule.exec(await mustOnMachine(machine, 'nft list table inet quorate'))?.[1]);
    const before = await drops();
    const socket = createSocket('udp4');
    socket.send('hello', port, ADDRESSES[machine], () => socket.close());
    await until('the firewall has dropped the packet', async () => ((await drops()) > before ? true : undefined));
  });
});
