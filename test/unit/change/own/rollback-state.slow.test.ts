// The scripts that keep and restore what a machine ran, run for real with sh, in a directory that stands for its root.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { stopProgram } from '../../../../src/change/machine/processes.ts';
import {
  discardRollbackState,
  restoreRollbackState,
  saveRollbackState,
} from '../../../../src/change/own/rollback-state.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { RootedMachine } from '../../../helpers/machines/rooted-machine.ts';

const DIR = '/var/lib/quorate/last-good';
const KUBELET = '/usr/local/bin/kubelet';
const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const STATE = { machine: 'cp1', etcd: '3.6.14', kubelet: 'v1.36.1' };
const CONFIG = '/var/lib/kubelet/config.yaml';

const ctx = silentContext();
let rooted: RootedMachine;
let root: string;
let machine: Machine;
const put = (path: string, text: string, mode?: number) => rooted.put(path, text, mode);
const get = (path: string) => rooted.get(path);

beforeEach(() => {
  rooted = new RootedMachine();
  ({ root, machine } = rooted);
  put(MANIFEST, 'old manifest');
  put(CONFIG, 'old config');
  put(KUBELET, 'old kubelet', 0o755);
  for (const unit of ['containerd.service', 'kubelet.service']) {
    put(`/etc/systemd/system/${unit}`, 'old unit');
    rooted.start(unit);
  }
});
afterEach(() => rooted.remove());

/** A process that the machine's pgrep finds under this name. */
async function run(program: string, onSigterm: string): Promise<ChildProcess> {
  const child = spawn('sh', ['-c', `trap "${onSigterm}" TERM; echo; while :; do sleep 0.05; done`]);
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  put(`/pids/${program}`, `${child.pid}\n`);
  put('/bin/pgrep', '#!/bin/sh\n[ "$1" = -x ] && cat "$ROOT/pids/$2" 2>/dev/null\n', 0o755);
  return child;
}

describe('what a machine ran', () => {
  it('comes back as it was: content, mode, manifests, and the units that read it', async () => {
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    put(MANIFEST, 'new manifest');
    put(CONFIG, 'new config');
    rmSync(join(root, KUBELET));
    put(KUBELET, 'new kubelet', 0o700);
    await restoreRollbackState(ctx, machine);
    expect([get(MANIFEST), get(CONFIG), get(KUBELET)]).toEqual(['old manifest', 'old config', 'old kubelet']);
    expect(statSync(join(root, KUBELET)).mode & 0o777).toBe(0o755);
    expect(rooted.told().filter((line) => !line.includes('enable'))).toEqual([
      'stop kubelet.service',
      'daemon-reload',
      'restart containerd.service',
      'restart kubelet.service',
      'start kubelet.service',
    ]);
  });

  it.each([
    ['kube-scheduler', []],
    ['kube-apiserver', ['kube-apiserver']],
    ['etcd', ['kube-apiserver', 'etcd']],
  ])('comes back after a change of %s once %j have stopped', async (name, stopped) => {
    const manifest = `/etc/kubernetes/manifests/${name}.yaml`;
    for (const program of ['kube-apiserver', 'etcd']) await run(program, `echo ${program} >> ${root}/stopped; exit`);
    put(manifest, 'old');
    await saveRollbackState(ctx, machine, STATE, []);
    put(manifest, 'new');
    await restoreRollbackState(ctx, machine);
    expect(get('/stopped')?.trim().split('\n') ?? []).toEqual(stopped);
  });

  it('is stopped with SIGTERM, and has the time to exit by itself', async () => {
    const child = await run('etcd', 'sleep 0.3; exit 5');
    expect([await stopProgram(ctx, machine, 'etcd'), child.exitCode]).toEqual([true, 5]);
  });

  it('lies where root alone can read it: manifests and configuration name secrets', async () => {
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    expect(statSync(join(root, DIR)).mode & 0o777).toBe(0o700);
  });

  it('is kept once: a run that was ended half-way has left a mixture, and what was good is what was before it', async () => {
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    put(CONFIG, 'half of the new');
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    await restoreRollbackState(ctx, machine);
    expect(get(CONFIG)).toBe('old config');
  });

  it('is kept together with what it was: a later run waits for that, not for what it finds half-way', async () => {
    expect(await saveRollbackState(ctx, machine, STATE, [KUBELET])).toEqual(STATE);
    expect(await saveRollbackState(ctx, machine, { machine: 'cp1', kubelet: 'v1.36.3' }, [KUBELET])).toEqual(STATE);
  });

  it('is kept anew when keeping it was itself cut off', async () => {
    put(`${DIR}/files.tar`, 'half an archive');
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    put(CONFIG, 'new config');
    await restoreRollbackState(ctx, machine);
    expect(get(CONFIG)).toBe('old config');
  });

  it('may lack what this machine does not have', async () => {
    rmSync(join(root, MANIFEST));
    await saveRollbackState(ctx, machine, STATE, ['/usr/local/bin/etcd']);
    put(CONFIG, 'new config');
    await restoreRollbackState(ctx, machine);
    expect([get(CONFIG), get(KUBELET)]).toEqual(['old config', 'old kubelet']);
  });

  it('is replaced beside what runs: a program that is in use is unlinked, not written into', async () => {
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    writeFileSync(join(root, KUBELET), 'new kubelet');
    const running = openSync(join(root, KUBELET), 'r');
    try {
      await restoreRollbackState(ctx, machine);
      expect(get(KUBELET)).toBe('old kubelet');
      expect(readFileSync(running, 'utf8')).toBe('new kubelet');
    } finally {
      closeSync(running);
    }
  });

  it('is forgotten once the change has proved good; then there is nothing to go back to', async () => {
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    await discardRollbackState(ctx, machine);
    expect(existsSync(join(root, DIR))).toBe(false);
    await expect(restoreRollbackState(ctx, machine)).rejects.toThrow('no saved state to roll back to');
    expect(rooted.told()).toEqual([]);
  });
});

