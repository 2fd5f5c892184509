// A cluster as years of use leave it. It is filled once, and later restored from the backup that this host keeps.
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { identityPath } from '../../../src/backup-archive/keys.ts';
import { mapLimit } from '../../../src/core/concurrency.ts';
import { cacheDir } from '../../../src/core/files/paths.ts';
import { cipherNameOf } from '../../../src/spec/settings/backup-ciphers.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { apiWriter, type Write } from '../clients/api-writer.ts';

/** The usual size. */
export const USUAL_PODS = 1_000;

/** Raise it when the objects change, so that kept backups are not used. */
const REVISION = 1;
const APPLICATIONS = 10;
const RELEASES = 5;
const PODS_PER_TEAM = APPLICATIONS * RELEASES;
const WRITERS = 10;
const GROUP = 'used.quorate.test';

/** Runs a command of quorate on the cluster, and returns its stdout. */
type Quorate = (...args: readonly string[]) => Promise<string>;

/** Creates the cluster with this many pods. Nothing of it may exist yet. */
export async function upUsed(quorate: Quorate, spec: ClusterSpec, pods: number): Promise<void> {
  const kept = join(cacheDir(), 'test-clusters', [spec.name, spec.kubernetesVersion, pods, REVISION].join('-'));
  if (existsSync(kept)) {
    const [archive = ''] = (await readdir(kept)).filter((name) => name !== 'key' && !name.endsWith('.json'));
    await quorate('restore', join(kept, archive), '--identity', join(kept, 'key'), '--confirm', spec.name);
    return;
  }
  await quorate('up', '--yes');
  await fillUsed(await quorate('kubeconfig'), pods);
  const partial = `${kept}.partial`;
  await rm(partial, { recursive: true, force: true });
  await mkdir(partial, { recursive: true, mode: 0o700 });
  await quorate('backup', 'save', '--to', partial);
  await copyFile(identityPath(spec.name, cipherNameOf(spec)), join(partial, 'key'));
  await rename(partial, kept);
}

/** No pod runs: two cores could not carry them. */
async function fillUsed(kubeconfig: string, pods: number): Promise<void> {
  const { write, close } = apiWriter(kubeconfig, WRITERS);
  try {
    await write('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', REPORTS);
    const teams = Array.from({ length: Math.ceil(pods / PODS_PER_TEAM) }, (_, index) => `team-${index}`);
    await mapLimit(teams, WRITERS, (team) => createTeam(write, team));
  } finally {
    close();
  }
}

const REPORTS = {
  metadata: { name: `reports.${GROUP}` },
  spec: {
    group: GROUP,
    scope: 'Namespaced',
    names: { kind: 'Report', plural: 'reports' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
};

const noise = (bytes: number): string => randomBytes(bytes / 2).toString('hex');

function podOf(app: string, release: string) {
  const containers = ['app', 'proxy'].map((name) => ({
    name,
    image: `${name}:${release}`,
    env: Array.from({ length: 25 }, (_, index) => ({ name: `OPTION_${index}`, value: noise(48) })),
  }));
  return { metadata: { labels: { app, release } }, spec: { containers } };
}

function scaledToZero(name: string, app: string, release: string): object {
  const template = podOf(app, release);
  return { metadata: { name }, spec: { replicas: 0, selector: { matchLabels: template.metadata.labels }, template } };
}

async function createTeam(write: Write, namespace: string): Promise<void> {
  const core = `/api/v1/namespaces/${namespace}`;
  const apps = `/apis/apps/v1/namespaces/${namespace}`;
  await write('/api/v1/namespaces', { metadata: { name: namespace } });
  await write(`${core}/serviceaccounts`, { metadata: { name: 'default' } });
  for (let number = 0; number < APPLICATIONS; number++) {
    const app = `app-${number}`;
    const metadata = { name: app };
    await write(`${apps}/deployments`, scaledToZero(app, app, 'latest'));
    await write(`${core}/services`, {
      metadata,
      spec: { selector: { app, release: 'latest' }, ports: [{ port: 80 }] },
    });
    await write(`${core}/configmaps`, { metadata, data: { settings: noise(24_000) } });
    await write(`/apis/${GROUP}/v1/namespaces/${namespace}/reports`, {
      apiVersion: `${GROUP}/v1`,
      kind: 'Report',
      metadata,
      findings: noise(20_000),
    });
    for (let release = 1; release <= RELEASES; release++) await createRelease(write, namespace, app, release);
  }
}

/** Helm's record, two old ReplicaSets, and the finished pod of a hook with its warning. */
async function createRelease(write: Write, namespace: string, app: string, release: number): Promise<void> {
  const core = `/api/v1/namespaces/${namespace}`;
  const name = `${app}-${release}`;
  await write(`${core}/secrets`, {
    metadata: { name: `sh.helm.release.v1.${app}.v${release}`, labels: { owner: 'helm', name: app } },
    type: 'helm.sh/release.v1',
    stringData: { release: noise(70_000) },
  });
  for (const part of ['a', 'b'])
    await write(`/apis/apps/v1/namespaces/${namespace}/replicasets`, scaledToZero(name + part, app, name + part));
  const { metadata, spec } = podOf(app, 'hook');
  const unscheduled = { ...spec, restartPolicy: 'Never', schedulerName: 'none' };
  await write(`${core}/pods`, { metadata: { ...metadata, name }, spec: unscheduled });
  await write(`${core}/pods/${name}/status`, { status: { phase: 'Succeeded' } }, 'PATCH');
  await write(`${core}/events`, {
    metadata: { name },
    involvedObject: { kind: 'Pod', namespace, name },
    source: { component: 'kubelet' },
    type: 'Warning',
    reason: 'FailedMount',
    message: 'MountVolume.SetUp failed for volume "settings": timed out waiting for the condition',
    lastTimestamp: new Date().toISOString(),
  });
}
