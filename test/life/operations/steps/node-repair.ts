// A damaged image, and two addresses with a second owner, all at once.

import { execa } from 'execa';
import { expect } from 'vitest';
import type { PublishedSituation } from '../../../../src/cluster/findings/views.ts';
import type { Diagnosis } from '../../../../src/diagnosis/diagnose.ts';
import { ADDRESSES, CLUSTER_FILE, ENDPOINT, mustOnMachine, quorate } from '../../../support/cli.ts';
import { takeWayOut } from '../../../support/faults/recover.ts';
import { rack } from '../../../support/hosts/site.ts';
import { kubectl } from '../../../support/kubectl.ts';
import { until } from '../../../support/wait.ts';
import { untilReadyOn } from '../../applications/postgres.ts';
import { print, type Step, secondsSince } from '../../step.ts';

const VIP = new URL(ENDPOINT).hostname;
/** A link's name has at most 15 characters. */
const DEVICE = 'quorate-other';
const MAC = '02:00:00:00:77:02';
const PLUGIN = '/opt/cni/bin/bandwidth';
const PROXY_ON_W2 = ['-n', 'kube-system', 'pod', '-l', 'k8s-app=kube-proxy', '--field-selector', 'spec.nodeName=w2'];
/** Hosts may share these files through hard links, so they are replaced and not truncated. */
const EMPTY_FILES = `set -e
for file in $(find /var/lib/containerd/*.overlayfs/snapshots -type f -name kube-proxy -size +1M) ${PLUGIN}; do
  rm $file
  install -m 755 /dev/null $file
done`;
const PLUG_IN = `bridge=$(ip -o route get ${ADDRESSES.w2} | sed 's/.* dev //; s/ .*//')
ip netns add ${DEVICE}
ip link add ${DEVICE} up address fe:ff:ff:ff:77:02 master $bridge type veth peer name eth0 address ${MAC} netns ${DEVICE}
ip -n ${DEVICE} address add $0/24 dev eth0
ip -n ${DEVICE} link set eth0 up`;
const UNPLUG = `ip link delete ${DEVICE}; ip netns delete ${DEVICE}; ip neigh flush to $0`;

const holdsVip = async (name: string) => (await mustOnMachine(name, `ip -o address show to ${VIP}/32`)).includes(VIP);
const nodeUid = () => kubectl(['get', 'node', 'w2', '-o', 'jsonpath={.metadata.uid}']);

async function findAll(standby: string, address: string): Promise<Record<'image' | 'leftover', PublishedSituation>> {
  const { stdout } = await quorate(['diagnose', '-o', 'json', '-f', CLUSTER_FILE]);
  const { situations } = JSON.parse(stdout) as Diagnosis;
  print(`diagnose: ${situations.map(({ title, command }) => `${title} (${command})`).join('; ')}`);
  const about = (text: string) => situations.find(({ title }) => title.includes(text)) ?? expect.fail(`no ${text}`);
  const [image, leftover] = [about('kube-proxy does not run'), about(`the virtual IP, ${VIP}`)];
  expect(image.command).toBe('quorate machine reboot w2 --repair');
  expect(leftover.command).toContain(`exec ${standby} --`);
  expect(about(`Service default/db, ${address}`).found.join()).toContain(MAC);
  return { image, leftover };
}

export const nodeRepair: Step = {
  name: 'node-repair',
  title: 'diagnose finds a damaged image and two addresses with a second owner, and its commands end that',
  // Connections that have reached the wrong holder of the virtual IP break.
  isOutage: true,
  run: async ({ database }) => {
    const uid = await nodeUid();
    const address = await kubectl(['get', 'service/db', '-o', 'jsonpath={..ingress[0].ip}']);
    await mustOnMachine('w2', EMPTY_FILES);
    await kubectl(['delete', ...PROXY_ON_W2]);
    const standby = (await holdsVip('cp3')) ? 'cp2' : 'cp3';
    await mustOnMachine(standby, `ip address add ${VIP}/32 dev host0`);
    const { image, leftover } = await execa('sh', ['-ec', PLUG_IN, address])
      .then(() => until('diagnose names all three faults', () => findAll(standby, address), { everyMs: 5_000 }))
      .finally(() => execa('sh', ['-c', UNPLUG, address], { reject: false }));

    await takeWayOut(leftover);
    expect(await holdsVip(standby)).toBe(false);

    const startMs = Date.now();
    const repairing = takeWayOut(image);
    await Promise.all([repairing, rack.asFirmware(repairing, ['w2'])]);
    print(`the repair of w2 took ${secondsSince(startMs)}`);
    expect(await kubectl(['get', ...PROXY_ON_W2, '-o', 'jsonpath={..containerStatuses[0].ready}'])).toBe('true');
    await mustOnMachine('w2', `test -s ${PLUGIN} && systemctl is-enabled kubelet`);
    expect(await nodeUid()).toBe(uid);
    // No registry has the database's image.
    await untilReadyOn('db', ['w2']);
    await database.expectNothingLost();
  },
};
