import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, describe, expect, it } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { runCommand } from '../../../src/core/processes/command.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { NO_HOST_FACTS } from '../../../src/node/facts/host-facts.ts';
import { Collection } from '../../../src/support/collection.ts';
import { learnPod, learnSecret, podSummary } from '../../../src/support/from-api.ts';
import { collectFromMachine } from '../../../src/support/from-machine.ts';
import type { KnownSecrets } from '../../../src/support/known-secrets.ts';
import { makeFacts } from '../node/helpers.ts';

const WORD = 'quiet "fox" & <owl>?';
const base64 = (text: string | Buffer) => Buffer.from(text).toString('base64');
const KEY = String(
  generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' }),
);

function cleaned(text: string, learn: (secrets: KnownSecrets) => void = () => {}): string | undefined {
  const collection = new Collection(silentContext());
  learn(collection.secrets);
  collection.add('log', text);
  return collection.clean().files.get('log');
}

describe('a known secret', () => {
  it.each([
    WORD,
    JSON.stringify(WORD).slice(1, -1),
    'quiet \\"fox\\" \\u0026 \\u003cowl\\u003e?',
    encodeURIComponent(WORD),
    new URLSearchParams({ '': WORD }).toString().slice(1),
    Buffer.from(WORD).toString('hex'),
    Buffer.from(WORD).join(' '),
    ...['', 'a', 'ab'].map((before) => base64(`${before}${WORD}!`)),
    Buffer.from(WORD).toString('base64url'),
    base64(base64(WORD)),
    base64(gzipSync(WORD)),
  ])('is found as %s', (form) => {
    expect(cleaned(`saw ${form} here`, (secrets) => secrets.add(WORD))).toBe('saw [redacted] here');
  });

  const release = {
    config: { db: { password: 'plain-words' } },
    manifest: 'kind: Secret\nstringData: { a: made-by-chart }',
  };
  const helm = { type: 'helm.sh/release.v1', data: { release: base64(base64(gzipSync(JSON.stringify(release)))) } };
  const secret = (name: string, value: string) => ({ data: { [name]: base64(value) } });
  it.each([
    ['plain-words', helm],
    ['made-by-chart', helm],
    ['plain-words', secret('.dockerconfigjson', JSON.stringify({ auths: { r: { auth: base64('me:plain-words') } } }))],
    ['plain-words', secret('url', 'postgres://me:plain%2Dwords@db/shop')],
    ['plain-words', secret('app.ini', '[db]\npassword = plain-words\n')],
    ['plain-words', secret('any', 'plain-words\n')],
    ['4711', secret('password', '4711')],
    [KEY.split('\n')[2] ?? '', secret('kubeconfig', `user:\n  client-key-data: ${base64(KEY)}\n`)],
  ])('%s is learned from a Secret', (value, object) => {
    expect(cleaned(`saw ${value} here`, (secrets) => learnSecret(secrets, object))).toBe('saw [redacted] here');
  });

  it('is learned from a pod, whose summary has none', () => {
    const container = { name: 'a', args: ['--api-key', 'first-one'], env: [{ name: 'DB_PASS', value: 'second-one' }] };
    const pod = { metadata: { annotations: { copy: 'first-one' } }, spec: { containers: [container] } };
    expect(cleaned('first-one second-one', (secrets) => learnPod(secrets, pod))).toBe('[redacted] [redacted]');
    expect(JSON.stringify(podSummary(pod))).not.toContain('-one');
  });
});

