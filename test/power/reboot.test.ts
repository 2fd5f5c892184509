// Applications through reboots and failures: all machines reboot under load, a worker is patched, another is fenced,
// the drills for applications run, and a worker with volumes is replaced. Times are printed, not asserted.

import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { beforeAll, expect, it, vi } from 'vitest';
import type { ChangeReport } from '../../src/change/engine/change-cluster.ts';
import type { RebootReport } from '../../src/cli/commands/machine/reboot.ts';
import type { V1Node, V1Pod, V1Service } from '../../src/cluster/kube/api-types.ts';
import { isReady } from '../../src/cluster/pods/pods.ts';
import type { StatusReport } from '../../src/cluster/status/status.ts';
import type { Diagnosis } from '../../src/diagnosis/diagnose.ts';
import type { DrillReport } from '../../src/drills/judging/report-model.ts';
import { workloadPod } from '../../src/drills/probes/workload.ts';
import { loadSpec } from '../../src/spec/load.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { ADDRESSES, CLUSTER_FILE, json, mustOnMachine, onCluster, quorate, start, VERSION } from '../support/cli.ts';
import { type LedgerSite, loadEtcdImage, startLedger, withLedgerClients } from '../support/clients/ledger.ts';
import { underLoad } from '../support/clients/load.ts';
import { startRequests } from '../support/clients/retrying-client.ts';
import { apply, get, kubectl, type List } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { variant } from '../support/variant.ts';
import { until } from '../support/wait.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'reb'));

const MACHINES = ['cp1', 'cp2', 'cp3', 'w1', 'w2'];
const print = (text: string) => process.stdout.write(`${new Date().toISOString()} ${text}\n`);
const attempt = (...args: readonly string[]) => quorate([...args, '-f', CLUSTER_FILE]);
const nodes = async () => (await get<List<V1Node>>('nodes')).items;
const fixes = async () => (await json<StatusReport>('status')).notes.map(({ fix }) => fix);
/** From the journal, which has an entry for each boot. */
const bootsOf = async (name: string) => Number(await mustOnMachine(name, 'journalctl -q --list-boots | wc -l'));
const addressOf = (...service: readonly string[]) =>
  until('the Service has an address', async () => {
    const { status } = await get<V1Service>('service', ...service);
    return status?.loadBalancer?.ingress?.[0]?.ip;
  });

beforeAll(() => buildForSuite('reb', CLUSTER_FILE));
beforeAll(async () => {
  const pod = workloadPod((await loadSpec(CLUSTER_FILE)).spec) as { containers: object[] };
  const containers = pod.containers.map((one) => ({ ...one, lifecycle: { preStop: { sleep: { seconds: 5 } } } }));
  const object = (apiVersion: string, kind: string, name: string, spec: object) => ({
    ...{ apiVersion, kind, metadata: { name }, spec },
  });
  const pods = (app: string, spec: object) => ({
    selector: { matchLabels: { app } },
    template: { metadata: { labels: { app } }, spec },
  });
  const Corefile = '.:1053 {\n health :8080\n ready :8181\n}\n';
  await apply(
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'corefile' }, data: { Corefile } },
    object('apps/v1', 'Deployment', 'web', {
      replicas: 2,
      ...pods('web', { ...pod, containers, terminationGracePeriodSeconds: 10 }),
    }),
    object('apps/v1', 'StatefulSet', 'db', pods('db', pod)),
    object('v1', 'Service', 'web', {
      type: 'LoadBalancer',
      selector: { app: 'web' },
      ports: [{ port: 80, targetPort: 'http' }],
    }),
    object('gateway.networking.k8s.io/v1', 'HTTPRoute', 'web', {
      parentRefs: [{ name: 'traefik', namespace: 'traefik' }],
      rules: [{ backendRefs: [{ name: 'web', port: 80 }] }],
    }),
  );
  await kubectl(['rollout', 'status', 'deployment/web', '--timeout=10m']);
});

