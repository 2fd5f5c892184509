// Restores into a real API server with controllers. What was read from it before a deletion stands for the backup.
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll } from 'vitest';
import type { StoredObject } from '../../../src/backup/objects/catalogue.ts';
import { planObjects } from '../../../src/backup/objects/plan.ts';
import type { PlannedObject, Restore } from '../../../src/backup/objects/planned.ts';
import { type Selected, selectObjects } from '../../../src/backup/objects/select.ts';
import { withDifferences } from '../../../src/backup/objects/verify.ts';
import { writeObjects } from '../../../src/backup/objects/write.ts';
import type { OpenBackup } from '../../../src/backup/open-backup.ts';
import { programsToRehearse } from '../../../src/backup/programs.ts';
import { siteOnThisHost } from '../../../src/backup/rehearsal-site.ts';
import { API_SERVER_MANIFEST, apiSettingsOf } from '../../../src/backup/saved-machines.ts';
import { restoreSnapshot, startApiServer, startEtcd, withScratchCluster } from '../../../src/backup/scratch-cluster.ts';
import { readObject } from '../../../src/cluster/addons/apply-addon.ts';
import type { KubeClient } from '../../../src/cluster/kube/client.ts';
import { requestObject } from '../../../src/cluster/kube/objects.ts';
import { applyPatch, groupPath, mergePatch } from '../../../src/cluster/kube/resources.ts';
import { silentContext } from '../../../src/core/context.ts';
import { startBackground } from '../../../src/core/processes/background.ts';
import type { Fleet } from '../../../src/machines/fleet.ts';
import { renderClusterYaml } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { clientOf, startControlPlane } from '../../assess/control-plane.ts';
import { until } from '../../support/wait.ts';

export const ctx = silentContext();
export const { spec } = parseSpec(renderClusterYaml());
const FLAGS = [
  `--service-cluster-ip-range=${spec.networking.serviceSubnet}`,
  '--feature-gates=CoordinatedLeaderElection=true',
  '--runtime-config=coordination.k8s.io/v1beta1=true',
];
const plane = await startControlPlane({ flags: () => FLAGS });
afterAll(plane.stop);
await plane.startControllers(`--service-account-private-key-file=${plane.directory}/server.key`);
export const kube = await clientOf(ctx, plane);
export const RESTORE: Restore = { kube, fleet: { spec } as Fleet, overwrite: false, takenAt: '2026-01-02T03:04:05Z' };

/** Of the current test. */
export let namespace = '';
let tests = 0;

export async function enterNamespace(): Promise<void> {
  namespace = `n${++tests}`;
  await apply(make(`v1 Namespace ${namespace}`));
  await until('the controllers run', () => read(make('v1 ServiceAccount default')));
}

/** `v1 ConfigMap settings` */
export function make(title: string, rest: object = {}, metadata: object = {}): StoredObject {
  const [apiVersion = '', kind = '', name = ''] = title.split(' ');
  return { apiVersion, kind, metadata: { name, namespace, ...metadata }, ...rest };
}

/** On the server side, and without force. */
export const apply = (object: StoredObject, fieldManager = 'author') =>
  requestObject(kube, 'apply', object, { ...applyPatch(object), query: { fieldManager } }) as Promise<StoredObject>;
export const read = (object: StoredObject) => readObject(kube, object) as Promise<StoredObject>;

export async function remove(...objects: readonly StoredObject[]): Promise<void> {
  for (const one of objects) {
    if (one.metadata.finalizers)
      await requestObject(kube, 'release', one, mergePatch({ metadata: { finalizers: [] } }));
    await requestObject(kube, 'delete', one, { method: 'DELETE', body: { propagationPolicy: 'Background' } });
    await until('it is gone', async () => ((await read(one)) ? undefined : true));
  }
}

export async function define(group: string, kind: string, scope = 'Namespaced', version: object = {}): Promise<void> {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name: 'v1', served: true, storage: true, schema, subresources: { status: {} }, ...version }];
  const body = { spec: { group, scope, names: { plural, kind }, versions } };
  const annotations = { 'api-approved.kubernetes.io': 'unapproved' };
  await apply(make(`apiextensions.k8s.io/v1 CustomResourceDefinition ${plural}.${group}`, body, { annotations }));
  const isServed = async () => (await kube.send('discover', `/apis/${group}/v1`)).text.includes(`"${plural}"`);
  await until('it is served', isServed);
}

