// The whole watcher on a cluster that is played: its machines in memory, its API servers on loopback addresses.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { enterStage, type Players } from '../../../../bench/growth/players.ts';
import { growthSpec } from '../../../../bench/growth/spec.ts';
import { setStage } from '../../../../bench/growth/stage.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { SAMPLE_SCRIPT } from '../../../../src/dashboard/monitor/links/sample.ts';
import type { ClusterState } from '../../../../src/dashboard/monitor/picture.ts';
import { type Watch, watchCluster } from '../../../../src/dashboard/monitor/watch.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { loopbackNetwork } from '../../../helpers/system/loopback.ts';

const ctx = silentContext();
/** Between two of these steps everything that has arrived is read, however slow the host is. */
const POLL_MS = 50;
let directory = '';
let close = async () => {};
let players: Players;
let watch: Watch;
/** Who leads etcd and holds the virtual IP. */
let leader = 'cp1';

/** Answers as the script does on a machine where all is well. */
function serveSamples(name: string): (stream: Duplex) => void {
  return (stream) => {
    stream.setEncoding('utf8').on('data', (text: string) => {
      const isLeader = name === leader;
      const member = `etcd_server_has_leader 1\netcd_server_is_leader ${isLeader ? 1 : 0}\netcd_server_is_learner 0`;
      const sampleText = `vip ${isLeader ? 'held' : 'none'}\n${member}\ncurl 0\n`;
      for (const question of text.trim().split('\n'))
        stream.write(`beat\n${question === 'look' ? sampleText : ''}end\n`);
    });
  };
}

beforeAll(async () => {
  // The watcher's clock: it stands still unless `until` moves it.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date'] });
  directory = await mkdtemp(join(tmpdir(), 'quorate-watch-'));
  vi.stubEnv('QUORATE_RUNTIME_DIR', directory);
  vi.stubEnv('QUORATE_STATE_DIR', directory);
  close = await setStage(growthSpec(10, loopbackNetwork()), directory);
  players = await enterStage(ctx, directory, 5);
  const { spec, driver } = players;
  for (const name of ['cp1', 'cp2', 'cp3']) {
    const when = ({ argv }: { readonly argv: readonly string[] }) => argv[2] === SAMPLE_SCRIPT;
    driver.inside(spec, name).rules.push({ when, answer: { serve: serveSamples(name) } });
  }
  watch = await watchCluster(
    ctx,
    createFleet(spec, () => driver),
  );
});

afterAll(async () => {
  watch?.close();
  vi.useRealTimers();
  await close();
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true, force: true });
});

/** How long it takes by the watcher's clock until the picture is so, milliseconds. */
async function until(what: (picture: ClusterState) => boolean): Promise<number> {
  const start = Date.now();
  await eventually(() => expect(what(watch.current())).toBe(true), POLL_MS);
  return Date.now() - start;
}

it('shows a healthy cluster, and curves of it', async () => {
  expect(watch.current()).toMatchObject({ situations: [], status: { quorum: { survives: 1 }, warnings: [] } });
  await until(
    ({ status }) => status.endpoint.ready && watch.series().some(({ values }) => Number(values.endpoint) > 0),
  );
});

it('adds the verdict on workloads when it is ready', async () => {
  await until(({ assessment }) => assessment?.losses !== undefined);
  expect(watch.current().assessment?.losses?.total).toBeGreaterThanOrEqual(10);
});

it('shows a control plane that has lost its power within 3 s, and the new leader as soon as there is one', async () => {
  const { spec, driver } = players;
  const [cp1] = spec.machines;
  if (cp1 === undefined) throw new Error('no machines');
  await driver.provider.kill(ctx, spec, cp1);
  const seenMs = await until(({ status }) => status.machines[0]?.state === 'stopped');
  expect(seenMs).toBeLessThan(3_000);
  expect(watch.current()).toMatchObject({
    status: { quorum: { up: 2, survives: 0 } },
    situations: [{ command: 'quorate machine start cp1' }],
  });
  leader = 'cp2';
  await until(({ status }) => status.etcd.some(({ name, role }) => name === 'cp2' && role === 'leader'));
  expect(watch.current().status.endpoint.vipHolders).toEqual(['cp2']);
  expect(watch.current().survivesSinceMs).toBeDefined();
});
