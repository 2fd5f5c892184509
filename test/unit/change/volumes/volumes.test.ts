// What plans, questions, results and `diagnose` say about users' volumes.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type AffectedVolume, volumesIn } from '../../../../src/change/plan/affected-volumes.ts';
import { softwareSteps } from '../../../../src/change/software/software.ts';
import { retireMachine } from '../../../../src/change/up/retire-machine.ts';
import { missingVolumes } from '../../../../src/change/volumes/missing.ts';
import { volumeClause, volumeTexts } from '../../../../src/cli/screens/volumes.ts';
import type { V1PersistentVolume } from '../../../../src/cluster/kube/api-types.ts';
import { isOnNode, toClaimedVolume } from '../../../../src/cluster/volumes/volumes.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { localPath } from '../../../../src/node/addons/local-path/local-path.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const ctx = recordingContext();
const term = (key: string, ...values: string[]) => ({ matchExpressions: [{ key, operator: 'In', values }] });
const HOST = 'kubernetes.io/hostname';

function volume(name: string, source: object, ...nodeSelectorTerms: object[]): V1PersistentVolume {
  const about = { claimRef: { namespace: 'shop', name }, capacity: { storage: '5Gi' } };
  return {
    metadata: { name: `pv-${name}` },
    spec: { ...about, ...source, nodeAffinity: { required: { nodeSelectorTerms } } },
  };
}
const claimed = (found: V1PersistentVolume) => toClaimedVolume(found) ?? expect.fail('has a claim');

it.each([
  ['by host name', [term(HOST, 'w1')], true],
  ['by a host name that differs from the name of the node', [term(HOST, 'w1.example.com')], true],
  ["by a CSI driver's own label", [term('topology.topolvm.io/node', 'w1')], true],
  ['by the name field', [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['w1'] }] }], true],
  ['with replicas on two nodes', [term(HOST, 'w1', 'w2')], false],
  ['with a term for each of two nodes', [term(HOST, 'w1'), term(HOST, 'w2')], false],
  ['in a zone', [term('topology.kubernetes.io/zone', 'a')], false],
])('a volume pinned %s is on w1: %j %s', (_what, terms, expected) => {
  expect(isOnNode(claimed(volume('db', {}, ...terms)), 'w1', { labels: { [HOST]: 'w1.example.com' } })).toBe(expected);
});

describe('the removal of a machine', () => {
  async function explain(isLocal: boolean, isReplaced: boolean, isListed = true) {
    const spec = makeSpec();
    const api = new SimulatedApi();
    api.objects.set('PersistentVolume', [
      volume('db', { local: { path: '/opt/data/db' } }, term(HOST, 'w1')),
      volume('cache', { hostPath: { path: '/var/lib/kubelet/cache' } }, term(HOST, 'w1')),
      volume('other', { local: { path: '/opt/data/other' } }, term(HOST, 'w2')),
    ]);
    api.onRequest = () => isListed || expect.fail(new QuorateError('KUBE_FAILED', 'timeout').message);
    const fleet = { ...recordingTools(spec).tools.fleet, provider: isLocal ? ({} as never) : undefined };
    const steps = retireMachine('w1', '', '', isReplaced).plan(spec, await healthyCluster(spec));
    const details = (await steps.at(-1)?.explain?.(ctx, { fleet, kube: async () => api.client(ctx) })) ?? [];
    const volumes = details.flatMap((detail) =>
      typeof detail === 'object' && 'volume' in detail ? detail.volume : [],
    );
    return { details, volumes, fates: volumes.map(({ claim, data }) => `${claim} ${data}`) };
  }

  it('that is local deletes its volumes, and the question says so', async () => {
    const { volumes, fates } = await explain(true, true);
    expect(fates).toEqual(['shop/db deleted', 'shop/cache deleted']);
    expect(volumeClause(volumes)).toBe(', and delete the data of shop/db (5Gi on w1) and shop/cache (5Gi on w1)');
  });

  it("over SSH orphans them, except for what is in the kubelet's directory", async () => {
    const { volumes, fates } = await explain(false, false);
    expect(fates).toEqual(['shop/db orphaned', 'shop/cache deleted']);
    expect(volumeTexts(volumes, true)[0]).toBe(
      'orphaned the data of claim shop/db (5Gi on w1): it stays in /opt/data/db',
    );
    expect((await explain(false, true)).fates).toEqual(['shop/cache deleted']);
  });

  it('warns if it cannot list them', async () => {
    expect((await explain(true, false, false)).details).toEqual([
      { warning: expect.stringMatching(/data may be deleted: .*timeout/) },
    ]);
  });
});

