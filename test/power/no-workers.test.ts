// `quorate init --workers 0`: three machines run an application, and the one that leads the controllers loses power.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { endpointClient, openApi, read, readLease } from '../../bench/api.ts';
import { providerOf } from '../../bench/machines.ts';
import { renderColumns } from '../../bench/report.ts';
import { imageReference } from '../../src/artifacts/catalog.ts';
import { openFleet } from '../../src/change/open/open-fleet.ts';
import type { V1EndpointSlice, V1Pod } from '../../src/cluster/kube/api-types.ts';
import { machineOfHolder } from '../../src/cluster/kube/elections.ts';
import { isReady } from '../../src/cluster/pods/pods.ts';
import { silentContext } from '../../src/core/context.ts';
import { renderClusterYaml } from '../../src/spec/init.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { claim } from '../support/applications/application.ts';
import { deploymentAt, isAtHome } from '../support/applications/home-pods.ts';
import { adminOf } from '../support/clients/admin.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';

const YAML = renderClusterYaml({ name: 'no-workers', subnet: '10.88.77.0/24', workers: 0 });
const { spec } = parseSpec(YAML);
const ctx = silentContext();
const fleet = openFleet(ctx, spec);
const SLOWLY = { everyMs: 500 };

beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-no-workers-'));
  writeFileSync(join(directory, 'cluster.yaml'), YAML);
  const remove = await buildForSuite(spec.name, join(directory, 'cluster.yaml'));
  return () => remove().then(() => rmSync(directory, { recursive: true }));
});

/** A web server on each node behind one address. That of `withVolume` serves from a local volume. */
function application(withVolume: string): readonly object[] {
  const server = {
    image: imageReference('busybox', spec.kubernetesVersion),
    command: ['sh', '-c', 'echo "$HOSTNAME" > /data/index.html && exec httpd -f -p 8080 -h /data'],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const volumeOf = (name: string) =>
    name === withVolume ? { persistentVolumeClaim: { claimName: 'data' } } : { emptyDir: {} };
  const service = { type: 'LoadBalancer', selector: { app: 'home' }, ports: [{ port: 80, targetPort: 8080 }] };
  return [
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', ...claim('data', 'local-path') },
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec: service },
    ...spec.machines.map(({ name }) => deploymentAt(name, server, [{ name: 'data', ...volumeOf(name) }])),
  ];
}

it('moves the pod of the dead leader, keeps the others, and serves them all at the same address', async () => {
  const api = await openApi(ctx, fleet);
  const list = async <T>(path: string) => (await read<{ items: readonly T[] }>(endpointClient(api), path)).items;
  const leader = async () =>
    machineOfHolder((await readLease(endpointClient(api), 'kube-controller-manager')).holderIdentity);
  const running = async () =>
    (await list<V1Pod>('/api/v1/namespaces/default/pods')).filter(
      (pod) => isReady(pod) && !pod.metadata?.deletionTimestamp,
    );
  const victim = await leader();
  const survivor = spec.machines.find(({ name }) => name !== victim)?.name ?? '';
  const { apply, kubectl } = adminOf(ctx, fleet, survivor);
  await apply(...application(survivor));
  const atHome = async () => (await running()).filter(isAtHome);
  await until('each node has its pod', async () => (await atHome()).length === 3, SLOWLY);
  const kept = (await atHome()).filter((pod) => pod.spec?.nodeName !== victim).map(({ metadata }) => metadata?.uid);
  const address = await kubectl('get', 'service/web', '-o', 'jsonpath={..ingress[0].ip}');
  expect(await leader()).toBe(victim);

  const lostMs = Date.now();
  await providerOf(fleet).kill(ctx, spec, spec.machines.find(({ name }) => name === victim) ?? expect.fail(victim));
  const secondsUntil = (what: string, holds: () => Promise<boolean>) =>
    until(what, async () => ((await holds()) ? (Date.now() - lostMs) / 1000 : undefined), SLOWLY);
  const slices = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices';
  const figures = {
    'another controller manager leads, s': await secondsUntil('another leads', async () => (await leader()) !== victim),
    "the node's pods leave their Services, s": await secondsUntil('its pod has left the Service', async () =>
      (await list<V1EndpointSlice>(slices))
        .flatMap(({ endpoints }) => endpoints ?? [])
        .every(({ nodeName, conditions }) => nodeName !== victim || !conditions?.ready),
    ),
    'its pod runs elsewhere, s': await secondsUntil('its pod runs elsewhere', async () =>
      (await running()).some((pod) => !isAtHome(pod)),
    ),
  };
  process.stdout.write(`${renderColumns({ quorate: [figures] })}\n`);

  expect((await atHome()).map(({ metadata }) => metadata?.uid)).toEqual(kept);
  const names = (await running()).map(({ metadata }) => metadata?.name);
  const served = new Set<string | undefined>();
  await until('each pod has responded', async () => {
    const options = { signal: AbortSignal.timeout(5000), headers: { connection: 'close' } };
    served.add((await (await fetch(`http://${address}/`, options)).text()).trim());
    return served.size === 3;
  });
  expect([...served].sort()).toEqual(names.sort());
});