let ledger: LedgerSite;
beforeAll(async () => {
  const addresses = Object.values(ADDRESSES);
  ledger = { kubeconfig: await onCluster('kubeconfig'), version: VERSION, nodes: ['cp3', 'w1', 'w2'], addresses };
  await loadEtcdImage(CLUSTER_FILE, VERSION, ['w1', 'w2']);
  await startLedger(ledger);
});

/** Kills `machine reboot` when its second machine has gone down. */
async function killedReboot(): Promise<void> {
  const run = start(['machine', 'reboot', '--yes', '--debug', '-o', 'json', '-f', CLUSTER_FILE]);
  let stopping = 0;
  createInterface({ input: run.stderr }).on('line', (line) => {
    if (line.includes('"state":"stopping"')) stopping += 1;
    if (stopping === 2 && line.includes('"command.finished"')) run.kill('SIGKILL');
  });
  const { signal, all } = await run;
  expect(signal, all.slice(-3000)).toBe('SIGKILL');
}

it('reboots every machine once, although quorate is killed, and neither clients nor a database notice', async () => {
  const hostBoot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8');
  const before = await Promise.all(MACHINES.map(bootsOf));
  const urls = [await addressOf('web'), await addressOf('traefik', '-n', 'traefik')].map((ip) => `http://${ip}/health`);
  for (const url of urls) await until(`${url} responds`, async () => (await fetch(url)).ok);
  const clients = urls.map(startRequests);
  try {
    const reboot = async () => {
      await killedReboot();
      const { machines, durationMs } = await json<RebootReport>('machine', 'reboot', '--yes');
      print(`resumed for ${durationMs} ms: ${JSON.stringify(machines)}`);
      expect(machines.filter(({ earlier }) => earlier !== undefined)).toHaveLength(1);
    };
    await withLedgerClients(ledger, async () => void (await underLoad('reboot', reboot)));
  } finally {
    const reports = await Promise.all(clients.map((client) => client.stop()));
    print(`at the LoadBalancer address, then through the gateway: ${JSON.stringify(reports)}`);
    expect.soft(reports.map(({ failed }) => failed)).toEqual([0, 0]);
  }
  expect(await Promise.all(MACHINES.map(bootsOf))).toEqual(before.map((boots) => boots + 1));
  expect(readFileSync('/proc/sys/kernel/random/boot_id', 'utf8')).toBe(hostBoot);
  expect((await nodes()).filter(({ spec }) => spec?.unschedulable)).toEqual([]);
  expect(
    await kubectl([
      'get',
      'configmap',
      '-n',
      'kube-system',
      'quorate-reboot',
      'quorate-awaited',
      'quorate-spread',
      '--ignore-not-found',
    ]),
  ).toBe('');
  expect(await fixes()).toEqual([]);
  await expectHealthy();
});

it('stops while a custom resource is degraded, and the same command finishes later', async () => {
  const names = { kind: 'Volume', plural: 'volumes' };
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name: 'v1beta2', served: true, storage: true, schema }];
  const spec = { group: 'longhorn.io', scope: 'Namespaced', names, versions };
  const metadata = { name: 'volumes.longhorn.io' };
  await apply({ apiVersion: 'apiextensions.k8s.io/v1', kind: 'CustomResourceDefinition', metadata, spec });
  await kubectl(['wait', '--for=condition=Established', `crd/${metadata.name}`]);
  const report = (robustness: string) =>
    apply({
      apiVersion: 'longhorn.io/v1beta2',
      kind: 'Volume',
      metadata: { name: 'data' },
      status: { state: 'attached', robustness },
    });
  await report('healthy');
  // An expression of the file replaces the built-in check, and has a timeout of its own.
  const expr = "status.state != 'attached' || status.robustness == 'healthy'";
  const waitFor = [{ apiVersion: 'longhorn.io/v1beta2', kind: 'Volume', expr, timeout: '5s' }];
  const file = await variant((document) => document.setIn(['spec', 'rollingUpdate'], { waitFor }));
  const before = await bootsOf('cp1');
  const run = start(['machine', 'reboot', 'cp1', '--yes', '-f', file]);
  await until('cp1 is cordoned', async () => (await get<V1Node>('node', 'cp1')).spec?.unschedulable);
  await until('the volume is degraded', () => report('degraded').then(() => true));
  const { exitCode, all } = await run;
  print(all);
  expect([exitCode, /Volume default\/data: .*APPLICATIONS_NOT_READY/s.test(all)]).toEqual([7, true]);
  const builtIn = await attempt('plan');
  expect(builtIn.stdout).toContain('wait until its applications have recovered');
  await report('healthy');
  expect((await quorate(['machine', 'reboot', 'cp1', '--yes', '-f', file])).exitCode).toBe(0);
  expect([await bootsOf('cp1'), await fixes()]).toEqual([before + 1, []]);
  await kubectl(['delete', 'crd', metadata.name]);
});

