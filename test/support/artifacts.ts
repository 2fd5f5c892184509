import { CHECKOUT_LAUNCHER, CLUSTER_FILE, mustRun } from './cli.ts';

const paths = new Map<string, Promise<string>>();

/** Path of a program or an image in the cache, by its name. What the cache lacks is obtained first. */
export function artifactPath(name: string): Promise<string> {
  const path = paths.get(name) ?? pull(name);
  paths.set(name, path);
  return path;
}

async function pull(name: string): Promise<string> {
  const { stdout } = await mustRun(['artifacts', 'pull', name, '-f', CLUSTER_FILE, '-o', 'json'], {
    launcher: CHECKOUT_LAUNCHER,
  });
  const { artifacts } = JSON.parse(stdout) as { artifacts: readonly { readonly path?: string }[] };
  return artifacts[0]?.path ?? Promise.reject(new Error(`the cache has no ${name}`));
}
