// Runs kubectl with a kubeconfig that exists only meanwhile.
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileKey, lookUpCache } from '../../artifacts/cache.ts';
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { isKnownRelease } from '../../artifacts/components.ts';
import { forThisHost } from '../../artifacts/platform.ts';
import type { Context } from '../../core/context.ts';
import { withoutProxy } from '../../core/network/proxy.ts';
import { runCommand } from '../../core/processes/command.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';

/** Returns its exit code. `isCached`: it may keep what it discovers. Throws COMMAND_NOT_FOUND. */
export async function runKubectl(
  ctx: Context,
  spec: ClusterSpec,
  kubeconfig: string,
  args: readonly string[],
  { isCached = true } = {},
): Promise<number> {
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'quorate-kubectl-'));
  const path = scratch.path;
  await writeFile(join(path, 'config'), kubeconfig, { mode: 0o600 });
  const addresses = [spec.endpoint.host, ...spec.machines.map(({ address }) => address)];
  const env = {
    KUBECONFIG: join(path, 'config'),
    ...(isCached ? {} : { KUBECACHEDIR: path }),
    ...withoutProxy(addresses),
  };
  const argv = [await kubectlPath(spec), ...args];
  return (await runCommand(ctx, argv, { stdio: 'inherit', allowFailure: true, env })).exitCode;
}

/** The cached kubectl of the cluster's version, else the kubectl on the PATH. */
async function kubectlPath(spec: ClusterSpec): Promise<string> {
  // An adopted cluster can run a version for which quorate has no artifacts.
  if (!isOurs(spec, 'kubelet') && !isKnownRelease(spec.kubernetesVersion)) return 'kubectl';
  const [wanted] = forThisHost(requiredArtifacts(spec).filter(({ name }) => name === 'kubectl'));
  const found = wanted && (await lookUpCache(fileKey(wanted)));
  return found?.state === 'cached' ? found.entry.path : 'kubectl';
}
