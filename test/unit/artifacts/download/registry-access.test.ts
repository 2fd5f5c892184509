import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { readNodeAccess } from '../../../../src/artifacts/download/node-access.ts';
import { readRegistryAccess } from '../../../../src/artifacts/download/registry-access.ts';
import { createCa } from '../../../../src/pki/certificate.ts';
import type { RegistriesSpec } from '../../../../src/spec/types.ts';
import { recordingContext } from '../../../helpers/context.ts';

let file: string;
beforeEach(() => {
  file = join(mkdtempSync(join(tmpdir(), 'quorate-registry-')), 'config.json');
});
afterEach(() => rmSync(join(file, '..'), { recursive: true, force: true }));

const encoded = (text: string) => Buffer.from(text).toString('base64');

function read(config: unknown, settings: RegistriesSpec = {}) {
  writeFileSync(file, typeof config === 'string' ? config : JSON.stringify(config));
  return readRegistryAccess({ ...settings, credentialsFile: file });
}

describe('registry credentials', () => {
  it('are found by registry, however Docker, Podman or a person wrote it', async () => {
    const { credentials } = await read({
      auths: {
        'https://index.docker.io/v1/': { auth: encoded('a:b:c') },
        'https://registry.example.com:5000': { username: 'u', password: 'p' },
        'quay.io/team': { auth: encoded('t:x') },
        'public.example.com': {},
      },
      HttpHeaders: { 'User-Agent': 'x' },
    });
    expect([...credentials]).toEqual([
      ['docker.io', encoded('a:b:c')],
      ['registry.example.com:5000', encoded('u:p')],
      ['quay.io/team', encoded('t:x')],
    ]);
  });

  it('appear in no output', async () => {
    writeFileSync(file, JSON.stringify({ auths: { x: { auth: encoded('user:hunter22') } } }));
    const { redactor } = recordingContext();
    await readRegistryAccess({ credentialsFile: file }, { redactor });
    const shown = redactor.redact(`hunter22 ${encoded('user:hunter22')}`);
    expect(shown).toBe('[redacted] [redacted]');
  });

  const stored = { auths: { 'r.example.com': {} }, credsStore: 'desktop' };
  const own = { default: 'r.example.com/k8s' };
  it.each([
    ['in a helper', stored, own, /no password for r.example.com: docker-credential-desktop stores the password$/],
    ['in the helper of one registry', { credHelpers: { 'gcr.io': 'gcloud' } }, {}, /gcr.io: docker-credential-gcloud/],
    [
      'of a mirror without any',
      { auths: { x: { auth: encoded('a:b') }, 'r.example.com': {} } },
      own,
      /its entry is empty/,
    ],
    ['with a token', { auths: { x: { auth: encoded('0:'), identitytoken: 't' } } }, {}, /identity token/],
    ['in an empty file', {}, {}, /has no credentials$/],
    ['in another format', 'apiVersion: v1\nkind: Secret', {}, /not a file that docker login writes/],
  ])('%s are an error that shows the right file', async (_, config, settings, message) => {
    await expect(read(config, settings)).rejects.toMatchObject({
      code: 'CREDENTIALS_UNREADABLE',
      message: expect.stringMatching(message),
      hint: expect.stringContaining('{"auths": {"'),
    });
  });

  it('fail for a missing file, naming the command that writes the file', async () => {
    await expect(readRegistryAccess({ ...own, credentialsFile: '/nowhere/config.json' })).rejects.toMatchObject({
      message: 'cannot read /nowhere/config.json: there is no such file',
      hint: 'write it with docker login r.example.com, or change registries.credentialsFile',
    });
  });
});

it('certificates are read, and anything else in their file is an error', async () => {
  const { certificate } = await createCa('registry', Date.now());
  writeFileSync(file, certificate);
  const caFiles = { 'r.example.com': file };
  expect([...(await readRegistryAccess({ caFiles })).caBundles.keys()]).toEqual(['r.example.com']);
  writeFileSync(file, 'text');
  await expect(readRegistryAccess({ caFiles })).rejects.toThrow(`${file} has no certificate`);
});

describe('the credentials for nodes', () => {
  const names = ['https://index.docker.io/v1/', 'ghcr.io', 'quay.io/team', 'r.example.com', 'm.example.com'];
  const named = { default: 'r.example.com/k8s', mirrors: { 'docker.io': ['https://m.example.com'] } };
  async function forNodes(settings: RegistriesSpec, present = names) {
    const auths = Object.fromEntries(present.map((name) => [name, { auth: encoded('a:b') }]));
    writeFileSync(file, JSON.stringify({ auths }));
    return [...(await readNodeAccess({ ...settings, credentialsFile: file })).credentials.keys()];
  }

  it('are only those that cluster.yaml names', async () => {
    const own = ['r.example.com', 'm.example.com'];
    expect(await forNodes({ ...named, credentialsFor: ['quay.io'] })).toEqual(['quay.io/team', ...own]);
    expect(await forNodes({ ...named, credentialsFor: [] })).toEqual(own);
    expect(await forNodes(named, own)).toEqual(own);
  });

  it('must be chosen if the file has others, and the printed line keeps them all', async () => {
    const error = await forNodes(named).catch((thrown) => thrown);
    expect(error.code).toBe('CREDENTIALS_UNNAMED');
    const line = parse(/credentialsFor: .*/.exec(error.hint)?.[0] ?? '');
    expect(line).toEqual({ credentialsFor: ['docker.io', 'ghcr.io', 'quay.io'] });
    expect(await forNodes({ ...named, ...line })).toHaveLength(names.length);
  });

  it('must be in the file if cluster.yaml lists them', async () => {
    await expect(forNodes({ credentialsFor: ['gcr.io'] })).rejects.toThrow('has no credentials for gcr.io');
  });
});
