// The real watcher and server on a played cluster, whose file, nodes and locks a test changes.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { FACTS_DIR } from '../../../bench/growth/directory.ts';
import { enterStage } from '../../../bench/growth/players.ts';
import { growthSpec } from '../../../bench/growth/spec.ts';
import { setStage } from '../../../bench/growth/stage.ts';
import { CORDON_MARK, CORDONED_BY_ANNOTATION } from '../../../src/cluster/nodes/cordon.ts';
import { silentContext } from '../../../src/core/context.ts';
import { writeAtomic } from '../../../src/core/files/atomic-file.ts';
import { followedFleet } from '../../../src/dashboard/monitor/inspection.ts';
import { SAMPLE_SCRIPT } from '../../../src/dashboard/monitor/links/sample.ts';
import { watchCluster } from '../../../src/dashboard/monitor/watch.ts';
import { readAssets } from '../../../src/dashboard/server/assets.ts';
import { startDashboard } from '../../../src/dashboard/server/listen.ts';
import { createFleet } from '../../../src/machines/fleet.ts';
import type { LockHolder } from '../../../src/node/facts/lock-holder.ts';
import { type ClusterSpec, controlPlanes } from '../../../src/spec/types.ts';
import type { ApiAnswer } from '../api/kube-server.ts';
import type { Json } from '../simulated-cluster/objects.ts';
import { loopbackNetwork } from '../system/loopback.ts';
import { recordsOf } from './records.ts';

const ctx = silentContext();

interface Nodes {
  readonly absent: Set<string>;
  readonly drained: Set<string>;
}

function withNodes(answer: ApiAnswer, { absent, drained }: Nodes): ApiAnswer {
  const body = answer?.body as Json | undefined;
  const isThere = (name: string) => !absent.has(name);
  const row = ({ cells: [name, state, ...rest] }: Json) => ({
    cells: [name, drained.has(name) ? `${state},SchedulingDisabled` : state, ...rest],
  });
  const node = (one: Json) => {
    if (!drained.has(one.metadata.name)) return one;
    const annotations = { ...one.metadata.annotations, [CORDONED_BY_ANNOTATION]: CORDON_MARK };
    return { ...one, metadata: { ...one.metadata, annotations }, spec: { ...one.spec, unschedulable: true } };
  };
  if (body?.rows) return { body: { ...body, rows: body.rows.filter(({ cells }: Json) => isThere(cells[0])).map(row) } };
  if (!body?.items?.[0]?.status?.nodeInfo) return answer;
  return { body: { ...body, items: body.items.filter(({ metadata }: Json) => isThere(metadata.name)).map(node) } };
}

/** Three control planes, and worker1 to worker3. `assets`: the directory of the built page. */
export async function playCluster(assets: string) {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-played-'));
  const nodes: Nodes = { absent: new Set(), drained: new Set() };
  const closeStage = await setStage(
    growthSpec(6, loopbackNetwork()),
    directory,
    (healthy) => (request) => withNodes(healthy(request), nodes),
  );
  const { spec, driver } = await enterStage(ctx, directory, 1);
  const file = join(directory, 'edited.json');
  const state = { leader: 'cp1', lock: '' };
  const sample = (name: string) => {
    const isLeader = name === state.leader;
    const member = `etcd_server_has_leader 1\netcd_server_is_leader ${Number(isLeader)}\netcd_server_is_learner 0`;
    return `${state.lock}vip ${isLeader ? 'held' : 'none'}\n${member}\ncurl 0\n`;
  };
  for (const { name } of controlPlanes(spec)) {
    const serve = (stream: Duplex) =>
      void stream.setEncoding('utf8').on('data', (text: string) => {
        for (const asked of text.trim().split('\n')) stream.write(`beat\n${asked === 'look' ? sample(name) : ''}end\n`);
      });
    driver.inside(spec, name).rules.push({ when: ({ argv }) => argv[2] === SAMPLE_SCRIPT, answer: { serve } });
  }
  const list = (...without: readonly string[]) =>
    writeAtomic(
      file,
      JSON.stringify({ ...spec, file, machines: spec.machines.filter((one) => !without.includes(one.name)) }),
      0o600,
    );
  await list();
  const readSpec = async () => JSON.parse(await readFile(file, 'utf8')) as ClusterSpec;
  const open = (wanted: ClusterSpec) => createFleet(wanted, () => driver);
  const fleet = open(await readSpec());
  const source = await watchCluster(ctx, fleet, await followedFleet(fleet, readSpec, open));
  const parts = { cluster: spec.name, source, records: await recordsOf(spec, Date.now()) };
  const server = await startDashboard({ ...parts, assets: await readAssets(assets) }, { port: 0 });
  return {
    url: server.url,
    file,
    nodes,
    /** Writes the cluster file without these machines. */
    list,
    power: (verb: 'kill' | 'destroy' | 'create' | 'start', name: string) =>
      driver.provider[verb](ctx, spec, driver.inside(spec, name).spec),
    /** Puts the lock on all control planes, or removes it. */
    lock: async (holder?: LockHolder, ageSeconds = 0) => {
      state.lock = holder ? `lock\t${ageSeconds}\t${JSON.stringify(holder)}\n` : '';
      for (const { name } of controlPlanes(spec)) {
        const path = join(directory, FACTS_DIR, name);
        const facts = (await readFile(path, 'utf8')).replace(/^lock\t.*\n/m, '');
        await writeAtomic(path, facts + state.lock, 0o600);
      }
    },
    close: async () => {
      source.close();
      await server.close();
      await closeStage();
      await rm(directory, { recursive: true, force: true });
    },
  };
}

export type PlayedCluster = Awaited<ReturnType<typeof playCluster>>;
