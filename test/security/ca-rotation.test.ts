// A cluster under a company's CA. Its CAs and keys are replaced while a client reads and writes through the virtual IP.

import { readFileSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parseDocument } from 'yaml';
import { imageReference } from '../../src/artifacts/catalog.ts';
import type { CertificateList } from '../../src/certificates/survey.ts';
import { NODE_BALANCER_SOCKET, RENEWAL_STATE_PATH } from '../../src/node/paths.ts';
import { certificatesIn, inspectCertificate, isIssuedBy } from '../../src/pki/inspect.ts';
import type { ClusterSpec } from '../../src/spec/types.ts';
import { CompanyPki } from '../helpers/pki/company-pki.ts';
import { expectError } from '../support/checks/errors.ts';
import { expectHealthy } from '../support/checks/health.ts';
import {
  ADDRESSES,
  CLUSTER,
  CLUSTER_FILE,
  CONTROL_PLANES,
  ENDPOINT,
  json,
  mustOnMachine,
  mustRun,
  onCluster,
  quorate,
  VERSION,
} from '../support/cli.ts';
import { underLoad } from '../support/clients/load.ts';
import { interrupt } from '../support/faults/interrupt.ts';
import { withHandJoined } from '../support/hosts/hand-joined.ts';
import { kubeconfigPath, kubectl } from '../support/kubectl.ts';
import { buildForSuite } from '../support/suite-cluster.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'rotate'));

const written = parseDocument(readFileSync(CLUSTER_FILE, 'utf8'));
const PLANES = CONTROL_PLANES.filter((name) => String(written).includes(`name: ${name},`));
const pki = new CompanyPki();

/** Edits cluster.yaml. */
function nameCas(cas: ClusterSpec['pki']): void {
  written.setIn(['spec', 'pki'], cas);
  writeFileSync(CLUSTER_FILE, written.toString({ lineWidth: 0 }));
}

beforeAll(() => {
  pki.issue('root');
  nameCas({
    ca: pki.issue('first', { by: 'root', days: 200, key: '-algorithm RSA' }),
    etcdCA: pki.issue('first-etcd', { by: 'root' }),
  });
  for (const name of ['second', 'second-etcd']) pki.issue(name, { by: 'root' });
  for (const name of ['first', 'first-etcd', 'second', 'second-etcd']) pki.issueAdmin(`of-${name}`, name);
  return buildForSuite(CLUSTER, CLUSTER_FILE);
});
afterAll(() => pki.remove());

interface Rotation {
  readonly stages: readonly { readonly stage: string }[];
  readonly state?: string;
}

const rotate = (...args: readonly string[]) => json<Rotation>('certs', ...args, '--yes');
const stagesOf = ({ stages }: Rotation) => stages.map(({ stage }) => stage);
const cas = () =>
  Promise.all(
    PLANES.map((name) => mustOnMachine(name, 'cd /etc/kubernetes/pki; sha256sum ca* etcd/ca* front-proxy-ca*')),
  );
const expectNoChange = async () => expect(await onCluster('up', '--yes')).toContain('nothing to do');
const namesIn = (pem: string) => certificatesIn(pem).map((one) => inspectCertificate(one).commonName);

/** What people do when they are told to: everyone who uses the shared kubeconfig gets a new one. */
async function handOut(): Promise<string> {
  const text = await onCluster('kubeconfig');
  writeFileSync(await kubeconfigPath(), text, { mode: 0o600 });
  return text;
}

/** Returns the issuer of the API server's certificate, for a client that has only the root. */
async function verifyWithRoot(): Promise<string | undefined> {
  const trust = ['--cacert', pki.path('root.crt'), '--capath', pki.directory];
  const { stdout } = await execa('curl', ['-fsS', '--noproxy', '*', ...trust, '-w', '%{certs}', `${ENDPOINT}/readyz`]);
  return namesIn(stdout)[1];
}

/** HTTP statuses for a client in system:masters that sends its whole chain. 000: the handshake is refused. */
async function accessOf(issuer: string): Promise<Record<string, string>> {
  const urls = {
    api: `${ENDPOINT}/api/v1/secrets`,
    kubelet: `https://${ADDRESSES.cp1}:10250/pods`,
    worker: `https://${ADDRESSES.w1}:10250/pods`,
    etcd: `https://${ADDRESSES.cp1}:2379/version`,
  };
  const curl = `curl -sk --noproxy '*' --cert /run/client.pem -o /dev/null -w '%{http_code} '`;
  const script = `umask 077; cat > /run/client.pem; for url; do ${curl} "$url"; done; rm /run/client.pem`;
  const inputFile = pki.write('client.pem', pki.read(`of-${issuer}.chain`) + pki.read(`of-${issuer}.key`));
  const argv = ['machine', 'exec', '-f', CLUSTER_FILE, 'cp1', '--', 'sh', '-c', script, 'sh', ...Object.values(urls)];
  const statuses = (await mustRun(argv, { inputFile })).stdout.split(' ');
  return Object.fromEntries(Object.keys(urls).map((name, index) => [name, statuses[index] ?? '']));
}

