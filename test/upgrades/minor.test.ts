// From one minor version to the next on a cluster of its own: the operator is killed in every phase, a kubelet does
// not start, a machine dies during its own upgrade, and half-way everything goes back. etcd gets a new minor version
// too. A client reads and writes all the while.
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  ADDRESSES,
  CONTROL_PLANES,
  mustOnMachine,
  mustRun,
  PREVIOUS_MINOR,
  quorate,
  start,
  VERSION,
} from '../support/cli.ts';
import { interrupt, type Place } from '../support/interrupt.ts';
import { loadEtcdImage, startLedger, withLedgerClients } from '../support/ledger.ts';
import { underLoad } from '../support/load.ts';
import { expectSettings, withSettings } from '../support/settings.ts';
import { firstToRoll, rollOrder, runningVersions } from '../support/upgrade.ts';
import { variant } from '../support/variant.ts';

const FROM = PREVIOUS_MINOR;
const TO = VERSION;
const original = await variant(withSettings);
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

/** The kubelet refuses a flag from this file, which belongs to the owner of the machine. */
const BREAK_KUBELET = `mkdir -p /etc/default && printf 'KUBELET_EXTRA_ARGS=--no-such-flag\\n' > /etc/default/kubelet`;
const MEND_KUBELET = 'rm -f /etc/default/kubelet && systemctl restart kubelet';

/** Starts `up` and kills it there. */
async function killAt(place: Place): Promise<void> {
  const run = await interrupt(['up', '--yes', '-f', file], place);
  expect(run.signal, run.output).toBe('SIGKILL');
}

beforeAll(async () => {
  for (const version of [FROM, TO]) await mustRun(['artifacts', 'pull', '--kubernetes-version', version]);
  await setVersion(FROM);
  await on('down', '--yes');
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
      await killAt({ phase: 'announce-change' });
      await killAt({ phase: 'prepare-machines', steps: 1 });
    });
    expect(await runningVersions(file)).toEqual([FROM]);
  });

  it('puts a machine back whose kubelet does not start', async () => {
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
    expect(await runningVersions(file)).toEqual([FROM]);
  });

  it('goes on after kill -9 in the middle of machines, and back again half-way; the quorum is never lost', async () => {
    await underLoad('killed-and-back', async () => {
      for (const commands of [5, 20, 40]) await killAt({ phase: 'roll-control-planes', steps: 1, commands });
      await on('upgrade', '--rollback', '--yes');
    });
    expect(await runningVersions(file)).toEqual([FROM]);
    expect(await readFile(file, 'utf8')).toContain(`kubernetesVersion: ${FROM} # the one that people edit`);
  });

  it('puts back the last control plane too, although all members of etcd had the new version', async () => {
    await setVersion(TO);
    const last = (await rollOrder(file)).at(-1) ?? '';
    // pause is no API server: it ignores its arguments and serves nothing.
    const image = `registry.k8s.io/kube-apiserver:${TO}`;
    await mustOnMachine(last, `ctr -n k8s.io images tag --force registry.k8s.io/pause:3.10.2 ${image}`);
    await underLoad('last-one-back', async () => {
      const run = await quorate(['up', '--yes', '-f', file, '-o', 'plain']);
      expect(run.exitCode, run.stderr).toBe(7);
      expect(run.stderr).toContain('code: ROLLED_BACK');
      expect(run.stderr).toContain(`${last} was rolled back`);
    });
    await mustOnMachine(last, `ctr -n k8s.io images rm ${image}`);
    expect([...(await runningVersions(file))].sort()).toEqual([FROM, TO]);
    expect(await etcdVersion()).toBe('3.6.0');
    await underLoad('all-back', async () => void (await on('upgrade', '--rollback', '--yes')));
    expect(await runningVersions(file)).toEqual([FROM]);
  });

  it('survives the death of a machine during its own upgrade: the same command finishes, and a database keeps its quorum', async () => {
    await setVersion(TO);
    const victim = await firstToRoll(file);
    const kubeconfig = (await on('kubeconfig')).stdout;
    const ledger = { kubeconfig, version: FROM, nodes: ['cp3', 'w1', 'w2'], addresses: Object.values(ADDRESSES) };
    await loadEtcdImage(file, FROM, ['w1', 'w2']);
    await startLedger(ledger);
    const upgrade = async () => {
      const run = start(['up', '--yes', '-f', file, '-o', 'plain']);
      let isSent = false;
      run.all.on('data', (chunk: Buffer) => {
        if (isSent || !chunk.toString().includes(`kube-apiserver on ${victim}`)) return;
        isSent = true;
        void quorate(['machine', 'kill', victim, '--yes', '-f', file]);
      });
      const { exitCode, all } = await run;
      expect(exitCode, all).not.toBe(0);
      for (const phase of ['form-cluster', 'roll-workers', 'finish-change']) await killAt({ phase });
      await on('up', '--yes');
    };
    await withLedgerClients(ledger, async () => void (await underLoad('death-of-a-machine', upgrade)));
    expect(await runningVersions(file)).toEqual([TO]);
    expect(await etcdVersion()).toBe('3.7.0');
    expect((await on('up', '--yes')).stdout).toContain('nothing to do');
  });

  it('has kept the settings of all components', () => expectSettings(file));

  it('does not go back once every control plane runs the new minor version', async () => {
    const run = await quorate(['upgrade', '--rollback', '--yes', '-f', file]);
    expect(run.exitCode).toBe(3);
    expect(run.stderr).toContain('may have stored objects that an older API server cannot read');
  });
});
