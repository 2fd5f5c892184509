// A cluster of the oldest supported minor version gets a patch release under load, after three attempts that fail.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StoredArchive } from '../../src/backup-archive/store.ts';
import { NODE_BALANCER_SOCKET } from '../../src/node/paths.ts';
import { takeFromConda } from '../adopt/support/software.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/checks/journal.ts';
import {
  firstToRoll,
  killUpAt,
  runningVersions,
  upgradeState,
  whileApiServerStops,
} from '../support/checks/upgrade.ts';
import { ADDRESSES, CONTROL_PLANES, mustOnMachine, mustRun, quorate } from '../support/cli.ts';
import { underLoad } from '../support/clients/load.ts';
import { variant } from '../support/variant.ts';

/** The oldest minor version that quorate builds, in two releases that it does not list. */
const [BEFORE, AFTER] = ['v1.34.0', 'v1.34.3'] as const;
const API_SERVER = `registry.k8s.io/kube-apiserver:${AFTER}`;
const LOADER = '/lib64/ld-linux-x86-64.so.2';
/** conda-forge's programs need the loader, which packed images lack. */
const WITH_LOADER = { extraVolumes: [{ name: 'loader', hostPath: LOADER, mountPath: LOADER, readOnly: true }] };
/** Other tests use these pins too, which saves builds. */
const fileWith = (kubernetesVersion: string) =>
  variant((document) => {
    document.setIn(['spec', 'kubernetesVersion'], kubernetesVersion);
    document.setIn(['spec', 'versions', 'containerd'], 'v2.4.2');
    document.setIn(['spec', 'versions', 'etcd'], 'v3.6.16');
    for (const component of ['apiServer', 'controllerManager', 'scheduler'])
      document.setIn(['spec', component], structuredClone(WITH_LOADER));
  });
const former = await fileWith(BEFORE);
const file = await fileWith(AFTER);

/** The kubelet refuses a flag from this file, which belongs to the owner of the machine. */
const BREAK_KUBELET = `mkdir -p /etc/default && printf 'KUBELET_EXTRA_ARGS=--no-such-flag\\n' > /etc/default/kubelet`;
const MEND_KUBELET = 'rm -f /etc/default/kubelet && systemctl restart kubelet';

beforeAll(async () => {
  for (const version of [BEFORE, AFTER]) await takeFromConda(version);
  for (const path of [former, file]) await mustRun(['artifacts', 'pull', '-f', path]);
  await mustRun(['down', '--yes', '-f', file]);
  await mustRun(['up', '--yes', '-f', former]);
});

afterAll(() => mustRun(['down', '--yes', '-f', file]));

describe('an upgrade that is killed in the middle of a machine', () => {
  it('is rolled back on request, and clients go on', async () => {
    // The rollback rewrites its file.
    const copy = await fileWith(AFTER);
    await underLoad('killed-and-back', async () => {
      await killUpAt(copy, whileApiServerStops(await firstToRoll(copy)));
      await mustRun(['upgrade', '--rollback', '--yes', '-f', copy]);
    });
    expect(await runningVersions(copy)).toEqual([BEFORE]);
    expect(await upgradeState(copy)).toMatchObject({ version: BEFORE, wanted: BEFORE });
  });
});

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

describe('an upgrade whose kubelet does not start', () => {
  it('rolls that machine back, and stops', async () => {
    const victim = await firstToRoll(file);
    await mustOnMachine(victim, BREAK_KUBELET);
    await underLoad('kubelet-does-not-start', async () => {
      const run = await quorate(['up', '--yes', '-f', file, '-o', 'plain']);
      // The owner's file is still there, so the old kubelet may not start either. The run stops at this machine in
      // any case.
      expect(run.exitCode, run.stderr).toBe(7);
      expect(run.stderr).toMatch(/ROLLED_BACK|NODE_NOT_GOOD/);
      expect(run.stderr).toContain(victim);
    });
    await mustOnMachine(victim, MEND_KUBELET);
    expect(await runningVersions(file)).toEqual([BEFORE]);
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
    const { archives } = JSON.parse((await mustRun(['backup', 'list', '-f', file, '-o', 'json'])).stdout);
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
