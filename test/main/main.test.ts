// The main job on one real cluster, in order: each step needs the one before it, and the first failure ends the run.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { QuorateError } from '../../src/core/errors.ts';
import { LOCAL_VOLUMES_DIR } from '../../src/node/paths.ts';
import { answerAt, answersByName, startWorkload, workloadPods } from '../support/applications/workload.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { clustersOnHost, kernelSettings, traces } from '../support/checks/host-state.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/checks/journal.ts';
import { servedNames } from '../support/checks/served-names.ts';
import {
  ADDRESSES,
  CLUSTER,
  CLUSTER_FILE,
  CONTROL_PLANES,
  json,
  mustOnMachine,
  mustRun,
  quorate,
} from '../support/cli.ts';
import { underLoad } from '../support/clients/load.ts';
import { startWriting } from '../support/clients/writer.ts';
import { losePermanently } from '../support/faults/loss.ts';
import { apply, get, kubectl } from '../support/kubectl.ts';
import { variant } from '../support/variant.ts';
import { until } from '../support/wait.ts';

interface Status {
  readonly endpoint: { readonly vipHolders: readonly string[] };
  readonly quorum: { readonly voters: number; readonly up: number };
}

interface Label {
  readonly keys: number;
  readonly contentHash: string;
}

interface Restored extends Label {
  readonly restoredRevision: number;
  readonly bump: number;
}

const up = (file: string) => mustRun(['up', '--yes', '-f', file]);
const down = () => mustRun(['down', '--yes', '-f', CLUSTER_FILE]);
let clustersBefore: readonly string[];
let settingsBefore: string;
let backup: string;
let restored: Restored;
const directory = await mkdtemp(join(tmpdir(), 'quorate-backup-'));

beforeAll(async () => {
  await down();
  clustersBefore = await clustersOnHost();
  settingsBefore = await kernelSettings();
});

afterAll(async () => {
  await rm(directory, { recursive: true, force: true });
  if (process.env.QUORATE_TEST_KEEP === undefined) await down();
});

