// Machines join, reboot and leave in a cluster whose Secrets were encrypted by hand. Then kubeadm takes it back.
import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { PlanReport } from '../../src/change/engine/plan.ts';
import { startLedger, withLedgerClients } from '../support/clients/ledger.ts';
import { interrupt } from '../support/faults/interrupt.ts';
import { members } from './support/clients.ts';
import { importsEncryption, secretOn } from './support/encryption.ts';
import { awaitSettled } from './support/kubeadm.ts';
import { type Cluster, useShape } from './support/owned-cluster.ts';
import { OWNERS_SECRET } from './support/shapes.ts';
import { VERSIONS } from './support/software.ts';

const PREFIX = '10.154.0';
const ENDPOINT = `${PREFIX}.10:8443`;
const API_IMAGE = imageReference('kube-apiserver', VERSIONS[0]);
const SAVED_IMAGE = 'localhost/saved:api';
const IMAGES = 'ctr -n k8s.io images';

/** As kubeadm's manual has it for hosts without a package manager. */
const TO_PLAIN_FILES = `ln /usr/bin/kube{adm,let,ctl} /usr/local/bin/
  cp -r /usr/lib/systemd/system/kubelet.service* /etc/systemd/system/
  sed -i s,/usr/bin/,/usr/local/bin/, /etc/systemd/system/kubelet.service{,.d/*}
  dpkg --purge --force-hold kubeadm kubelet kubectl
  systemctl reenable kubelet; systemctl restart kubelet`;

function addMachine({ hosts, edit }: Cluster, name: string, role: string): void {
  const ssh = { host: hosts.address(name), user: 'root', keyPath: hosts.ssh.keyPath };
  edit((document) => document.addIn(['spec', 'machines'], document.createNode({ name, role, ssh })));
}

const nodes = async ({ kubectl }: Cluster, host = 'cp1') =>
  (await kubectl("get nodes -o jsonpath='{.items[*].metadata.name}'", host)).split(' ');

/** Its API server cannot start, which shows only after its etcd member has joined. */
const breakApiServer = ({ hosts }: Cluster, host: string) =>
  hosts.run(
    host,
    `${IMAGES} tag ${API_IMAGE} ${SAVED_IMAGE}; ${IMAGES} tag --force ${imageReference('pause', VERSIONS[0])} ${API_IMAGE}`,
  );

const repairApiServer = ({ hosts }: Cluster, host: string) =>
  hosts.run(
    host,
    `${IMAGES} tag --force ${SAVED_IMAGE} ${API_IMAGE}; ${IMAGES} rm ${SAVED_IMAGE}; systemctl restart containerd`,
  );

async function expectNoTrace({ hosts, kubectl }: Cluster, host: string): Promise<void> {
  const files =
    "find /etc/kubernetes /run/quorate-kubeadm* /var/lib/etcd /data -type f ! -name '.*' 2>/dev/null || true";
  expect(await hosts.run(host, `${files}; pgrep -lx 'etcd|kubelet' || true`)).toBe('');
  const descriptions = await kubectl("-n kube-system get secrets -o jsonpath='{..description}'");
  expect(descriptions.split(' ').map(atob).join()).not.toContain('quorate');
}

