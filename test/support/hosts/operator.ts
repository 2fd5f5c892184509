// An operator who is not root, with a home, quorate and a cache.
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import type { ArtifactRequirements } from '../../../src/artifacts/catalog.ts';
import { logPath, type Ran, runLogged, succeeded } from '../logged.ts';
import { copyArtifacts, OVER_SSH } from './copy-cache.ts';

const USER = 'nobody';
/** Options of setpriv. */
export const AS_OPERATOR: readonly string[] = [`--reuid=${USER}`, '--regid=nogroup', '--clear-groups'];

/** Becomes the operator's quorate, without the environment of the test. */
function launcher(timeFactor: string): string {
  return `#!/bin/sh
cd "$(dirname "$0")" || exit
exec /usr/bin/setpriv ${AS_OPERATOR.join(' ')} env -i HOME="$PWD" PATH="$PWD:/usr/bin:/bin" \\
  QUORATE_SSH_CONFIG="$PWD/ssh_config" QUORATE_TIME_FACTOR='${timeFactor}' QUORATE_HELM="$QUORATE_HELM" \\
  "$PWD/quorate/quorate" "$@"
`;
}

export async function giveToOperator(directory: string): Promise<void> {
  await execa('chown', ['-R', `${USER}:`, directory]);
}

export interface Operator {
  readonly home: string;
  readonly keyPath: string;
  writeClusterFile(text: string): Promise<void>;
  /** Runs `quorate ARGS`, and logs it with its output. */
  run(args: readonly string[], input?: string | Uint8Array): Promise<Ran>;
  /** The same; returns standard output, or fails with all output. */
  must(args: readonly string[], input?: string | Uint8Array): Promise<string>;
  kubectl(args: readonly string[], input?: string): Promise<string>;
  importImage(machine: string, archive: string): Promise<void>;
  remove(): Promise<void>;
}

interface OperatorOptions {
  /** The private key that the hosts accept. */
  readonly key: string;
  /** Puts quorate into this directory. */
  readonly install: (directory: string) => Promise<unknown>;
  readonly sshConfig?: string;
  readonly timeFactor?: string | undefined;
  /** Default: a temporary directory. */
  readonly home?: string;
  /** The clusters whose artifacts are in the cache. */
  readonly needs?: readonly ArtifactRequirements[];
}

/** `name`: of the log. */
export async function makeOperator(
  name: string,
  { key, install, sshConfig = '', timeFactor = '', home: givenHome, needs = [OVER_SSH] }: OperatorOptions,
): Promise<Operator> {
  const home = givenHome ?? (await mkdtemp(join(tmpdir(), 'quorate-operator-')));
  const at = (path: string) => join(home, path);
  await install(at('quorate'));
  for (const cluster of needs) await copyArtifacts(at('.cache/quorate'), cluster, { withCompressed: true });
  await copyFile(key, at('key'));
  await writeFile(
    at('ssh_config'),
    `UserKnownHostsFile ${at('known_hosts')}\nIdentityAgent none\nIdentityFile ${at('key')}\n${sshConfig}`,
  );
  await copyFile(process.execPath, at('node'));
  await writeFile(at('launcher'), launcher(timeFactor), { mode: 0o755 });
  await giveToOperator(home);
  const log = logPath(name);
  const run: Operator['run'] = (args, input = '') =>
    runLogged(log, `$ quorate ${args.join(' ')}`, [at('launcher'), ...args], { input });
  const must: Operator['must'] = async (args, input) => succeeded(args.join(' '), await run(args, input));
  return {
    home,
    keyPath: at('key'),
    writeClusterFile: (text) => writeFile(at('cluster.yaml'), text),
    run,
    must,
    kubectl: (args, input) => must(['kubectl', ...args], input),
    importImage: async (machine, archive) => {
      const ctr = ['ctr', '-n', 'k8s.io', 'images', 'import', '--local', '-'];
      await must(['machine', 'exec', machine, '--', ...ctr], await readFile(archive));
    },
    remove: () => rm(home, { recursive: true, force: true }),
  };
}