describe('a cluster of three control planes and two workers', () => {
  it('is built by up, and is healthy', async () => {
    await mustRun(['up', '--yes', '-f', CLUSTER_FILE]);
    await expectHealthy();
    expect(await json<Status>('status')).toMatchObject({ quorum: { voters: 3, up: 3 } });
  });

  it('has nothing that one failure takes down', async () => {
    expect((await mustRun(['assess', '-f', CLUSTER_FILE])).stdout).toContain('single failures takes anything down.');
  });

  it('is not changed by a second up', async () => {
    expect(await json('up', '--yes')).toMatchObject({ kind: 'Up', cluster: CLUSTER, changes: 0, phases: [] });
  });

  it('serves a workload by name and by NodePort, across nodes', async () => {
    await startWorkload();
    const pods = await workloadPods();
    expect(pods.map(({ spec }) => spec.nodeName).sort()).toEqual(['w1', 'w2']);
    const names = pods.map(({ metadata }) => metadata.name).sort();
    for (const pod of pods) {
      await until(`both pods answer ${pod.metadata.name} by name`, async () =>
        new Set(await answersByName(pod)).size === names.length ? true : undefined,
      );
    }
    expect(names).toContain(await answerAt('cp1'));
  });

  it('serves it at the address of a LoadBalancer Service', async () => {
    await kubectl(['expose', 'service', 'web', '--name=outside', '--type=LoadBalancer', '--target-port=8080']);
    const answer = await until('the Service answers this host', async () => {
      const ip = await kubectl(['get', 'service', 'outside', '-o', 'jsonpath={.status.loadBalancer.ingress[0].ip}']);
      return ip === '' ? undefined : (await fetch(`http://${ip}/hostname`)).text();
    });
    expect((await workloadPods()).map(({ metadata }) => metadata.name)).toContain(answer);
  });

  it('keeps every acknowledged write when the holder of the virtual IP loses its power', async () => {
    const [holder = ''] = (await json<Status>('status')).endpoint.vipHolders;
    const writer = await startWriting('power-cut');
    const untilWritten = async (what: string) => {
      const { length } = writer.acknowledged;
      await until(what, async () => (writer.acknowledged.length > length ? true : undefined));
    };
    await untilWritten('writes are acknowledged');
    await mustRun(['machine', 'kill', holder, '--yes', '-f', CLUSTER_FILE]);
    await untilWritten('writes go on without that machine');
    const { endpoint, quorum } = await json<Status>('status');
    expect(quorum).toMatchObject({ voters: 3, up: 2 });
    expect(endpoint.vipHolders).toHaveLength(1);
    expect(endpoint.vipHolders).not.toContain(holder);
    await mustRun(['machine', 'start', holder, '-f', CLUSTER_FILE]);
    await expectHealthy();
    await writer.expectNothingLost();
  });

  it('takes a change through one control plane after the other', async () => {
    const file = await variant((document) => {
      document.setIn(['spec', 'certSANs'], ['api.example.org']);
      // A new certificate alone restarts nothing.
      document.setIn(['spec', 'scheduler'], { extraArgs: { v: '1' } });
    });
    await underLoad('rolling-change', async () => void (await up(file)));
    for (const name of CONTROL_PLANES) expect(await servedNames(ADDRESSES[name])).toContain('DNS:api.example.org');
    const rolled = stepsOf(await lastRun(), 'roll');
    expect(rolled.map(({ machine }) => machine).sort()).toEqual([...CONTROL_PLANES]);
    expectOneAfterAnother(rolled);
  });

  it('comes back from a backup after all control planes are lost, disks included', async () => {
    await kubectl(['create', 'secret', 'generic', 'kept', '--from-literal=word=plain']);
    backup = (await json<{ path: string }>('backup', 'save', '--to', directory)).path;
    const { archives } = await json<{ archives: readonly { label: Label }[] }>('backup', 'list');
    await kubectl(['create', 'configmap', 'after-the-backup']);
    const pods = await workloadPods();
    await losePermanently(CONTROL_PLANES);
    restored = await json<Restored>('restore', backup, '--confirm', CLUSTER);
    const { keys, contentHash } = archives[0]?.label ?? {};
    expect(restored).toMatchObject({ keys, contentHash });
    await expectHealthy();
    expect(await get('secret', 'kept')).toMatchObject({ data: { word: Buffer.from('plain').toString('base64') } });
    await expect(kubectl(['get', 'configmap', 'after-the-backup'])).rejects.toThrow(/not found/);
    // The workers' pods went on all the while.
    expect(await workloadPods()).toMatchObject(
      pods.map(({ metadata, status }) => ({
        metadata: { name: metadata.name },
        status: { containerStatuses: [{ restartCount: status.containerStatuses[0]?.restartCount }] },
      })),
    );
    expect(await json('up', '--yes')).toMatchObject({ changes: 0 });
  });

  it('goes back to the same backup while it runs, keeps the former data, and never goes back in revisions', async () => {
    await kubectl(['delete', 'secret', 'kept']);
    const second = await json<Restored>('restore', backup, '--confirm', CLUSTER);
    expect(second.restoredRevision).toBeGreaterThan(restored.restoredRevision);
    expect(second.bump % 1_000_000_000).toBe(0);
    for (const name of CONTROL_PLANES) await mustOnMachine(name, 'test -d /var/lib/etcd/before-restore-*/member');
    await expectHealthy();
    expect(await get('secret', 'kept')).toMatchObject({ data: { word: Buffer.from('plain').toString('base64') } });
  });

  it('gives up the volume of a pinned pod only by its claim, and no other volume with it', async () => {
    const withVolume = (name: string, nodeSelector: object) => {
      const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
      const command = ['sh', '-c', 'echo kept > /data/only-copy; sleep 3600'];
      const volumeMounts = [{ name: 'data', mountPath: '/data' }];
      const pod = {
        nodeSelector,
        terminationGracePeriodSeconds: 1,
        containers: [{ name, image: 'busybox:1.37.0-musl', command, volumeMounts }],
        volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
      };
      return [
        { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec: claim },
        { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: pod },
      ];
    };
    const read = async (machine: string) =>
      (
        await mustOnMachine(
          machine,
          `cat ${LOCAL_VOLUMES_DIR}/*_keeper/only-copy ${LOCAL_VOLUMES_DIR}/*_ledger/only-copy`,
        )
      ).trim();
    await kubectl(['cordon', 'w1']);
    await apply(...withVolume('keeper', { 'kubernetes.io/hostname': 'w2' }), ...withVolume('ledger', {}));
    await until('the pods have written their volumes', () => read('w2'));
    await kubectl(['uncordon', 'w1']);
    const file = await variant((document) => document.deleteIn(['spec', 'machines', 4]));
    const removal = ['up', '--yes', '-f', file, '-o', 'json'];
    const refusalOf = async (names: string): Promise<QuorateError> => {
      const { exitCode, stdout, stderr } = await quorate([...removal, '--confirm', names]);
      expect(exitCode, stderr).toBe(3);
      return JSON.parse(stdout || stderr).error;
    };
    const { hint, message } = await refusalOf('w2');
    expect(hint).toContain(`quorate ${removal.join(' ')} --confirm default/keeper`);
    expect(message).toContain("w1 does not match the pod's nodeSelector");
    expect(message).not.toContain('default/ledger');

    await kubectl(['cordon', 'w1']);
    expect((await refusalOf('default/keeper')).data?.confirm).toEqual(['default/ledger']);
    await kubectl(['uncordon', 'w1']);
    expect(await read('w2')).toBe('kept\nkept');

    const { volumes } = JSON.parse((await mustRun([...removal, '--confirm', 'default/keeper'])).stdout);
    // The drain has deleted the pod that tied the keeper's volume to w2.
    const fates = volumes.map(({ claim, data }: Readonly<Record<string, string>>) => `${claim} ${data}`);
    expect(fates.sort()).toEqual(['default/keeper moved', 'default/ledger moved']);
    expect(await read('w1')).toBe('kept\nkept');
  });

  it('is gone after down, and a second down has nothing to do', async () => {
    expect(await traces(CLUSTER)).not.toEqual([]);
    await down();
    expect(await traces(CLUSTER)).toEqual([]);
    // Kernel settings stay raised while another cluster runs on this host.
    if (clustersBefore.length + (await clustersOnHost()).length === 0)
      expect(await kernelSettings()).toBe(settingsBefore);
    expect(await json('down', '--yes')).toMatchObject({ kind: 'Down', destroyed: [] });
  });
});
