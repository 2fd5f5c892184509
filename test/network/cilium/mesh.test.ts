// Two single-machine clusters in a ClusterMesh: east with kube-proxy, west without.
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { CertificateList } from '../../../src/certificates/survey.ts';
import { readCaFile } from '../../../src/cluster/cilium/mesh/ca.ts';
import type { StatusReport } from '../../../src/cluster/status/status.ts';
import { createCa, type KeyPair, loadCa } from '../../../src/pki/certificate.ts';
import { AGNHOST, loadAgnhostOnto } from '../../support/applications/image.ts';
import { artifactPath } from '../../support/artifacts.ts';
import { expectHealthy } from '../../support/checks/health.ts';
import { mustRun, quorate } from '../../support/cli.ts';
import { clusterYaml } from '../../support/clusters.ts';
import { buildForSuite } from '../../support/suite-cluster.ts';
import { until } from '../../support/wait.ts';

const DIR = mkdtempSync(join(tmpdir(), 'quorate-mesh-'));
const CA_FILE = join(DIR, 'ca.pem');
const SITES = {
  east: { clusterID: 1, podSubnet: '10.42.0.0/16', network: '10.181.0', peer: 'west' },
  west: { clusterID: 2, podSubnet: '10.44.0.0/16', network: '10.182.0', peer: 'east' },
} as const;
type Site = keyof typeof SITES;
const BOTH: readonly Site[] = ['east', 'west'];

const fileOf = (site: Site): string => join(DIR, `${site}.yaml`);
const addressOf = (site: Site): string => `${SITES[site].network}.11`;
const run = async (site: Site, ...args: readonly string[]) => (await mustRun(['-f', fileOf(site), ...args])).stdout;
const status = async (site: Site) => JSON.parse(await run(site, 'status', '-o', 'json')) as StatusReport;
const shell = (site: Site, script: string) => run(site, 'machine', 'exec', 'cp1', '--', 'bash', '-c', script);
const say = (text: string) => process.stdout.write(`${text}\n`);

function configure(site: Site, settings: object = {}): string {
  const { clusterID, podSubnet, peer } = SITES[site];
  const { network: theirs, peer: _self, ...other } = SITES[peer];
  const peers = [{ clusterName: peer, ...other, nodeNetworks: [`${theirs}.0/24`], addresses: [addressOf(peer)] }];
  const mesh = { caFile: CA_FILE, peers };
  const cilium = { clusterName: site, clusterID, kubeProxyReplacement: site === 'west', mesh, ...settings };
  writeFileSync(fileOf(site), clusterYaml(`mesh-${site}`, { networking: { podSubnet, cilium } }));
  return fileOf(site);
}

async function kubectl(site: Site, args: readonly string[], input = ''): Promise<string> {
  return (await execa(await artifactPath('kubectl'), args, { input, env: { KUBECONFIG: join(DIR, site) } })).stdout;
}

const apply = (site: Site, ...items: readonly object[]) =>
  kubectl(site, ['apply', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));

/** Responds with the name of its cluster. */
function pod(site: Site, name: string): object {
  const containers = [{ name, image: AGNHOST, imagePullPolicy: 'Never', args: ['netexec', '--http-port=8080'] }];
  const spec = { hostname: site, containers, terminationGracePeriodSeconds: 0 };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name, labels: { app: name } }, spec };
}

const SERVICE = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'web', annotations: { 'service.cilium.io/global': 'true' } },
  spec: { selector: { app: 'web' }, ports: [{ port: 8080 }] },
};

/** Who responds to 16 new connections of a pod: `east west`, or `east failed`. */
async function responders(site: Site, client = 'friend', host = 'web'): Promise<string> {
  const url = `http://${await podAddress(site, client)}:8080/dial?request=hostname&host=${host}&port=8080`;
  const output = await shell(site, `for i in {1..16}; do echo "$(curl -sS '${url}')" & done; wait`);
  const names = output.split('\n').map((line) => (JSON.parse(line) as { responses?: string[] }).responses?.[0]);
  return [...new Set(names.map((name) => name ?? 'failed'))].sort().join(' ');
}

