// etcd runs as a user of its own. A cluster whose members run as root, as earlier versions made them, gets there while
// a client writes and after its operator was killed.
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { CLUSTER_FILE, CONTROL_PLANES, mustOnMachine, mustRun, onCluster } from '../support/cli.ts';
import { expectHealthy, untilStatus, useSharedCluster } from '../support/health.ts';
import { interrupt } from '../support/interrupt.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/journal.ts';
import { underLoad } from '../support/load.ts';
import { etcdOwner, secretFiles } from '../support/other-users.ts';
import { until } from '../support/wait.ts';

const UP = ['up', '--yes', '-f', CLUSTER_FILE];
const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const OWN = 'etcd etcd:etcd 700';

useSharedCluster();

async function expectOwnUser(): Promise<void> {
  for (const name of CONTROL_PLANES) {
    expect(await etcdOwner(name, CLUSTER_FILE), name).toBe(OWN);
    const { all, open } = await secretFiles(name, CLUSTER_FILE);
    expect(open, name).toEqual([]);
    for (const kind of [/\/member\/wal\//, /^\/run\/.*\.key$/, /\/pki\/.*\.key$/]) {
      expect(all, name).toContainEqual(expect.stringMatching(kind));
    }
  }
}

/** Gives a machine the member that versions without this user made: root's, with the originals of its keys. */
async function runAsRoot(name: string): Promise<void> {
  const pod = parse(await mustOnMachine(name, `cat ${MANIFEST}`));
  const [container] = pod.spec.containers;
  delete pod.spec.initContainers;
  delete container.securityContext;
  const mounted = container.volumeMounts.map((mount: { name: string }) => mount.name);
  pod.spec.volumes = pod.spec.volumes.filter((volume: { name: string }) => mounted.includes(volume.name));
  for (const volume of pod.spec.volumes) {
    if (volume.name === 'etcd-certs') volume.hostPath.path = '/etc/kubernetes/pki/etcd';
  }
  pod.metadata.annotations['quorate/digest'] = 'former';
  const text = Buffer.from(stringify(pod)).toString('base64');
  await mustOnMachine(
    name,
    `set -e
    systemctl disable --now quorate-etcd-files.path quorate-etcd-files.service
    rm -f /etc/systemd/system/quorate-etcd-files.* /usr/local/lib/quorate/prepare-etcd
    echo ${text} | base64 -d > /etc/kubernetes/etcd.new
    cp /etc/kubernetes/etcd.new /var/lib/quorate/written${MANIFEST}
    mv /etc/kubernetes/etcd.new ${MANIFEST}
    systemctl daemon-reload`,
  );
  await until(`etcd of ${name} runs as root`, async () => {
    expect(await etcdOwner(name, CLUSTER_FILE)).toMatch(/^root /);
    return true;
  });
  await mustOnMachine(name, 'chown -R root:root /var/lib/etcd; rm -rf /run/quorate/etcd; userdel etcd');
  // `health` misses the services of the user.
  await untilStatus({ quorum: { voters: 3, up: 3 } });
}

describe("etcd's data, its keys and backups", () => {
  it('cannot be read by other users, on any control plane', async () => {
    await onCluster('etcd', 'snapshot', 'save');
    await expectOwnUser();
  });
});

describe('a cluster whose members run as root', () => {
  it('moves to the user one member at a time, also after a run that was killed, and loses no write', async () => {
    for (const name of CONTROL_PLANES) await runAsRoot(name);
    await underLoad('etcd-user', async () => {
      const run = await interrupt(UP, { phase: 'roll-control-planes', commands: 20 });
      expect(run.signal, run.output).toBe('SIGKILL');
      await mustRun(UP);
    });
    expectOneAfterAnother(stepsOf(await lastRun(), 'roll'));
    await expectHealthy();
    await expectOwnUser();
    expect((await mustRun(UP)).stdout).toContain('nothing to do');
  });

  it('uses a user `etcd` that its machine had before, with any number', async () => {
    const [name] = CONTROL_PLANES;
    await runAsRoot(name);
    await mustOnMachine(
      name,
      'groupdel etcd 2>/dev/null; groupadd --gid 4321 etcd && useradd --uid 4322 --gid 4321 --no-create-home etcd',
    );
    await mustRun(UP);
    await expectOwnUser();
    expect(await mustOnMachine(name, 'stat -c %u:%g /var/lib/etcd')).toContain('4322:4321');
  });
});
