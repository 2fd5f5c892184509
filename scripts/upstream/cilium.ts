// Writes src/spec/upstream/cilium.json: the settings of the pinned Cilium's agent and operator. Run it when the version
// changes: node scripts/run-ts.mjs scripts/upstream/cilium.ts
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { componentVersions, supportedKubernetesVersions } from '../../src/artifacts/components.ts';

type Setting = readonly [name: string, kind: string];

const version = componentVersions(supportedKubernetesVersions()[0] ?? '').cilium;
const download = ['mod', 'download', '-json', `github.com/cilium/cilium@${version}`];
const { Dir: root } = JSON.parse(execFileSync('go', download, { encoding: 'utf8', cwd: tmpdir() })) as { Dir: string };

/** From a type of pflag, as --help or a method of FlagSet spells it. */
function kindOf(type: string): string {
  if (/^(strings|stringslice)$/i.test(type)) return 'list';
  return /^(bool|duration|float|uint|int)\d*$/i.exec(type)?.[1]?.toLowerCase() ?? 'text';
}

function documented(program: string): readonly Setting[] {
  const page = readFileSync(join(root, 'Documentation/cmdref', `${program}.md`), 'utf8');
  const flags = [...page.matchAll(/^ +(?:-\w, )?--([a-z0-9-]+)(?: (\w+))?/gm)];
  return flags.map(([, name = '', type = 'bool']) => [name, kindOf(type)]);
}

/** --help omits these, although the Helm chart sets some of them. */
function hidden(): readonly Setting[] {
  const source = ['daemon', 'operator', 'pkg']
    .flatMap((top) =>
      readdirSync(join(root, top), { recursive: true, encoding: 'utf8' }).map((file) => join(top, file)),
    )
    .filter((file) => file.endsWith('.go') && !file.endsWith('_test.go'))
    .map((file) => readFileSync(join(root, file), 'utf8'))
    .join('\n');
  const constants = new Map(
    [...source.matchAll(/(\w+) += "([a-z0-9]+(?:-[a-z0-9]+)+)"$/gm)].map(([, id, name]) => [id, name]),
  );
  const types = new Map(
    [...source.matchAll(/(?:[fF]lags|fs)\.((?!Mark)\w+)\(\s*([\w."-]+),/g)].map(([, type, id]) => [id, type]),
  );
  return [...source.matchAll(/\.Mark(?:Hidden|Deprecated)\(([\w."-]+)[,)]/g)].flatMap(([, id = '']): Setting[] => {
    const name = id.startsWith('"') ? id.slice(1, -1) : constants.get(id.replace(/^\w+\./, ''));
    return name === undefined ? [] : [[name, kindOf(types.get(id) ?? '')]];
  });
}

const settings = [...hidden(), ...documented('cilium-operator-generic'), ...documented('cilium-agent')]
  .filter(([name]) => name !== 'help' && name !== 'version')
  .sort(([a], [b]) => (a === b ? 0 : a < b ? -1 : 1));
const table = { version, settings: Object.fromEntries(settings) };
writeFileSync('src/spec/upstream/cilium.json', `${JSON.stringify(table, null, 2)}\n`);