it('names the volumes that a replaced worker loses, and their pods stay Pending until they are given up', async () => {
  const pod = workloadPod((await loadSpec(CLUSTER_FILE)).spec) as { containers: { volumeMounts: object[] }[] };
  const containers = pod.containers.map((one) => ({
    ...one,
    volumeMounts: [...one.volumeMounts, { name: 'data', mountPath: '/data' }],
  }));
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '2Gi' } } };
  const template = {
    metadata: { labels: { app: 'notes' } },
    spec: { ...pod, containers, nodeSelector: { 'kubernetes.io/hostname': 'w2' } },
  };
  const spec = {
    selector: { matchLabels: { app: 'notes' } },
    template,
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
  };
  await apply({ apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'notes' }, spec });
  const notesRun = () => until('notes-0 is ready', async () => isReady(await get<V1Pod>('pod', 'notes-0')));
  await notesRun();
  expect((await attempt('machine', 'replace', 'w2')).stderr).toMatch(
    /and delete the data of .*default\/data-notes-0 \(2Gi on w2\)/,
  );
  const claims = 'default/data-notes-0,ledger/data-ledger-2';
  const { volumes = [] } = await json<ChangeReport>('machine', 'replace', 'w2', '--yes', '--confirm', claims);
  const lost = volumes.map(({ claim, size, machine, data }) => `${claim} ${size} ${machine} ${data}`);
  expect(lost.sort()).toEqual(['default/data-notes-0 2Gi w2 deleted', 'ledger/data-ledger-2 1Gi w2 deleted']);
  for (const [namespace, name] of [
    ['default', 'notes-0'],
    ['ledger', 'ledger-2'],
  ] as const) {
    const { metadata, status } = await get<V1Pod>('pod', '-n', namespace, name);
    const selector = `involvedObject.uid=${metadata?.uid},reason=FailedMount`;
    await until(
      `${name} cannot mount its volume`,
      async () => (await kubectl(['get', 'events', '-n', namespace, '--field-selector', selector])) || undefined,
    );
    expect(status?.phase).toBe('Pending');
  }
  print((await attempt('diagnose')).stdout);
  const { situations } = JSON.parse((await attempt('diagnose', '-o', 'json')).stdout) as Diagnosis;
  expect(situations.map(({ id }) => id)).toEqual(['volume-lost', 'volume-lost']);
  const command = situations.find(({ title }) => title.includes('notes'))?.command ?? '';
  await kubectl(command.split(' ').slice(2));
  await notesRun();
  await kubectl(['delete', 'statefulset/notes', 'namespace/ledger', '--timeout=5m']);
});

it("moves a StatefulSet's pod off a fenced worker, which returns without it", async () => {
  const readyPod = () => until('db-0 is ready', async () => [await get<V1Pod>('pod', 'db-0')].find(isReady));
  const node = (await readyPod()).spec?.nodeName ?? '';
  expect((await attempt('node', 'fence', node, '--confirm', node)).stderr).toContain('its machine is running');
  await onCluster('machine', 'kill', node, '--yes');
  const startMs = Date.now();
  print(await onCluster('node', 'fence', node, '--yes'));
  expect((await readyPod()).spec?.nodeName).not.toBe(node);
  print(`db-0 is ready elsewhere ${Date.now() - startMs} ms after the command began`);

  await onCluster('machine', 'start', node);
  expect((await attempt('diagnose')).stdout).toContain(`quorate node unfence ${node}`);
  print(await onCluster('node', 'unfence', node));
  expect(await mustOnMachine(node, 'ctr -n k8s.io tasks ls -q')).not.toBe('');
  expect(await kubectl(['get', 'pods', '--field-selector', `spec.nodeName=${node}`, '-o', 'name'])).toBe('');
  expect((await get<V1Node>('node', node)).spec?.taints ?? []).toEqual([]);
  await expectHealthy();
});

