// Registries and proxies as people write them, many of them from other tools: each mistake gets a fix to paste.
import { describe, expect, it } from 'vitest';
import { QuorateError } from '../../../../src/core/errors.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import type { SpecProblem } from '../../../../src/spec/problem.ts';
import { apiRoot, apiRootOf, mirrorsOf, registryOf } from '../../../../src/spec/settings/registries.ts';

const fileWith = (field: string) => `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: prod }
spec:
  ${field}
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: 192.0.2.10
  machines:
${['cp1', 'cp2', 'cp3'].map((name) => `    - { name: ${name}, role: control-plane, local: {} }\n`).join('')}
    - { name: worker1, role: worker, local: {} }
`;

function problemsOf(text: string): readonly SpecProblem[] {
  try {
    return parseSpec(text).warnings;
  } catch (error) {
    if (error instanceof QuorateError) return error.data.problems as readonly SpecProblem[];
    throw error;
  }
}

/** A scheme, a port or a path is never added or dropped. */
const RULE: string = expect.stringContaining('in a form such as');
const fixes = (field: string) => problemsOf(fileWith(field)).map(({ fix }) => fix);

describe('registries', () => {
  it.each([
    ['default: https://registry.example.com/v2/k8s/', RULE],
    ['default: index.docker.io/mirror', 'write: default: docker.io/mirror'],
    ['mirrors: { docker.io: [mirror.example.com] }', RULE],
    ['mirrors: { docker.io: https://m.example.com }', 'write: docker.io: [ https://m.example.com ]'],
    ['mirrors: { index.docker.io: [https://m.example.com] }', 'write: docker.io: [ https://m.example.com ]'],
    ['mirrors: { "https://quay.io/": [https://m.example.com] }', 'write: quay.io: [ https://m.example.com ]'],
    ['mirrors: { docker.io/library: [https://m.example.com] }', 'write: docker.io: [ https://m.example.com ]'],
    ['mirrors: { "*": [https://m.example.com] }', 'write the registry as HOST or HOST:PORT'],
    ['mirrors: { docker.io: { endpoint: [https://m.example.com] } }', RULE],
    ['caFiles: { "https://registry.example.com:5000": ca.crt }', 'write: registry.example.com:5000: ca.crt'],
    ['credentialFile: ~/.docker/config.json', 'did you mean credentialsFile?'],
    ['credentialsFile: c, credentialsFor: ["https://ghcr.io/me"]', 'write: ghcr.io'],
    ['credentialsFor: [ghcr.io]', 'add, for example: credentialsFile: ~/.docker/config.json'],
  ])('%s: %s', (field, fix) => {
    expect(fixes(`registries: { ${field} }`)).toEqual([fix]);
  });

  it('have one name for each way in which they are written', () => {
    expect(['https://index.docker.io/v1/', 'docker.io/library/nginx', 'registry-1.docker.io'].map(registryOf)).toEqual(
      Array(3).fill('docker.io'),
    );
    expect(registryOf('http://Registry.example.com:5000/v2/')).toBe('registry.example.com:5000');
  });

  it('have an API, whose root a mirror can name', () => {
    expect(apiRoot('https://m.example.com')).toBe('https://m.example.com/v2');
    expect(apiRoot('http://m.example.com:5000/api/docker/hub')).toBe('http://m.example.com:5000/api/docker/hub/v2');
    expect(apiRoot('https://harbor.example.com/v2/hub')).toBe('https://harbor.example.com/v2/hub');
    expect(apiRootOf('registry.example.com/k8s')).toBe('https://registry.example.com/v2/k8s');
    expect(apiRootOf('docker.io/mirror')).toBe('https://registry-1.docker.io/v2/mirror');
    expect(apiRootOf('localhost:5000')).toBe('http://localhost:5000/v2');
  });

  it('are asked after their mirrors, and the default one only for images of ours', () => {
    const registries = { default: 'r.example.com', mirrors: { 'quay.io': ['https://m.example.com'] } };
    expect(mirrorsOf(registries, 'quay.io', true)).toEqual(['https://m.example.com/v2', 'https://r.example.com/v2']);
    expect(mirrorsOf(registries, 'docker.io', false)).toEqual([]);
  });
});

describe('proxies', () => {
  const both = 'https: http://proxy:3128, http: http://proxy:3128';
  it.each([
    ['https: proxy:3128, http: http://proxy:3128', [RULE]],
    ['https: http://proxy:3128/path, http: http://proxy:3128', [RULE]],
    ['https: "socks5://proxy:1080", http: http://proxy:3128', [RULE]],
    ['http: http://proxy:3128', ['add the same URL as https']],
    ['noProxy: [.example.com]', ['add, for example: https: http://proxy.example.com:3128']],
    [
      `${both}, noProxy: "localhost,10.0.0.0/8 .example.com"`,
      ['write: noProxy: [ localhost, 10.0.0.0/8, .example.com ]'],
    ],
    [`${both}, noProxy: [registry.example.com:5000]`, [RULE]],
    [`${both}, noProxy: [https://registry.example.com]`, [RULE]],
    [`${both}, noProxy: ["*"]`, [RULE]],
  ])('%s: %s', (field, expected) => {
    expect(fixes(`proxy: { ${field} }`)).toEqual(expected);
  });

  it('keep their password out of messages', () => {
    const text = fileWith('proxy: { https: "http://user:se@cret@proxy:3128" }');
    expect(() => parseSpec(text)).toThrow('http://user:*******@proxy:3128');
    expect(JSON.stringify(problemsOf(text))).not.toContain('cret');
  });
});

it('the cluster.yaml on machines has both', () => {
  const registries = `registries: { default: r.example.com/k8s, mirrors: { docker.io: [https://m.example.com] }, credentialsFile: c, caFiles: { m.example.com: ca.crt } }`;
  const { spec } = parseSpec(
    fileWith(`${registries}\n  proxy: { http: http://u:p@p:1, https: http://p:1, noProxy: [.x] }`),
  );
  expect(spec.proxy).toEqual({ http: 'http://u:p@p:1', https: 'http://p:1', noProxy: ['.x'] });
  expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
  expect(Object.keys(parseSpec(fileWith('')).spec)).not.toContain('proxy');
});
