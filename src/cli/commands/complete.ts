import { Command } from 'commander';
import type { CommandRuntime } from '../command.ts';
import { type Candidate, type Completion, completionsFor } from '../completion/candidates.ts';
import { FILE_COMPLETION_DIRECTIVE } from '../completion/scripts.ts';

/**
 * `quorate __complete -- WORDS...`, hidden: called by the completion scripts. The last word is the one being typed.
 * Prints one candidate per line, with its help after a tab. Never fails: completion cannot show errors.
 */
export function completeCommand(frame: CommandRuntime): Command {
  const command: Command = new Command('__complete')
    .argument('[words...]')
    .helpOption(false)
    .allowUnknownOption()
    .action(async (words: string[]) => {
      const program = command.parent;
      if (!program) return;
      const { words: candidates, wants } = completionsFor(program, words.slice(0, -1), words.at(-1) ?? '');
      const lines = [...candidates, ...(await lookUp(wants, words))].map(({ word, help }) =>
        help === '' ? word : `${word}\t${help}`,
      );
      if (wants === 'files') lines.push(FILE_COMPLETION_DIRECTIVE);
      if (lines.length > 0) frame.io.stdout.write(`${lines.join('\n')}\n`);
    });
  return command;
}

/** Mostly uses local data. */
async function lookUp(wants: Completion['wants'], words: readonly string[]): Promise<Candidate[]> {
  const current = words.at(-1) ?? '';
  try {
    return (await LOOK_UPS[wants ?? 'files'](words)).filter(({ word }) => word.startsWith(current));
  } catch {
    return [];
  }
}

type LookUp = (words: readonly string[]) => Promise<Candidate[]>;

const LOOK_UPS: Record<NonNullable<Completion['wants']>, LookUp> = {
  files: async () => [],
  runs: runCandidates,
  'drill-runs': drillRunCandidates,
  scenarios: scenarioCandidates,
  artifacts: artifactCandidates,
  releases: releaseCandidates,
  hosts: hostCandidates,
  machines: (words) => machineCandidates('machines', words),
  nodes: (words) => machineCandidates('nodes', words),
  contexts: (words) => kubeconfigCandidates('contexts', words),
  namespaces: (words) => {
    const usesKubeconfig = words.includes('assess') && Object.keys(clusterIn(words)).length === 0;
    return (usesKubeconfig ? kubeconfigCandidates : accessCandidates)('namespaces', words);
  },
  people: (words) => accessCandidates('people', words),
  roles: (words) => accessCandidates('roles', words),
  services: (words) => accessCandidates('services', words),
};

async function kubeconfigCandidates(wants: 'contexts' | 'namespaces', words: readonly string[]): Promise<Candidate[]> {
  const { userCandidates } = await import('../kubeconfig/user-candidates.ts');
  return await userCandidates(wants, { ...wordAfter('kubeconfig', '', words), ...wordAfter('context', '', words) });
}

/** Asks the cluster, like kubectl. */
async function accessCandidates(wants: 'namespaces' | 'people' | 'roles' | 'services', words: readonly string[]) {
  const { findSpec } = await import('../options/cluster-file.ts');
  const { completionCandidates: candidatesOf } = await import('../kubeconfig/candidates.ts');
  return await candidatesOf(wants, (await findSpec(clusterIn(words))).spec, words.at(-1) ?? '');
}

async function hostCandidates(words: readonly string[]): Promise<Candidate[]> {
  const { configuredHosts } = await import('../../machines/ssh/driver.ts');
  const [nameAndUser = ''] = /^.*[=@]/.exec(words.at(-1) ?? '') ?? [];
  return (await configuredHosts()).map((host) => ({ word: `${nameAndUser}${host}`, help: '' }));
}

async function drillRunCandidates(words: readonly string[]): Promise<Candidate[]> {
  const { runIds } = await import('../../drills/storage/store.ts');
  const ids = await runIds(wordAfter('cluster', '', words).cluster);
  return ['latest', ...ids].map((word) => ({ word, help: '' }));
}

async function artifactCandidates(): Promise<Candidate[]> {
  const { allArtifacts, supportedKubernetesVersions } = await import('../../artifacts/catalog.ts');
  const [newest = ''] = supportedKubernetesVersions();
  return allArtifacts(newest).map(({ name, version }) => ({ word: name, help: version }));
}

async function releaseCandidates(): Promise<Candidate[]> {
  const { knownReleases } = await import('../../artifacts/releases/upstream.ts');
  const { minorRelease } = await import('../../spec/versions/releases.ts');
  const { versions } = await knownReleases();
  return versions.map((word) => ({ word, help: `supported until ${minorRelease(word)?.endOfLife}` }));
}

async function scenarioCandidates(): Promise<Candidate[]> {
  const { SCENARIOS } = await import('../../drills/scenarios/index.ts');
  return SCENARIOS.map(({ name, title }) => ({ word: name, help: title }));
}

async function runCandidates(words: readonly string[]): Promise<Candidate[]> {
  const { runIds } = await import('../../change/records/runs.ts');
  return (await runIds(wordAfter('cluster', '', words))).map((word) => ({ word, help: '' }));
}

/** From the cluster file. A node has its machine's name; load balancers are not nodes. */
async function machineCandidates(wants: 'machines' | 'nodes', words: readonly string[]): Promise<Candidate[]> {
  const { findSpec } = await import('../options/cluster-file.ts');
  const { spec } = await findSpec(clusterIn(words));
  return spec.machines
    .filter(({ role }) => wants === 'machines' || role !== 'loadbalancer')
    .map(({ name, role, address }) => ({ word: name, help: `${role} ${address}` }));
}

function clusterIn(words: readonly string[]) {
  return { ...wordAfter('file', '-f', words), ...wordAfter('cluster', '', words) };
}

function wordAfter<N extends string>(name: N, short: string, words: readonly string[]): { [K in N]?: string } {
  const at = words.findIndex((word) => word === `--${name}` || (short !== '' && word === short));
  const value = at < 0 ? undefined : words[at + 1];
  return (value === undefined ? {} : { [name]: value }) as { [K in N]?: string };
}
