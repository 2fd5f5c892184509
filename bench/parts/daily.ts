// The commands that people type most, on a cluster with the demo's add-ons, and plain kubectl beside them.
import { rmSync, writeFileSync } from 'node:fs';
import { requiredArtifacts } from '../../src/artifacts/catalog.ts';
import { listArtifacts } from '../../src/artifacts/list.ts';
import type { Context } from '../../src/core/context.ts';
import { runCommand } from '../../src/core/processes/command.ts';
import { sleep } from '../../src/core/time/wait.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import { onMachines, providerOf } from '../machines.ts';
import { CLUSTER_FILE, runQuorate } from '../quorate.ts';
import type { Figures } from '../report.ts';
import { benchCluster } from '../spec.ts';
import { median } from '../statistics.ts';
import type { Tool } from '../tool.ts';
import { buildCluster } from './build.ts';
import { measureIdle, SETTLE_MS } from './idle.ts';

const REPEATS = 4;
const KUBECONFIG = `${CLUSTER_FILE}.kubeconfig`;
/** Node.js parses these certificates at every start, and few hosts set the variable. */
const OPTIONS = { env: { NODE_EXTRA_CA_CERTS: undefined } };

export function measureDaily(ctx: Context, tool: Tool): Promise<Figures> {
  return onMachines(ctx, benchCluster({ ...tool, isDemo: true }), async (fleet) => {
    const { returnedMs } = await buildCluster(ctx, fleet, tool);
    const quorate = (...words: readonly string[]) => [tool.program ?? '', '--file', CLUSTER_FILE, ...words];
    await runCommand(ctx, quorate('kubectl', 'top', 'nodes'));
    const idle = await measureIdle(ctx);
    try {
      writeFileSync(KUBECONFIG, (await runCommand(ctx, quorate('kubeconfig'))).stdout, { mode: 0o600 });
      const healthy = await inTurn(ctx, {
        '`status`, s': quorate('status'),
        '`health`, s': quorate('health'),
        '`plan`, s': quorate('plan'),
        '`up` with nothing to do, s': quorate('up', '--yes'),
        '`quorate kubectl get nodes`, s': quorate('kubectl', 'get', 'nodes'),
        'plain `kubectl get nodes`, s': [await kubectlOf(fleet), '--kubeconfig', KUBECONFIG, 'get', 'nodes'],
        'an empty Node.js, s': [process.execPath, '-e', ''],
      });
      await runQuorate(ctx, ['backup', 'save'], [0], tool.program);
      const restore = await runQuorate(ctx, ['restore', 'latest', '--confirm', fleet.spec.name], [0], tool.program);
      await sleep(SETTLE_MS, ctx);
      for (const machine of fleet.spec.machines.slice(0, 1)) await providerOf(fleet).kill(ctx, fleet.spec, machine);
      const degraded = await inTurn(ctx, { '`status` with a control plane off, s': quorate('status') }, 1);
      return {
        'first `up`, s': returnedMs / 1000,
        ...idle,
        ...healthy,
        ...degraded,
        '`restore` of the whole cluster, until it is healthy, s': restore.totalMs / 1000,
      };
    } finally {
      rmSync(KUBECONFIG, { force: true });
    }
  });
}

/** The median of each. A first pass, which fills caches, does not count. */
async function inTurn(ctx: Context, commands: Record<string, readonly string[]>, repeats = REPEATS): Promise<Figures> {
  const times = new Map(Object.keys(commands).map((row): [string, number[]] => [row, []]));
  for (let pass = 0; pass <= repeats; pass++)
    for (const [row, argv] of Object.entries(commands))
      times.get(row)?.push((await runCommand(ctx, argv, OPTIONS)).durationMs / 1000);
  return Object.fromEntries([...times].map(([row, all]) => [row, median(all.slice(1))]));
}

async function kubectlOf({ spec }: Fleet): Promise<string> {
  const [kubectl] = await listArtifacts(requiredArtifacts(spec).filter(({ name }) => name === 'kubectl'));
  return kubectl?.path ?? 'kubectl';
}
