// From one minor version of Kubernetes and etcd to the next, under load. In the first roll the operator is killed, the
// last control plane fails, and all are rolled back. In the second, a machine dies during its own upgrade.
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectSettings, withSettings } from '../support/checks/settings.ts';
import { firstToRoll, killUpAt, rollOrder, runningVersions, whileApiServerStops } from '../support/checks/upgrade.ts';
import {
  ADDRESSES,
  CONTROL_PLANES,
  mustOnMachine,
  mustRun,
  onCluster,
  PREVIOUS_MINOR,
  quorate,
  VERSION,
} from '../support/cli.ts';
import { loadEtcdImage, startLedger, withLedgerClients } from '../support/clients/ledger.ts';
import { underLoad } from '../support/clients/load.ts';
import { startUntil } from '../support/faults/interrupt.ts';
import { variant } from '../support/variant.ts';

const FROM = PREVIOUS_MINOR;
const TO = VERSION;
const NODES = [...CONTROL_PLANES, 'w1'] as const;
const original = await variant((document) => {
  withSettings(document);
  // Without w2: upgrades/patch rolls two workers.
  document.deleteIn(['spec', 'machines', NODES.length]);
});
const file = await variant(() => {});

/** As people edit it, with a comment of theirs. */
async function setVersion(version: string): Promise<void> {
  const text = await readFile(original, 'utf8');
  await writeFile(
    file,
    text.replace(/kubernetesVersion: .*/, `kubernetesVersion: ${version} # the one that people edit`),
  );
}

const on = (...args: readonly string[]) => mustRun([...args, '-f', file]);

/** What the members of etcd have agreed on: 3.6.0. */
async function etcdVersion(): Promise<string> {
  const status = await mustOnMachine(CONTROL_PLANES[0], 'etcdctl endpoint status -w json');
  const [member] = JSON.parse(status) as readonly { Status: { storageVersion: string } }[];
  return member?.Status.storageVersion ?? '';
}

beforeAll(async () => {
  await setVersion(FROM);
  for (const version of [FROM, TO]) await on('artifacts', 'pull', '--kubernetes-version', version);
  await onCluster('down', '--yes');
  await on('up', '--yes');
});

afterAll(() => on('down', '--yes'));

describe(`${FROM} to ${TO}`, () => {
  it('skips no minor version', async () => {
    await setVersion('v1.34.4');
    const back = await quorate(['plan', '-f', file]);
    expect(back.exitCode).toBe(3);
    expect(back.stderr).toContain('code: VERSION_SKEW');
  });

  it('goes on after kill -9 while it is announced and prepared', async () => {
    await setVersion(TO);
    await underLoad('killed-early', async () => {
      await killUpAt(file, { phase: 'announce-change' });
      await killUpAt(file, { phase: 'prepare-machines', steps: 1 });
    });
    expect(await runningVersions(file)).toEqual([FROM]);
  });

  it('goes on after kill -9 in a machine, and rolls back the last one although all etcd members were new', async () => {
    await underLoad('last-one-back', async () => {
      for (const commands of [5, 20, 40]) await killUpAt(file, { phase: 'roll-control-planes', steps: 1, commands });
      const last = (await rollOrder(file)).at(-1) ?? expect.fail('no control plane would change');
      // pause is no API server: it ignores its arguments and serves nothing.
      const image = `registry.k8s.io/kube-apiserver:${TO}`;
      await mustOnMachine(last, `ctr -n k8s.io images tag --force registry.k8s.io/pause:3.10.2 ${image}`);
      const run = await quorate(['up', '--yes', '-f', file, '-o', 'plain']);
      await mustOnMachine(last, `ctr -n k8s.io images rm ${image}`);
      expect(run.exitCode, run.stderr).toBe(7);
      expect(run.stderr).toContain('code: ROLLED_BACK');
      expect(run.stderr).toContain(`${last} was rolled back`);
    });
    expect([...(await runningVersions(file))].sort()).toEqual([FROM, TO]);
    expect(await etcdVersion()).toBe('3.6.0');
  });

  it('rolls back the other two on request, and the version in the file', async () => {
    await underLoad('all-back', async () => void (await on('upgrade', '--rollback', '--yes')));
    expect(await runningVersions(file)).toEqual([FROM]);
    expect(await readFile(file, 'utf8')).toContain(`kubernetesVersion: ${FROM} # the one that people edit`);
  });

  it('survives the death of a machine during its own upgrade: the same command finishes, and a database keeps its quorum', async () => {
    await setVersion(TO);
    const victim = await firstToRoll(file);
    const kubeconfig = (await on('kubeconfig')).stdout;
    const nodes = NODES.filter((name) => name !== victim);
    const ledger = { kubeconfig, version: FROM, nodes, addresses: NODES.map((name) => ADDRESSES[name]) };
    await loadEtcdImage(file, FROM, ['w1']);
    await startLedger(ledger);
    const upgrade = async () => {
      const { run, isAtPlace } = await startUntil(['up', '--yes', '-f', file], whileApiServerStops(victim));
      if (isAtPlace) await on('machine', 'kill', victim, '--yes');
      const { exitCode, all } = await run;
      expect(isAtPlace, all.slice(-4_000)).toBe(true);
      expect(exitCode, all.slice(-4_000)).not.toBe(0);
      for (const phase of ['form-cluster', 'roll-workers', 'finish-change']) await killUpAt(file, { phase });
      await on('up', '--yes');
    };
    await withLedgerClients(ledger, async () => void (await underLoad('death-of-a-machine', upgrade)));
    expect(await runningVersions(file)).toEqual([TO]);
    expect(await etcdVersion()).toBe('3.7.0');
    expect((await on('up', '--yes')).stdout).toContain('nothing to do');
  });

  it('has kept the settings of all components', () => expectSettings(file, CONTROL_PLANES, ['w1']));

  it('does not go back once every control plane runs the new minor version', async () => {
    const run = await quorate(['upgrade', '--rollback', '--yes', '-f', file]);
    expect(run.exitCode).toBe(3);
    expect(run.stderr).toContain('may have stored objects that an older API server cannot read');
  });
});
