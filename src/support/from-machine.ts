// What a support bundle takes from a machine.
import { basename } from 'node:path';
import { parseDocuments } from '../charts/objects.ts';
import type { V1Pod } from '../cluster/kube/api-types.ts';
import type { Context } from '../core/context.ts';
import { hasCode } from '../core/errors.ts';
import { describeExit } from '../core/processes/command.ts';
import { parseRows } from '../core/processes/script.ts';
import { isSecretName } from '../core/secrets/secret-patterns.ts';
import { fromBase64 } from '../core/text.ts';
import { STATIC_PODS } from '../machines/log.ts';
import type { Machine } from '../machines/machine.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { EMPTY_LAYOUT, flagOf, type Layout } from '../node/facts/layout.ts';
import { NODE_BALANCER_CONFIG_PATH } from '../node/paths.ts';
import { renderScript, runScript } from '../node/scripts/script.ts';
import collect from './collect.sh';
import type { Collection } from './collection.ts';
import { learnPod, podSummary, SYSTEM_CONTAINERS, SYSTEM_NAMESPACES } from './from-api.ts';
import type { KnownSecrets } from './known-secrets.ts';
import sections from './lib/sections.sh';
import secretFiles from './secret-files.sh';

const CONFIG_FILES = [
  ...[
    '/etc/containerd/config.toml',
    '/etc/haproxy/haproxy.cfg',
    NODE_BALANCER_CONFIG_PATH,
    '/etc/keepalived/keepalived.conf',
  ],
  ...['/etc/quorate/nftables/firewall.nft', '/etc/resolv.conf', '/etc/os-release'],
];
const FAILED = 'quorate could not read this:';
const CONSTANTS = { NAMESPACES: SYSTEM_NAMESPACES.join(' '), CONTAINERS: SYSTEM_CONTAINERS.join(' '), FAILED };
const COLLECT_SCRIPT = renderScript(collect, CONSTANTS, { sections });
const SECRET_FILES_SCRIPT = renderScript(secretFiles, {}, { sections });
const TIMEOUT_MS = 300_000;

export interface MachineOptions {
  readonly lines: number;
  /** For tests: the directory that stands for the machine's disk. */
  readonly root?: string;
}

/** Errors never quote the output, which can be a key. */
async function readSections(
  ctx: Context,
  machine: Machine,
  script: string,
  args: readonly string[],
): Promise<ReadonlyMap<string, Buffer>> {
  const options = { timeoutMs: TIMEOUT_MS, allowFailure: true };
  const result = await runScript(ctx, machine, script, args, options).catch((error: unknown) => {
    throw hasCode(error, 'COMMAND_TIMED_OUT') ? new Error('the machine did not finish in time') : error;
  });
  const lines = parseRows(result.stdout);
  const found = new Map(lines.map(([name = '', data = '']) => [fromBase64(name), Buffer.from(data, 'base64')]));
  if (!found.delete('end')) throw new Error(`the output is incomplete: the script ${describeExit(result)}`);
  return found;
}

/** Logs are taken only from a machine whose secrets are known. */
export async function collectFromMachine(
  ctx: Context,
  collection: Collection,
  machine: Machine,
  facts: MachineFacts | undefined,
  { lines, root = '' }: MachineOptions,
): Promise<void> {
  const directory = `machines/${machine.name}`;
  const layout = facts?.layout ?? EMPTY_LAYOUT;
  const hostFiles = hostFileModes(facts);
  await collection.attempt(directory, async () => {
    const pods = await learnFromMachine(ctx, collection, machine, layout, root, hostFiles);
    if (facts !== undefined) addFacts(collection, directory, facts);
    for (const [name, pod] of pods) collection.add(`${directory}/static-pods/${name}.yaml`, podSummary(pod, true));
    const configs = [...CONFIG_FILES, layout.node?.configFile ?? '/var/lib/kubelet/config.yaml'].filter(
      (path) => !hostFiles.has(path),
    );
    for (const [name, content] of await readSections(ctx, machine, COLLECT_SCRIPT, [root, String(lines), ...configs])) {
      const text = content.toString();
      const failures = text.split('\n').filter((line) => line.startsWith(FAILED));
      for (const line of failures) collection.miss(`${directory}/${name}`, line.slice(FAILED.length + 1));
      collection.add(`${directory}/${name}`, text);
    }
  });
}

