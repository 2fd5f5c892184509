import { beforeEach, expect, it, vi } from 'vitest';
import { whyOnlyHolder } from '../../../../src/cluster/failover/vip-reach.ts';
import { apiRouteTo } from '../../../../src/cluster/kube/api-route.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { clusterWith } from '../../doctor/cluster-with.ts';

vi.mock('../../../../src/cluster/kube/api-route.ts', () => ({ apiRouteTo: vi.fn() }));

const spec = makeSpec({ driver: 'ssh' });
const { machines } = await clusterWith(spec, (name) => ({ addresses: name === 'cp1' ? [spec.endpoint.host] : [] }));
let asked: string[];

/** `answers`: of the probe on each machine. It cannot run on the others. */
function why(answers: Readonly<Record<string, string>>, edit = {}): Promise<string | undefined> {
  const machine = (name: string) => ({
    exec: async (_ctx: unknown, argv: readonly string[]) => {
      asked.push(name);
      return { stdout: answers[name] === undefined ? '' : `${answers[name]}\t${argv.at(-1)}\n` };
    },
    address: name,
  });
  return whyOnlyHolder(silentContext(), { spec: { ...spec, ...edit }, machine } as unknown as Fleet, machines, '');
}

beforeEach(() => {
  asked = [];
  vi.mocked(apiRouteTo).mockResolvedValue({ host: '127.0.0.1', port: 1 });
});

it('an endpoint that only its holder reaches is not ready', async () => {
  expect(await why({ cp1: 'reached', cp2: 'silent', cp3: 'rejected' })).toBe(
    'it responds on cp1, which holds the virtual IP, but not to cp2 and cp3',
  );
});

it('one other machine that reaches it is enough', async () => {
  expect(await why({ cp2: 'silent', cp3: 'reached' })).toBeUndefined();
  asked = [];
  expect([await why({ cp2: 'reached' }), asked]).toEqual([undefined, ['cp2']]);
});

it('asks no machine if this host has reached it directly, or it is the load balancer of the owner', async () => {
  expect(await why({}, { loadBalancer: { type: 'external' } })).toBeUndefined();
  vi.mocked(apiRouteTo).mockResolvedValue(spec.endpoint);
  expect([await why({}), asked]).toEqual([undefined, []]);
});
