import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Argument } from 'commander';
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { isKnownRelease } from '../../artifacts/components.ts';
import { listArtifacts } from '../../artifacts/list.ts';
import { forThisHost } from '../../artifacts/platform.ts';
import { openFleet } from '../../change/open-cluster.ts';
import { type ApiRoute, apiRouteTo } from '../../cluster/kube/api-route.ts';
import { findApi, readOperatorKubeconfig } from '../../cluster/kube/connect.ts';
import { runCommand } from '../../core/command.ts';
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/host-port.ts';
import { withoutProxy } from '../../core/proxy.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { CommandDefinition, Invocation, Session } from '../command.ts';
import { kubeconfigText } from '../kubeconfig/of-cluster.ts';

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
  const dir = await mkdtemp(join(tmpdir(), 'quorate-kubectl-'));
  try {
    const kubeconfig = join(dir, 'config');
    const { host, port, servername } = await routeOf(ctx, openFleet(ctx, spec));
    const text = await kubeconfigText(ctx, spec, `https://${hostPort(host, port)}`, servername);
    await writeFile(kubeconfig, text, { mode: 0o600 });
    const addresses = [spec.endpoint.host, ...spec.machines.map(({ address }) => address)];
    const env = { KUBECONFIG: kubeconfig, ...withoutProxy(addresses) };
    const argv = [await kubectlPath(spec), ...args];
    return (await runCommand(ctx, argv, { stdio: 'inherit', allowFailure: true, env })).exitCode;
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Without an endpoint, any control plane will do. */
async function routeOf(ctx: Context, fleet: Fleet): Promise<ApiRoute> {
  const { endpoint } = fleet.spec;
  const mayChoose = endpoint.isDirect && fleet.controlPlanes.length > 1;
  return apiRouteTo(
    ctx,
    fleet,
    mayChoose ? await findApi(ctx, fleet, await readOperatorKubeconfig(ctx, fleet)) : endpoint,
  );
}

/** The cached kubectl of the cluster's version, else the kubectl on the PATH. */
async function kubectlPath(spec: ClusterSpec): Promise<string> {
  // An adopted cluster can run a version for which quorate has no artifacts.
  if (!isOurs(spec, 'kubelet') && !isKnownRelease(spec.kubernetesVersion)) return 'kubectl';
  const wanted = requiredArtifacts(spec).filter(({ name }) => name === 'kubectl');
  const [cached] = await listArtifacts(forThisHost(wanted));
  return cached?.state === 'cached' && cached.path !== undefined ? cached.path : 'kubectl';
}

export const run = async ({ ctx, spec }: Session, { args: [words] }: Invocation<object, [words: string[]]>) =>
  kubectl(ctx, await spec(), words);
