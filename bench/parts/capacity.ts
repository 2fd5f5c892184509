// One control plane, filled until the kernel kills its API server or etcd.

import { readEtcd } from '../../src/cluster/etcd/etcdctl.ts';
import type { Context } from '../../src/core/context.ts';
import { runCommand } from '../../src/core/processes/command.ts';
import type { Machine } from '../../src/machines/machine.ts';
import { apiWriter, filling } from '../../test/support/clients/api-writer.ts';
import { KUBECONFIG } from '../api.ts';
import { onMachines } from '../machines.ts';
import { CLUSTER_FILE } from '../quorate.ts';
import { type Figures, say } from '../report.ts';
import { benchCluster } from '../spec.ts';
import type { Tool } from '../tool.ts';
import { buildCluster } from './build.ts';

const MEMORY = '4GiB';
/** Helm's record of a large chart. */
const RECORD_BYTES = 700_000;
const RECORDS_PER_STEP = 72;
const MIB = 1024 ** 2;

export function measureCapacity(ctx: Context, tool: Tool): Promise<Figures> {
  return onMachines(ctx, benchCluster({ ...tool, alone: { memory: MEMORY } }), async (fleet) => {
    await buildCluster(ctx, fleet, tool);
    const machine = fleet.machine('cp1');
    const { write, close } = apiWriter(Buffer.from((await machine.readFile(ctx, KUBECONFIG)) ?? '').toString(), 4);
    const started = await processes(ctx, machine);
    let [sizeMiB, warned] = [0, {}];
    for (let step = 0; ; step++) {
      const records = Array.from({ length: RECORDS_PER_STEP }, (_, index) =>
        write('/api/v1/namespaces/default/secrets', {
          metadata: { name: `release-${step}-${index}` },
          stringData: { release: filling(RECORD_BYTES) },
        }),
      );
      const isWritten = (await Promise.allSettled(records)).every(({ status }) => status === 'fulfilled');
      // As `helm list` does.
      const list = ['kubectl', '--kubeconfig', KUBECONFIG, 'get', 'secrets', '--chunk-size=50', '-o', 'wide'];
      const isListed = isWritten && (await machine.exec(ctx, list, { allowFailure: true })).exitCode === 0;
      if (!isListed || (await processes(ctx, machine)) !== started) break;
      sizeMiB = ((await readEtcd(ctx, [machine])).members[0]?.status?.dbInUseBytes ?? 0) / MIB;
      say(`  ${sizeMiB.toFixed(0)} MiB`);
      if (await warns(ctx, tool)) warned = { "etcd's data at the first warning of `status`, MiB": sizeMiB, ...warned };
    }
    close();
    return { "etcd's data before the API failed, MiB": sizeMiB, ...warned };
  });
}

async function processes(ctx: Context, machine: Machine): Promise<string> {
  return (await machine.exec(ctx, ['pgrep', '-x', 'kube-apiserver|etcd'], { allowFailure: true })).stdout;
}

async function warns(ctx: Context, { program }: Tool): Promise<boolean> {
  if (program === undefined) return false;
  const { stdout } = await runCommand(ctx, [program, '--file', CLUSTER_FILE, 'status', '-o', 'json']);
  return stdout.includes('"limit-near"') || stdout.includes('"limit-reached"');
}
