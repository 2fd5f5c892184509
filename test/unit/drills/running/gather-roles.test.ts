// Leases are brought to one machine, and nobody who had one goes on beside the new leader.
import { describe, expect, it } from 'vitest';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { colocateLeaders } from '../../../../src/drills/running/gather-roles.ts';
import type { DrillTools } from '../../../../src/drills/tools.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const ROLES = {
  etcdLeader: 'cp1',
  vipHolder: 'cp1',
  leases: { 'kube-controller-manager': 'cp1', 'kube-scheduler': 'cp2' },
};

/** What is done on machines and to the lease of kube-scheduler, which cp2 has; `whenGivenUp` says who takes it then. */
function clusterOf(whenGivenUp: () => string) {
  const { tools, log } = recordingTools(makeSpec());
  const lease = { metadata: { name: 'kube-scheduler' }, spec: { holderIdentity: 'cp2_1' } };
  const coordination = {
    list: async () => ({ items: [lease] }),
    get: async () => lease,
    replace: async () => {
      log.push('given up');
      lease.spec.holderIdentity = whenGivenUp();
    },
  };
  const kube = async () => coordination as unknown as KubeClient;
  const left = new Set<string>();
  const store: DrillTools['store'] = {
    add: async ({ id }) => void left.add(id),
    remove: async (id) => void left.delete(id),
    list: async () => [],
  };
  return { tools: { ...tools, kube, store }, log, left };
}

/** The moments that count, of all that was done. */
const moments = (log: readonly string[]) =>
  log.flatMap((line) => {
    const machine = line.slice(0, 3);
    if (line === 'given up') return line;
    if (line.endsWith(' inject')) return `${machine} frozen`;
    if (line.endsWith(' replace')) return `${machine} to be killed`;
    return line.endsWith(' heal') ? `${machine} healed` : [];
  });

describe('a lease that is brought to another machine', () => {
  it('is given up when all others are frozen, and its holder is to be killed', async () => {
    const { tools, log, left } = clusterOf(() => 'cp1_1');
    const roles = await colocateLeaders(silentContext(), tools, 'r', ROLES);
    expect(roles.leases).toEqual({ 'kube-controller-manager': 'cp1', 'kube-scheduler': 'cp1' });
    expect(moments(log)).toEqual([
      ...['cp2 frozen', 'cp3 frozen'],
      ...['cp2 to be killed', 'given up'],
      ...['cp2 healed', 'cp3 healed'],
    ]);
    expect([...left]).toEqual([]);
  });

  it('leaves no former holder that goes on when it is stopped before anybody leads', async () => {
    const stop = new AbortController();
    const { tools, log, left } = clusterOf(() => {
      stop.abort();
      return '';
    });
    const ctx = { ...silentContext(), signal: stop.signal };
    await expect(colocateLeaders(ctx, tools, 'r', ROLES)).rejects.toMatchObject({ code: 'ABORTED' });
    expect(moments(log).slice(2)).toEqual(['cp2 to be killed', 'given up', 'cp2 healed', 'cp3 healed']);
    expect([...left]).toEqual([]);
  });
});
