// Which etcd members may found or join a cluster, and with which flags.

import { describe, expect, it } from 'vitest';
import { startControlPlane } from '../../../../src/change/up/start-control-plane.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { FIRST_START_DONE_PATH } from '../../../../src/node/paths.ts';
import { absentCluster, healthyCluster, type Seen, withoutFormedMark } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec({ workers: 0 });
const healthy = await healthyCluster(spec);
const ALL = 'cp1=https://10.88.0.11:2380,cp2=https://10.88.0.12:2380,cp3=https://10.88.0.13:2380';

/** Nothing runs, and only these machines have data. */
function stopped(holders: readonly string[], { hasFormed }: { readonly hasFormed: boolean }): Seen {
  const machines = Object.values(hasFormed ? healthy.machines : withoutFormedMark(healthy)).map((seen) => [
    seen.name,
    { ...seen, facts: { ...seen.facts, running: [], hasEtcdData: holders.includes(seen.name) } },
  ]);
  return { ...healthy, etcd: undefined, kube: undefined, machines: Object.fromEntries(machines) };
}

/** The state and member list of each first start in the plan. `done`: what earlier first starts have left. */
async function firstStarts(observed: Seen, done = ''): Promise<Record<string, string>> {
  const { tools, log } = recordingTools(spec);
  const readFile = async (_ctx: unknown, path: string) => Buffer.from(path === FIRST_START_DONE_PATH ? done : '');
  const fleet = { ...tools.fleet, machine: (name: string) => ({ ...tools.fleet.machine(name), readFile }) };
  for (const step of startControlPlane.plan(spec, observed).filter(({ id }) => id.endsWith('/first-start')))
    await step.run(silentContext(), { ...tools, fleet });
  const flag = (line: string, name: string) => new RegExp(` --${name}=(\\S+)`).exec(line)?.[1];
  return Object.fromEntries(
    log.map((line) => [line.split(':')[0], `${flag(line, 'initial-cluster-state')} ${flag(line, 'initial-cluster')}`]),
  );
}

describe('the first start of an etcd member', () => {
  it('founds a new cluster with the same list on every machine', async () => {
    expect(await firstStarts(absentCluster(spec))).toEqual({ cp1: `new ${ALL}`, cp2: `new ${ALL}`, cp3: `new ${ALL}` });
  });

  it('takes the list of the founders that an interrupted run has started', async () => {
    const former = ALL.replace('0.13', '0.99');
    const starts = await firstStarts(stopped(['cp1'], { hasFormed: false }), `--initial-cluster=${former}\n`);
    expect(starts.cp2).toBe(`new ${former}`);
    expect(starts.cp1).toBeUndefined();
  });

  it('joins the others if they have a quorum already', async () => {
    const members = (healthy.etcd?.members ?? []).map((member) =>
      member.name === 'cp3' ? { ...member, clientURLs: [], status: undefined } : member,
    );
    const observed = { ...stopped(['cp1', 'cp2'], { hasFormed: false }), etcd: { members, alarms: [] } };
    expect(await firstStarts(observed)).toEqual({ cp3: `existing ${ALL}` });
  });

  it('is never repeated in a cluster that has served', async () => {
    expect(await firstStarts(stopped(['cp1', 'cp2'], { hasFormed: true }))).toEqual({});
    expect(await firstStarts(stopped(['cp1'], { hasFormed: true }))).toEqual({});
    await expect(firstStarts(stopped([], { hasFormed: true }))).rejects.toMatchObject({ code: 'ETCD_MEMBER_LOST' });
  });
});