/** The mode of each file of spec.hostFiles, by its path. */
export function hostFileModes(facts: MachineFacts | undefined): ReadonlyMap<string, number> {
  return new Map(Object.keys(facts?.host?.originals ?? {}).map((path) => [path, facts?.files[path]?.mode ?? 0]));
}

/** Learns the machine's secrets, and returns the static pods of the control plane. */
export async function learnFromMachine(
  ctx: Context,
  collection: Collection,
  machine: Machine,
  layout: Layout,
  root = '',
  hostFiles: ReadonlyMap<string, number> = new Map(),
): Promise<[string, V1Pod][]> {
  const named = layout.files.filter(({ kind }) => kind === 'file').map(({ path }) => path);
  const files = await readSections(ctx, machine, SECRET_FILES_SCRIPT, [
    root,
    layout.pkiDir,
    layout.manifestsDir,
    ...named,
    ...hostFiles.keys(),
  ]);
  // A host file that not everybody may read is secret as a whole.
  for (const [path, mode] of hostFiles)
    if ((mode & 0o004) === 0) collection.secrets.addValue(basename(path), files.get(path) ?? '');
  for (const [path, content] of files) learnFile(collection.secrets, layout, path, content);
  for (const { flags } of Object.values(layout.components))
    for (const [name, values] of flags)
      if (isSecretName(name)) for (const value of values) collection.secrets.add(value);
  return staticPods(collection, layout, files);
}

function learnFile(secrets: KnownSecrets, layout: Layout, path: string, content: Buffer): void {
  const text = content.toString();
  const tokenFile = flagOf(layout.components['kube-apiserver'], 'token-auth-file');
  if (path.includes('/kubernetes.io~secret/') || isSecretName(basename(path)))
    secrets.addValue(basename(path), content);
  else secrets.addSettings(text);
  if (path === tokenFile || path.endsWith('.csv'))
    for (const line of text.split('\n')) secrets.add(line.split(',')[0] ?? '');
}

/** Learns from all static pods, and returns those of the control plane. */
function staticPods(
  { secrets, specs }: Collection,
  layout: Layout,
  files: ReadonlyMap<string, Buffer>,
): [string, V1Pod][] {
  return Object.entries(layout.staticPods).flatMap(([name, path]): [string, V1Pod][] => {
    try {
      const [pod = {}] = parseDocuments(files.get(path)?.toString() ?? '') as V1Pod[];
      learnPod(secrets, pod);
      const isSystem = STATIC_PODS.some((known) => known === name);
      specs.learn(pod, isSystem);
      return isSystem ? [[name, pod]] : [];
    } catch {
      // The kubelet's log says what is wrong with it.
      return [];
    }
  });
}

const FACTS: readonly (keyof MachineFacts)[] = [
  ...(['hostname', 'os', 'kernel', 'arch', 'cpus', 'memoryBytes', 'disks', 'cgroup', 'addresses'] as const),
  ...(['clockSkewMs', 'units', 'running', 'binaries', 'packages', 'images', 'sysctls', 'backends', 'layout'] as const),
];

function addFacts(collection: Collection, directory: string, facts: MachineFacts): void {
  collection.add(`${directory}/facts.yaml`, Object.fromEntries(FACTS.map((name) => [name, facts[name]])));
  const flags = Object.entries(facts.layout.components).flatMap(([component, { flags: all }]) =>
    [...all].flatMap(([name, values]) => values.map((value) => ({ component, name, value }))),
  );
  collection.add(
    `${directory}/flags.txt`,
    flags.map((one) => `${one.component} --${one.name}=${one.value}\n`).join(''),
  );
}
