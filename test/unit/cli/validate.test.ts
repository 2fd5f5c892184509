// What `validate` says of the files that cluster.yaml names, and that other commands do not need them.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { findSpec } from '../../../src/cli/options/cluster-file.ts';
import { silentContext } from '../../../src/core/context.ts';
import { checkNamedFiles } from '../../../src/doctor/named-files/check.ts';
import { FILE_FIELDS } from '../../../src/doctor/named-files/fields.ts';
import type { SpecProblem } from '../../../src/spec/problem.ts';
import type { ClusterDraft } from '../../../src/spec/shape.ts';
import { clusterText } from '../../helpers/spec/follow-fix.ts';
import { schemaFields } from '../../helpers/spec/schema-fields.ts';
import { useDirectory } from '../../helpers/system/directory.ts';
import { cli } from './harness.ts';

const root = useDirectory();
const MAP = 'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\n';

/** Returns the path of cluster.yaml. DIR stands for its directory. */
function project(lines: string, files: Readonly<Record<string, string>> = {}): string {
  const directory = mkdtempSync(join(root, 'p'));
  for (const [name, text] of Object.entries({ ...files, 'cluster.yaml': clusterText(lines) })) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text.replaceAll('DIR', directory));
  }
  return join(directory, 'cluster.yaml');
}

async function warningsOf(file: string): Promise<readonly string[]> {
  const { stdout, exitCode } = await cli(['validate', file, '-o', 'json']);
  expect(exitCode, stdout).toBe(0);
  const { problems } = JSON.parse(stdout) as { problems: readonly SpecProblem[] };
  return problems.map(({ message, fix }) => `${message} | ${fix}`.replaceAll(dirname(file), 'DIR'));
}

/** Fields that accept a path, and name no file on the operator's host. */
const NO_FILES = [
  /\.extraVolumes\[\]\.(hostPath|mountPath)$/,
  /\.runtimes\.\*\.(binary|options\.\*)$/,
  /\.(nodeSelector|fencing\.options|fallback\.options|extraArgs|hostSysctls\[\]\.values)\.\*$/,
  /\.hostFiles\[\]\.(path|content)$/,
  /\.(credentialsFor|allowedSources)\[\]$/,
  /\.snapshots\.(directory|schedule|s3\.region|s3\.profile)$/,
  /\.machines\[\]\.(address6|ssh\.host|ssh\.user|taints\[\]\.key)$/,
  /\.dns\.(extraPlugins|extraServers|hosts\.\*\[\])$/,
  /\.waitFor\[\]\.(expr|labelSelector)$/,
  /\.(certSANs\[\]|dnsDomain|dns\.forward\.\*\[\]|services\.addresses\[\]|bgp\.peers\[\]\.address)$/,
];

describe('the fields that name files', () => {
  it('are all checked', () => {
    const paths = schemaFields()
      .filter(({ schema }) => schema.type === 'string' && schema.enum === undefined)
      .filter(({ schema }) => new RegExp(schema.pattern ?? '').test('/home/ops/file.txt'))
      .map(({ name }) => name)
      .filter((name) => !NO_FILES.some((pattern) => pattern.test(name)));
    const checked = Object.keys(FILE_FIELDS).filter((name) => !name.includes('.options.'));
    expect(paths.sort()).toEqual(checked.sort());
  });

  it.each(Object.entries(FILE_FIELDS))('%s: is named if it is missing or a directory', async (name, { isCreated }) => {
    const check = async (path: string) => {
      const draft = name
        .split('.')
        .reduceRight<unknown>(
          (value, key) => ({ [key.replace('[]', '')]: key.endsWith('[]') ? [value] : value }),
          path,
        );
      const findings = await checkNamedFiles(silentContext(), 'cluster.yaml', draft as ClusterDraft);
      return findings.map(({ message }) => message);
    };
    const empty = mkdtempSync(join(root, 'e'));
    expect(await check(`${empty}/a`)).toEqual(isCreated ? [] : [expect.stringContaining(`no such file: ${empty}/a`)]);
    expect(await check(empty)).toEqual([expect.stringContaining(empty)]);
  });
});

