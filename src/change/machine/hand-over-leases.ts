// Lets another scheduler and controller-manager lead at once. Otherwise they wait until the leases expire.
import type { KubeClient } from '../../cluster/kube/client.ts';
import { machineOfHolder } from '../../cluster/kube/elections.ts';
import { COMPONENT_LEASES } from '../../cluster/kube/read.ts';
import { jsonPatch } from '../../cluster/kube/resources.ts';
import { machineOfHost } from '../../cluster/observe/lease-holders.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { throwIfAborted } from '../../core/wait.ts';
import type { Toolbox } from '../toolbox.ts';
import { stopProgram } from './processes.ts';

type Tools = Pick<Toolbox, 'fleet' | 'kube'>;

/** For components that are about to stop, or to lose their API server. Best effort: throws only ABORTED. */
export async function handOverLeases(
  ctx: Context,
  tools: Tools,
  machine: string,
  components: readonly string[] = COMPONENT_LEASES,
): Promise<void> {
  if (tools.fleet.controlPlanes.length < 2) return;
  await Promise.all(
    components.map(async (name) => {
      try {
        await handOver(ctx, tools, await tools.kube(ctx), machine, name);
      } catch (error) {
        throwIfAborted(ctx);
        ctx.emit('note', { text: `${machine}: cannot hand over the lease of ${name}: ${messageOf(error)}` });
      }
    }),
  );
}

async function handOver(
  ctx: Context,
  { fleet }: Tools,
  kube: KubeClient,
  machine: string,
  name: string,
): Promise<void> {
  const lease = { namespace: 'kube-system', name };
  const holder = async () => (await kube.get('Lease', lease)).spec?.holderIdentity;
  const leader = await holder();
  if (machineOfHost(fleet.spec, machineOfHolder(leader)) !== machine) return;
  // Two leaders would act at once unless this one has provably exited. The kubelet restarts it with a new identity.
  if (!(await stopProgram(ctx, fleet.machine(machine), name))) return;
  // The scheduler releases its lease when it exits. The controller-manager does so only with an alpha feature gate.
  if ((await holder()) !== leader) return;
  const body = [
    { op: 'test', path: '/spec/holderIdentity', value: leader },
    { op: 'replace', path: '/spec/holderIdentity', value: '' },
  ];
  await kube.patch(`release the lease of ${name}`, 'Lease', lease, jsonPatch(body));
}