const podAddress = (site: Site, name: string) => kubectl(site, ['get', 'pod', name, '-o=jsonpath={.status.podIP}']);

async function eventually(what: string, read: () => Promise<unknown>, wanted: unknown): Promise<void> {
  const start = Date.now();
  const check = async () => {
    expect(await read()).toEqual(wanted);
    return true;
  };
  await until(what, check, { everyMs: 1_000 });
  say(`${what}: after ${Math.round((Date.now() - start) / 1000)} s`);
}

const tryPort = (site: Site, port: number): string =>
  `timeout 5 bash -c '</dev/tcp/${addressOf(site)}/${port}' && echo open || echo closed`;

/** Reads east's etcd from west's machine, as the user in the certificate. */
async function readAs(commonName: string, ca: KeyPair): Promise<string> {
  const leaf = await (await loadCa(ca))({ commonName, organizations: [], sans: [], usages: ['client'] }, Date.now());
  const inputFile = join(DIR, 'client.pem');
  writeFileSync(inputFile, leaf.certificate + leaf.privateKey, { mode: 0o600 });
  const flags = `--endpoints https://${addressOf('east')}:32379 --cert /run/c.pem --key /run/c.pem --insecure-skip-tls-verify`;
  const script = `umask 077; cat >/run/c.pem; etcdctl ${flags} get cilium/cluster-config/east 2>&1`;
  return (await quorate(['machine', 'exec', '-f', fileOf('west'), 'cp1', '--', 'sh', '-c', script], { inputFile }))
    .stdout;
}

const removals: (() => Promise<void>)[] = [];

async function build(site: Site): Promise<void> {
  removals.push(await buildForSuite(`mesh-${site}`, configure(site)));
  writeFileSync(join(DIR, site), await run(site, 'kubeconfig'), { mode: 0o600 });
  await loadAgnhostOnto(fileOf(site), ['cp1']);
  await apply(site, SERVICE, ...['web', 'friend', 'stranger'].map((name) => pod(site, name)));
}

beforeAll(async () => {
  await mustRun(['artifacts', 'pull', '-f', configure('east')]);
  for (const result of await Promise.allSettled(BOTH.map(build))) if (result.status === 'rejected') throw result.reason;
});

afterAll(async () => {
  // Without its peer's bridge, a machine's packets would leave this host.
  if (process.env.QUORATE_TEST_KEEP === undefined)
    await Promise.all(BOTH.map((site) => quorate(['machine', 'kill', 'cp1', '--yes', '-f', fileOf(site)])));
  for (const remove of removals) await remove();
  rmSync(DIR, { recursive: true, force: true });
});

it.each(BOTH)('serves a global Service from both clusters in %s', async (site) => {
  await eventually(`${site} reaches both`, () => responders(site), 'east west');
  expect((await status(site)).peers).toMatchObject([{ name: SITES[site].peer, state: 'connected', nodes: 1 }]);
});

it('serves it from the peer when the local pods are gone', async () => {
  await kubectl('east', ['delete', 'pod', 'web']);
  await eventually('only west responds', () => responders('east'), 'west');
  await apply('east', pod('east', 'web'));
});

it('enforces a network policy across clusters', async () => {
  const web = await podAddress('west', 'web');
  const allow = (matchLabels: object) =>
    apply('west', {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'web' },
      spec: { podSelector: { matchLabels: { app: 'web' } }, ingress: [{ from: [{ podSelector: { matchLabels } }] }] },
    });
  await eventually('no policy', () => responders('east', 'stranger', web), 'west');
  await allow({ app: 'friend' });
  await eventually('a selector means the local cluster', () => responders('east', 'friend', web), 'failed');
  await allow({ app: 'friend', 'io.cilium.k8s.policy.cluster': 'east' });
  await eventually('a selector names the peer', () => responders('east', 'friend', web), 'west');
  expect(await responders('east', 'stranger', web)).toBe('failed');
  await kubectl('west', ['delete', 'networkpolicy', 'web']);
});

