// What the steps that add, remove and replace hosts share.
import { expect } from 'vitest';
import { NODE_BALANCER_SOCKET } from '../../src/node/paths.ts';
import { addressOf, mustOnMachine, onCluster } from '../support/cli.ts';
import { asFirmware } from '../support/hosts/firmware.ts';
import { bootIfOff, rack } from '../support/hosts/site.ts';
import { kubectl } from '../support/kubectl.ts';
import { loadImages } from './applications/images.ts';
import { editFile } from './step.ts';

/** For cluster.yaml. `host`: the last part of its address. */
export function sshMachine(name: string, zone: string, host: number) {
  const role = name.startsWith('cp') ? 'control-plane' : 'worker';
  return { name, role, zone, address: addressOf(host), ssh: { host: addressOf(host) } };
}

export async function nodeNames(): Promise<readonly string[]> {
  return (await kubectl(['get', 'nodes', '-o', 'jsonpath={.items[*].metadata.name}'])).split(' ');
}

/** Asks each running HAProxy, and not its file. */
export async function expectBalancedOver(planes: readonly string[], machines: readonly string[]): Promise<void> {
  for (const name of machines) {
    const stats = await mustOnMachine(name, `echo 'show stat' | socat stdio ${NODE_BALANCER_SOCKET}`);
    expect(stats.match(/(?<=^kube-apiserver,)cp\d/gm)?.sort(), `the load balancer on ${name}`).toEqual(planes);
  }
}

/** Runs a command that joins these hosts. It waits for their applications, whose images arrive meanwhile. */
export async function joinWith(names: readonly string[], ...args: readonly string[]): Promise<void> {
  await Promise.all([onCluster(...args), ...names.map(loadImages)]);
}

/** Takes the machines out of cluster.yaml and out of the cluster, and scraps their hosts. */
export async function removeMachines(...names: readonly string[]): Promise<void> {
  await editFile((document) => {
    const machines: readonly { readonly name: string }[] = document.toJS().spec.machines;
    for (const [index, { name }] of [...machines.entries()].reverse())
      if (names.includes(name)) document.deleteIn(['spec', 'machines', index]);
  });
  await onCluster('up', '--yes');
  expect((await nodeNames()).filter((name) => names.includes(name))).toEqual([]);
  const files = await mustOnMachine('cp1', 'cat /etc/haproxy/haproxy.cfg /etc/quorate/nftables/firewall.nft');
  for (const name of names) expect(files).not.toContain(rack.machine(name).address);
  await rack.destroy(...names);
}

export async function rebootMachine(name: string, ...flags: readonly string[]): Promise<void> {
  const rebooting = onCluster('machine', 'reboot', name, '--yes', ...flags);
  await Promise.all([rebooting, asFirmware(rebooting, () => [bootIfOff(name)])]);
}
