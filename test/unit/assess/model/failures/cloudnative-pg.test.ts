import { expect, it } from 'vitest';
import { Recorder } from '../../../../../src/assess/collect/sources.ts';
import { assess } from '../../../../../src/assess/model/index.ts';
import { threeZones } from '../../../../helpers/assess/recordings.ts';

interface Scene {
  readonly instances?: string[];
  readonly operators?: string[];
  readonly version?: string;
  /** null: the recording is from a version that did not read Clusters. */
  readonly spec?: object | null;
}

function findings({ instances = ['w1', 'w2'], operators = ['w2', 'w3'], version = '1.30.2', spec = {} }: Scene) {
  const cluster = threeZones().app('db', instances, { kind: 'Cluster', service: false });
  for (const [index, pod] of cluster.items('pods').slice(-instances.length).entries())
    pod.labels['cnpg.io/instanceRole'] = index === 0 ? 'primary' : 'replica';
  const { recording } = cluster.app('cnpg-controller-manager', operators, {
    namespace: 'cnpg-system',
    labels: { 'app.kubernetes.io/name': 'cloudnative-pg' },
    images: [`ghcr.io/cloudnative-pg/cloudnative-pg:${version}`],
    service: false,
  });
  const recorder = new Recorder();
  const object = {
    apiVersion: 'postgresql.cnpg.io/v1',
    kind: 'Cluster',
    metadata: { namespace: 'shop', name: 'db' },
    spec,
  };
  if (spec !== null) recorder.add(object);
  const { postgresClusters: _, ...older } = recording.objects;
  const { risks, fixes, unknowns } = assess({ ...recording, objects: { ...older, ...recorder.objects() } });
  const risk = (code: string) => risks.find((one) => one.code === code);
  const fix = (code: string) => fixes.find(({ id }) => risk(code)?.fixes.includes(id));
  return { risk, fix, unknowns };
}

it('names a single operator wherever the primary is now, and a second replica as the fix', () => {
  const { risk, fix } = findings({ operators: ['w3'] });
  expect(risk('single-operator')?.message).toContain('cnpg-system/cnpg-controller-manager');
  expect(fix('single-operator')?.subject?.name).toBe('cnpg-controller-manager');
  expect(findings({ operators: ['w3', 'w3'] }).risk('single-operator')).toBeDefined();
  expect(findings({}).risk('single-operator')).toBeUndefined();
});

const NO_CHECK = { probes: { liveness: { isolationCheck: { enabled: false } } } };

it.each<[Scene, string]>([
  [{}, 'for about 180 s'],
  [{ spec: { smartShutdownTimeout: 60 } }, 'for about 60 s'],
  [{ spec: { postgresql: { synchronous: { number: 1, dataDurability: 'preferred' } } } }, 'for about 180 s'],
  [{ spec: { smartShutdownTimeout: 0, ...NO_CHECK } }, 'as long as it is cut off'],
  [{ spec: { smartShutdownTimeout: 0 }, version: '1.26.1' }, 'as long as it is cut off'],
  [{ spec: null }, 'Its settings were not seen'],
])('names a cut-off primary with %j: %s', (scene, words) => {
  const { risk, fix, unknowns } = findings(scene);
  expect(risk('cut-off-primary')?.message).toContain(words);
  expect(JSON.parse(fix('cut-off-primary')?.command?.at(-1) ?? '').spec.smartShutdownTimeout).toBe(0);
  expect(unknowns).toEqual(findings({}).unknowns);
});

it.each<Scene>([
  { spec: { smartShutdownTimeout: 0 } },
  { spec: { postgresql: { synchronous: { number: 1 } } } },
  { instances: ['w1'], operators: ['w1'] },
])('finds neither with %j', (scene) => {
  const { risk } = findings(scene);
  expect([risk('cut-off-primary'), risk('single-operator')]).toEqual([undefined, undefined]);
});
