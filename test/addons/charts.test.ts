// spec.addons and the support bundle, on one machine whose pod network is the first add-on.

import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { lazyBundle } from '../../src/artifacts/bundle/open.ts';
import { writeBundle } from '../../src/artifacts/bundle/write.ts';
import { openFleet } from '../../src/change/open/open-fleet.ts';
import { runsDir } from '../../src/change/records/journal.ts';
import { chartFile, obtainChart } from '../../src/charts/fetch.ts';
import { withHelm } from '../../src/charts/helm.ts';
import { pullCharts } from '../../src/cli/bundle/charts.ts';
import { readRecords } from '../../src/cluster/addons/charts/record.ts';
import { apiOf, createKubeClient } from '../../src/cluster/kube/client.ts';
import { targetOf } from '../../src/cluster/kube/credentials.ts';
import { openTunnel } from '../../src/cluster/kube/tunnel.ts';
import { silentContext } from '../../src/core/context.ts';
import { cacheDir } from '../../src/core/files/paths.ts';
import { loadSpec } from '../../src/spec/load.ts';
import type { AddonEntry } from '../../src/spec/settings/charts.ts';
import {
  ADDRESS,
  configMap,
  DIR,
  FILE,
  KUBECONFIG,
  list,
  NETWORK,
  put,
  SECRET,
  SETTINGS,
  SETTINGS_YAML,
} from '../support/applications/addons-cluster.ts';
import {
  type ChartRepository,
  chartFiles,
  DATABASE_CHART,
  helmPath,
  PAUSE,
  podNetworkManifest,
  serveCharts,
} from '../support/applications/charts.ts';
import { failingPods, LOGGED_MARKERS } from '../support/applications/failing-pods.ts';
import { artifactPath } from '../support/artifacts.ts';
import { mustRun, quorate, start } from '../support/cli.ts';
import { until } from '../support/wait.ts';

let repository: ChartRepository;
let printed = '';

function shop(values: object = {}, more: Partial<AddonEntry> = {}): AddonEntry {
  const source = {
    chart: 'shop',
    repository: `http://${repository.host}/charts`,
    version: '1.0.0',
    credentialsFile: 'auth.json',
  };
  const all = { password: SECRET.inline, greeting: SECRET.greeting, data: true, definition: true, ...values };
  return { name: 'shop', ...source, valuesFiles: ['values.yaml'], values: all, ...more };
}

async function run(...args: readonly string[]) {
  const { exitCode, stdout, stderr } = await quorate([...args, '-f', FILE]);
  printed += stdout + stderr;
  return { exitCode, text: `${stderr}\n${stdout}` };
}

async function up(exitCode = 0): Promise<string> {
  const result = await run('up', '--yes');
  expect(result.exitCode, result.text).toBe(exitCode);
  return result.text;
}

const kubectl = async (line: string, ...more: string[]) =>
  (await execa(await artifactPath('kubectl'), [...line.split(' '), ...more], { env: { KUBECONFIG } })).stdout;
const helm = async (line: string) => (await execa(await helmPath(), line.split(' '), { env: { KUBECONFIG } })).stdout;
const statuses = async (): Promise<string[]> =>
  JSON.parse(await helm('-n shop history shop -o json')).map(({ status }: { status: string }) => status);
const names = async (kinds: string) => (await kubectl(`-n shop get ${kinds} -o name`)).split('\n');
const onMachine = async (script: string, ...args: string[]) =>
  (await mustRun(['machine', 'exec', '-f', FILE, 'cp1', '--', 'sh', '-c', script, 'sh', ...args])).stdout;

beforeAll(async () => {
  repository = await serveCharts(['1.0.0', '1.1.0'], `reader:${SECRET.repository}`);
  put(
    'auth.json',
    JSON.stringify({ auths: { [repository.host]: { username: 'reader', password: SECRET.repository } } }),
  );
  put('values.yaml', `replicas: 1\ndatabase: { password: ${SECRET.file} }\n`);
  put('network.json', podNetworkManifest('10.42.0.0/24'));
  put('settings/a.yaml', SETTINGS_YAML);
  put('settings/b.yaml', configMap('colours', 'sky: blue'));
  for (const [name, content] of Object.entries(chartFiles('0.1.0'))) put(`chart/${name}`, content);
});

