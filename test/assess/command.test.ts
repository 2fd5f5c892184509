// `quorate assess` against a real API server, as a user who is not root and has an empty home.
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { KUBECTL_GET } from '../../src/assess/collect/files.ts';
import type { Recording } from '../../src/assess/recording.ts';
import { type Assessment, isOutage } from '../../src/assess/report/words.ts';
import { startBackground } from '../../src/core/processes/background.ts';
import { createCa, loadCa } from '../../src/pki/certificate.ts';
import { SECRET, shop } from '../helpers/assess/shop.ts';
import { recordingContext } from '../helpers/context.ts';
import { page, shellLines } from '../helpers/manual/pages.ts';
import { artifactPath } from '../support/artifacts.ts';
import { type CliResult, quorate } from '../support/cli.ts';
import { until } from '../support/wait.ts';
import { PENDING_PODS, type ShopServer, startShopServer, tokenOf } from './shop-server.ts';

const RBAC = '/apis/rbac.authorization.k8s.io/v1';
const ASSESSOR = { token: tokenOf('assessor') };
/** What the loss of each worker takes down. */
const OUTAGES = { w1: 'db stays-down', w2: 'cart returns', w3: 'coredns returns' };

let server: ShopServer;

async function grant(
  user: string,
  role: { metadata: { name: string }; rules?: object[] },
  namespace = '',
): Promise<void> {
  await server.plane.request('POST', `${RBAC}/clusterroles`, role);
  const binding = {
    metadata: role.metadata,
    roleRef: { kind: 'ClusterRole', name: role.metadata.name },
    subjects: [{ kind: 'User', name: user }],
  };
  const path = namespace === '' ? 'clusterrolebindings' : `namespaces/${namespace}/rolebindings`;
  await server.plane.request('POST', `${RBAC}/${path}`, binding);
  const spec = { user, resourceAttributes: { verb: 'list', resource: 'pods', namespace } };
  const review = () =>
    server.plane.request<{ status: { allowed: boolean } }>(
      'POST',
      '/apis/authorization.k8s.io/v1/subjectaccessreviews',
      { spec },
    );
  await until(`${user} has the role`, async () => (await review()).status.allowed);
}

function reportOf({ stdout, stderr, exitCode }: CliResult): Assessment {
  expect([7, 12], stdout + stderr).toContain(exitCode);
  return JSON.parse(stdout);
}

async function assessAs(user: object, cluster: object = {}, ...args: string[]): Promise<CliResult> {
  return server.assess(['--kubeconfig', await server.kubeconfig('config', user, cluster), '-o', 'json', ...args]);
}

function outagesOf({ scenarios }: Assessment): Record<string, string> {
  const losses = scenarios.filter(({ kind, impacts }) => kind === 'node' && impacts.length > 0);
  return Object.fromEntries(
    losses.flatMap(({ names, impacts }) =>
      names.map((name) => [
        name,
        impacts
          .filter(isOutage)
          .map(({ subject, outcome }) => `${subject.name} ${outcome}`)
          .join(', '),
      ]),
    ),
  );
}

/** Runs a program in the API server's namespace until the test ends. It must create `ready`. */
async function runInside(name: string, argv: readonly string[], ready: () => Promise<unknown>): Promise<void> {
  const program = await startBackground(recordingContext(), join(server.plane.directory, 'run'), name, argv);
  onTestFinished(() => program.stop());
  await until(`${name} runs`, async () => program.failure() ?? ((await ready()) || undefined));
  expect(program.failure(), await program.lastWords()).toBeUndefined();
}

beforeAll(async () => {
  server = await startShopServer();
  await grant('assessor', parse((await server.assess(['--print-role'])).stdout));
  const listing = (name: string, ...resources: string[]) => ({
    metadata: { name },
    rules: [{ apiGroups: [''], resources, verbs: ['list'] }],
  });
  await grant('limited', listing('limited', 'pods', 'nodes'));
  await grant('tenant', listing('tenant', 'pods', 'services'), 'shop');
  return server.stop;
});

