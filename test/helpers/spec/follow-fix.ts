// Does to a cluster.yaml what the fixes of `quorate validate` say, word for word.
import { parse } from 'yaml';
import { QuorateError } from '../../../src/core/errors.ts';
import { writeYaml } from '../../../src/core/formats/yaml.ts';
import { schemaAt } from '../../../src/spec/json-schema.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import type { SpecProblem } from '../../../src/spec/problem.ts';
import { deepMerge, type Fields, isMap, ownValue } from '../../../src/spec/yaml/values.ts';
import { VERSION } from '../../support/versions.ts';

type Path = readonly (string | number)[];
type Changeable = Record<string | number, unknown>;

/** A valid file for three control planes and a worker, with more fields of spec. */
export function clusterWith(settings: Fields, worker: Fields = {}): Fields {
  const planes = ['cp1', 'cp2', 'cp3'].map((name) => ({ name, role: 'control-plane', local: {} }));
  const machines = [...planes, { name: 'w1', role: 'worker', local: {}, ...worker }];
  const spec = { kubernetesVersion: VERSION, controlPlaneEndpoint: '10.88.0.10', machines, ...settings };
  return { apiVersion: 'quorate/v1alpha1', kind: 'Cluster', metadata: { name: 'demo' }, spec };
}

export function problemsOf(file: Fields | string): readonly SpecProblem[] {
  try {
    return parseSpec(typeof file === 'string' ? file : JSON.stringify(file, null, 1)).warnings;
  } catch (error) {
    if (error instanceof QuorateError) return error.data.problems as readonly SpecProblem[];
    throw error;
  }
}

const MOST_FIXES = 40;

/** Until no error is left. `said`: all messages and fixes on the way. */
export function followFixes(written: Fields): { readonly file: Fields; readonly said: string } {
  const file = structuredClone(written);
  const said: string[] = [];
  while (said.length < MOST_FIXES) {
    const problem = problemsOf(file).find(({ kind }) => kind !== 'warning');
    if (problem === undefined) return { file, said: said.join('\n') };
    said.push(`${problem.message}: ${problem.fix}`);
    follow(file, pathOf(problem.path), problem.fix.replace(/; (?:this |--oidc|see |\S+ accepts: ).*/, ''));
  }
  throw new Error(`the fixes do not end:\n${said.slice(-4).join('\n')}`);
}

function pathOf(text: string): Path {
  return [...text.matchAll(/\[(\d+|"[^"]*")\]|([^.[]+)/g)].map(([, quoted, word]) => word ?? JSON.parse(quoted ?? ''));
}

function mapAt(file: Fields, path: Path): Changeable {
  return path.reduce<Changeable>((parent, key) => {
    parent[key] ??= {};
    return parent[key] as Changeable;
  }, file);
}

/** Lists grow, and maps get more fields. */
function addTo(map: Changeable, fields: Fields): void {
  for (const [key, value] of Object.entries(fields)) {
    const before = map[key];
    if (Array.isArray(before) && Array.isArray(value) && value.length > 0) before.push(...value);
    else map[key] = isMap(before) && isMap(value) ? deepMerge(before, value) : value;
  }
}

function follow(file: Fields, path: Path, fix: string): void {
  const [above, key = ''] = [path.slice(0, -1), path.at(-1)];
  const parent = mapAt(file, above);
  const value = parent[key];
  const fields = (text: string) => parse(`{ ${text} }`) as Fields;
  const instead = (place: Path, more: Fields) => {
    delete parent[key];
    addTo(mapAt(file, place), more);
  };
  const provider = (place: Path, text: string) => {
    for (const name of Object.keys(parent)) if (/^-*oidc-/.test(name)) delete parent[name];
    addTo(mapAt(file, place), fields(text));
  };
  const ways: readonly (readonly [RegExp, (text: string, more: string) => unknown])[] = [
    [/^write in apiServer: (.*)/, (text) => provider(['spec', 'apiServer'], text)],
    [/^add to apiServer.authentication: (.*)/, (text) => provider(['spec', 'apiServer', 'authentication'], text)],
    [/^add to (\w+): (.*)/, (section, text) => addTo(mapAt(file, ['spec', section]), fields(text))],
    [/^add(?: a cgroup that exists)?(?:, for example)?: (.*)/, (text) => addTo(parent, fields(text))],
    [/^write its fields here: (.*)/, (text) => Object.assign(mapAt(file, above.slice(0, -1)), fields(text))],
    [/^(?:write(?:, for example)?|put it in quotes): (.*)/, (text) => Object.assign(parent, fields(text))],
    [/^write your value in a form such as (.*)/, (text) => Object.assign(parent, { [key]: parse(text) })],
    [/^write one of: ([^,]*)/, (first) => Object.assign(parent, { [key]: schemaAt(path)?.examples?.[0] ?? first })],
    [/^did you mean the value (.*)\?$/, (word) => Object.assign(parent, { [key]: word })],
    [/^write (?:instead|it without dashes): (.*)/, (text) => instead(above, fields(text))],
    [/^write (\w+: \{.*\})$/, (text) => instead(['spec'], fields(text))],
    [/^did you mean ([\w.-]+)\?$/, (name) => instead(above, { [name]: value })],
    [/move it to (\S+\.extraArgs)$/, (place) => instead(pathOf(place), { [key]: value })],
    [/^move it to (\S+)/, (place) => instead(pathOf(place).slice(0, -1), { [key]: value })],
    [/^move its fields/, () => instead(above, value as Fields)],
    [/^(?:remove it|leave mode out)/, () => instead(above, {})],
  ];
  const [pattern, act] = ways.find(([words]) => words.test(fix)) ?? [];
  const [, text = '', more = ''] = pattern?.exec(fix) ?? [];
  if (act === undefined) throw new Error(`cannot follow "${fix}" for ${JSON.stringify(ownValue(file, path))}`);
  act(text, more);
}

/** The file of `clusterWith` as text, with more lines of spec at its end. */
export function clusterText(lines: string): string {
  return `${writeYaml(clusterWith({}), { flowFrom: /^machines$/ })}${lines.replace(/^(?=.)/gm, '  ')}\n`;
}
