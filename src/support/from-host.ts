// What a support bundle takes from the operator's host.
import { readFile } from 'node:fs/promises';
import { findAllIdentities } from '../backup-archive/keys.ts';
import { JOURNAL_SUFFIX, runsDir } from '../change/records/journal.ts';
import { listRuns } from '../change/records/runs.ts';
import { parseDocuments } from '../charts/objects.ts';
import { bgpPasswordPath } from '../cluster/addons/metallb/password.ts';
import { type EntryFile, entryPath, readEntryFiles } from '../cluster/named-files/files.ts';
import { readTextOrUndefined } from '../core/files/file.ts';
import { expandHome } from '../core/files/paths.ts';
import { decodeText } from '../core/files/user-file.ts';
import { proxyPasswords } from '../core/network/proxy.ts';
import { clusterFileText } from '../spec/export.ts';
import { allFenceDevices } from '../spec/settings/fencing.ts';
import type { ClusterSpec } from '../spec/types.ts';
import type { Collection } from './collection.ts';
import { learnArguments, learnObjects } from './from-api.ts';

const RUNS = 10;

/** Not the user's own file: its comments and values can hold anything. */
export async function collectFromHost(collection: Collection, spec: ClusterSpec): Promise<void> {
  collection.add('cluster.yaml', clusterFileText(spec));
  await collection.attempt('runs', async () => {
    for (const { id } of await listRuns({ cluster: spec.name, limit: RUNS }))
      collection.add(`runs/${id}${JOURNAL_SUFFIX}`, await readFile(`${runsDir()}/${id}${JOURNAL_SUFFIX}`, 'utf8'));
  });
}

/** Credential files that this host lacks are skipped: the machines have their copies. */
export async function learnFromHost(collection: Collection, spec: ClusterSpec): Promise<void> {
  const { secrets } = collection;
  const { addons = [], registries, monitoring, etcd, machines, powerOffCommand = [] } = spec;
  for (const password of proxyPasswords()) secrets.add(password);
  learnArguments(secrets, powerOffCommand);
  const files = [
    ...[registries?.credentialsFile, etcd.snapshots.s3?.credentialsFile, monitoring.alertmanagerConfig],
    spec.networking.cilium?.mesh?.caFile,
    ...machines.map(({ ssh }) => ssh?.keyPath),
    ...addons.map(({ credentialsFile }) => credentialsFile && entryPath(spec, credentialsFile)),
  ];
  for (const path of new Set(files.filter((one) => one !== undefined))) {
    await collection.attempt(`${path}, to search for its secrets`, async () =>
      secrets.addSettings((await readTextOrUndefined(expandHome(path))) ?? ''),
    );
  }
  const passwordFiles = [
    bgpPasswordPath(spec),
    ...allFenceDevices(spec).map(([, { passwordFile }]) => passwordFile && entryPath(spec, passwordFile)),
  ];
  for (const path of new Set(passwordFiles.filter((one) => one !== undefined))) {
    await collection.attempt(`${path}, to search for its secrets`, async () => {
      const [password = ''] = ((await readTextOrUndefined(path)) ?? '').split(/[\r\n]/);
      secrets.add(password);
    });
  }
  await collection.attempt('the backup keys, to search for them', async () => {
    for (const identity of await findAllIdentities(spec.name)) secrets.addSettings(identity);
  });
  for (const entry of addons) {
    secrets.addTree(entry.values);
    // One at a time, so that a missing file does not hide the others.
    const parts = [
      ...(entry.valuesFiles ?? []).map((path) => ({ path, own: { valuesFiles: [path] } })),
      ...(entry.manifests ?? []).map((path) => ({ path, own: { manifests: [path] } })),
    ];
    const [values, manifests]: [EntryFile[], EntryFile[]] = [[], []];
    for (const { path, own } of parts) {
      const read = () => readEntryFiles(spec, { name: entry.name, ...own });
      const found = await collection.attempt(`${path}, to search for its secrets`, read);
      values.push(...(found?.values ?? []));
      manifests.push(...(found?.manifests ?? []));
    }
    for (const file of [...values, ...manifests]) {
      try {
        const text = decodeText(file.content);
        if (values.includes(file)) secrets.addTree(parseDocuments(text));
        else learnObjects(secrets, parseDocuments(text));
      } catch {
        // An earlier release may have installed it from UTF-16, whose secrets must not reach the bundle either.
        secrets.addSettings(file.content.toString().replace(/[\0\r\uFFFD]/g, ''));
      }
    }
  }
}