describe('with the printed ClusterRole', () => {
  let result: CliResult;
  let saved: string;

  beforeAll(async () => {
    result = await assessAs(ASSESSOR, {}, '--save', 'saved.json', '--html', 'page.html');
    saved = await readFile(join(server.directory, 'saved.json'), 'utf8');
  });

  it('finds the outages, and no kind is unknown', () => {
    const report = reportOf(result);
    expect(outagesOf(report)).toEqual(OUTAGES);
    expect(report.unknowns.filter(({ kind, permission }) => kind ?? permission)).toEqual([]);
    expect([result.exitCode, result.stderr]).toEqual([7, '']);
  });

  it('reads lists in pages, and loses no pod between them', async () => {
    const lists = (await server.audit()).filter(({ verb }) => verb === 'list').map(({ requestURI }) => requestURI);
    expect(lists.filter((uri) => !uri.includes('limit=500'))).toEqual([]);
    expect(lists.filter((uri) => uri.startsWith('/api/v1/pods')).map((uri) => uri.includes('continue='))).toEqual([
      false,
      true,
    ]);
    const { pods } = (JSON.parse(saved) as Recording).objects;
    const running = shop().filter(({ kind }) => kind === 'Pod').length;
    expect(pods?.seen && new Set(pods.items.map(({ name }) => name)).size).toBe(PENDING_PODS + running);
  });

  it('records the certificates and the API addresses, and no planted secret', async () => {
    const { evidence, objects } = JSON.parse(saved) as Recording;
    expect(evidence?.certificates?.map(({ name }) => name)).toEqual([
      'the API server at 127.0.0.1:6443',
      "the cluster's CA",
    ]);
    expect(objects.configMaps).toMatchObject({ items: [{ apiHost: '192.0.2.10' }, { apiHost: '192.0.2.10' }] });
    const html = await readFile(join(server.directory, 'page.html'), 'utf8');
    for (const text of [saved, html, result.stdout]) expect(text).not.toMatch(new RegExp(`${SECRET}|token-of`, 'i'));
  });

  it('gives the same findings from the recording', async () => {
    const again = reportOf(await server.assess(['--from', 'saved.json', '-o', 'json']));
    expect({ ...again, kubectl: [] }).toEqual({ ...reportOf(result), kubectl: [] });
  });

  it("gives the same scenarios from kubectl's output, saved as the guide and the hint say", async () => {
    const guide = shellLines(page('docs/guides/assess.md')).filter((line) => line.startsWith('kubectl get'));
    const lines = [...guide, `${KUBECTL_GET.replace('-o json', '-o yaml')} > all.yaml`];
    const script = `kubectl() { "$0" --cache-dir=cache "$@"; }; ${lines.join(' && ')}`;
    const [program = '', ...args] = [...server.plane.under, 'bash', '-c', script, await artifactPath('kubectl')];
    await execa(program, args, { cwd: server.directory, env: { KUBECONFIG: server.plane.kubeconfig } });
    for (const files of [['cluster.json', 'webhooks.json'], ['all.yaml']]) {
      const report = reportOf(await server.assess(['-o', 'json', '--from', ...files]));
      expect(report.scenarios).toEqual(reportOf(result).scenarios);
    }
  });
});