describe('validate', () => {
  const manifests = 'addons: [{ name: a, manifests: [m] }]';
  const chart = 'addons: [{ name: a, chart: c, valuesFiles: [v] }]';
  const good = { 'c/Chart.yaml': 'name: a', 'c/templates/a.yaml': '{{ if', v: '' };

  it.each([
    [manifests, { m: 'a: "hunter2' }, 'DIR/m: line 1 is not valid YAML'],
    [manifests, { 'm/a.yaml': MAP, 'm/b.yaml': 'a: 1' }, 'DIR/m/b.yaml: document 1 has no apiVersion'],
    [manifests, { 'm/a.yaml': MAP, 'm/b.yaml': MAP }, 'twice'],
    [manifests, { m: '' }, 'no objects'],
    [chart, { ...good, v: '- hunter2' }, 'DIR/v: values must be a map'],
    [chart, { ...good, 'c/values.yaml': 'a: [' }, 'DIR/c/values.yaml: line 1'],
    [chart, { c: '<html>', v: '' }, 'DIR/c is not a .tgz file'],
    ['monitoring: { alertmanagerConfig: DIR/a }', { a: 'route: [' }, 'DIR/a: line 1'],
    ['monitoring: { alertmanagerConfig: a.yml }', { 'a.yml': 'a: 1' }, 'write: alertmanagerConfig: DIR/a.yml'],
    ['registries: { credentialsFile: DIR/a }', { a: 'hunter2' }, 'not a file that docker login writes'],
    [
      'registries: { credentialsFile: DIR/a }',
      { a: '{"auths": {"ghcr.io": {"username": "a", "password": "hunter2"}}}' },
      'credentialsFor: [ghcr.io]',
    ],
    ['registries: { caFiles: { a.example.com: DIR/a } }', { a: 'hunter2' }, 'has no certificate'],
    ['fencing: { passwordFile: a }', { a: '\nhunter2' }, 'its first line is empty'],
    ['powerOffCommand: [./off, /absent]', { off: '' }, 'DIR/off is not executable'],
    ['hostFiles: [{ path: /usr/local/bin/a, mode: "0755", source: a }]', { a: '#!/bin/sh\r\n' }, 'Windows line ends'],
    ['powerOffCommand: [off.sh]', {}, 'write: ./off.sh'],
  ])('warns once of %s with %j', async (lines, files, words) => {
    const warnings = await warningsOf(project(lines, files));
    expect(warnings).toEqual([expect.stringContaining(words)]);
    expect(warnings.join()).not.toContain('hunter2');
  });

  it.each([
    [chart, good],
    ['addons: [{ name: a, manifests: [m, empty] }]', { m: MAP, empty: '# later' }],
    ['addons: [{ name: a, chart: a, repository: "https://charts.example.com", version: 1.0.0 }]', {}],
    ['powerOffCommand: [sh, /absent]', {}],
  ])('accepts %s', async (lines, files) => expect(await warningsOf(project(lines, files))).toEqual([]));

  it('does not wait for a pipe, and names a broken link', async () => {
    const file = project('addons: [{ name: a, manifests: [pipe, link] }]');
    execFileSync('mkfifo', [join(dirname(file), 'pipe')]);
    symlinkSync('gone', join(dirname(file), 'link'));
    expect(await warningsOf(file)).toEqual([
      expect.stringContaining('DIR/pipe is not a regular file'),
      expect.stringContaining('DIR/link is a link to gone'),
    ]);
  });

  it('prints one line for a missing source or CA, and keeps their notes for scripts', async () => {
    const file = project(
      'hostFiles: [{ path: /etc/a/b, source: lost }]\npki: { ca: { certFile: gone, keyFile: gone } }',
    );
    expect((await cli(['validate', file])).stdout.match(/\/lost|\/gone/g)).toEqual(['/lost', '/gone']);
    const { notes } = JSON.parse((await cli(['validate', file, '-o', 'json'])).stdout) as { notes: { id: string }[] };
    expect(notes.map(({ id }) => id)).toEqual(expect.arrayContaining(['ca-unchecked', 'host-file-unread']));
  });

  it('fails for a warning only with --strict', async () => {
    expect((await cli(['validate', '--strict', project(manifests)])).exitCode).toBe(2);
    expect((await cli(['validate', '--strict', project(manifests, { m: MAP })])).exitCode).toBe(0);
  });

  it('names files beside the errors of cluster.yaml', async () => {
    const { stderr, exitCode } = await cli(['validate', project(`failover: 1\n${manifests}`)]);
    expect([exitCode, stderr]).toEqual([2, expect.stringMatching(/1 problem and 1 warning.*no such file/s)]);
  });
});

it('other commands load a cluster.yaml without its files', async () => {
  const file = project('addons: [{ name: a, manifests: [m] }]\nfencing: { passwordFile: a }');
  expect((await findSpec({ file })).warnings).toEqual([]);
});

describe('a file whose values do not mean what they seem to', () => {
  const lines = [
    'addons: [{ name: a, chart: ./a, values: { enabled: no } }]',
    'kubelet: { systemReserved: { memory: 512m } }',
    'hostFiles: [{ path: /etc/apt/keyrings/a.asc, content: a, mode: "0600" }]',
  ].join('\n');

  it.each(['validate', 'plan', 'up', 'doctor', 'upgrade', 'machine replace w1'])('stops %s', async (command) => {
    const { exitCode, stderr } = await cli([...command.split(' '), '-f', project(lines)]);
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining('has 3 problems')]);
  });

  it('loads for other commands as it always did, with one warning', async () => {
    const file = project(lines);
    expect((await findSpec({ file })).spec).toMatchObject({
      addons: [{ values: { enabled: 'no' } }],
      kubelet: { systemReserved: { memory: '512m' } },
    });
    const { exitCode, stderr } = await cli(['drill', 'list', '-f', file]);
    expect([exitCode, stderr]).toEqual([0, expect.stringContaining(`quorate validate ${file}`)]);
  });
});