describe('programs', () => {
  const STAMP = '/usr/local/share/quorate/binaries.json';
  const ETCDCTL = '/usr/local/bin/etcdctl';
  beforeEach(() => {
    put(STAMP, '{"old":1}');
    put(ETCDCTL, 'old etcdctl', 0o755);
  });

  it('are added to what an ended run has kept, as long as none has been replaced', async () => {
    await saveRollbackState(ctx, machine, STATE, []);
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    await saveRollbackState(ctx, machine, STATE, [ETCDCTL]);
    put(KUBELET, 'new kubelet');
    put(ETCDCTL, 'new etcdctl');
    put(STAMP, '{"new":1}');
    await restoreRollbackState(ctx, machine);
    expect([get(KUBELET), get(ETCDCTL), get(STAMP)]).toEqual(['old kubelet', 'old etcdctl', '{"old":1}']);
  });

  it('are kept once: one that has been replaced is not taken for a good one', async () => {
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    put(KUBELET, 'new kubelet');
    await saveRollbackState(ctx, machine, STATE, [KUBELET, ETCDCTL]);
    put(ETCDCTL, 'new etcdctl');
    await restoreRollbackState(ctx, machine);
    expect([get(KUBELET), get(ETCDCTL)]).toEqual(['old kubelet', 'old etcdctl']);
  });

  it('are removed if the change installed them', async () => {
    await saveRollbackState(ctx, machine, STATE, [KUBELET, '/usr/local/bin/crun']);
    put('/usr/local/bin/crun', 'new');
    await restoreRollbackState(ctx, machine);
    expect([get('/usr/local/bin/crun'), get(KUBELET)]).toEqual([undefined, 'old kubelet']);
  });

  it('come back from a copy that an earlier version of quorate has made', async () => {
    await saveRollbackState(ctx, machine, STATE, [KUBELET]);
    rmSync(join(root, DIR, 'paths'));
    put(CONFIG, 'new config');
    put(KUBELET, 'new kubelet');
    await restoreRollbackState(ctx, machine);
    expect([get(CONFIG), get(KUBELET)]).toEqual(['old config', 'old kubelet']);
  });
});