describe('D: a single machine with plain files and its own data directory', () => {
  const cluster = useShape('D', 'man', PREFIX);
  const { hosts, kubectl } = cluster;

  it('refuses joins until a flag that was added by hand is imported', async () => {
    await hosts.run('cp1', TO_PLAIN_FILES);
    await Promise.all([hosts.add('cp2', 'cp3'), hosts.asOwner('cp1', ['encrypt'], randomBytes(32).toString('base64'))]);
    await awaitSettled(hosts);
    await kubectl(`create secret generic ${OWNERS_SECRET.name} --from-literal value=${OWNERS_SECRET.value}`);
    expect((await cluster.adopt('--yes')).exitCode).toBe(0);
    cluster.edit((document) => document.setIn(['spec', 'controlPlaneEndpoint'], ENDPOINT));
    for (const name of ['cp2', 'cp3']) addMachine(cluster, name, 'control-plane');
    await importsEncryption(cluster, 'up');
  });

  it('goes back to one member when the third control plane fails', async () => {
    await breakApiServer(cluster, 'cp3');
    const writer = cluster.write();
    const { stderr } = await cluster.attempt('up', '--yes');
    expect((await writer.stop()).lost).toEqual([]);
    expect(stderr).toContain('code: JOIN_FAILED');
    expect(stderr).toContain('the join of cp2 was undone too');
    expect([await members(cluster), await nodes(cluster)]).toEqual([['cp1'], ['cp1']]);
    for (const host of ['cp2', 'cp3']) await expectNoTrace(cluster, host);
  });

  it('joins the same hosts afterwards, although the operator is killed at two members', async () => {
    await repairApiServer(cluster, 'cp3');
    const writer = cluster.write();
    const place = { phase: 'kubeadm-join-control-planes', steps: 3 };
    expect((await interrupt(['up', '--yes', '-f', cluster.file], place, 'SIGKILL', cluster.env)).signal).toBe(
      'SIGKILL',
    );
    await cluster.run('up', '--yes');
    expect((await writer.stop()).lost).toEqual([]);
    expect(await members(cluster)).toEqual(['cp1', 'cp2', 'cp3']);
    expect(await secretOn(cluster, 'cp3')).toBe(OWNERS_SECRET.value);
    expect(await hosts.run('cp3', 'command -v kubelet; ls /data/etcd')).toBe('/usr/local/bin/kubelet\nmember\n');
    expect(await kubectl("get nodes -o jsonpath='{..taints}'")).toBe('');
    expect(await cluster.run('import', 'kubeadm')).toContain('kubeadm would write what runs');
    expect((JSON.parse(await cluster.run('plan', '-o', 'json')) as PlanReport).changes).toBe(0);
  });

  it('joins a worker, and replaces it', async () => {
    const uid = () => kubectl("get node w1 -o jsonpath='{.metadata.uid}'");
    await hosts.add('w1');
    addMachine(cluster, 'w1', 'worker');
    await cluster.run('up', '--yes');
    const first = await uid();
    await cluster.run('machine', 'replace', 'w1', '--yes');
    expect(await uid()).not.toBe(first);
  });

  it('is rebooted, and a database keeps its quorum', async () => {
    const kubeconfig = await cluster.run('kubeconfig');
    const addresses = hosts.present.map((host) => hosts.address(host));
    const ledger = { kubeconfig, version: VERSIONS[0], nodes: ['cp2', 'cp3', 'w1'], addresses };
    await startLedger(ledger);
    const writer = cluster.write();
    writer.use(ENDPOINT);
    await withLedgerClients(ledger, async () => {
      const reboot = cluster.run('machine', 'reboot', '--yes');
      await hosts.asFirmware(reboot);
      await reboot;
    });
    expect((await writer.stop()).lost).toEqual([]);
    await kubectl('delete namespace ledger');
    await kubectl('delete persistentvolumes --all');
  });

  it('removes the worker', async () => {
    await cluster.run('reset', 'w1', '--yes');
    expect(await nodes(cluster)).not.toContain('w1');
    await expectNoTrace(cluster, 'w1');
  });

  it('can be upgraded by kubeadm alone after its release', async () => {
    cluster.edit((document) => document.deleteIn(['spec', 'machines', 3]));
    await cluster.run('release', '--yes');
    const writer = cluster.write();
    writer.use(ENDPOINT);
    // There is no later release, and the check of the system fails in containers.
    await hosts.run('cp2', `kubeadm upgrade apply ${VERSIONS[0]} --yes --ignore-preflight-errors SystemVerification`);
    await awaitSettled(hosts, 0, 'cp2');
    expect((await writer.stop()).lost).toEqual([]);
  });
});