async function expectAccessOnlyFor(own: string, sibling: string): Promise<void> {
  const none = { api: '401', kubelet: '401', worker: '401', etcd: '000' };
  expect(await accessOf(own)).toEqual({ api: '200', kubelet: '200', worker: '200', etcd: '000' });
  expect(await accessOf(`${own}-etcd`)).toEqual({ ...none, etcd: '200' });
  expect(await accessOf(sibling)).toEqual(none);
  expect(await accessOf(`${sibling}-etcd`)).toEqual(none);
}

/** A node-local load balancer whose checks all fail still forwards, so only its statistics tell. */
async function expectWorkerVerifies(): Promise<void> {
  const stats = await mustOnMachine('w1', `echo 'show stat' | socat stdio ${NODE_BALANCER_SOCKET}`);
  expect(stats).toMatch(/^kube-apiserver,cp1,.*[, ]L7OK,/m);
}

const trustOfPods = async () =>
  namesIn(await kubectl(['get', 'configmap', 'kube-root-ca.crt', '-o', 'jsonpath={.data.ca\\.crt}']));

describe("a company's CA", () => {
  it('signs a new cluster, which then needs none of its files', async () => {
    expect(await verifyWithRoot()).toBe('first');
    expect(await trustOfPods()).toEqual(['first', 'root']);
    await expectWorkerVerifies();
    pki.run('rm root.key first.chain first.key first-etcd.chain first-etcd.key');
    await expectNoChange();
  });

  it('admits no client of another intermediate to the API, a kubelet or etcd', async () => {
    await expectAccessOnlyFor('first', 'second');
  });

  it('lets a node join with kubeadm, which trusts only the intermediate', async () => {
    await withHandJoined('guest', 'w1', async (run) => {
      await kubectl(['wait', '--for=create', 'node/guest', '--timeout=110s']);
      expect(await run('cat /etc/kubernetes/pki/ca.crt')).toContain(pki.read('first.crt').trim());
      expect(namesIn(await run('cat /etc/kubernetes/pki/ca.crt'))).toEqual(['first']);
      const client = await run('openssl x509 -in /var/lib/kubelet/pki/kubelet-client-current.pem');
      expect([namesIn(client), isIssuedBy(client, pki.read('first.crt'))]).toEqual([['system:node:guest'], true]);
    });
  });

  it("outlives every certificate, also after a machine's timer has renewed them", async () => {
    const shorten = `set -e; cd /etc/kubernetes/pki
      openssl x509 -in apiserver.crt -x509toreq -key apiserver.key -copy_extensions copy |
        openssl x509 -req -CA ca.crt -CAkey ca.key -days 20 -copy_extensions copy > short
      cat ca.crt >> short; mv short apiserver.crt`;
    await mustOnMachine('cp1', shorten);
    const state = await mustOnMachine('cp1', `systemctl start quorate-renew-certificates; cat ${RENEWAL_STATE_PATH}`);
    expect(JSON.parse(state)).toMatchObject({ outcome: 'ok', renewed: ['apiserver'] });
    expect(await verifyWithRoot()).toBe('first');
    const { certificates } = await json<CertificateList>('certs', 'list');
    const ends = certificates.filter(({ authority }) => authority === 'ca').map(({ daysLeft }) => daysLeft);
    expect(new Set(ends)).toEqual(new Set([199]));
  });

  it('is replaced by the next one, stage after stage, one of them killed in the middle: no write is lost', async () => {
    const [before = ''] = await cas();
    const former = pki.write('former.conf', readFileSync(await kubeconfigPath()));
    nameCas({ ca: pki.filesOf('second'), etcdCA: pki.filesOf('second-etcd') });
    const work: Parameters<typeof underLoad>[1] = async ({ use }) => {
      const killed = await interrupt(['certs', 'rotate-ca', '--until', 'trust', '--yes', '-f', CLUSTER_FILE], {
        phase: 'roll-control-planes',
        steps: 1,
        commands: 20,
      });
      expect(killed.signal, killed.output).toBe('SIGKILL');
      pki.run('rm second.key second-etcd.key');
      await rotate('rotate-ca', '--until', 'trust');
      use(await handOut());
      await rotate('rotate-ca', '--until', 'reissue');
      use(await handOut());
      expect((await rotate('rotate-ca')).state).toBeUndefined();
    };
    await underLoad('rotate-ca', work, { mayFail: PLANES.length === 1 });
    const after = await cas();
    expect(new Set(after).size).toBe(1);
    expect(after[0]?.split('\n').filter((line) => before.includes(line))).toEqual([]);
    expect(await mustOnMachine('cp1', 'ls /etc/kubernetes/pki')).not.toContain('rotation');
    await expectNoChange();
    const late = await quorate(['certs', 'rotate-ca', '--rollback', '--yes', '-f', CLUSTER_FILE]);
    expectError(late, 'ROTATION_REFUSED', 3);
    await expect(kubectl([`--kubeconfig=${former}`, 'get', 'nodes'])).rejects.toThrow('must be logged in');
    expect(await kubectl(['get', 'nodes'])).toContain('cp1');
  });

  it('then admits only clients of the next one', async () => {
    expect(await verifyWithRoot()).toBe('second');
    expect(await trustOfPods()).toEqual(['second', 'root']);
    await expectWorkerVerifies();
    await expectAccessOnlyFor('second', 'first');
  });
});