it('runs the drills for applications', async () => {
  const drill = ['drill', 'run', '--family', 'application', '--light-probes', '--yes', '-o', 'json'];
  const { exitCode, stdout, stderr } = await attempt(...drill);
  // The verdict is about times, which depend on this host.
  expect([0, 8, 9], `${stderr}\n${stdout}`).toContain(exitCode);
  const report = JSON.parse(stdout) as DrillReport;
  print((await quorate(['drill', 'report', ...report.runs])).stdout);
  expect(report.scenarios).toHaveLength(3);
  for (const { scenario, runs } of report.scenarios) {
    const { error, checks = [], series = [], faults = [] } = runs[0] ?? {};
    const { outages = [], failed } = series.find(({ name }) => name === 'application') ?? {};
    print(`${scenario}: ${JSON.stringify({ faults, outages })}`);
    expect.soft([error, checks.filter(({ verdict }) => verdict === 'fail')], scenario).toEqual([undefined, []]);
    expect.soft(failed, scenario).toBeGreaterThan(0);
  }
});

/** Installs version 1 of three packages, and offers version 2. `patch` has a changed file, and asks for a reboot. */
const OFFER_UPDATES = `set -e; mkdir -p /srv/repo; cd /srv/repo; : > Packages
for version in 1 2; do for name in patch kubelet cri-tools; do
  tree=$name-$version; mkdir -p $tree/DEBIAN $tree/etc; echo $version > $tree/etc/$name.conf
  printf 'Package: %s\\nVersion: %s\\nArchitecture: all\\nMaintainer: t\\nDescription: t\\n' $name $version > $tree/DEBIAN/control
  echo /etc/$name.conf > $tree/DEBIAN/conffiles
  printf '#!/bin/sh\\ntouch /run/reboot-required\\n' > $tree/DEBIAN/postinst; chmod 755 $tree/DEBIAN/postinst
  dpkg-deb -b $tree > /dev/null
  [ $version = 2 ] || dpkg -i $tree.deb
  { cat $tree/DEBIAN/control; echo "Filename: $tree.deb"; echo "Size: $(stat -c %s $tree.deb)"
    echo "SHA256: $(sha256sum < $tree.deb | cut -c-64)"; echo; } >> Packages
done; done
echo mine > /etc/patch.conf
rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] copy:/srv/repo ./' > /etc/apt/sources.list
echo 'Unattended-Upgrade::Automatic-Reboot "true";' > /etc/apt/apt.conf.d/50unattended-upgrades`;

it('names a machine that needs a reboot, and patches it without touching Kubernetes', async () => {
  await mustOnMachine('w1', OFFER_UPDATES);
  expect(await fixes()).toEqual(['quorate machine reboot --if-required']);
  expect((await attempt('doctor')).stdout).toContain('w1 has Unattended-Upgrade::Automatic-Reboot');
  await mustOnMachine('w1', 'rm /run/reboot-required');
  const patch = () => json<RebootReport>('machine', 'reboot', 'w1', '--if-required', '--upgrade-packages', '--yes');
  expect((await patch()).machines).toEqual([{ name: 'w1', rebooted: true, upgraded: 1 }]);
  expect(await mustOnMachine('w1', 'dpkg-query -W patch kubelet cri-tools; cat /etc/patch.conf')).toBe(
    'cri-tools\t1\nkubelet\t1\npatch\t2\nmine',
  );
  expect((await patch()).machines).toEqual([{ name: 'w1', rebooted: false, upgraded: 0 }]);
});