it('refuses another CA, a cluster that is no peer, and hosts outside the peers', async () => {
  const ca = (await readCaFile(CA_FILE)) ?? expect.fail('no CA');
  await eventually('the peer reads', () => readAs('remote-west', ca), expect.stringContaining('"id":1'));
  await eventually('north is denied', () => readAs('remote-north', ca), expect.stringContaining('permission denied'));
  expect(await readAs('remote-west', await createCa('clustermesh-ca', Date.now()))).not.toContain('"id"');
  const log = await kubectl('east', ['-n', 'kube-system', 'logs', 'deploy/clustermesh-apiserver', '-c', 'etcd']);
  expect(log).toContain('signed by unknown authority');
  const fromThisHost = BOTH.flatMap((site) => [6443, 32379].map((port) => execa('sh', ['-c', tryPort(site, port)])));
  expect((await Promise.all(fromThisHost)).map(({ stdout }) => stdout)).toEqual(['open', 'closed', 'open', 'closed']);
});

it('plans nothing and renews certificates without the CA file', async () => {
  renameSync(CA_FILE, `${CA_FILE}.away`);
  const name = 'clustermesh-apiserver-server-cert';
  const serial = async () => {
    const { certificates } = JSON.parse(await run('east', 'certs', 'list', '-o', 'json')) as CertificateList;
    return (
      certificates.find((row) => row.name === name && row.authority === 'clustermesh-ca')?.serial ?? expect.fail(name)
    );
  };
  const before = await serial();
  await run('east', 'certs', 'renew', name, '--yes');
  const after = await serial();
  expect(after).not.toBe(before);
  expect(await run('east', 'plan')).toContain('nothing to change');
  // Any change of a pod makes the kubelet refresh its Secrets at once.
  await kubectl('east', ['-n', 'kube-system', 'annotate', 'pods', '-l', 'k8s-app=clustermesh-apiserver', 'test=1']);
  const served = `openssl s_client -connect ${addressOf('east')}:32379 </dev/null 2>&1 | openssl x509 -noout -serial`;
  await eventually('the new certificate is served', () => shell('west', served), `serial=${after}`);
  expect(() => readFileSync(CA_FILE)).toThrow('ENOENT');
});

it('uses the local pods when the peer loses power, and stays healthy', async () => {
  await eventually('east reaches both', () => responders('east'), 'east west');
  await run('west', 'machine', 'kill', 'cp1', '--yes');
  await eventually('the peer lost power, and no request fails', () => responders('east'), 'east');
  const { peers, notes } = await status('east');
  expect(peers).toEqual([{ name: 'west', state: 'disconnected' }]);
  expect(notes.map(({ id }) => id)).toContain('mesh-peer');
  await expectHealthy(fileOf('east'));
});

it('closes the firewall to a peer that is removed', async () => {
  const ports = () => Promise.all([4240, 32379].map((port) => shell('west', tryPort('east', port))));
  const dropped = async () => {
    await shell('west', `echo >/dev/udp/${addressOf('east')}/8472`);
    return Number(/8472 counter packets (\d+)/.exec(await shell('east', 'nft list table inet quorate'))?.[1]);
  };
  await run('west', 'machine', 'start', 'cp1');
  await eventually('the ports are open', ports, ['open', 'open']);
  expect(await dropped()).toBe(0);
  const settings = { mesh: { caFile: CA_FILE, peers: [] } };
  await mustRun(['up', '--yes', '-f', configure('east', settings)]);
  expect(await dropped()).toBeGreaterThan(0);
  await eventually('the ports are closed', ports, ['closed', 'closed']);
  await eventually('east serves alone', () => responders('east'), 'east');
});
