// A minor upgrade fails and is rolled back. The next one goes in stages, and other work happens between them.
import { expect } from 'vitest';
import { imageReference } from '../../../src/artifacts/catalog.ts';
import { expectError } from '../../support/checks/errors.ts';
import { expectHealthy } from '../../support/checks/health.ts';
import { rollOrder, runningVersions, upgradeState } from '../../support/checks/upgrade.ts';
import { CLUSTER, CLUSTER_FILE, json, onCluster, PREVIOUS_MINOR, quorate, VERSION } from '../../support/cli.ts';
import { installHosts } from '../../support/hosts/site.ts';
import { kubectl } from '../../support/kubectl.ts';
import { variant } from '../../support/variant.ts';
import { moveDatabaseTo } from '../applications/database.ts';
import { expectCleanShutdown } from '../applications/postgres.ts';
import { atConsole } from '../host-settings.ts';
import { joinWith, rebootMachine } from '../machines.ts';
import { expectControlPlanesRolledInTurn, print, type Step } from '../step.ts';

const UPGRADE = ['upgrade', '--to', VERSION, '--yes'];
const IMAGES = 'ctr -n k8s.io images';

/** Asks the kubelets and the record. */
async function expectHeld(...names: readonly string[]): Promise<void> {
  const { nodes, heldWorkers = {} } = await upgradeState();
  const held = Object.fromEntries(names.map((name) => [name, PREVIOUS_MINOR]));
  expect(nodes).toEqual(nodes.map(({ name }) => ({ name, version: held[name] ?? VERSION })));
  expect(heldWorkers).toEqual(held);
}

export const minorRollback: Step = {
  name: 'minor-rollback',
  title: `the second control plane fails at ${VERSION} and is rolled back, and the first follows on request`,
  run: async ({ checkNow }) => {
    const [, ...later] = await rollOrder(await variant((file) => file.setIn(['spec', 'kubernetesVersion'], VERSION)));
    const image = imageReference('kube-apiserver', VERSION);
    // pause is no API server: it ignores its arguments and serves nothing.
    for (const name of later) await atConsole(name, `${IMAGES} tag ${imageReference('pause', VERSION)} ${image}`);
    const run = await quorate([...UPGRADE, '--control-planes-only', '-f', CLUSTER_FILE]);
    for (const name of later) await atConsole(name, `${IMAGES} rm ${image}`);
    print(run.stderr);
    expectError(run, 'ROLLED_BACK', 7);
    expect([...(await runningVersions())].sort()).toEqual([PREVIOUS_MINOR, VERSION]);
    await onCluster('upgrade', '--rollback', '--yes');
    await checkNow();
    expect(await runningVersions()).toEqual([PREVIOUS_MINOR]);
    expect(await upgradeState()).not.toHaveProperty('heldWorkers');
  },
};

export const firstStage: Step = {
  name: 'first-stage',
  title: `the control planes and w1 get ${VERSION}, and w2 stays`,
  run: async ({ checkNow }) => {
    await moveDatabaseTo('w2');
    await kubectl(['label', '--overwrite', 'node', 'w1', 'pool=canary']);
    print(await onCluster(...UPGRADE, '--selector', 'pool=canary'));
    await checkNow();
    await expectControlPlanesRolledInTurn();
    await expectHeld('w2');
    const status = await onCluster('status');
    expect(status).toContain(`Kubernetes ${VERSION}; w2 stays at ${PREVIOUS_MINOR}`);
    expect(status).toContain(`quorate upgrade --to ${VERSION}`);
    expect(await onCluster('up', '--yes')).toContain('nothing to do');
    const stale = await variant((file) => file.setIn(['spec', 'kubernetesVersion'], PREVIOUS_MINOR));
    expectError(await quorate(['up', '--yes', '-f', stale]), 'VERSION_SKEW', 3);
  },
};

export const betweenStages: Step = {
  name: 'between-stages',
  title: 'the held worker reboots, and then dies with the database and is replaced, both at its old version',
  run: async ({ checkNow }) => {
    const startMs = Date.now();
    await moveDatabaseTo('w2');
    await rebootMachine('w2');
    await expectCleanShutdown(startMs);
    await expectHeld('w2');
    await moveDatabaseTo('w2');
    // The new disk has the binaries of cluster.yaml.
    await installHosts(['w2']);
    await joinWith(['w2'], 'machine', 'replace', 'w2', '--yes', '--confirm', 'w2');
    await checkNow();
    await expectHeld('w2');
  },
};

export const workerBack: Step = {
  name: 'worker-back',
  title: 'w1 goes back, and stays there through a renewal and the restore of a backup that has it upgraded',
  run: async ({ api, checkNow }) => {
    await json('backup', 'save');
    await onCluster('upgrade', '--rollback', '--workers', 'w1', '--yes');
    await expectHeld('w1', 'w2');
    await onCluster('certs', 'renew', '--yes');
    await api.expectNothingLost({ mayFail: false });
    // A restore loses what is written after the backup.
    api.forget('worker-back');
    await onCluster('restore', 'latest', '--confirm', CLUSTER);
    await api.start('restored');
    await expectHealthy();
    await checkNow();
    await expectHeld('w1', 'w2');
  },
};

export const lastStage: Step = {
  name: 'last-stage',
  title: 'a zone follows, and then the rest',
  run: async ({ checkNow }) => {
    await onCluster(...UPGRADE, '--zone', 'a');
    await expectHeld('w2');
    await onCluster(...UPGRADE);
    await checkNow();
    await expectHeld();
  },
};
