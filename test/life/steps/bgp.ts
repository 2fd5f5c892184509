// The Services move to addresses outside the hosts' subnet, which the nodes announce to BIRD.
import { readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { expect } from 'vitest';
import { readClusterRecord } from '../../../src/machines/local/records.ts';
import { hasFailed, requestsDuring } from '../../network/bgp/client.ts';
import { CLIENTS, POOL, ROUTER_ASN, Router } from '../../network/bgp/router.ts';
import { addressOf, CLUSTER, CLUSTER_FILE, onCluster } from '../../support/cli.ts';
import { giveToOperator } from '../../support/hosts/operator.ts';
import { rack } from '../../support/hosts/site.ts';
import { kubectl } from '../../support/kubectl.ts';
import { until } from '../../support/wait.ts';
import { serviceAddress } from '../applications/postgres.ts';
import { atConsole } from '../host-settings.ts';
import { nodeNames } from '../machines.ts';
import { editFile, print, type Step, type StepContext } from '../step.ts';

const [LOCAL_ASN, PORT, PASSWORD_FILE] = [64512, 'life', 'bgp-password'];
const DIRECTORY = dirname(CLUSTER_FILE);
const router = new Router(DIRECTORY);

/** This host, whose checks reach the Services, and the router's clients use the router. */
async function withRouter(work: (address: string) => Promise<void>): Promise<void> {
  const [address, password, names] = [addressOf(254), crypto.randomUUID(), await nodeNames()];
  const onNodes = (script: string) => Promise.all(names.map((name) => atConsole(name, script)));
  await router.remove([PORT]);
  try {
    await router.create();
    await router.plugInto((await readClusterRecord(`${CLUSTER}-rack`))?.bridge ?? '', PORT, address);
    await router.exec('sysctl', '-w', ...['all', `to-${PORT}`].map((one) => `net.ipv4.conf.${one}.send_redirects=0`));
    const neighbours = names.map((name) => ({ name, address: rack.machine(name).address, asn: LOCAL_ASN }));
    await router.configure(neighbours, password);
    await writeFile(join(DIRECTORY, PASSWORD_FILE), password, { mode: 0o600 });
    await giveToOperator(DIRECTORY);
    await execa('ip', ['route', 'replace', POOL, 'via', address]);
    await onNodes(`ip route replace ${CLIENTS} via ${address}`);
    await work(address);
  } finally {
    await onNodes(`ip route flush ${CLIENTS}`);
    await execa('ip', ['route', 'flush', POOL]);
    await router.remove([PORT]);
    await rm(join(DIRECTORY, PASSWORD_FILE), { force: true });
  }
}

/** Returns the gateway's new address. */
async function applyAddresses(database: StepContext['database'], prefix: string): Promise<string> {
  await onCluster('up', '--yes');
  const moved = (name: string, namespace?: string) =>
    until(`${name} has an address in ${prefix}`, async () => {
      const address = await serviceAddress(name, namespace);
      return address.startsWith(prefix) && address;
    });
  database.connectTo(await moved('db'));
  return moved('traefik', 'traefik');
}

async function untilRoutedTo(gateway: string, names: readonly string[]): Promise<void> {
  const wanted = names.map((name) => rack.machine(name).address).sort();
  const check = async () => expect(await router.nextHops(gateway)).toEqual(wanted);
  await until(`the next hops are ${names}`, () => check().then(() => true), { deadlineMs: 180_000 });
}

export const bgp: Step = {
  name: 'bgp',
  title: 'a client in another subnet reaches the gateway by BGP, also during a drain; then ARP returns',
  run: async ({ database, checkNow }) => {
    const before = await readFile(CLUSTER_FILE, 'utf8');
    const names = await nodeNames();
    await withRouter(async (address) => {
      const settings = { localASN: LOCAL_ASN, passwordFile: PASSWORD_FILE, peers: [{ address, asn: ROUTER_ASN }] };
      await editFile((document) => document.setIn(['spec', 'services'], { addresses: [POOL], bgp: settings }));
      const gateway = await applyAddresses(database, POOL.replace('0/24', ''));
      await untilRoutedTo(gateway, names);
      await checkNow();
      await database.untilWritten();
      const drained = await kubectl(['-n', 'traefik', 'get', 'pods', '-o', 'jsonpath={.items[0].spec.nodeName}']);
      const requests = await requestsDuring(`http://${gateway}/hostname`, async () => {
        await onCluster('node', 'drain', drained, '--yes');
        expect(await router.nextHops(gateway)).not.toContain(rack.machine(drained).address);
        await onCluster('node', 'uncordon', drained);
        await untilRoutedTo(gateway, names);
      });
      const failed = requests.filter(hasFailed);
      print(`drain of ${drained}: ${failed.length} of ${requests.length} requests to the gateway failed`);
      // When its paths change, the router sends open connections to other nodes, which reset them.
      expect.soft(failed.filter(({ result }) => result !== 'ECONNRESET')).toEqual([]);
      await writeFile(CLUSTER_FILE, before);
      await applyAddresses(database, addressOf(0).slice(0, -1));
    });
    await checkNow();
  },
};
