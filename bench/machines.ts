// Machines for a measurement: booted by quorate's own driver, with binaries and images in them, and nothing else.
import { requiredArtifacts } from '../src/artifacts/catalog.ts';
import { pullArtifacts } from '../src/artifacts/pull.ts';
import { changeCluster } from '../src/change/engine/change-cluster.ts';
import { openFleet } from '../src/change/open/open-fleet.ts';
import { mapLimit } from '../src/core/concurrency.ts';
import { type Context, silentContext } from '../src/core/context.ts';
import { QuorateError } from '../src/core/errors.ts';
import { createDrivers } from '../src/machines/drivers.ts';
import type { Fleet } from '../src/machines/fleet.ts';
import { bakeNodeImage } from '../src/machines/local/index.ts';
import type { MachineProvider } from '../src/machines/machine.ts';
import type { ClusterSpec } from '../src/spec/types.ts';
import { writeClusterFile } from './quorate.ts';
import type { BenchCluster } from './spec.ts';

const AT_ONCE = 5;

export function providerOf({ provider, spec }: Fleet): MachineProvider {
  if (provider) return provider;
  throw new QuorateError('SPEC_UNSUPPORTED', `cluster ${spec.name} is not made of local machines`);
}

/** Boots the machines, runs `work`, and destroys them. They have the images of `later` too. */
export async function onMachines<T>(
  ctx: Context,
  { spec, yaml }: BenchCluster,
  work: (fleet: Fleet) => Promise<T>,
  later: ClusterSpec = spec,
): Promise<T> {
  writeClusterFile(yaml);
  await destroyMachines(spec);
  try {
    return await work(await bootMachines(ctx, spec, later));
  } finally {
    await destroyMachines(spec);
  }
}

async function bootMachines(ctx: Context, spec: ClusterSpec, later: ClusterSpec): Promise<Fleet> {
  const own = requiredArtifacts(spec);
  const references = own.flatMap((one) => (one.kind === 'image' ? one.reference : []));
  const more = requiredArtifacts(later).filter((one) => one.kind === 'image' && !references.includes(one.reference));
  const image = await bakeNodeImage(ctx, [...(await pullArtifacts(ctx, own)), ...(await pullArtifacts(ctx, more))]);
  const fleet = openFleet(ctx, spec, { drivers: createDrivers({ nodeImage: async () => image }) });
  const provider = providerOf(fleet);
  await changeCluster(ctx, spec, { verb: 'bench' }, async () => {
    await provider.prepareHost(ctx, spec);
    await mapLimit(spec.machines, AT_ONCE, async (machine) => {
      await provider.create(ctx, spec, machine);
      await provider.start(ctx, spec, machine);
    });
  });
  return fleet;
}

async function destroyMachines(spec: ClusterSpec): Promise<void> {
  // The run's own context may just have been aborted.
  const ctx = silentContext();
  const provider = providerOf(openFleet(ctx, spec));
  await changeCluster(ctx, spec, { verb: 'bench' }, async () => {
    await mapLimit(spec.machines, AT_ONCE, (machine) => provider.destroy(ctx, spec, machine));
    await provider.releaseHost(ctx, spec);
  });
}
