// quorate's AppArmor profile against containerd's own. The parser compiles both without a kernel that has AppArmor.
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fetchSourceCode } from '../../src/artifacts/build/index.ts';
import { containerd } from '../../src/artifacts/build/projects.ts';
import { componentVersions } from '../../src/artifacts/catalog.ts';
import { silentContext } from '../../src/core/context.ts';
import { PROFILE, STACKED_PEER } from '../../src/node/containerd/apparmor.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/versions/releases.ts';

const root = await mkdtemp(join(tmpdir(), 'quorate-apparmor-'));
afterAll(() => rm(root, { recursive: true, force: true }));

// Unpacked, because an installed package would load its profiles into this host's kernel.
beforeAll(async () => {
  await execa('apt-get', ['download', 'apparmor'], { cwd: root });
  await execa('dpkg', ['--extract', ...(await readdir(root)), '.'], { cwd: root });
});

async function compile(profile: string): Promise<string> {
  const [base, env] = [join(root, 'etc/apparmor.d'), { PATH: `${root}/usr/sbin:${root}/sbin` }];
  const flags = ['--skip-kernel-load', '--skip-cache', '--stdout', '--config-file=/dev/null', `--base=${base}`];
  const options = { input: profile, env, encoding: 'hex' } as const;
  return (await execa('apparmor_parser', [...flags, `--kernel-features=${base}/abi/3.0`], options)).stdout;
}

/** As containerd renders it on Ubuntu. */
async function upstreamProfile(): Promise<string> {
  const source = await fetchSourceCode(
    silentContext(),
    containerd(componentVersions(DEFAULT_KUBERNETES_VERSION).containerd),
  );
  const template = /defaultTemplate = `(.*?)`/s.exec(
    await readFile(join(source, 'contrib/apparmor/template.go'), 'utf8'),
  );
  return (template?.[1] ?? expect.fail('containerd has no template'))
    .replace(/\{\{if \.Abi.*?\{\{end\}\}/s, 'abi <abi/3.0>,')
    .replace(/\{\{range \$value := \.Imports.*?\{\{end\}\}/s, 'include <tunables/global>')
    .replace(/\{\{range \$value := \.InnerImports.*?\{\{end\}\}/s, 'include <abstractions/base>')
    .replace(/\{\{if \.RootlessKit.*?\{\{end\}\}/s, '')
    .replaceAll('{{.DaemonProfile}}', 'unconfined')
    .replaceAll('{{.Name}}', 'cri-containerd.apparmor.d');
}

it("the profile compiles to containerd's, plus signals and ptrace for the stacked peer", async () => {
  const upstream = await upstreamProfile();
  const rules = `signal (send,receive) peer=${STACKED_PEER},\nptrace peer=${STACKED_PEER},\n}\n`;
  const ours = await compile(PROFILE);
  expect(ours === (await compile(upstream.replace(/\}\s*$/, rules)))).toBe(true);
  expect(ours === (await compile(upstream))).toBe(false);
});
