import { Argument } from 'commander';
import { openFleet } from '../../change/open/open-fleet.ts';
import { type ApiRoute, apiRouteTo, routedTarget } from '../../cluster/kube/api-route.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { CommandDefinition, Invocation, Session } from '../command.ts';
import { kubeconfigTo } from '../kubeconfig/of-cluster.ts';
import { runKubectl } from '../operations/kubectl.ts';

export const command: CommandDefinition = {
  kind: 'Kubectl',
  description:
    "Runs the kubectl that matches the cluster's version, with the cluster's kubeconfig. It does not read or change ~/.kube/config. All words after kubectl are passed to it; quorate's own options go before it.",
  examples: [
    ['quorate kubectl get nodes -o wide', ''],
    ['quorate kubectl logs -f deploy/web', ''],
    ['quorate -f prod.yaml kubectl apply -f app.yaml', 'the first -f names the cluster, the second the manifest'],
  ],
  arguments: [new Argument('[arguments...]', 'the arguments of kubectl')],
  isPassThrough: true,
  isInteractive: true,
};

/** Returns the exit code of kubectl. Throws COMMAND_NOT_FOUND. */
export async function kubectl(ctx: Context, spec: ClusterSpec, args: readonly string[]): Promise<number> {
  const choose = async (ca: string) => routedTarget(await routeOf(ctx, openFleet(ctx, spec), ca));
  return runKubectl(ctx, spec, await kubeconfigTo(ctx, spec, choose), args);
}

/** Without a load balancer, any control plane will do. */
async function routeOf(ctx: Context, fleet: Fleet, ca: string): Promise<ApiRoute> {
  const { endpoint } = fleet.spec;
  const mayChoose = endpoint.isRoundRobin || (endpoint.isDirect && fleet.controlPlanes.length > 1);
  if (!mayChoose) return apiRouteTo(ctx, fleet, endpoint, ca);
  const { findApi, readOperatorKubeconfig } = await import('../../cluster/kube/connect.ts');
  return apiRouteTo(ctx, fleet, await findApi(ctx, fleet, await readOperatorKubeconfig(ctx, fleet)), ca);
}

export const run = async ({ ctx, spec }: Session, { args: [words] }: Invocation<object, [words: string[]]>) =>
  kubectl(ctx, await spec({ isOffline: true }), words);
