// What the steps of `up` send to an arm64 machine: every file is arm64, and its binaries run under qemu-user.
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { requiredArtifacts } from '../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../src/artifacts/pull.ts';
import { recipesOfImage } from '../../src/artifacts/recipes/recipes.ts';
import type { Toolbox } from '../../src/change/plan/toolbox.ts';
import { imageSteps } from '../../src/change/software/images.ts';
import { binarySteps } from '../../src/change/software/software.ts';
import { parseMachineFacts } from '../../src/cluster/machines/machine-facts.ts';
import { silentContext } from '../../src/core/context.ts';
import type { ExecOptions } from '../../src/core/processes/command.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { VERSION } from '../support/cli.ts';

const DIR = mkdtempSync(join(tmpdir(), 'quorate-arm64-'));
const overrides = { kubernetesVersion: VERSION, services: { addresses: ['10.88.0.200'] }, storage: { local: true } };
const spec = makeSpec({ controlPlanes: 1, workers: 0, etcdMachines: 1, overrides });
const required = requiredArtifacts(spec);
/** Paths on this host, by file name. */
const received = new Map<string, string>();

const VERSION_ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
  kubectl: ['version', '--client'],
  ...{ kubeadm: ['version'], etcdctl: ['version'], etcdutl: ['version'] },
  ...{ 'containerd-shim-runc-v2': ['-v'], pause: ['-v'] },
};

async function emulated(path: string, args: readonly string[], root = DIR): Promise<string> {
  // Without a network: a binary that ignores its argument must not start to serve.
  const argv = ['--net', 'qemu-aarch64', '-L', root, path, ...args];
  return (await execa('unshare', argv, { all: true, reject: false, stdin: 'ignore' })).all;
}

async function expectVersion(name: string, path: string, version: string, root?: string): Promise<void> {
  // MetalLB has no option for it.
  if (name.startsWith('metallb')) expect(await emulated(path, ['-h'], root)).toContain('-log-level');
  else
    expect(await emulated(path, VERSION_ARGUMENTS[name] ?? ['--version'], root)).toContain(version.replace(/^v/, ''));
}

async function machinesOfElfFiles(path: string): Promise<readonly string[]> {
  const { stdout } = await execa('find', [path, '-type', 'f', '-exec', 'readelf', '-h', '{}', '+'], { reject: false });
  return [...new Set(stdout.match(/(?<=Machine: +)\S.*/g))];
}

beforeAll(async () => {
  const receive = (path: string) => received.set(basename(path), path);
  const remote = {
    upload: async (_ctx: unknown, path: string) => receive(path),
    exec: async (_ctx: unknown, _argv: unknown, { stdin }: ExecOptions = {}) => {
      if (typeof stdin === 'object' && 'file' in stdin) receive(stdin.file);
      return { stdout: '' };
    },
    readFile: async () => undefined,
    writeFiles: async () => {},
  };
  const tools = { fleet: { machine: () => remote }, artifacts: pullArtifacts } as unknown as Toolbox;
  const facts = parseMachineFacts('fact\tarch\taarch64\n', '', { fromMs: 0, toMs: 0 });
  for (const machine of spec.machines) {
    for (const step of [...binarySteps(spec, machine, facts), ...imageSteps(spec, machine, facts)])
      await step.run(silentContext(), tools);
  }
});
afterAll(() => rmSync(DIR, { recursive: true, force: true }));

it.each(required.filter((one) => one.kind === 'binary'))('binary $name', async ({ name, version }) => {
  const path = received.get(name) ?? expect.fail('not received');
  expect(await machinesOfElfFiles(path)).toEqual(['AArch64']);
  await expectVersion(name, path, version);
});

it.each(required.filter((one) => one.kind === 'image'))('image $name', async (artifact) => {
  const [layout, root] = [join(DIR, artifact.name), join(DIR, artifact.name, 'root')];
  mkdirSync(root, { recursive: true });
  await execa('tar', ['-xf', received.get(`${artifact.name}.oci.tar`) ?? expect.fail('not received'), '-C', layout]);
  const blob = ({ digest }: { digest: string }) => join(layout, 'blobs', digest.replace(':', '/'));
  const read = (path: string) => JSON.parse(readFileSync(path, 'utf8'));
  const { config, layers } = read(blob(read(join(layout, 'index.json')).manifests[0]));
  for (const layer of layers) await execa('tar', ['-xf', blob(layer), '-C', root]);
  expect([read(blob(config)).architecture, await machinesOfElfFiles(root)]).toEqual(['arm64', ['AArch64']]);
  const { image, binaries } = recipesOfImage(artifact);
  for (const [index, { binary, path }] of image.files.entries())
    await expectVersion(binary, join(root, path), binaries[index]?.version ?? expect.fail(), root);
  // qemu-user has no netfilter. Once nft asks for its socket, it has loaded all its libraries.
  if (artifact.name === 'kube-proxy')
    expect(await emulated(join(root, 'usr/sbin/nft'), ['--version'], root)).toMatch(/nftables v|Netlink socket/);
  if (artifact.name === 'busybox') expect(await emulated(join(root, 'bin/busybox'), [], root)).toContain('BusyBox v');
});