describe('self-signed CAs', () => {
  it('are not taken unasked, and a rollback from the first stage restores every byte', async () => {
    const [before, named] = [await cas(), written.getIn(['spec', 'pki']) as ClusterSpec['pki']];
    nameCas({});
    expectError(
      await quorate(['certs', 'rotate-ca', '--yes', '-f', CLUSTER_FILE]),
      'ROTATION_REFUSED',
      3,
      /--self-signed/,
    );
    expect(stagesOf(await rotate('rotate-ca', '--self-signed', '--until', 'trust'))).toEqual(['trust']);
    expect(await cas()).not.toEqual(before);
    nameCas(named);
    expect(stagesOf(await rotate('rotate-ca', '--rollback'))).toEqual(['restore']);
    expect(await cas()).toEqual(before);
    await expectNoChange();
  });
});

describe('the encryption key', () => {
  it('is replaced, and nothing in etcd is encrypted with the old one', async () => {
    const raw = () =>
      mustOnMachine(
        'cp1',
        `etcdctl get --prefix /registry/secrets/ -w fields | grep '^"Value"' | grep -o '^"Value" : "k8s:enc:[^:]*:[^:]*:[^:]*:' | sort -u`,
      );
    await kubectl(['create', 'secret', 'generic', 'rotated', '--from-literal=word=kept']);
    const before = await raw();
    expect(stagesOf(await rotate('rotate-encryption-key'))).toEqual(['read', 'write', 'finish']);
    const after = await raw();
    expect(after.trim().split('\n')).toHaveLength(1);
    expect(after).not.toBe(before);
    expect(atob(await kubectl(['get', 'secret', 'rotated', '-o', 'jsonpath={.data.word}']))).toBe('kept');
    await kubectl(['delete', 'secret', 'rotated']);
  });
});

describe('the key of service accounts', () => {
  it('is replaced: a token of before is taken, a new one names another key', async () => {
    await kubectl(['run', 'old-token', `--image=${imageReference('pause', VERSION)}`, '--image-pull-policy=Never']);
    const before = await token();
    expect(stagesOf(await rotate('rotate-sa-key'))).toEqual(['verify', 'sign']);
    const after = await token();
    expect(kidOf(after)).not.toBe(kidOf(before));
    for (const one of [before, after]) expect(await whoAmI(one)).toContain('system:serviceaccount:default:default');
    const early = await quorate(['certs', 'rotate-sa-key', '--finish', '--yes', '-f', CLUSTER_FILE]);
    expectError(early, 'ROTATION_REFUSED', 3, /tokens signed by the old key/);
    const finish = await mustRun([
      'certs',
      'rotate-sa-key',
      '--finish',
      '--min-age',
      '1s',
      '--yes',
      '-f',
      CLUSTER_FILE,
    ]);
    expect(finish.stderr).toMatch(/may have tokens of the old key.*: default\/old-token; restart/);
    await kubectl(['delete', 'pod', 'old-token']);
    await expect(whoAmI(before)).rejects.toThrow();
    await expectHealthy();
  });
});

const token = async () => (await kubectl(['create', 'token', 'default'])).trim();
const kidOf = (text: string) =>
  (JSON.parse(Buffer.from(text.split('.')[0] ?? '', 'base64url').toString()) as { kid: string }).kid;

/** Whom the API takes the holder of a token for. */
async function whoAmI(text: string): Promise<string> {
  const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview', spec: { token: text.trim() } };
  const said = await kubectl(['create', '-f', '-', '-o', 'json'], { input: JSON.stringify(review) });
  const { status } = JSON.parse(said) as { status: { user?: { username?: string } } };
  if (status.user?.username === undefined) throw new Error('not authenticated');
  return status.user.username;
}
