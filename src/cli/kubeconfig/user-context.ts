// Finds and reads the user's own kubeconfig files.

import { homedir } from 'node:os';
import { join } from 'node:path';
import { invalidKubeconfig, type KubeconfigFile, parseKubeconfig } from '../../cluster/kube/kubeconfig/parse.ts';
import { messageOf } from '../../core/errors.ts';
import { expandHome } from '../../core/files/paths.ts';
import { readUserText } from '../../core/files/user-file.ts';
import type { Io } from '../io.ts';

export interface ContextFlags {
  readonly kubeconfig?: string;
  readonly context?: string;
}

/** The file of --kubeconfig, else those of KUBECONFIG, else ~/.kube/config. */
export function kubeconfigPaths({ kubeconfig }: ContextFlags, env: Io['env']): readonly string[] {
  const home = env.HOME ?? homedir();
  const listed = kubeconfig === undefined ? (env.KUBECONFIG?.split(':').filter(Boolean) ?? []) : [kubeconfig];
  return listed.length > 0 ? listed.map((path) => expandHome(path, home)) : [join(home, '.kube', 'config')];
}

/** Skips files that do not exist. Throws KUBECONFIG_INVALID. */
export async function readKubeconfigs(paths: readonly string[]): Promise<KubeconfigFile[]> {
  const files: KubeconfigFile[] = [];
  for (const path of paths) {
    try {
      files.push({ ...parseKubeconfig(await readUserText(path)), path });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') continue;
      throw invalidKubeconfig(`cannot read the kubeconfig ${path}: ${messageOf(error)}`);
    }
  }
  return files;
}
