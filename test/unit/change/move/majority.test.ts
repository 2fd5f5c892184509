// One broken member or kubelet does not hold up a move.
import { describe, expect, it, onTestFinished } from 'vitest';
import { refuseDamagedMembers, updatePeerUrls } from '../../../../src/change/move/members.ts';
import { restartPodsStep } from '../../../../src/change/move/pods.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { absentCluster, healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { makeToolbox } from '../../../helpers/toolbox.ts';

skipPauses(20);

const spec = makeSpec();
const NEW_URLS = [11, 12, 13].map((host) => `https://10.88.0.${host}:2380`);
const warnings = ({ events }: ReturnType<typeof recordingContext>) =>
  events.flatMap((event) => (event.code === 'warning' ? event.data.text : []));

/** Three members with old peer URLs. */
function etcdWith(faults: Readonly<Record<string, 'down' | 'rejects'>>) {
  const planes = spec.machines.slice(0, 3);
  const members = planes.map(({ name }, index) => ({ ID: index + 1, name, peerURLs: [`https://old-${name}:2380`] }));
  const hosts = planes.map(({ name, address }) => {
    const exec = async (_ctx: unknown, argv: readonly string[]) => {
      if (faults[name] === 'down') return { exitCode: 1, stdout: '' };
      if (argv.includes('update')) {
        if (faults[name] === 'rejects') throw new Error('etcdserver: corrupt cluster');
        const [id, flag = ''] = argv.slice(argv.indexOf('update') + 1);
        (members[Number(id) - 1] ?? expect.fail()).peerURLs = [flag.replace('--peer-urls=', '')];
      }
      return { exitCode: 0, stdout: JSON.stringify(argv.includes('list') ? { members } : [{ Status: { leader: 2 } }]) };
    };
    return { name, address, exec } as unknown as Machine;
  });
  return { hosts, urls: () => members.flatMap(({ peerURLs }) => peerURLs) };
}

it('two members update the peer URLs of all three, and the third is named', async () => {
  const [ctx, { hosts, urls }] = [recordingContext(), etcdWith({ cp1: 'down' })];
  await updatePeerUrls(ctx, hosts, hosts);
  expect(urls()).toEqual(NEW_URLS);
  expect(warnings(ctx)).toEqual(['etcd on cp1 does not respond; the move continues with 2 of 3 members']);
});

it('a member that rejects the update does not keep the others from it', async () => {
  const { hosts, urls } = etcdWith({ cp1: 'rejects' });
  await updatePeerUrls(recordingContext(), hosts, hosts);
  expect(urls()).toEqual(NEW_URLS);
});

it('the members that stay update the URL of a damaged one', async () => {
  const { hosts, urls } = etcdWith({ cp1: 'down' });
  await updatePeerUrls(recordingContext(), hosts, hosts.slice(0, 1));
  expect(urls()[0]).toBe(NEW_URLS[0]);
});

it('one member of three is not enough', async () => {
  const { hosts } = etcdWith({ cp1: 'down', cp3: 'down' });
  await expect(updatePeerUrls(recordingContext(), hosts, hosts)).rejects.toThrow(
    'etcd on cp1 does not respond, etcd on cp3 does not respond',
  );
});

it.each([
  ['10.88.0.11', []],
  ['10.1.0.11', ['/api/v1/nodes/cp1/status']],
])('a Node whose kubelet reports %s is patched at %j', async (address, patched) => {
  const ctx = recordingContext();
  const node = { metadata: { name: 'cp1' }, status: { addresses: [{ type: 'InternalIP', address }] } };
  const api = await startApi(ctx, ({ path }) => ({ body: path.endsWith('/pods') ? { items: [] } : node }));
  onTestFinished(api.close);
  const fleet = { machine: () => ({ exec: async () => ({}) }) } as unknown as Fleet;
  const tools = { ...makeToolbox(spec, () => absentCluster(spec)), fleet, kube: async () => api.kube };
  await restartPodsStep(spec.machines[0] ?? expect.fail()).run(ctx, tools);
  const patches = api.requests.filter(({ method }) => method === 'PATCH');
  expect(patches.map(({ path }) => path)).toEqual(patched);
  for (const { body } of patches) expect(JSON.stringify(body)).toContain('"InternalIP","address":"10.88.0.11"');
  expect(warnings(ctx)).toHaveLength(patched.length);
});

describe('after the move, with the member of cp1 down', async () => {
  const healthy = await healthyCluster(spec);
  const members = (healthy.etcd?.members ?? []).map((one) =>
    one.name === 'cp1' ? { ...one, status: undefined } : one,
  );
  const observed = { ...healthy, etcd: { members, alarms: [] } };
  const withLog = (line: string) => {
    const stdout = `${new Date(observed.takenAtMs).toISOString()} stderr F ${line}\n`;
    const machine = (name: string) => ({ name, address: '10.88.0.11', exec: async () => ({ exitCode: 1, stdout }) });
    return refuseDamagedMembers(recordingContext(), { fleet: { spec, machine } as unknown as Fleet, observed });
  };

  it.each(['panic: failed to open database', 'panic: walpb: crc mismatch'])('up names it for "%s"', async (line) => {
    await expect(withLog(line)).rejects.toMatchObject({
      code: 'ETCD_MEMBER_LOST',
      hint: expect.stringContaining('quorate etcd member replace cp1 && quorate up'),
    });
  });

  it.each(['{"level":"info","msg":"replaying"}', 'panic: no space left on device'])(
    'up goes on for %s',
    async (line) => {
      await expect(withLog(line)).resolves.toBeUndefined();
    },
  );
});
