// A cluster of the oldest supported minor version gets a patch release under load, first with a broken API server.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StoredArchive } from '../../src/backup-archive/store.ts';
import { NODE_BALANCER_SOCKET } from '../../src/node/paths.ts';
import { takeFromConda } from '../adopt/support/software.ts';
import { ADDRESSES, CONTROL_PLANES, mustOnMachine, mustRun, quorate } from '../support/cli.ts';
import { expectHealthy } from '../support/health.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/journal.ts';
import { underLoad } from '../support/load.ts';
import { firstToRoll, runningVersions, upgradeState } from '../support/upgrade.ts';
import { variant } from '../support/variant.ts';

/** The oldest minor version that quorate builds, in two releases that it does not list. */
const [BEFORE, AFTER] = ['v1.34.0', 'v1.34.3'] as const;
const API_SERVER = `registry.k8s.io/kube-apiserver:${AFTER}`;
const LOADER = '/lib64/ld-linux-x86-64.so.2';
/** conda-forge's programs need the loader, which packed images lack. */
const WITH_LOADER = { extraVolumes: [{ name: 'loader', hostPath: LOADER, mountPath: LOADER, readOnly: true }] };
/** Other tests use these pins too, which saves builds. */
const fileWith = (kubernetesVersion: string, containerd: string) =>
  variant((document) => {
    document.setIn(['spec', 'kubernetesVersion'], kubernetesVersion);
    document.setIn(['spec', 'versions', 'containerd'], containerd);
    document.setIn(['spec', 'versions', 'etcd'], 'v3.6.16');
    for (const component of ['apiServer', 'controllerManager', 'scheduler'])
      document.setIn(['spec', component], structuredClone(WITH_LOADER));
  });
const former = await fileWith(BEFORE, 'v2.4.2');
const file = await fileWith(AFTER, 'v2.4.3');

beforeAll(async () => {
  for (const version of [BEFORE, AFTER]) await takeFromConda(version);
  for (const path of [former, file]) await mustRun(['artifacts', 'pull', '-f', path]);
  await mustRun(['down', '--yes', '-f', file]);
  await mustRun(['up', '--yes', '-f', former]);
});

afterAll(() => mustRun(['down', '--yes', '-f', file]));

describe('an upgrade whose API server crashes', () => {
  it('rolls that machine back, stops, and loses nothing', async () => {
    const victim = await firstToRoll(file);
    // pause is no API server: it ignores its arguments and serves nothing.
    await mustOnMachine(victim, `ctr -n k8s.io images tag --force registry.k8s.io/pause:3.10.2 ${API_SERVER}`);
    await underLoad('sabotage', async () => {
      const run = await quorate(['up', '--yes', '-f', file, '-o', 'plain']);
      expect(run.exitCode, run.stderr).toBe(7);
      expect(run.stderr).toContain('code: ROLLED_BACK');
      expect(run.stderr).toContain(victim);
      expect(run.stderr).toContain('quorate upgrade --rollback');
    });
    expect(await runningVersions(file)).toEqual([BEFORE]);
    expect(await upgradeState(file)).toMatchObject({ version: BEFORE, upgradingTo: AFTER });
    await expectHealthy(file);
    await mustOnMachine(victim, `ctr -n k8s.io images rm ${API_SERVER}`);
  });
});

describe('the upgrade', () => {
  it('goes through with the same command, one control plane after the other, and clients go on', async () => {
    await underLoad('upgrade', async () => void (await mustRun(['up', '--yes', '-f', file])));
    const rolled = stepsOf(await lastRun(), 'roll').filter(({ machine = '' }) => machine.startsWith('cp'));
    expect(rolled).toHaveLength(3);
    expectOneAfterAnother(rolled);
    expect(await runningVersions(file)).toEqual([AFTER]);
    expect(await upgradeState(file)).toMatchObject({ version: AFTER, previous: BEFORE });
    const { archives } = JSON.parse((await mustRun(['etcd', 'snapshot', 'list', '-f', file, '-o', 'json'])).stdout);
    expect(archives.map(({ label }: StoredArchive) => label.kubernetesVersion)).toContain(BEFORE);
    for (const name of CONTROL_PLANES) await mustOnMachine(name, 'test ! -e /var/lib/quorate/snapshots');
    expect((await mustRun(['up', '--yes', '-f', file])).stdout).toContain('nothing to do');
  });

  it('leaves no API server drained on any node', async () => {
    for (const name of Object.keys(ADDRESSES)) {
      const servers = await mustOnMachine(name, `echo 'show stat' | socat stdio ${NODE_BALANCER_SOCKET}`);
      expect(servers).toContain('kube-apiserver,cp1,');
      expect(servers).not.toContain('DRAIN');
    }
  });
});