it('a volume that two steps name counts once, as the first names it', () => {
  const one = (volume: string, data: string) => ({ volume, data }) as AffectedVolume;
  const steps = [
    { volumes: [one('a', 'deleted')] },
    undefined,
    'text',
    { volumes: [one('b', 'lost'), one('a', 'lost')] },
  ];
  expect(volumesIn(steps)).toEqual([one('a', 'deleted'), one('b', 'lost')]);
});

it('a file takes the place of a directory that the kubelet would create, and nothing that exists is touched', async () => {
  const root = mkdtempSync(join(tmpdir(), 'volumes-'));
  const exec = async (_ctx: unknown, [program = '', ...args]: readonly string[], { stdin }: { stdin: string }) => ({
    stdout: execFileSync(program, args, { input: stdin, encoding: 'utf8' }),
  });
  const hostPath = (name: string, type?: string) =>
    claimed(volume(name, { hostPath: { path: join(root, name), type } }));
  mkdirSync(join(root, 'kept'));
  writeFileSync(join(root, 'file'), 'mine');
  const volumes = [
    hostPath('kept'),
    hostPath('file'),
    hostPath('a b/$(gone)/', 'DirectoryOrCreate'),
    hostPath('strict', 'Directory'),
  ];
  const missing = async (mode: 'check' | 'block') =>
    (await missingVolumes(ctx, { exec } as unknown as Machine, volumes, mode)).map(({ claim }) => claim);
  const lost = ['shop/a b/$(gone)/', 'shop/strict'];
  expect(await missing('check')).toEqual(lost);
  expect(statSync(join(root, 'a b'), { throwIfNoEntry: false })).toBeUndefined();
  expect([await missing('block'), await missing('check')]).toEqual([lost, lost]);
  expect(readFileSync(join(root, 'a b/$(gone)'), 'utf8')).toContain('this volume is lost');
  expect([readFileSync(join(root, 'file'), 'utf8'), statSync(join(root, 'strict'), { throwIfNoEntry: false })]).toEqual(
    ['mine', undefined],
  );
});

describe('storage.keepDeleted', () => {
  const off = { ...makeSpec(), storage: { local: true } };
  const on = { ...off, storage: { local: true, keepDeleted: '1d' } };
  const steps = async (from: ClusterSpec, to: ClusterSpec) => {
    const observed = await healthyCluster(from);
    return to.machines.filter(({ name }) => name === 'w1').flatMap((w1) => softwareSteps(to, observed, w1));
  };

  it('gives the helper pod the index only with it, and without the index nothing is kept', () => {
    const rendered = (spec: ClusterSpec) => JSON.stringify(localPath.objects(spec, { caCertificate: '' }));
    expect([off, on].map((spec) => rendered(spec).includes('hostPath'))).toEqual([false, true]);
  });

  it('is switched on without a disruption, and off with a warning', async () => {
    expect((await steps(off, on)).map(({ id, disruption }) => [id, disruption])).toEqual([
      ['w1/volume-expiry', undefined],
    ]);
    const [removal] = await steps(on, off);
    expect(await removal?.explain?.(ctx, {} as never)).toEqual([{ warning: expect.stringContaining('volume purge') }]);
  });
});