afterAll(() => {
  repository.close();
  const cached = chartFile({ repository: `http://${repository.host}/charts`, name: 'shop', version: '' });
  for (const path of [DIR, dirname(join(cacheDir(), cached))]) rmSync(path, { recursive: true, force: true });
});

describe('charts', () => {
  it('come from a repository or a registry, and then from a bundle without either', async () => {
    const ctx = silentContext();
    vi.stubEnv('QUORATE_HELM', await helmPath());
    vi.stubEnv('QUORATE_CACHE_DIR', join(DIR, 'cache'));
    try {
      const oci = shop(
        {},
        { name: 'oci', repository: `oci://${repository.host}/charts`, version: '1.1.0', plainHTTP: true },
      );
      list(shop(), oci);
      const { spec } = await loadSpec(FILE);
      await writeBundle(ctx, join(DIR, 'bundle'), (await pullCharts(ctx, spec)).files);
      for (const wrong of [{ version: '1.0.1' }, { version: '1.1.0', credentialsFile: undefined }])
        await expect(obtainChart(ctx, spec, shop({}, wrong), { helm: helmPath })).rejects.toThrow(
          'cannot get chart shop',
        );
      vi.stubEnv('QUORATE_CACHE_DIR', join(DIR, 'offline'));
      const asked = repository.requests.length;
      const path = await obtainChart(ctx, spec, oci, { helm: helmPath, bundle: lazyBundle(join(DIR, 'bundle')) });
      expect(await helm(`show chart ${path}`)).toContain('version: 1.1.0');
      expect(repository.requests).toHaveLength(asked);
    } finally {
      vi.unstubAllEnvs();
    }
  });
});

