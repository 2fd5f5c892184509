// Downloads as users have them: the command itself, in a network namespace whose only hosts are a real registry, name
// servers and a proxy.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ArtifactReport } from '../../src/cli/commands/artifacts/shared.ts';
import { silentContext } from '../../src/core/context.ts';
import { buildStore, type CachedImage } from '../../src/machines/local/images/images-store.ts';
import { unpackDockerRegistry } from '../helpers/artifacts/docker-registry.ts';
import { artifactPath } from '../support/artifacts.ts';
import { CLUSTER_FILE, mustRun, ROOT } from '../support/cli.ts';

const NAMESPACE = `q-downloads-${process.pid}`;
const SETTINGS = join('/etc/netns', NAMESPACE);

describe('downloads', () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-downloads-'));
  let upstream: ChildProcess;

  beforeAll(async () => {
    unpackDockerRegistry(dir);
    execFileSync('ip', ['netns', 'add', NAMESPACE]);
    execFileSync('ip', ['-n', NAMESPACE, 'link', 'set', 'lo', 'up']);
    mkdirSync(SETTINGS, { recursive: true });
    const argv = [
      'netns',
      'exec',
      NAMESPACE,
      process.execPath,
      'scripts/run-ts.mjs',
      'test/artifacts/downloads/upstream.ts',
    ];
    upstream = spawn('ip', [...argv, dir], { cwd: ROOT, stdio: ['pipe', 'pipe', 'inherit'] });
    await Promise.race([
      once(upstream.stdout ?? upstream, 'data'),
      once(upstream, 'exit').then(() => Promise.reject()),
    ]);
  });

  afterAll(async () => {
    upstream.stdin?.end();
    if (upstream.exitCode === null) await once(upstream, 'exit');
    execFileSync('ip', ['netns', 'delete', NAMESPACE]);
    for (const path of [SETTINGS, dir]) rmSync(path, { recursive: true, force: true });
  });

  beforeEach(() => writeFileSync(join(dir, 'requests.log'), ''));

  const requests = () => readFileSync(join(dir, 'requests.log'), 'utf8').trim().split('\n');

  async function pull(name: string, nameServers: readonly string[], env: Readonly<Record<string, string>> = {}) {
    const lines = nameServers.map((address) => `nameserver ${address}\n`);
    writeFileSync(join(SETTINGS, 'resolv.conf'), lines.join(''));
    const { stdout } = await mustRun(['artifacts', 'pull', name, '-f', CLUSTER_FILE, '-o', 'json'], {
      under: ['ip', 'netns', 'exec', NAMESPACE],
      env: {
        QUORATE_CACHE_DIR: join(dir, 'cache'),
        QUORATE_LOCK_FILE: '/dev/null',
        SSL_CERT_FILE: join(dir, 'authority.pem'),
        ...env,
      },
    });
    return (JSON.parse(stdout) as ArtifactReport).artifacts;
  }

  it('come through a proxy where that is the only way out, and a busy registry is asked again', async () => {
    const proxies = { HTTPS_PROXY: 'http://127.0.0.1:3128' };
    const [pause] = await pull('pause', [], proxies);
    expect(pause).toMatchObject({ state: 'cached', source: 'registry', digest: expect.stringMatching(/^sha256:/) });
    expect(requests()[0]).toBe('CONNECT registry.k8s.io:443');
    expect(requests().filter((line) => line.endsWith('/manifests/3.10.2 503'))).toHaveLength(1);
  });

  it('work with the first of two name servers dead', async () => {
    const [flannel] = await pull('flannel', ['127.0.0.2', '127.0.0.3']);
    expect(flannel).toMatchObject({ state: 'cached', source: 'registry' });
    expect(requests().some((line) => line.startsWith('ghcr.io/v2/flannel-io/flannel/'))).toBe(true);
  });

  it('are images that containerd takes, under the digest that was shown', async () => {
    const pulled = await pull('metrics-server', ['127.0.0.3']);
    const [containerd, ctr] = await Promise.all(['containerd', 'ctr'].map(artifactPath));
    const store = join(dir, 'store');
    const imported: string[] = [];
    await buildStore(
      silentContext(),
      { containerd: containerd ?? '', ctr: ctr ?? '' },
      pulled as readonly CachedImage[],
      store,
      ({ artifact }) => imported.push(artifact.reference),
    );
    expect(imported).toEqual([expect.stringMatching(/^registry\.k8s\.io\/metrics-server\/metrics-server:/)]);
    const blob = pulled[0]?.digest?.replace(':', '/') ?? '';
    expect(readFileSync(join(store, 'io.containerd.content.v1.content/blobs', blob)).length).toBeGreaterThan(0);
  });
});
