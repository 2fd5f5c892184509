import { existsSync, lstatSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { defaultKubeconfigPath, mergeKubeconfig, removeFromKubeconfig } from '../../../src/cli/kubeconfig/merge.ts';
import { writeYaml } from '../../../src/core/formats/yaml.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const entry = (name: string, server: string) =>
  stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster: { server } }],
    users: [{ name, user: { token: 't' } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  });

const dir = useDirectory();
const path = join(dir, 'config');
const names = () => parse(readFileSync(path, 'utf8')).clusters.map(({ name }: { name: string }) => name);

describe('the kubeconfig', () => {
  it('is made where there is none, for its owner only', async () => {
    await mergeKubeconfig(path, entry('quorate-demo', 'https://10.87.0.10:6443'));
    expect(names()).toEqual(['quorate-demo']);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it('keeps the entries of others, replaces its own, and becomes current', async () => {
    writeFileSync(path, entry('prod', 'https://prod:6443'));
    await mergeKubeconfig(path, entry('quorate-demo', 'https://old:6443'));
    await mergeKubeconfig(path, entry('quorate-demo', 'https://new:6443'));
    const merged = parse(readFileSync(path, 'utf8'));
    expect(names()).toEqual(['prod', 'quorate-demo']);
    expect(merged.clusters[1].cluster.server).toBe('https://new:6443');
    expect(merged['current-context']).toBe('quorate-demo');
  });

  it('is removed again without a trace', async () => {
    writeFileSync(path, entry('prod', 'https://prod:6443'));
    await mergeKubeconfig(path, entry('quorate-demo', 'https://new:6443'));
    expect(await removeFromKubeconfig(path, 'demo')).toBe(true);
    expect(names()).toEqual(['prod']);
    expect(await removeFromKubeconfig(path, 'demo')).toBe(false);
  });

  it('is removed with the contexts of its users, and others keep theirs', async () => {
    const person = { name: 'alice@quorate-demo', user: { token: 't' } };
    const context = { name: person.name, context: { cluster: 'quorate-demo', user: person.name } };
    const text = writeYaml({
      clusters: [{ name: 'quorate-demo', cluster: { server: 'https://new:6443' } }],
      users: [person, { name: 'alice@quorate-demo2', user: { token: 't' } }],
      contexts: [context],
      'current-context': person.name,
    });
    writeFileSync(path, text);
    expect(await removeFromKubeconfig(path, 'demo')).toBe(true);
    expect(parse(readFileSync(path, 'utf8'))).toEqual({
      clusters: [],
      users: [{ name: 'alice@quorate-demo2', user: { token: 't' } }],
      contexts: [],
      'current-context': '',
    });
  });

  it('is left alone when another cluster goes, in whatever encoding', async () => {
    const text = Buffer.from(`# Zo\xEB\n${entry('quorate-demo2', 'https://prod:6443')}`, 'latin1');
    writeFileSync(path, text);
    expect(await removeFromKubeconfig(path, 'prod')).toBe(false);
    writeFileSync(path, text.subarray(text.indexOf('\n') + 1));
    expect(await removeFromKubeconfig(path, 'demo')).toBe(false);
    expect(readFileSync(path)).toEqual(text.subarray(text.indexOf('\n') + 1));
  });

  it('refuses a file that is not a kubeconfig, and leaves it alone', async () => {
    writeFileSync(path, 'shopping: [milk]\n');
    await expect(mergeKubeconfig(path, entry('quorate-demo', 'https://x:6443'))).rejects.toThrow('is not a kubeconfig');
    expect(readFileSync(path, 'utf8')).toBe('shopping: [milk]\n');
  });

  it('does not replace what it cannot read', async () => {
    await expect(mergeKubeconfig(dir, entry('quorate-demo', 'https://x:6443'))).rejects.toThrow('EISDIR');
  });

  it('keeps a copy of the old file only if it differed', async () => {
    const old = entry('prod', 'https://prod:6443');
    writeFileSync(path, old);
    const previous = `${path}.before-quorate`;
    expect(await mergeKubeconfig(path, entry('quorate-demo', 'https://new:6443'))).toMatchObject({ previous });
    expect(readFileSync(previous, 'utf8')).toBe(old);
    expect(statSync(previous).mode & 0o777).toBe(0o600);
    expect(await mergeKubeconfig(path, entry('quorate-demo', 'https://new:6443'))).not.toHaveProperty('previous');
    expect(readFileSync(previous, 'utf8')).toBe(old);
  });

  it('waits for kubectl, which is changing the file', async () => {
    writeFileSync(`${path}.lock`, '');
    const merging = mergeKubeconfig(path, entry('quorate-demo', 'https://new:6443'));
    writeFileSync(path, entry('prod', 'https://prod:6443'));
    rmSync(`${path}.lock`);
    await merging;
    expect(names()).toEqual(['prod', 'quorate-demo']);
    expect(existsSync(`${path}.lock`)).toBe(false);
  });

  it('writes through a link', async () => {
    const real = join(dir, 'real');
    writeFileSync(real, entry('prod', 'https://prod:6443'));
    symlinkSync(real, path);
    await mergeKubeconfig(path, entry('quorate-demo', 'https://new:6443'));
    expect(lstatSync(path).isSymbolicLink()).toBe(true);
    expect(readFileSync(real, 'utf8')).toContain('quorate-demo');
  });

  const merge = async (content: string | Uint8Array) => {
    writeFileSync(path, content);
    await mergeKubeconfig(path, entry('quorate-demo', 'https://new:6443'));
    return readFileSync(path, 'utf8');
  };

  it('leaves comments, order and spelling of everything else', async () => {
    const text = `# work
kind: Config
contexts:
- context:
    cluster: prod
    namespace: "on" # not a boolean
    user: "0123"
  name: 'yes'
clusters: null
preferences: {}
extensions:
- extension: { last-update: 2026-12-20, provider: ~, port: 0022, ratio: 1.30, isBig: yes }
  name: 1_000
`;
    const merged = await merge(text);
    const kept = text.split('\n').filter((line) => line !== 'clusters: null');
    expect(merged.split('\n')).toEqual(expect.arrayContaining(kept));
  });

  it.each([
    ['without kind', (text: string) => text.replace('kind: Config\n', '')],
    ['of Windows', (text: string) => `\uFEFF${text.replaceAll('\n', '\r\n')}`],
    ['in JSON', (text: string) => JSON.stringify(parse(text), null, 2)],
  ])('reads a file %s, as kubectl does', async (_, save) => {
    await merge(save(entry('prod', 'https://prod:6443')));
    expect(names()).toEqual(['prod', 'quorate-demo']);
  });

  it.each([
    ['kind: Pod\nclusters: []\n', 'its kind is Pod'],
    ['clusters: { a: b }\n', 'clusters is not a list'],
    ['clusters: []\nusers:\n\t- a\n', 'line 3: Tabs are not allowed as indentation'],
    [Buffer.from('clusters: []\n# Zo\xEB\n', 'latin1'), 'line 2: the text is not UTF-8'],
  ])('says why %j is refused, and leaves it alone', async (content, reason) => {
    await expect(merge(content)).rejects.toThrow(reason);
    expect(readFileSync(path)).toEqual(Buffer.from(content));
  });

  it('is where kubectl looks', () => {
    expect(defaultKubeconfigPath({ KUBECONFIG: ':/a:/b' })).toBe('/a');
    expect(defaultKubeconfigPath({ HOME: '/home/ada' })).toBe('/home/ada/.kube/config');
  });
});

it('a second merge keeps what people added to its entries, and names what it replaces', async () => {
  const own = entry('quorate-demo', 'https://10.87.0.10:6443');
  const edited = parse(own);
  edited.contexts[0].context.namespace = 'shop';
  const tunnel = { server: 'https://127.0.0.1:7443', 'insecure-skip-tls-verify': true };
  Object.assign(edited.clusters[0].cluster, { ...tunnel, 'proxy-url': 'socks5://localhost:1080' });
  await mergeKubeconfig(path, own);
  writeFileSync(path, stringify(edited));
  const { replaced } = await mergeKubeconfig(path, own);
  expect(replaced).toEqual(['server of cluster quorate-demo', 'insecure-skip-tls-verify of cluster quorate-demo']);
  const { clusters, contexts } = parse(readFileSync(path, 'utf8'));
  expect(contexts[0].context.namespace).toBe('shop');
  expect(clusters[0].cluster).toEqual({ ...parse(own).clusters[0].cluster, 'proxy-url': 'socks5://localhost:1080' });
  expect(await mergeKubeconfig(path, own)).not.toHaveProperty('replaced');
});