describe('with few permissions', () => {
  it('pods and nodes give a useful answer, and each unknown kind names its permission', async () => {
    const report = reportOf(await assessAs({ token: tokenOf('limited') }));
    const stopped = report.scenarios.filter(({ kind }) => kind === 'node').flatMap(({ impacts }) => impacts);
    expect(stopped.map(({ subject }) => subject.name)).toEqual(expect.arrayContaining(['db', 'cart', 'coredns']));
    // Without its volume, nothing may be promised.
    expect(stopped.find(({ subject }) => subject.name === 'db')?.outcome).toMatch(/unknown|stays-down/);
    expect(report.controlPlane.etcdMembers).toEqual(['cp1', 'cp2', 'cp3']);
    const missing = Object.fromEntries(
      report.unknowns.flatMap(({ kind, permission }) => (kind ? [[kind, permission]] : [])),
    );
    expect(missing).toMatchObject({ budgets: 'list poddisruptionbudgets.policy', configMaps: 'get configmaps' });
    expect(Object.values(missing)).not.toContain(undefined);
    // The server has no Gateway API, so no permission for it is missing.
    for (const kind of ['pods', 'nodes', 'routes']) expect(missing).not.toHaveProperty(kind);
  });

  it('one namespace is enough to say that its only pod stops', async () => {
    const report = reportOf(await assessAs({ token: tokenOf('tenant') }, {}, '-n', 'shop'));
    expect(outagesOf(report).w2).toBe('cart unknown');
    expect(report.unknowns.find(({ kind }) => kind === 'pods')?.message).toContain('only in shop');
  });

  it.each([
    [tokenOf('nobody'), 'may list neither nodes nor pods'],
    ['a-wrong-token', 'rejects user "u"'],
  ])('%s is an error, not a verdict', async (token, message) => {
    const { exitCode, stdout } = await assessAs({ token });
    expect(JSON.parse(stdout).error).toMatchObject({
      code: 'API_AUTH_FAILED',
      message: expect.stringContaining(message),
    });
    expect(exitCode).toBe(4);
  });
});

describe('credentials', () => {
  it('a client certificate and a token file, by paths relative to their own kubeconfig among several', async () => {
    const keys = join(server.directory, 'keys');
    await mkdir(keys);
    const { certificate, privateKey } = server.plane.admin;
    const users = [
      { name: 'admin', user: { 'client-certificate': 'a.crt', 'client-key': 'a.key' } },
      { name: 'u', user: { tokenFile: 'token' } },
    ];
    const config = JSON.stringify({ users, contexts: [{ name: 'admin', context: { cluster: 'c', user: 'admin' } }] });
    const files = { 'a.crt': certificate, 'a.key': privateKey, token: `${ASSESSOR.token}\n`, config };
    for (const [name, content] of Object.entries(files)) await writeFile(join(keys, name), content);
    const KUBECONFIG = `${keys}/missing:${keys}/config:${await server.kubeconfig('second', { token: 'shadowed' })}`;
    for (const [user, args] of Object.entries({ assessor: [], admin: ['--context', 'admin'] })) {
      expect(outagesOf(reportOf(await server.assess([...args, '-o', 'json'], { KUBECONFIG })))).toEqual(OUTAGES);
      expect((await server.audit()).at(-1)?.user.username).toBe(user);
    }
  });

  it('an exec plugin runs once, gets its arguments and the cluster, and its prompt is shown', async () => {
    const answer = '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"%s"}}';
    const script = `#!/bin/sh\necho "$KUBERNETES_EXEC_INFO" >> calls\necho 'Log in at the browser' >&2\nprintf '${answer}' "$1$NAME"\n`;
    await writeFile(join(server.directory, 'plugin'), script, { mode: 0o755 });
    const env = [{ name: 'NAME', value: 'assessor' }];
    const exec = { apiVersion: 'client.authentication.k8s.io/v1', command: './plugin', args: ['token-of-'], env };
    const path = await server.kubeconfig('config', { exec: { ...exec, provideClusterInfo: true } });
    const { stdout, stderr } = await server.assess(['--kubeconfig', path, '--debug', '--all']);
    expect(stdout, stderr).toMatch(/^x Down now: Pod default\/waiting-0 is not ready, and 519 more/);
    expect(stdout).toMatch(/shop.example.com +down about/);
    expect(stdout).toContain(`kubectl --kubeconfig ${path} --context prod patch deployment cart`);
    expect(stderr).toContain('Log in at the browser');
    expect(stdout + stderr).not.toContain('token-of-');
    const calls = JSON.parse(await readFile(join(server.directory, 'calls'), 'utf8'));
    expect(calls.spec).toMatchObject({ interactive: false, cluster: { server: 'https://127.0.0.1:6443' } });
  });
});

