// Hosts get other addresses.
import { readdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import type { V1Pod } from '../../../../src/cluster/kube/api-types.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { APPROVE_PATH } from '../../../../src/node/control-plane/approval.ts';
import {
  ADDRESSES,
  addressOf,
  CLUSTER,
  CLUSTER_FILE,
  CONTROL_PLANES,
  mustOnMachine,
  onCluster,
  quorate,
  siteAddresses,
  WORKERS,
} from '../../../support/cli.ts';
import { interrupt } from '../../../support/faults/interrupt.ts';
import { untilSituation } from '../../../support/faults/recover.ts';
import { forgetHostKeys, installHosts, rack } from '../../../support/hosts/site.ts';
import { apply, get, kubeconfigPath, kubectl, type List } from '../../../support/kubectl.ts';
import { until } from '../../../support/wait.ts';
import { print, type Step, secondsSince, status } from '../../step.ts';

type Name = keyof typeof ADDRESSES;

const ALL: readonly Name[] = [...CONTROL_PLANES, ...WORKERS];
const UP = ['up', '--yes', '-f', CLUSTER_FILE];
const APPROVER = 'frequent-approver';
const SLOWLY = { everyMs: 2_000 };

const onConsole = async (name: Name, script: string): Promise<string> =>
  (await rack.console(name).exec(silentContext(), ['sh', '-c', script])).stdout;

/** A replaced member or Node would have another ID. */
async function identities(): Promise<readonly string[]> {
  const uids = await kubectl(['get', 'nodes', '-o', 'jsonpath={.items[*].metadata.uid}']);
  const members = async () => {
    const { etcd } = await status();
    return etcd.length === CONTROL_PLANES.length ? etcd.map(({ id }) => id).sort() : undefined;
  };
  return [uids, ...(await until('etcd lists its members', members))];
}

/** The hosts lose their power, and boot at the addresses that cluster.yaml has for them. */
async function carry(names: readonly Name[]): Promise<void> {
  await rack.bootAt(Object.fromEntries(names.map((name) => [name, ADDRESSES[name]])));
  await acceptHosts(names);
}

/** With the key of a host that had the address before, SSH itself would refuse the login. */
async function acceptHosts(names: readonly Name[]): Promise<void> {
  await forgetHostKeys(names.map((name) => ADDRESSES[name]));
  await Promise.all(names.map((name) => until(`the operator reaches ${name}`, () => mustOnMachine(name, 'true'))));
}

/** What the owner does with kubeconfigs and DNS. */
async function moveClients({ api, database }: Parameters<Step['run']>[0], load: string): Promise<void> {
  await writeFile(await kubeconfigPath(), await onCluster('kubeconfig'));
  await api.start(load);
  const address = async () => {
    const found = await kubectl(['get', 'service/db', '-o', 'jsonpath={..ingress[0].ip}']);
    return found.replace(/\d+$/, '0') === addressOf(0) ? found : undefined;
  };
  database.connectTo(await until('the database has an address of the new range', address, SLOWLY));
}

async function expectNewAddressesInApi(): Promise<void> {
  const words = async (what: string, path: string) =>
    (await kubectl(['get', what, '-o', `jsonpath={${path}}`])).split(' ');
  const check = async () => {
    const tunnels = await words('nodes', '.items[*].metadata.annotations.flannel\\.alpha\\.coreos\\.com/public-ip');
    expect(tunnels).toEqual(ALL.map((name) => ADDRESSES[name]));
    const servers = await words('endpointslice/kubernetes', '.endpoints[*].addresses[0]');
    expect(servers.sort()).toEqual(CONTROL_PLANES.map((name) => ADDRESSES[name]).sort());
    const { items } = await get<List<V1Pod>>('pods', '-A', '-l', 'pod-template-generation');
    for (const pod of items.filter(({ spec, status }) => spec?.hostNetwork && status?.phase === 'Running'))
      expect(pod.status?.podIP, pod.metadata?.name).toBe(ADDRESSES[pod.spec?.nodeName as Name]);
    return true;
  };
  await until('the API has only new addresses', check, SLOWLY);
}

export const swapped: Step = {
  name: 'swapped',
  title: 'two hosts that have swapped their addresses are recognised before anything changes',
  isOutage: true,
  run: async () => {
    const { cp3, w1 } = ADDRESSES;
    const digest = 'find /etc/kubernetes /var/lib/quorate/written -type f -exec sha256sum {} + | sort';
    const files = () => Promise.all(ALL.map((name) => onConsole(name, digest)));
    const before = await files();
    await rack.bootAt({ cp3: w1, w1: cp3 });
    try {
      await acceptHosts(['cp3', 'w1']);
      const { stderr } = await quorate(UP);
      expect(stderr).toContain('code: FOREIGN_MACHINE');
      expect(stderr).toContain(`the host at ${cp3} is w1, not cp3`);
      expect(stderr).toContain(`the host at ${w1} is cp3, not w1`);
      expect(await files()).toEqual(before);
    } finally {
      await carry(['cp3', 'w1']);
    }
  },
};

export const moveHost: Step = {
  name: 'move-host',
  title: 'a control plane gets another address while the others keep running',
  isOutage: true,
  run: async () => {
    const [before, etcd] = [await identities(), await onConsole('cp1', 'pgrep -x etcd')];
    siteAddresses.moveHost(CLUSTER_FILE, 12);
    await carry(['cp2']);
    const startMs = Date.now();
    // The timer would only sometimes meet the kubelet's request for its former address.
    await mustOnMachine(
      'cp1',
      `systemd-run --collect --unit ${APPROVER} -p Restart=always -p RestartSec=2 -p StartLimitIntervalSec=0 ${APPROVE_PATH}`,
    );
    await onCluster('up', '--yes').finally(() => mustOnMachine('cp1', `systemctl stop ${APPROVER}`));
    print(`up took ${secondsSince(startMs)}`);
    await expectNewAddressesInApi();
    expect(await identities()).toEqual(before);
    expect(await onConsole('cp1', 'pgrep -x etcd')).toBe(etcd);
  },
};

export const moveSite: Step = {
  name: 'move-site',
  title: 'all hosts return in another subnet, and up is killed half-way',
  isOutage: true,
  run: async (clients) => {
    const before = await identities();
    const copies = async () => Number(await onConsole('cp1', 'ls -d /var/lib/etcd/before-move-*/member/wal | wc -l'));
    const earlierCopies = await copies();
    siteAddresses.moveSubnet(CLUSTER_FILE);
    await carry(ALL);
    await clients.api.stop();
    expect(await untilSituation('address-changed', 'the control plane has moved')).toMatchObject({
      command: 'quorate up',
    });
    const startMs = Date.now();
    // After three redirects and three of the five starts.
    const killed = await interrupt(UP, { phase: 'start-moved', steps: 6 });
    expect(killed.signal, killed.output.slice(-4_000)).toBe('SIGKILL');
    print(`up was killed after ${secondsSince(startMs)}`);
    await onCluster('up', '--yes');
    print(`both runs of up took ${secondsSince(startMs)}`);
    await moveClients(clients, 'moved');
    await expectNewAddressesInApi();
    expect(await identities()).toEqual(before);
    expect(await copies()).toBe(earlierCopies + 1);
  },
};

export const restoreElsewhere: Step = {
  name: 'restore-elsewhere',
  title: "a backup is restored to new hosts and another endpoint, and the database's host moves there",
  isOutage: true,
  run: async (clients) => {
    const word = String(Date.now());
    await apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'carried' }, stringData: { word } });
    // A restore loses what is written after the backup.
    await clients.api.stop();
    const directory = join(dirname(CLUSTER_FILE), 'backups');
    await rm(directory, { recursive: true, force: true });
    await onCluster('backup', 'save', '--to', directory);
    const archive = (await readdir(directory)).find((name) => name.endsWith('.tar.age')) ?? expect.fail('no backup');
    const lost = ALL.filter((name) => name !== 'w2');
    await rack.destroy(...lost);
    siteAddresses.moveSubnet(CLUSTER_FILE);
    await carry(['w2']);
    await installHosts(lost);
    await acceptHosts(lost);
    const startMs = Date.now();
    await onCluster('restore', join(directory, archive), '--confirm', [CLUSTER, ...lost].join());
    print(`the restore took ${secondsSince(startMs)}`);
    // A kubeconfig of the lost site needs only the new address.
    const read = [
      'get',
      'secret',
      'carried',
      '-o',
      'jsonpath={.data.word}',
      '--server',
      `https://${addressOf(10)}:6443`,
    ];
    expect(atob(await kubectl(read))).toBe(word);
    await moveClients(clients, 'elsewhere');
    await expectNewAddressesInApi();
  },
};