describe('a cluster with add-ons', () => {
  afterAll(async () => {
    list();
    await mustRun(['down', '--yes', '-f', FILE]);
  });

  it('gets its pod network, a chart and manifests from one up', async () => {
    list(NETWORK, shop(), SETTINGS);
    expect((await run('plan')).text).toContain('+ Deployment shop');
    const text = await up();
    writeFileSync(KUBECONFIG, (await mustRun(['kubeconfig', '-f', FILE])).stdout, { mode: 0o600 });
    expect(text).toContain('is up and healthy');
    expect(JSON.parse(await helm('list -A -o json'))).toMatchObject([
      { name: 'shop', status: 'deployed', chart: 'shop-1.0.0' },
    ]);
    expect(await kubectl('-n shop get pods -o jsonpath={..status.podIP}')).toMatch(/^10\.42\.0\./);
    expect(await kubectl('-n shop get networkpolicy settings -o jsonpath={.spec.ingress}')).toContain('"from"');
  });

  it('needs neither Helm nor the repository when nothing changes, nor the files on a second host', async () => {
    const asked = repository.requests.length;
    expect((await mustRun(['up', '-f', FILE], { env: { QUORATE_HELM: '/missing' } })).stdout).toContain(
      'nothing to do',
    );
    put('second/cluster.yaml', await onMachine('cat /etc/quorate/cluster.yaml'));
    const copy = await mustRun(['plan', '-f', join(DIR, 'second/cluster.yaml')]);
    expect(copy.stderr).toContain('add-on shop cannot be changed from this host');
    expect(copy.stdout).not.toContain('Apply the add-ons');
    expect(readFileSync(join(DIR, 'second/cluster.yaml'), 'utf8')).not.toContain(SECRET.inline);
    expect(repository.requests).toHaveLength(asked);
  });

  it('is reached by Helm through a tunnel', async () => {
    const ctx = silentContext();
    const fleet = openFleet(ctx, (await loadSpec(FILE)).spec);
    const { port } = await openTunnel(ctx, fleet.controlPlanes, { host: ADDRESS, port: 6443 });
    const route = { host: '127.0.0.1', port, servername: 'kubernetes' };
    const kube = await createKubeClient(
      ctx,
      { ...targetOf(readFileSync(KUBECONFIG, 'utf8')), server: `https://${ADDRESS}:6443` },
      route,
    );
    await withHelm(ctx, helmPath, { kube }, async ({ run: runHelm, directory }) => {
      expect(readFileSync(join(directory, 'kubeconfig'), 'utf8')).toContain(`127.0.0.1:${port}`);
      expect(await runHelm(['list', '-A', '-q'], 600_000)).toEqual({ stdout: 'shop\n' });
    });
    expect(await readRecords(apiOf(ctx, () => kube))).toHaveLength(3);
  });

  it('plans and applies changed values and manifests, and keeps a volume that the chart drops', async () => {
    list(NETWORK, shop({ replicas: 2, password: `${SECRET.inline}-again`, data: false }), SETTINGS);
    put('settings/b.yaml', configMap('shapes', 'sun: round'));
    const { text } = await run('plan');
    for (const line of ['~ values.password', '~ spec.replicas: 1 -> 2', '~ stringData.password', '- ConfigMap colours'])
      expect(text).toContain(line);
    await up();
    expect(await kubectl('-n shop get deployment shop -o jsonpath={.status.readyReplicas}')).toBe('2');
    expect(await names('pvc,configmap')).toEqual([
      'persistentvolumeclaim/data',
      'configmap/kube-root-ca.crt',
      'configmap/shapes',
    ]);
  });

  it('rolls back an upgrade whose pods do not start, and changes nothing for a chart that does not render', async () => {
    list(NETWORK, shop({ command: '/missing', extra: true }, { version: '1.1.0', timeout: '15s' }), SETTINGS);
    expect(await up(7)).toMatch(/rolled back to revision 2.*Deployment shop\/shop/s);
    expect(await names('configmap')).not.toContain('configmap/extra');
    expect(await kubectl('-n shop get deployment shop -o jsonpath={.spec..command}')).toBe('["/pause"]');
    list(NETWORK, shop({ refuse: true }), SETTINGS);
    expect(await up(7)).toMatch(/was not changed.*refusing \[redacted\]/s);
    expect(await statuses()).toEqual(['superseded', 'superseded', 'failed', 'deployed']);
  });

  it('repairs an upgrade during which up was killed', async () => {
    list(NETWORK, shop({ nodeSelector: { gate: 'open' }, extra: true }), SETTINGS);
    const killed = start(['up', '--yes', '-f', FILE]);
    await until('the upgrade waits', async () => (await names('configmap')).includes('configmap/extra'));
    const helms = async () =>
      (await execa('pgrep', ['-af', 'upgrade shop --namespace=shop'], { reject: false })).stdout;
    printed += await helms();
    killed.kill('SIGKILL');
    await killed;
    await until('Helm has ended too', async () => (await helms()) === '');
    expect((await statuses()).at(-1)).toBe('pending-upgrade');
    expect(await run('health')).toMatchObject({ exitCode: 7, text: expect.stringContaining('is pending-upgrade') });
    list(NETWORK, shop(), SETTINGS);
    await up();
    expect((await statuses()).slice(4)).toEqual(['failed', 'superseded', 'deployed']);
    expect(await names('configmap')).not.toContain('configmap/extra');
  });

  it('rolls back manifests that the API refuses', async () => {
    put(
      'settings/b.yaml',
      `${configMap('shapes', 'sun: flat')}---\n${configMap('new', '')}---\n${configMap('bad', 'count: 1')}`,
    );
    expect(await up(7)).toMatch(/settings failed, and was rolled back.*ConfigMap shop\/bad/s);
    put('settings/b.yaml', configMap('shapes', 'sun: round'));
    expect(await kubectl('-n shop get configmap shapes -o jsonpath={.data.sun}')).toBe('round');
    expect(await names('configmap')).not.toContain('configmap/new');
  });

  const DB = { name: 'db', chart: './db', timeout: '20s' };
  const ofDb = (path: string) => kubectl(`-n db get ${path}`);
  const IDENTITY = 'pod/db-0 secret/db -o jsonpath={.items[*].metadata.uid}{..data.password}';

  it("creates a chart's missing definitions, and leaves those that exist", async () => {
    for (const [name, content] of Object.entries(DATABASE_CHART)) put(`db/${name}`, content);
    list(NETWORK, shop(), SETTINGS, { ...DB, timeout: undefined });
    const { text } = await run('plan');
    for (const line of ['+ CustomResourceDefinition tables.shop.test', 'orders.shop.test exists, and stays as it is'])
      expect(text).toContain(line);
    await up();
    expect(await kubectl('get crd orders.shop.test -o jsonpath={.spec.versions[*].name}')).toBe('v1');
    expect(await ofDb('tables -o name')).toBe('table.shop.test/first');
  });

  it('ends the rollback of a StatefulSet with a running pod', async () => {
    list(NETWORK, shop(), SETTINGS, { ...DB, values: { command: '/missing' } });
    expect(await up(7)).toMatch(/deleted pod db\/db-0 of the failed version.*rolled back to revision 1/s);
    expect(await ofDb('pod db-0 -o jsonpath={.spec..command}{.status.containerStatuses[0].ready}')).toBe(
      '["/pause"]true',
    );
  });

  it('keeps the pods and the password of a renamed entry, and removes nothing for an invalid one', async () => {
    const before = await ofDb(IDENTITY);
    list(NETWORK, shop(), SETTINGS, { ...DB, name: 'database', timeout: undefined });
    await up();
    expect((await mustRun(['up', '-f', FILE])).stdout).toContain('nothing to do');
    list(NETWORK, shop(), SETTINGS, { name: 'next', chart: './chart', values: { replicas: -1 } });
    expect(await up(7)).toMatch(/next cannot be applied, so nothing was removed: Deployment next\/next.*replicas/s);
    expect(await ofDb(IDENTITY)).toBe(before);
  });

  it('keeps the password with the claim, for the next entry', async () => {
    const password = () => ofDb('secret/db -o jsonpath={.data.password}');
    const before = await password();
    list(NETWORK, shop(), SETTINGS);
    await up();
    expect(await ofDb('statefulset,pvc,secret -o name')).toBe('persistentvolumeclaim/db\nsecret/db');
    list(NETWORK, shop(), SETTINGS, { ...DB, name: 'again', namespace: 'db', timeout: undefined });
    await up();
    expect(await password()).toBe(before);
    list(NETWORK, shop(), SETTINGS);
    await up();
    await kubectl('delete namespace/db pv/db crd/tables.shop.test --wait=false');
  });

  it('takes over a release or an object of somebody else only with takeOver', async () => {
    await helm(`-n shop install theirs ${join(DIR, 'chart')} --set replicas=0`);
    await kubectl('-n shop create configmap theirs');
    put('theirs.yaml', configMap('theirs', 'owner: quorate'));
    const release = { name: 'theirs', namespace: 'shop', chart: './chart', values: { replicas: 0 } };
    const object = { name: 'object', namespace: 'shop', manifests: ['theirs.yaml'] };
    for (const entry of [release, object]) {
      list(NETWORK, shop(), SETTINGS, entry);
      expect(await up(3)).toContain('takeOver: true');
    }
    const once = { ...release, name: 'once', handOver: true };
    list(NETWORK, shop(), SETTINGS, { ...release, takeOver: true }, { ...object, takeOver: true }, once);
    await up();
    expect(await kubectl('-n shop get configmap theirs -o jsonpath={.data.owner}')).toBe('quorate');
    expect(await helm('-n shop list -q -l quorate/addons-entry')).toBe('once\nshop\ntheirs');
  });

  it('leaves no planted secret in a support bundle, with or without the API', async () => {
    await kubectl('create secret generic planted', `--from-literal=anything=${SECRET.api}`);
    await kubectl('-n kube-system create configmap planted', `--from-literal=app.ini=password = ${SECRET.configMap}`);
    await kubectl(`-n kube-system run planted --image=${PAUSE} --env=DB_PASS=${SECRET.variable}`);
    await kubectl('annotate node cp1', `note=${SECRET.comment}`);
    await onMachine('echo "aws_secret_access_key = $1" > /etc/quorate/backup/s3-credentials', SECRET.machine);
    const token = /[a-z0-9]{6}\.[a-z0-9]{16}/.exec((await mustRun(['token', 'create', '-f', FILE])).stdout)?.[0] ?? '';
    const keys = await onMachine(
      `cd /etc/kubernetes; sed -sn 2p pki/ca.key pki/sa.key; awk '/secret:/ { print $2 }' enc/enc.yaml`,
    );
    const { greeting, comment, ...known } = SECRET;
    const logged = [
      ...Object.values(known),
      token.slice(7),
      await kubectl('create token default'),
      ...keys.trim().split('\n'),
    ];
    const forms = logged.flatMap((one) => [
      one,
      btoa(one),
      Buffer.from(one).toString('hex'),
      encodeURIComponent(one),
      JSON.stringify(one).slice(1, -1),
    ]);
    const line = `planted ${forms.join(' and ')}`;
    await onMachine('systemd-run --wait --unit=quorate-planted echo "$1"', line);
    await onMachine(
      'for log in /var/log/pods/kube-system_etcd*/etcd/*.log; do printf "%s\\n" "$1" >> $log; done',
      line,
    );
    const unpacked = async (name: string, exitCode: number) => {
      const result = await run('support-bundle', '--out', join(DIR, name));
      expect(result.exitCode, result.text).toBe(exitCode);
      expect(statSync(join(DIR, name)).mode & 0o777).toBe(0o600);
      return (await execa('tar', ['-xzOf', join(DIR, name)])).stdout;
    };
    const whole = await unpacked('whole.tar.gz', 0);
    expect(whole.match(/planted \[redacted\] and/g)?.length).toBeGreaterThanOrEqual(2);
    for (const text of ['kube-apiserver --etcd-servers=', 'Started kubelet', 'name: planted', 'run.started'])
      expect(whole).toContain(text);
    expect([...forms, greeting, comment, 'PRIVATE KEY'].filter((form) => whole.includes(form))).toEqual([]);
    await onMachine('mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/');
    try {
      await until('the API is down', () =>
        kubectl('get --raw /readyz').then(
          () => undefined,
          () => true,
        ),
      );
      const broken = await unpacked('broken.tar.gz', 12);
      expect(broken).toMatch(/Could not be read:\n.*the Secrets in the API/s);
      expect(broken).toContain('Started kubelet');
      const own = [SECRET.machine, SECRET.inline, ...keys.trim().split('\n')];
      expect(own.filter((one) => broken.includes(one))).toEqual([]);
    } finally {
      await onMachine('mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/');
      await until('the API is back', () => kubectl('get --raw /readyz'));
    }
  });

  it("leaves no free text of an application's pod in a support bundle, however the pod fails", async () => {
    put('failing.json', JSON.stringify(failingPods()));
    await kubectl('create namespace failing');
    await kubectl('-n failing wait --for=create serviceaccount/default --timeout=300s');
    await kubectl('label namespace failing pod-security.kubernetes.io/enforce=privileged');
    await kubectl(`create -f ${join(DIR, 'failing.json')}`);
    const logs = () => onMachine('journalctl -u kubelet -u containerd -o cat | grep -oi "marker-[a-z-]*" | sort -u');
    await until('the logs repeat the pods', async () => {
      const found = await logs();
      return LOGGED_MARKERS.every((one) => found.includes(one));
    });
    await kubectl('-n failing delete pod gone --timeout=120s');
    const result = await run('support-bundle', '--out', join(DIR, 'failing.tar.gz'));
    const { stdout } = await execa('tar', ['-xzOf', join(DIR, 'failing.tar.gz')]);
    await kubectl(`delete -f ${join(DIR, 'failing.json')} --wait=false --ignore-not-found`);
    expect([result.exitCode, stdout.split('\n').filter((line) => /marker-/i.test(line))]).toEqual([0, []]);
    for (const text of ['cmd from runtime service failed" [redacted]', 'failing/start']) expect(stdout).toContain(text);
  });

  it('removes entries, but neither the pod network, definitions, volumes, nor what was handed over', async () => {
    list();
    expect(await up(3)).toContain('add-on network is the pod network');
    list(NETWORK);
    expect(await up()).toContain('add-on shop is removed');
    expect(await helm('list -A -q')).toBe('once');
    expect(await names('deployment,pvc,pv,crd,orders,networkpolicy')).toEqual([
      'deployment.apps/once',
      'persistentvolumeclaim/data',
      'persistentvolume/shop',
      'customresourcedefinition.apiextensions.k8s.io/orders.shop.test',
    ]);
    expect(await kubectl('-n shop get pvc,pv -o jsonpath={..deletionTimestamp}')).toBe('');
    expect(await kubectl('-n kube-system get secret -l quorate/addons-record -o name')).toBe(
      'secret/quorate-addons-network',
    );
  });

  it('has shown no value and no credential in its output, its journals or the arguments of Helm', async () => {
    const journals = (await execa('sh', ['-c', 'cat "$0"/*-helm.ndjson', runsDir()])).stdout;
    expect(journals).toContain('--namespace=shop');
    expect(Object.values(SECRET).filter((one) => (printed + journals).includes(one))).toEqual([]);
  });
});