const PROXY = `const fs = require('node:fs'), log = process.argv[1];
require('node:http').createServer().on('connect', ({ url }, client) => {
  fs.appendFileSync(log, url + '\\n');
  const socket = require('node:net').connect(6443, '127.0.0.1', () => client.write('HTTP/1.1 200 OK\\r\\n\\r\\n'));
  for (const [from, to] of [[client, socket], [socket, client]]) from.on('error', () => to.destroy()).pipe(to);
}).listen(3128, '127.0.0.1', () => fs.writeFileSync(log, 'ready\\n'));`;

describe('connections', () => {
  it.each([{ server: 'https://[::1]:6443/' }, { server: 'https://127.0.0.2:6443', 'tls-server-name': 'localhost' }])(
    'reach %o',
    async (cluster) => expect(outagesOf(reportOf(await assessAs(ASSESSOR, cluster)))).toEqual(OUTAGES),
  );

  it('refuse a certificate for another name, or of another CA', async () => {
    const other = btoa((await createCa('other', Date.now())).certificate);
    for (const cluster of [{ server: 'https://127.0.0.2:6443' }, { 'certificate-authority-data': other }]) {
      const { error } = JSON.parse((await assessAs(ASSESSOR, cluster)).stdout);
      expect(error).toMatchObject({ code: 'API_UNREACHABLE', message: expect.stringContaining('certificate') });
    }
  });

  it('go through proxy-url, also to an IPv6 address, and through HTTPS_PROXY', async () => {
    const log = join(server.directory, 'proxy.log');
    await runInside('proxy', [...server.plane.under, process.execPath, '-e', PROXY, log], () => readFile(log));
    const proxy = 'http://127.0.0.1:3128';
    reportOf(await assessAs(ASSESSOR, { server: 'https://[::1]:6443', 'proxy-url': proxy }));
    const path = await server.kubeconfig('config', ASSESSOR, {
      server: 'https://192.0.2.10:6443',
      'tls-server-name': '127.0.0.1',
    });
    reportOf(await server.assess(['--kubeconfig', path, '-o', 'json'], { HTTPS_PROXY: proxy }));
    const targets = new Set((await readFile(log, 'utf8')).trim().split('\n'));
    expect([...targets]).toEqual(['ready', '[::1]:6443', '192.0.2.10:6443']);
  });
});

/** A node with kubeadm's files and a real etcd, in namespaces of its own. $0: its directory, $1: etcd. */
const NODE = `ip link set lo up && mount -t overlay overlay -o "lowerdir=$0/etc:/etc" /etc && echo $$ > "$0/pid" &&
cd /etc/kubernetes/pki/etcd && exec "$1" --name cp1 --data-dir "$0/data" --unsafe-no-fsync --client-cert-auth \\
  --initial-advertise-peer-urls http://192.0.2.11:2380 --initial-cluster cp1=http://192.0.2.11:2380 \\
  --listen-client-urls https://127.0.0.1:2379 --advertise-client-urls https://127.0.0.1:2379 \\
  --trusted-ca-file ca.crt --cert-file healthcheck-client.crt --key-file healthcheck-client.key`;
/** Stands in for OpenSSH: every address but w3's leads to that node. */
const SSH = `#!/bin/bash
case " $* " in *" -G "* | *" -O "*) exit 0 ;; *"192.0.2.16 "*) echo 'No route to host' >&2; exit 255 ;; esac
exec nsenter -t "$(cat "$(dirname "$0")/pid")" -n -m sh -c "\${!#}"`;

