// Writes src/spec/upstream/table.json: flags, feature gates and configuration types of every Kubernetes minor that
// this release supports. Run it when a minor is added: node scripts/run-ts.mjs scripts/upstream/generate.ts
// More releases can follow, with their etcd: v1.38.0=v3.7.4
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { componentVersions, supportedKubernetesVersions } from '../../src/artifacts/components.ts';
import type { UpstreamTable } from '../../src/spec/upstream/table.ts';

interface Gate {
  readonly default: boolean;
  readonly locked: boolean;
}

/** What read.go prints. */
interface Release {
  readonly flags: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly gates: Readonly<Record<string, Gate>>;
  readonly etcdGates: Readonly<Record<string, Gate>>;
  readonly plugins: readonly string[];
  readonly types: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly enums: Readonly<Record<string, readonly string[]>>;
}

type Entries = Readonly<Record<string, string>>;

const minorOf = (version: string) => Number(version.split('.')[1]);

/** The newest release of each minor, with its etcd. */
const versions = new Map(
  [
    ...[...supportedKubernetesVersions()].reverse().map((version) => [version, componentVersions(version).etcd]),
    ...process.argv.slice(2).map((word) => word.split('=')),
  ].map(([kubernetes = '', etcd = '']) => [minorOf(kubernetes), [kubernetes, etcd]] as const),
);
const minors = [...versions.keys()].sort((a, b) => a - b);
const releases = minors.map((minor) => {
  const argv = ['run', 'scripts/upstream/read.go', ...(versions.get(minor) ?? [])];
  return JSON.parse(execFileSync('go', argv, { encoding: 'utf8', maxBuffer: 2 ** 26 })) as Release;
});

/** `int`, or with the minors that have it where not all do: `int 35-`, `text 34-35, int 36-37`. */
function history(states: readonly (string | undefined)[]): string {
  const parts: string[] = [];
  for (let from = 0; from < states.length;) {
    let to = from;
    while (to + 1 < states.length && states[to + 1] === states[from]) to += 1;
    const isWhole = from === 0 && to === states.length - 1;
    const range = `${from === 0 ? '' : minors[from]}-${to === states.length - 1 ? '' : minors[to]}`;
    if (states[from] !== undefined) parts.push(isWhole ? `${states[from]}` : `${states[from]} ${range}`);
    from = to + 1;
  }
  return parts.join(', ');
}

function merged(tables: readonly (Entries | undefined)[]): Entries {
  const names = [...new Set(tables.flatMap((table) => Object.keys(table ?? {})))].sort();
  return Object.fromEntries(names.map((name) => [name, history(tables.map((table) => table?.[name]))]));
}

function mergedGroups(groups: readonly Readonly<Record<string, Entries>>[]): Readonly<Record<string, Entries>> {
  const names = [...new Set(groups.flatMap((group) => Object.keys(group)))].sort();
  return Object.fromEntries(names.map((name) => [name, merged(groups.map((group) => group[name]))]));
}

const gateStates = (gates: Readonly<Record<string, Gate>>): Entries =>
  Object.fromEntries(
    Object.entries(gates).map(([name, gate]) => [name, gate.locked ? (gate.default ? 'on' : 'off') : 'free']),
  );
const present = (names: readonly string[]): Entries => Object.fromEntries(names.map((name) => [name, 'known']));

const table: UpstreamTable = {
  minors,
  flags: mergedGroups(releases.map(({ flags }) => flags)),
  gates: {
    kubernetes: merged(releases.map(({ gates }) => gateStates(gates))),
    etcd: merged(releases.map(({ etcdGates }) => gateStates(etcdGates))),
  },
  admissionPlugins: merged(releases.map(({ plugins }) => present(plugins))),
  types: mergedGroups(releases.map(({ types }) => types)),
  enums: mergedGroups(
    releases.map(({ enums }) => Object.fromEntries(Object.entries(enums).map(([name, all]) => [name, present(all)]))),
  ),
};
writeFileSync('src/spec/upstream/table.json', `${JSON.stringify(table, null, 2)}\n`);
