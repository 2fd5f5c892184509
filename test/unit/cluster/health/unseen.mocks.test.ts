// What health says when it cannot see: never "ok".

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { evaluate } from '../../../../src/cluster/findings/condition.ts';
import { HEALTH_CONDITIONS, healthNotes } from '../../../../src/cluster/health/health.ts';
import { connectKube } from '../../../../src/cluster/kube/connect.ts';
import { inspectCluster } from '../../../../src/cluster/observe/inspect-cluster.ts';
import { observe } from '../../../../src/cluster/observe/observe.ts';
import { EMPTY_OBSERVATION } from '../../../../src/cluster/observed.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { API_SERVER_MANIFEST } from '../../../../src/node/paths.ts';
import { type ApiAnswer, type ApiRequest, startApi } from '../../../helpers/api/kube-server.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { factsText } from '../../../helpers/machines/facts-text.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

vi.mock('../../../../src/cluster/kube/connect.ts', () => ({ connectKube: vi.fn() }));

const spec = makeSpec();
const ctx = silentContext();
const healthy = await healthyCluster(spec);
const idsOf = (observed: Seen, wanted: string) =>
  evaluate(HEALTH_CONDITIONS, spec, observed).flatMap(({ id, state }) => (state === wanted ? [id] : []));
const machinesThatPrint = (stdout: string) =>
  createFakeDriver({ power: 'running', rules: [{ when: ['sh'], answer: { stdout } }] });

/** The machines print nothing. */
async function inspectionWith(respond: (request: ApiRequest) => ApiAnswer): Promise<Seen> {
  const api = await startApi(ctx, respond);
  onTestFinished(() => api.close());
  vi.mocked(connectKube).mockResolvedValue(api.kube);
  const driver = machinesThatPrint('');
  return inspectCluster(
    ctx,
    createFleet(spec, () => driver),
    healthy,
  );
}

it('no condition holds when nothing was seen', () => {
  expect(idsOf(EMPTY_OBSERVATION, 'ok')).toEqual([]);
});

it('no condition about all machines holds while one is unreachable', () => {
  const machines = { ...healthy.machines, cp3: { name: 'cp3', state: 'unreachable' as const } };
  const left = idsOf({ ...healthy, machines }, 'ok');
  const lost = idsOf(healthy, 'ok').filter((id) => !left.includes(id));
  expect(lost).toEqual([
    'machines',
    'clocks',
    'disks',
    'services',
    'network-rules',
    'vip',
    'backends',
    'manifests',
    'certificates',
  ]);
});

it('checks fail when scripts print nothing', async () => {
  const observed = await inspectionWith(() => ({ body: { items: [] } }));
  expect(idsOf(observed, 'failed')).toEqual(['kubelets', 'pod-network', 'service-access']);
});

it('checks fail when the API refuses lists', async () => {
  const observed = await inspectionWith(() => ({ status: 403, body: { kind: 'Status', message: 'forbidden' } }));
  expect(idsOf(observed, 'failed')).toEqual([
    'pod-starts',
    'kubelets',
    'pod-network',
    'admission',
    'service-access',
    'nodes-current',
  ]);
  expect(healthNotes(spec, observed)).toMatchObject([
    { text: expect.stringMatching(/^cannot check APIServices: /) },
    { id: 'admission-unchecked' },
    { id: 'objects-unchecked' },
  ]);
});

it('an aggregated API that is down is a note with a command', async () => {
  const api = (name: string, reason: string, labels = {}) => ({
    metadata: { name, labels },
    spec: { service: { namespace: 'adapter' } },
    status: { conditions: [{ type: 'Available', status: reason === 'Passed' ? 'True' : 'False', reason }] },
  });
  const items = [
    api('v1.up', 'Passed'),
    api('v1.left', 'ServiceNotFound'),
    api('v1.crashed', 'MissingEndpoints'),
    api('v1.own', 'ServiceNotFound', { 'app.kubernetes.io/managed-by': 'quorate' }),
  ];
  const observed = await inspectionWith(({ path }) => ({
    body: { items: path.endsWith('/apiservices') ? items : [] },
  }));
  expect(healthNotes(spec, observed)).toMatchObject([
    {
      text: 'APIService v1.left is not available (ServiceNotFound): namespaces cannot be deleted',
      fix: 'quorate kubectl delete apiservice v1.left',
    },
    { fix: 'quorate kubectl -n adapter get pods -o wide' },
    { fix: 'quorate up' },
  ]);
});

describe('API servers that cannot be probed', () => {
  const facts = healthy.machines.cp1?.facts ?? expect.fail('responds');
  const { [API_SERVER_MANIFEST]: _, ...others } = facts.files;

  it.each([
    ['not installed yet', {}],
    [`${API_SERVER_MANIFEST} is missing`, others],
  ])('are told apart from those of stopped machines: %s', async (detail, files) => {
    const driver = machinesThatPrint(factsText({ ...facts, files }));
    driver.inside(spec, 'cp2').power = 'stopped';
    const { apiServers } = await observe(
      ctx,
      createFleet(spec, () => driver),
      { parts: ['kube'] },
    );
    expect(apiServers.map((server) => server.detail)).toEqual([detail, 'the machine is stopped', detail]);
  });
});