it("--ssh adds etcd's members, certificates, kubelet addresses and backups, and names a node that it cannot reach", async () => {
  const node = join(server.plane.directory, 'node');
  const ca = await createCa('etcd-ca', Date.now());
  const request = { commonName: 'etcd', organizations: [], sans: ['127.0.0.1'], ttlMs: 3.5 * 86_400_000 };
  const pair = await (await loadCa(ca))({ ...request, usages: ['server', 'client'] }, Date.now());
  const files = {
    'etc/kubernetes/pki/etcd/ca.crt': ca.certificate,
    'etc/kubernetes/pki/etcd/healthcheck-client.crt': pair.certificate,
    'etc/kubernetes/pki/etcd/healthcheck-client.key': pair.privateKey,
    'etc/kubernetes/kubelet.conf': `clusters:\n- cluster:\n    server: https://192.0.2.11:6443\n    token: ${SECRET}\n`,
    'etc/cron.d/save': `0 * * * * root etcdctl --password ${SECRET} snapshot save /backup\n`,
    ssh: SSH,
  };
  for (const path of ['etc/kubernetes/pki/etcd', 'etc/cron.d']) await mkdir(join(node, path), { recursive: true });
  for (const [name, content] of Object.entries(files)) await writeFile(join(node, name), content, { mode: 0o700 });
  const health =
    'cd /etc/kubernetes/pki/etcd; curl -f --cacert ca.crt --cert h*.crt --key h*.key https://127.0.0.1:2379/health';
  const argv = ['unshare', '--net', '--mount', 'sh', '-c', NODE, node, await artifactPath('etcd')];
  await runInside('node', argv, () => execa(join(node, 'ssh'), [health]));
  const args = [
    'assess',
    '--kubeconfig',
    server.plane.kubeconfig,
    '--ssh',
    'root',
    '--save',
    `${node}/saved`,
    '-o',
    'json',
  ];
  const env = { PATH: `${node}:${process.env.PATH}`, QUORATE_RUNTIME_DIR: `${node}/run` };
  const report = reportOf(await quorate(args, { under: server.plane.under, env }));
  const saved = await readFile(`${node}/saved`, 'utf8');
  const { evidence } = JSON.parse(saved) as Recording;
  expect(evidence).toMatchObject({
    etcdMembers: [{ name: 'cp1', node: 'cp1' }],
    backup: { scheduled: true, unverified: true },
  });
  expect(Object.keys(evidence?.kubeletApiHosts ?? {})).toEqual(['cp1', 'cp2', 'cp3', 'w1', 'w2']);
  expect(evidence?.kubeletApiHosts?.w1).toBe('192.0.2.11');
  expect(report.risks.map(({ message }) => message).join('\n')).toMatch(
    /cp1 in \S+healthcheck-client.crt expires in 3 days/,
  );
  expect(report).toMatchObject({ warningEvents: [expect.stringMatching(/1 node \(w3\).*No route to host/)] });
  expect(saved).not.toContain(SECRET);
});

describe('after all of this', () => {
  it('the audit log shows only reads, no Secret, and ConfigMaps only by name', async () => {
    const events = await server.audit();
    expect(events.length).toBeGreaterThan(100);
    expect(new Set(events.map(({ verb }) => verb))).toEqual(new Set(['get', 'list']));
    expect(events.filter(({ requestURI }) => /secrets|configmaps(\?|$)/.test(requestURI))).toEqual([]);
  });

  it("the home has only quorate's compiled code: no state, and no credentials", async () => {
    const entries = await readdir(server.home, { recursive: true, withFileTypes: true });
    const files = entries.filter((entry) => !entry.isDirectory()).map(({ parentPath, name }) => join(parentPath, name));
    expect(files.filter((file) => dirname(file) !== join(server.home, '.cache/quorate/code'))).toEqual([]);
    for (const file of files) expect(await readFile(file, 'latin1')).not.toMatch(new RegExp(`${SECRET}|token-of`, 'i'));
  });
});
