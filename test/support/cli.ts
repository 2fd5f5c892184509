// The product as a user has it: the launcher, its output, its exit code.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { execa } from 'execa';
import { parse } from 'yaml';
import { type ClusterName, clusterFile, clusterYaml } from './clusters.ts';
import { SiteAddresses } from './hosts/site-addresses.ts';

export { PREVIOUS_MINOR, PREVIOUS_PATCH, VERSION } from './versions.ts';

export const ROOT = resolve(import.meta.dirname, '../..');
/** QUORATE_TEST_LAUNCHER names the launcher of another checkout, to show that a test fails there. */
export const CHECKOUT_LAUNCHER = resolve(ROOT, process.env.QUORATE_TEST_LAUNCHER ?? 'quorate');
/** The directory of the fixture's site (hosts/site.ts), whose operator then runs the commands. */
export const SITE: string | undefined = process.env.QUORATE_TEST_SITE;
export const LAUNCHER = SITE === undefined ? CHECKOUT_LAUNCHER : `${SITE}/home/launcher`;
/** The cluster that the tests of a project share. scripts/test/fixtures.ts can name another one. */
export const CLUSTER = (process.env.QUORATE_TEST_CLUSTER ?? 'e2e') as ClusterName;
/** It exists once the site's cluster runs its applications. */
export const BUILT_MARK = `${SITE}/home/built`;
/** An earlier run has left that cluster, and its cluster.yaml with the edits of earlier steps. */
export const IS_BUILT: boolean = process.env.QUORATE_TEST_KEEP !== undefined && existsSync(BUILT_MARK);
export const CLUSTER_FILE = SITE === undefined ? clusterFile(CLUSTER) : `${SITE}/work/${CLUSTER}.yaml`;
const { spec } = parse(clusterYaml(CLUSTER)) as { spec: { controlPlaneEndpoint: string } };
export const siteAddresses = new SiteAddresses(spec.controlPlaneEndpoint.replace(/\.\d+:\d+$/, ''), SITE);
if (SITE !== undefined && !IS_BUILT) {
  mkdirSync(dirname(CLUSTER_FILE), { recursive: true });
  writeFileSync(CLUSTER_FILE, siteAddresses.translate(clusterYaml(CLUSTER)));
}
/** As it was when the test began. */
export const ENDPOINT = `https://${siteAddresses.translate(spec.controlPlaneEndpoint)}`;
/** An address in the /24 of the cluster. */
export const addressOf = (host: number) => siteAddresses.of(host);
export const CONTROL_PLANES = ['cp1', 'cp2', 'cp3'] as const;
export const WORKERS = ['w1', 'w2'] as const;
/** They follow the hosts' moves. */
export const ADDRESSES = {
  get cp1() {
    return addressOf(11);
  },
  get cp2() {
    return addressOf(12);
  },
  get cp3() {
    return addressOf(13);
  },
  get w1() {
    return addressOf(21);
  },
  get w2() {
    return addressOf(22);
  },
};

export interface CliResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
  readonly durationMs: number;
}

export interface CliOptions {
  readonly inputFile?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Words before the launcher: `unshare -n`, `setpriv …`. */
  readonly under?: readonly string[];
  /** Of another version. */
  readonly launcher?: string;
}

/** Only for a command that hangs: quorate ends its own waits, and says what it waited for. */
const HANG_MS = 50 * 60_000;

/** Runs `quorate ARGS`; never throws for an exit code. */
export async function quorate(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
  const [program = '', ...rest] = [...(options.under ?? []), options.launcher ?? LAUNCHER, ...args];
  const result = await execa(program, rest, {
    reject: false,
    timeout: HANG_MS,
    cwd: ROOT,
    ...(options.inputFile === undefined ? { stdin: 'ignore' as const } : { inputFile: options.inputFile }),
    env: { NO_COLOR: '1', ...options.env },
  });
  return {
    exitCode: result.exitCode ?? -1,
    stdout: result.stdout,
    stderr: result.stderr,
    durationMs: Math.round(result.durationMs),
  };
}

/** The same; fails with all output unless it exits with 0. */
export async function mustRun(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
  const result = await quorate(args, options);
  if (result.exitCode === 0) return result;
  throw new Error(`quorate ${args.join(' ')} exited with ${result.exitCode}\n${result.stderr}\n${result.stdout}`);
}

/** A verb on the shared cluster; its standard output. */
export async function onCluster(...args: readonly string[]): Promise<string> {
  return (await mustRun([...args, '-f', CLUSTER_FILE])).stdout;
}

/** `-o json` on the shared cluster, parsed. */
export async function json<T>(...args: readonly string[]): Promise<T> {
  return JSON.parse(await onCluster(...args, '-o', 'json')) as T;
}

/** A command on a machine, in a login shell, as the texts in the requirements print it. */
export async function onMachine(machine: string, command: string): Promise<CliResult> {
  return quorate(['machine', 'exec', '-f', CLUSTER_FILE, machine, '--', 'bash', '-lc', command]);
}

/** The same; its standard output, or a failure with everything that it said. */
export async function mustOnMachine(machine: string, command: string): Promise<string> {
  return (await mustRun(['machine', 'exec', '-f', CLUSTER_FILE, machine, '--', 'bash', '-lc', command])).stdout;
}

/** A process that the test itself ends. The launcher becomes the node process, so a signal reaches it. */
export function start(args: readonly string[], more: Readonly<Record<string, string>> = {}) {
  const env = { NO_COLOR: '1', ...more };
  return execa(LAUNCHER, args, { reject: false, all: true, cwd: ROOT, stdin: 'ignore', env });
}
