// Zones and data are lost.
import { expect } from 'vitest';
import { expectHealthy } from '../../../support/checks/health.ts';
import { ADDRESSES, CLUSTER, json, mustOnMachine, onCluster, onMachine } from '../../../support/cli.ts';
import { rack } from '../../../support/hosts/site.ts';
import { kubectl } from '../../../support/kubectl.ts';
import { until } from '../../../support/wait.ts';
import { putWebPodsOnW1, readyPods, untilReadyOn } from '../../applications/postgres.ts';
import { print, type Step, secondsSince } from '../../step.ts';

const AWAIT_ETCD = 'until curl -so /dev/null -m 1 http://127.0.0.1:2381/metrics; do sleep 0.3; done';
/** What a client reports when its node's load balancer has no server for it. */
const REFUSED = 'server gave HTTP response to HTTPS client';
const identities = async (app: string) =>
  (await readyPods(app)).map(({ metadata, status }) => [metadata?.uid, status?.containerStatuses?.[0]?.restartCount]);

export const zone: Step = {
  name: 'zone',
  title: 'zone a loses power until its pods run elsewhere',
  isOutage: true,
  run: async ({ api, database }) => {
    await putWebPodsOnW1();
    const before = await identities('db');
    const lostMs = Date.now();
    await rack.cutPower('cp1', 'w1');
    await api.untilWritten();
    await untilReadyOn('web', ['w2', 'w2']);
    print(`its pods run elsewhere after ${secondsSince(lostMs)}`);
    await database.untilWritten();
    await rack.switchOn('cp1', 'w1');
    await expectHealthy();
    expect(await identities('db')).toEqual(before);
  },
};

export const twoZones: Step = {
  name: 'two-zones',
  title: 'zones b and c lose power, with the quorum and the database, and return',
  isOutage: true,
  run: async ({ api }) => {
    await rack.cutPower('cp2', 'cp3', 'w2');
    const isUnready = async () =>
      (await onMachine('cp1', `curl -fsk https://${ADDRESSES.cp1}:6443/readyz`)).exitCode === 22;
    await until("cp1's API server listens, but has no quorum", async () => (await isUnready()) || undefined);
    const bootMs = Date.now();
    await rack.switchOn('cp2', 'cp3', 'w2');
    await Promise.all(['cp2', 'cp3'].map((name) => mustOnMachine(name, AWAIT_ETCD)));
    print(`both etcd members respond ${secondsSince(bootMs)} after the power returned`);
    await api.untilWritten();
    print(`the API takes writes after ${secondsSince(bootMs)}`);
    // cp1's API server would have kept the first of these kubelets waiting, before it starts etcd.
    const logs = await Promise.all(['cp2', 'cp3'].map((name) => mustOnMachine(name, 'journalctl -b -u kubelet')));
    expect(logs.filter((log) => log.includes(REFUSED)).length).toBeGreaterThan(0);
  },
};

export const restore: Step = {
  name: 'restore-secret',
  title: 'a backup brings a deleted Secret back, and the database runs throughout',
  run: async ({ api }) => {
    await kubectl(['create', 'secret', 'generic', 'kept', '--from-literal=word=plain']);
    // A restore loses what is written after the backup.
    await api.stop();
    await json('backup', 'save');
    await kubectl(['delete', 'secret', 'kept']);
    await kubectl(['create', 'configmap', 'after-the-backup']);
    const before = await identities('db');
    await onCluster('restore', 'latest', '--confirm', CLUSTER);
    await api.start('restored');
    expect(atob(await kubectl(['get', 'secret', 'kept', '-o', 'jsonpath={.data.word}']))).toBe('plain');
    await expect(kubectl(['get', 'configmap', 'after-the-backup'])).rejects.toThrow(/not found/);
    await expectHealthy();
    expect(await identities('db')).toEqual(before);
  },
};
