// Hosts are rebooted, repaired, replaced and upgraded.
import { expect } from 'vitest';
import type { StoredArchive } from '../../../src/backup-archive/store.ts';
import { silentContext } from '../../../src/core/context.ts';
import { expectHealthy } from '../../support/checks/health.ts';
import { upgradeState } from '../../support/checks/upgrade.ts';
import { CONTROL_PLANES, json, onCluster, PREVIOUS_PATCH, VERSION } from '../../support/cli.ts';
import { installHosts, rack } from '../../support/hosts/site.ts';
import { kubectl } from '../../support/kubectl.ts';
import { databaseNode, moveDatabaseTo } from '../applications/database.ts';
import { expectCleanShutdown } from '../applications/postgres.ts';
import { atConsole } from '../host-settings.ts';
import { joinWith, rebootMachine } from '../machines.ts';
import { bootId, expectControlPlanesRolledInTurn, type Step } from '../step.ts';

const ofNodes = (field: string, ...names: readonly string[]): Promise<string> =>
  kubectl(['get', 'nodes', ...names, '-o', `jsonpath={..${field}}`]);

export const reboot: Step = {
  name: 'reboot',
  title: "the database's host reboots, after the database has shut down and its volume has moved",
  run: async ({ checkNow }) => {
    const host = await databaseNode();
    const before = await bootId(host);
    const startMs = Date.now();
    await rebootMachine(host);
    await expectHealthy();
    await checkNow();
    expect.soft(await bootId(host)).not.toBe(before);
    expect.soft(await ofNodes('spec.unschedulable')).toBe('');
    expect.soft(await databaseNode()).not.toBe(host);
    await expectCleanShutdown(startMs);
  },
};

export const rebootRepair: Step = {
  name: 'reboot-repair',
  title: "the database's node discards the state of containerd, the kubelet and Cilium, and keeps the users' images",
  run: async ({ checkNow }) => {
    const host = await databaseNode();
    const startMs = Date.now();
    await rebootMachine(host, '--repair');
    await expectHealthy();
    await checkNow();
    // A plain reboot keeps the directories of DaemonSets' pods.
    const births = (await atConsole(host, 'stat -c %W /var/lib/kubelet/pods/*')).split('\n');
    expect.soft(births.filter((seconds) => Number(seconds) * 1000 < startMs)).toEqual([]);
    await expectCleanShutdown(startMs);
    await moveDatabaseTo(host);
  },
};

export const replace: Step = {
  name: 'replace',
  title: "the database's host dies with the volume attached, and a bare host replaces it",
  isOutage: true,
  run: async ({ checkNow }) => {
    const host = await databaseNode();
    const before = await ofNodes('metadata.uid', host);
    await installHosts([host], { bare: [host] });
    // The hosts have no system UUID that would show that the bare host is the same machine.
    await joinWith([host], 'machine', 'replace', host, '--yes', '--confirm', host);
    await checkNow();
    expect.soft(await ofNodes('metadata.uid', host)).not.toBe(before);
  },
};

export const upgrade: Step = {
  name: 'upgrade',
  title: `${PREVIOUS_PATCH} becomes ${VERSION}, after a backup`,
  run: async ({ checkNow }) => {
    expect(await ofNodes('kubeletVersion'), 'a kept cluster may be upgraded already').toContain(PREVIOUS_PATCH);
    await onCluster('upgrade', '--to', VERSION, '--yes');
    await checkNow();
    await expectControlPlanesRolledInTurn();
    const state = await upgradeState();
    expect.soft(state).toMatchObject({ version: VERSION, previous: PREVIOUS_PATCH });
    expect.soft([...new Set(state.nodes.map(({ version }) => version))]).toEqual([VERSION]);
    const { archives } = await json<{ archives: readonly StoredArchive[] }>('backup', 'list');
    expect.soft(archives.map(({ label }) => label.kubernetesVersion)).toContain(PREVIOUS_PATCH);
    for (const name of CONTROL_PLANES)
      await rack.console(name).exec(silentContext(), ['test', '!', '-e', '/var/lib/quorate/snapshots']);
  },
};
