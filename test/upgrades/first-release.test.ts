// The first release builds a cluster and saves a backup. This version takes both over while a client writes.
import { rm } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectHealthy } from '../support/checks/health.ts';
import { LIMITS } from '../support/checks/limits.ts';
import { notPassed, securityCheck } from '../support/checks/security.ts';
import { ADDRESSES, CLUSTER, CONTROL_PLANES, mustRun } from '../support/cli.ts';
import { etcdOwner, secretFiles } from '../support/hosts/other-users.ts';
import { kubectl } from '../support/kubectl.ts';
import { checkOutRelease, runRelease } from '../support/release.ts';
import { variant } from '../support/variant.ts';
import { upUnderLoad } from './up-under-load.ts';

const FIRST_RELEASE = 'f44516843bbc0d4dc467ed3befcb7b432620f46a';
/** The default of the first release. It stays when the other suites move to newer versions. */
const RELEASED_VERSION = 'v1.36.3';

/** All that the first release needed. */
const RELEASED_FIELDS = ['kubernetesVersion', 'controlPlaneEndpoint', 'certSANs', 'machines'];

const fileWith = (more: object) =>
  variant((document) => {
    const kept = RELEASED_FIELDS.map((name) => [name, document.toJS().spec[name]]);
    document.set('spec', { ...Object.fromEntries(kept), kubernetesVersion: RELEASED_VERSION, ...more });
  });
const asReleased = await fileWith({});
const withLimits = await fileWith(LIMITS);

let checkout = '';
let archive = '';

const released = (...args: readonly string[]): Promise<string> => runRelease(checkout, [...args, '-f', asReleased]);

async function failedControls(file: string): Promise<readonly string[]> {
  return notPassed((await securityCheck(file)).report).map(({ cis }) => cis);
}

beforeAll(async () => {
  checkout = await checkOutRelease(FIRST_RELEASE);
  await mustRun(['artifacts', 'pull', '--kubernetes-version', RELEASED_VERSION]);
  await mustRun(['down', '--yes', '-f', asReleased]);
  await released('up', '--yes');
  await kubectl(['create', 'secret', 'generic', 'before', '--from-literal=by=first-release']);
  const saved = await released('etcd', 'snapshot', 'save', '--to', checkout, '-o', 'json');
  archive = (JSON.parse(saved) as { readonly path: string }).path;
});

afterAll(async () => {
  await mustRun(['down', '--yes', '-f', asReleased]);
  if (checkout !== '') await rm(checkout, { recursive: true, force: true });
});

describe('a cluster of the first release', () => {
  it("fails the controls on etcd's owner, bind addresses and the kubelet's unit", async () => {
    expect(await failedControls(asReleased)).toEqual(
      expect.arrayContaining(['1.1.12', '1.3.7', '1.4.2', '4.1.1', '1.2.30', '4.2.13']),
    );
  });

  it('gets the safe defaults with its unchanged cluster.yaml, and loses no write', async () => {
    await upUnderLoad('take-over', asReleased);
    expect(await failedControls(asReleased)).toEqual([]);
    for (const name of CONTROL_PLANES) expect(await etcdOwner(name, asReleased), name).toBe('etcd etcd:etcd 700');
  });

  it('keeps its secret files from other users', async () => {
    for (const name of Object.keys(ADDRESSES)) expect((await secretFiles(name, withLimits)).open, name).toEqual([]);
    const { all } = await secretFiles('cp1', withLimits);
    for (const kind of [/\/member\/wal\//, /^\/run\/.*\.key$/, /\/pki\/.*\.key$/])
      expect(all).toContainEqual(expect.stringMatching(kind));
  });

  it('goes back to the backup of the first release, and stays hardened', async () => {
    await kubectl(['delete', 'secret', 'before']);
    await mustRun(['restore', archive, '--confirm', CLUSTER, '-f', withLimits]);
    const value = await kubectl(['get', 'secret', 'before', '-o', 'jsonpath={.data.by}']);
    expect(Buffer.from(value, 'base64').toString()).toBe('first-release');
    for (const name of CONTROL_PLANES) expect(await etcdOwner(name, withLimits), name).toBe('etcd etcd:etcd 700');
    await mustRun(['up', '--yes', '-f', withLimits]);
    await expectHealthy(withLimits);
    expect(await failedControls(withLimits)).toEqual([]);
  });
});