describe('an unknown secret', () => {
  it.each([
    ['password=hunter2 next', 'password=[redacted] next'],
    ['{"clientSecret":"a \\" b","c":1}', '{"clientSecret":"[redacted]","c":1}'],
    ['msg="{\\"token\\":\\"a b\\"}"', 'msg="{\\"token\\":\\"[redacted]\\"}"'],
    ['Authorization: Basic bWU6d29yZA==', 'Authorization: [redacted]'],
    ['http://me:p@ss@proxy:3128/', 'http://me:[redacted]@proxy:3128/'],
    ['  auth_pass 1234\n', '  auth_pass [redacted]\n'],
    ['EnvVar{Name:A,Value:a, b,ValueFrom:nil,}', 'EnvVar{Name:A,Value:[redacted],ValueFrom:nil,}'],
    [`a ${JSON.stringify(KEY.trim())} b`, 'a "[redacted]" b'],
    [KEY.slice(0, 100), '[redacted]'],
    [`data ${base64(KEY)}`, 'data [redacted]'],
  ])('is recognised in %j', (text, expected) => {
    expect(cleaned(text)).toBe(expected);
  });

  it('is not seen in ordinary lines', () => {
    const text = `--token-auth-file=/etc/tokens --authorization-mode=Node,RBAC --enable-bootstrap-token-auth=true
secretName: shop
proxy_pass servers;
Started kubelet.service in kube-system with sha256:${'ab12'.repeat(16)}`;
    const account = { type: 'kubernetes.io/service-account-token', data: { namespace: base64('kube-system') } };
    expect(cleaned(text, (secrets) => learnSecret(secrets, account))).toBe(text);
  });
});

describe('a machine', () => {
  let root = '';
  afterEach(() => rmSync(root, { recursive: true }));

  async function collect(files: Readonly<Record<string, string>>, facts?: MachineFacts) {
    root = mkdtempSync(join(tmpdir(), 'quorate-support-'));
    const programs = ['journalctl', 'systemctl', 'ip', 'ss', 'df'].map((name) => [`/bin/${name}`, '#!/bin/sh\n']);
    for (const [path, content] of Object.entries<string>({ ...Object.fromEntries(programs), ...files })) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), content, { mode: 0o755 });
    }
    const env = { PATH: `${root}/bin:${process.env.PATH}` };
    const exec: Machine['exec'] = (ctx, argv, options) => runCommand(ctx, argv, { ...options, env });
    const collection = new Collection(silentContext());
    await collectFromMachine(silentContext(), collection, { name: 'w1', exec } as Machine, facts, {
      lines: 1,
      root,
    });
    return collection.clean();
  }
  const LOG = '/var/log/pods/kube-system_etcd-w1_1/etcd/0.log';

  it('gives only listed logs, without the secrets that it holds, and says what failed', async () => {
    const { files, unread } = await collect({
      '/etc/quorate/proxy.env': 'HTTP_PROXY=http://me:from-proxy@proxy',
      '/etc/kubernetes/known.csv': 'from-tokens,admin,1\n',
      '/var/lib/kubelet/pods/1/volumes/kubernetes.io~secret/v/any': 'from-volume',
      [LOG]: 'older\nfrom-proxy from-tokens from-volume stay\n',
      '/var/log/pods/shop_web_1/etcd/0.log': 'an application',
      '/bin/ss': '#!/bin/sh\nexit 3\n',
    });
    expect([...files.keys()]).toEqual(['machines/w1/pods/kube-system_etcd-w1_1/etcd/0.log', 'machines/w1/system.txt']);
    expect([...files.values()][0]).toBe('[redacted] [redacted] [redacted] stay\n');
    expect(unread).toEqual([{ what: 'machines/w1/system.txt', why: 'ss exited with code 3' }]);
  });

  it('gives no host file, and finds the content of a private one in logs', async () => {
    const host = { ...NO_HOST_FACTS, originals: { '/etc/site/a': 'absent', '/etc/resolv.conf': 'kept' } } as const;
    const disk = { '/etc/site/a': 'open-sesame\n', '/etc/resolv.conf': 'search a', [LOG]: 'said open-sesame\n' };
    const { files } = await collect(disk, { ...makeFacts(), host });
    expect([...files.values()]).toContain('said [redacted]\n');
    expect([...files.keys()].join()).not.toContain('resolv.conf');
  });

  it('gives no logs if its secrets cannot be read', async () => {
    const { files, unread } = await collect({
      [LOG]: 'a line',
      '/etc/quorate/a': 'b',
      '/bin/find': '#!/bin/sh\nexit 1\n',
    });
    expect([...files.keys()]).toEqual([]);
    expect(unread).toMatchObject([{ what: 'machines/w1' }]);
  });
});
