// 1.5 GB of data in an etcd that may use 2 GiB of memory: a backup, its rehearsal and a restore, and the member is
// never killed for its memory.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { mustRun } from '../support/cli.ts';
import { filling } from '../support/clients/api-writer.ts';
import { clusterFile } from '../support/clusters.ts';
import { createMany } from '../support/faults/fill.ts';

const FILE = clusterFile('e2e-large');
const OBJECTS = 50_000;
const OBJECT_BYTES = 30_000;
const on = async (...args: readonly string[]) => (await mustRun(['-f', FILE, ...args])).stdout;
const inside = (command: string) => on('machine', 'exec', 'cp1', '--', 'sh', '-c', command);

const directory = await mkdtemp(join(tmpdir(), 'quorate-large-'));
beforeAll(async () => {
  await on('down', '--yes');
  await on('up', '--yes');
});
afterAll(async () => {
  await on('down', '--yes');
  await rm(directory, { recursive: true, force: true });
});

/**
 * Until the machine ends, keeps the most memory that etcd had beside its mapped file, in KiB, and how often it was
 * started.
 */
const WATCH = `cat > /run/watch-etcd <<'END'
most=0 starts=0 last=
while sleep 0.2; do
  pid=$(pgrep -o -x etcd) || continue
  [ "$pid" = "$last" ] || starts=$((starts + 1))
  last=$pid
  now=$(awk '/^RssAnon/ { print $2 }' /proc/$pid/status 2>/dev/null)
  [ "\${now:-0}" -gt "$most" ] && most=$now
  echo "$most $starts" > /run/etcd-memory.new && mv /run/etcd-memory.new /run/etcd-memory
done
END
systemctl reset-failed watch-etcd 2>/dev/null; systemctl stop watch-etcd 2>/dev/null; systemd-run --quiet --unit=watch-etcd sh /run/watch-etcd`;

/** Runs a command of quorate and prints what it cost etcd. */
async function measured(what: string, starts: number, ...args: readonly string[]): Promise<string> {
  await inside(WATCH);
  const start = Date.now();
  const output = await on(...args);
  const [peakKiB = 0, seen] = (await inside('cat /run/etcd-memory')).trim().split(' ').map(Number);
  process.stdout.write(
    `${what}: etcd had ${Math.round(peakKiB / 1024)} MiB at most, ${Math.round((Date.now() - start) / 1000)} s\n`,
  );
  expect(seen, 'etcd was started again').toBe(starts);
  return output;
}

it('is backed up, rehearsed and restored within the memory limit', async () => {
  expect(await inside('cat /etc/kubernetes/manifests/etcd.yaml')).toMatch(/limits:\s+memory: 2Gi/);
  const kubeconfig = await on('kubeconfig');
  const group = 'tests.quorate.example';
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  await createMany(kubeconfig, '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', 1, () => ({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `fillings.${group}` },
    spec: {
      group,
      scope: 'Cluster',
      names: { kind: 'Filling', plural: 'fillings', singular: 'filling' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  }));
  await on('kubectl', 'wait', '--for=condition=Established', `crd/fillings.${group}`, '--timeout=5m');
  await createMany(kubeconfig, `/apis/${group}/v1/fillings`, OBJECTS, (i) => ({
    apiVersion: `${group}/v1`,
    kind: 'Filling',
    metadata: { name: `filling-${i}` },
    filling: filling(OBJECT_BYTES),
  }));

  const save = await measured('backup', 1, 'backup', 'save', '--to', directory, '-o', 'json');
  const { path } = JSON.parse(save) as { path: string };
  const rehearsal = JSON.parse(await measured('rehearsal', 1, 'backup', 'rehearse', path, '-o', 'json')) as {
    outcome: string;
    snapshotBytes: number;
  };
  expect(rehearsal.outcome).toBe('ok');
  expect(rehearsal.snapshotBytes).toBeGreaterThan(OBJECTS * OBJECT_BYTES);
  // The member of before, and the restored one.
  await measured('restore', 2, 'restore', path, '--confirm', 'e2e-large', '-o', 'json');
  expect(await on('kubectl', 'get', `fillings.${group}`, `filling-${OBJECTS - 1}`, '-o', 'name')).toContain('filling-');
});

/** Compacts etcd up to now as soon as a snapshot is there, as API servers do while a slow one is written. */
const COMPACTING = `#!/bin/sh
/usr/local/bin/etcdctl "$@" || exit
[ "$1 $2" = 'snapshot save' ] || exit 0
/usr/local/bin/etcdctl put /quorate/test 1 >&2
/usr/local/bin/etcdctl compaction "$(/usr/local/bin/etcdctl endpoint status -w json | jq .[0].Status.header.revision)" >&2
`;

it('is backed up although etcd has compacted the revision of the snapshot', async () => {
  const wrapped = `mkdir -p /run/wrapped && printf %s "$1" > /run/wrapped/etcdctl && chmod +x /run/wrapped/etcdctl
PATH=/run/wrapped:$PATH /usr/local/lib/quorate/backup run`;
  await on('machine', 'exec', 'cp1', '--', 'sh', '-c', wrapped, 'sh', COMPACTING);
  expect(await inside('ctr -n k8s.io containers ls -q')).not.toContain('quorate-backup');
  const { conditions } = JSON.parse(await on('backup', 'rehearse', 'latest', '-o', 'json')) as {
    conditions: { id: string; state: string }[];
  };
  expect(conditions.find(({ id }) => id === 'content-hash')?.state).toBe('ok');
});