export async function setStatus({ apiVersion, kind, metadata }: StoredObject, status: object): Promise<void> {
  const place = metadata.namespace ? `namespaces/${namespace}/` : '';
  await plane.request('PATCH', `${groupPath(apiVersion)}/${place}${kind.toLowerCase()}s/${metadata.name}/status`, {
    status,
  });
}

export const save = async (...names: readonly string[]) =>
  (await selectObjects(kube, 'backup', { namespace, names })).objects;

export const byName = (all: readonly PlannedObject[]) =>
  Object.fromEntries(
    all.map(({ object, body: _body, present: _present, served: _served, ...rest }) => [object.metadata.name, rest]),
  );

export async function restore(
  saved: readonly Selected[],
  more: Partial<Restore> = {},
  meanwhile?: () => Promise<unknown>,
) {
  const settings = { ...RESTORE, ...more };
  const planned = await planObjects(ctx, settings, saved);
  await meanwhile?.();
  const written = await writeObjects(ctx, settings, planned);
  return { plan: byName(planned), written, result: byName(await withDifferences(settings, written)) };
}

/** An API server on a snapshot of etcd, as the commands start it. */
export async function withSnapshot(work: (api: KubeClient) => Promise<void>): Promise<void> {
  const programs = await programsToRehearse(ctx, spec, spec.kubernetesVersion, undefined);
  const path = join(plane.directory, 'snapshot.db');
  await execa('env', [...plane.under, programs.etcdctl, 'snapshot', 'save', path]);
  const resources = [{ resources: ['secrets'], providers: [{ identity: {} }] }];
  const files = Object.entries({
    [API_SERVER_MANIFEST]: JSON.stringify({
      spec: { containers: [{ command: [...FLAGS, '--service-account-issuer=test'] }] },
    }),
    'etc/kubernetes/enc/enc.yaml': JSON.stringify({
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'EncryptionConfiguration',
      resources,
    }),
    'etc/kubernetes/pki/sa.pub': plane.admin.privateKey,
    'etc/kubernetes/pki/sa.key': plane.admin.privateKey,
  });
  const backup = { files: new Map(files) } as unknown as OpenBackup;
  await withScratchCluster(ctx, await siteOnThisHost(ctx), programs, async (scratch) => {
    await restoreSnapshot(ctx, scratch, path);
    await startEtcd(ctx, scratch, 0);
    await startApiServer(ctx, scratch, backup, apiSettingsOf(backup), true);
    await work(scratch.api);
  });
}

/** The name of the object says what happens to it. */
const WEBHOOK = `const fs = require('node:fs'), seen = {};
const [cert, key] = ['crt', 'key'].map((end) => fs.readFileSync(process.argv[1] + '/server.' + end));
require('node:https').createServer({ cert, key }, async (request, reply) => {
  const review = await require('node:stream/consumers').json(request), { uid, name, dryRun } = review.request;
  const answer = (response) => reply.end(JSON.stringify({ ...review, response: { uid, allowed: true, ...response } }));
  const patch = btoa('[{"op":"add","path":"/data","value":{"colour":"grey"}}]');
  if (name === 'mutated') return answer({ patchType: 'JSONPatch', patch });
  if (dryRun) return answer({});
  const calls = (seen[name] = (seen[name] ?? 0) + 1);
  if (name === 'conflict' || (name === 'contended' && calls < 3)) answer({ allowed: false, status: { code: 409, reason: 'Conflict' } });
  else if (name === 'starting' && calls < 3) reply.writeHead(500).end();
  else if (name !== 'slow') answer({});
}).listen(8443, '127.0.0.1');`;
const argv = [...plane.under, process.execPath, '-e', WEBHOOK, plane.directory];
const webhook = await startBackground(ctx, join(plane.directory, 'run'), 'webhook', argv);
afterAll(() => webhook.stop());

export async function addWebhook(): Promise<void> {
  const hook = {
    ...{ name: 'policy.example.test', admissionReviewVersions: ['v1'], sideEffects: 'None', timeoutSeconds: 30 },
    clientConfig: { url: 'https://127.0.0.1:8443', caBundle: btoa(plane.ca) },
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
    rules: [
      {
        apiGroups: ['*'],
        apiVersions: ['*'],
        operations: ['CREATE'],
        resources: ['configmaps', 'secrets', 'ingresses'],
      },
    ],
  };
  await apply(make(`admissionregistration.k8s.io/v1 MutatingWebhookConfiguration ${namespace}`, { webhooks: [hook] }));
  const body = make('v1 ConfigMap mutated');
  const probe = () => requestObject(kube, 'try', body, { method: 'POST', body, query: { dryRun: 'All' } });
  await until('the webhook is called', async () => ((await probe()) as StoredObject).data);
}
