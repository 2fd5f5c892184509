// A mesh's CA and certificates, the changes that it forbids, and the status of its peers.
import { chmodSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { meshCertificates } from '../../../../../src/change/addons/cilium/mesh-certificates.ts';
import { retireObjectSteps } from '../../../../../src/change/addons/cluster-objects.ts';
import { networkChanges } from '../../../../../src/change/engine/guards/network.ts';
import { createCaFile, observeCaFile, readMeshCertificates } from '../../../../../src/cluster/cilium/mesh/ca.ts';
import { meshNotes } from '../../../../../src/cluster/cilium/mesh/notes.ts';
import { peerStatus } from '../../../../../src/cluster/cilium/mesh/peers.ts';
import { noteOf } from '../../../../../src/cluster/findings/views.ts';
import { createCa, loadCa } from '../../../../../src/pki/certificate.ts';
import type { CiliumSettings, ClusterSpec } from '../../../../../src/spec/types.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { recordingTools } from '../../../../helpers/recording-tools.ts';
import { ciliumNetworking, makeSpec } from '../../../../helpers/spec/spec.ts';
import { useFileDirectory } from '../../../../helpers/system/directory.ts';

const DIR = useFileDirectory();
const caFile = join(DIR, 'ca.pem');
const WEST = {
  clusterName: 'west',
  clusterID: 2,
  podSubnet: '10.44.0.0/16',
  nodeNetworks: ['10.99.0.0/24'],
  addresses: ['10.99.0.11'],
};
const cluster = (settings: Partial<CiliumSettings> = {}): ClusterSpec =>
  makeSpec({
    overrides: {
      networking: ciliumNetworking({ clusterName: 'east', clusterID: 1, mesh: { caFile, peers: [WEST] }, ...settings }),
    },
  });
const spec = cluster();
const healthy = await healthyCluster(spec);
const ctx = recordingContext();

const secrets = new Map<string, unknown>();
const kube = {
  get: async (_kind: string, { name }: { name: string }) => secrets.get(name),
  request: async (_what: string, _path: string, { body }: { body: { metadata: { name: string } } }) =>
    secrets.set(body.metadata.name, body),
} as never;
const tools = { ...recordingTools(spec).tools, startingKube: async () => kube };

async function observe(daysLater = 0): Promise<Seen> {
  return {
    ...healthy,
    takenAtMs: Date.now() + daysLater * 86_400_000,
    meshCaFile: await observeCaFile(caFile),
    kube: healthy.kube && { ...healthy.kube, meshCertificates: await readMeshCertificates(kube) },
  };
}

/** Runs the first `limit` steps, and returns their ids. */
async function up(daysLater = 0, limit = 2): Promise<readonly string[]> {
  const steps = meshCertificates.plan(spec, await observe(daysLater)).slice(0, limit);
  for (const step of steps) await step.run(ctx, tools);
  return steps.map(({ id }) => id);
}

beforeEach(() => {
  secrets.clear();
  rmSync(caFile, { force: true });
});

describe("the mesh's CA", () => {
  it('is created once, for its owner alone, and its key is not observed', async () => {
    expect(await up()).toEqual(['mesh-ca', 'mesh-leaves']);
    await createCaFile(caFile);
    expect(await up()).toEqual([]);
    expect([readdirSync(DIR), statSync(caFile).mode & 0o777]).toEqual([['ca.pem'], 0o600]);
    expect(JSON.stringify({ ...(await observe()), machines: {} })).not.toContain('PRIVATE KEY');
  });

  it('renews certificates for an operator without the file', async () => {
    await up();
    rmSync(caFile);
    expect([await up(270), meshNotes(spec, await observe(270)).map(noteOf)]).toEqual([[], []]);
    expect(meshNotes(spec, await observe(280)).map(noteOf)).toMatchObject([
      { id: 'mesh-certificates', fix: 'quorate up' },
    ]);
    expect([await up(280), await up(), readdirSync(DIR)]).toEqual([['mesh-leaves'], [], []]);
  });

  it('is replaced only once its Secret is deleted, also by a run that was interrupted', async () => {
    await up();
    rmSync(caFile);
    await createCaFile(caFile);
    expect(await up()).toEqual([]);
    expect(meshNotes(spec, await observe()).map(noteOf)).toMatchObject([
      { text: expect.stringContaining('holds another CA') },
    ]);
    secrets.delete('clustermesh-ca');
    expect([await up(0, 1), await up(), await up()]).toEqual([['mesh-ca'], ['mesh-leaves'], []]);
  });

  it('holds no change for a broken file once it is stored', async () => {
    await up();
    writeFileSync(caFile, '');
    expect(await up()).toEqual([]);
    expect(meshNotes(spec, await observe()).map(noteOf)).toMatchObject([
      { text: expect.stringContaining('cannot use') },
    ]);
  });

  it('is refused if it is unusable or exposed', async () => {
    const [ca, old] = [await createCa('a', Date.now()), await createCa('a', 10 ** 12)];
    const leaf = await (await loadCa(ca))(
      { commonName: 'b', organizations: [], sans: [], usages: ['client'] },
      Date.now(),
    );
    for (const [text, mode, why] of [
      [ca.certificate, 0o600, 'no unencrypted private key'],
      [ca.certificate + old.privateKey, 0o600, 'no certificate for its key'],
      [leaf.certificate + leaf.privateKey, 0o600, 'not a CA'],
      [old.certificate + old.privateKey, 0o600, 'has expired'],
      [ca.privateKey + ca.certificate, 0o644, 'all users can read'],
    ] as const) {
      writeFileSync(caFile, text);
      chmodSync(caFile, mode);
      await expect(up()).rejects.toThrow(why);
    }
    expect(secrets.size).toBe(0);
  });

  it('is deleted only with the mesh', () => {
    const addons = { ...healthy.kube?.addons, 'Secret/kube-system/clustermesh-ca': '' };
    const observed = { ...healthy, kube: healthy.kube && { ...healthy.kube, addons } };
    expect(retireObjectSteps(spec, observed)).toEqual([]);
    expect(retireObjectSteps(cluster({ mesh: undefined }), observed)[0]?.title).toMatch(/^delete 11 .*clustermesh-ca/);
  });
});

it('refuses another ID in a mesh, and a mesh after flannel', async () => {
  expect(networkChanges(spec, healthy)).toEqual([]);
  expect(networkChanges(cluster({ clusterID: 3 }), healthy)).toMatchObject([{ was: '1', is: '3' }]);
  expect(networkChanges(cluster({ clusterID: 3, mesh: undefined }), healthy)).toEqual([]);
  const migrated = await healthyCluster(cluster({ tunnelPort: 8473, mesh: undefined }));
  expect(networkChanges(spec, migrated)).toMatchObject([{ why: expect.stringContaining('8473') }]);
});

const ready = (id: number) => [{ name: 'west', ready: true, config: { 'cluster-id': id } }];

it.each([
  ['connected', [ready(2), ready(2)]],
  ['disconnected', [ready(2), [{ name: 'west' }]]],
  ['disconnected', [[]]],
  ['misconfigured', [ready(1)]],
  ['unknown', ['no response']],
  ['unknown', []],
])('a peer is %s', (state, reports) => {
  const peer = peerStatus(WEST, reports);
  expect(peer.state).toBe(state);
  expect(meshNotes(spec, { ...healthy, inspection: { peers: [peer] } }).map(noteOf)).toHaveLength(
    state === 'connected' ? 0 : 1,
  );
});
