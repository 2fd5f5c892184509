// kubelogin, kubectl's plugin for OIDC.
import { mkdir, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { buildDir } from '../../../src/artifacts/cache.ts';
import { exists } from '../../../src/core/files/file.ts';
import { openWorkspace } from './build.ts';

const MODULE = {
  path: 'github.com/int128/kubelogin',
  version: 'v1.36.4',
  sum: 'h1:Vz7OaxOiwOUWfsoGGs6l9txqYag/mvS2dpezOC13jE4=',
};

/** The program, with the name that kubectl looks for. Compiled the first time, then from the cache. */
export async function kubelogin(): Promise<string> {
  const path = join(buildDir(`oidc-login-${MODULE.version}`), 'kubectl-oidc_login');
  if (await exists(path)) return path;
  const { compile } = await openWorkspace('kubelogin', MODULE);
  await mkdir(dirname(path), { recursive: true });
  await rename(await compile('program', MODULE.path), path);
  return path;
}
