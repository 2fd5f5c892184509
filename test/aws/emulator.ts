// An AWS account that is moto, in a network namespace with only loopback. Programs that run here reach nothing else.
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, readlink, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { until } from '../support/wait.ts';

/** scripts/setup-aws.sh fills it. */
const TOOLS = '/var/cache/quorate/test-aws';
export const PATH_WITH_TOOLS: string = `${TOOLS}/venv/bin:${TOOLS}/conda/bin:${process.env.PATH}`;
export const MOTO_PORT = 15000;

/** Where each program looks for hashicorp/aws. Terraform is tested where it is installed. */
const REGISTRIES = { tofu: 'registry.opentofu.org', terraform: 'registry.terraform.io' } as const;
export type Program = keyof typeof REGISTRIES;
export const PROGRAMS = Object.keys(REGISTRIES) as readonly Program[];

/** moto has no image of Debian 13. */
export const IMAGES = { amd64: 'ami-0deb13000000000a1', arm64: 'ami-0deb13000000000a2' } as const;

export interface Ran {
  readonly exitCode: number;
  readonly stdout: string;
  /** Standard output and error. */
  readonly all: string;
}

export interface Emulator {
  /** Also HOME. */
  readonly directory: string;
  /** A process in the namespaces, for nsenter. */
  readonly pid: number;
  /** Never throws for an exit code. */
  readonly run: (argv: readonly string[], cwd?: string) => Promise<Ran>;
  /** Resolves to standard output; throws if the program fails. */
  readonly must: (argv: readonly string[], cwd?: string) => Promise<string>;
  /** The IDs of what exists, by kind (inventory.py). */
  readonly inventory: () => Promise<Readonly<Record<string, readonly string[]>>>;
  readonly stop: () => Promise<void>;
}

export async function startEmulator(): Promise<Emulator> {
  if (!existsSync(join(TOOLS, 'ready'))) throw new Error(`${TOOLS} has no OpenTofu; run: make test-all ONLY=aws`);
  const directory = await mkdtemp(join(tmpdir(), 'quorate-aws-'));
  await writeMirror(directory);
  await writeImages(directory);
  // Without this host's variables, which may hold credentials or a proxy.
  const options = { env: environmentIn(directory), extendEnv: false, reject: false, stdin: 'ignore' } as const;
  const script = join(import.meta.dirname, 'moto.sh');
  const moto = execa('unshare', ['--net', '--mount', 'sh', script, `${MOTO_PORT}`], { ...options, cwd: directory });
  const { pid = 0 } = moto;
  await until('moto listens', async () => {
    const log = await readFile(join(directory, 'moto.log'), 'utf8').catch(() => '');
    return moto.nodeChildProcess.exitCode !== null || log.includes('Running on');
  });
  if (moto.nodeChildProcess.exitCode !== null)
    throw new Error(`moto has exited, see ${directory}/moto.log: ${(await moto).stderr}`);
  if ((await readlink(`/proc/${pid}/ns/net`)) === (await readlink('/proc/self/ns/net')))
    throw new Error('moto has no network namespace of its own');

  const run: Emulator['run'] = async (argv, cwd = directory) => {
    const inside = [`--target=${pid}`, '--net', '--mount', 'env', `--chdir=${cwd}`, ...argv];
    const { exitCode = -1, stdout, all } = await execa('nsenter', inside, { ...options, all: true });
    return { exitCode, stdout, all };
  };
  const must: Emulator['must'] = async (argv, cwd) => {
    const { exitCode, stdout, all } = await run(argv, cwd);
    if (exitCode !== 0) throw new Error(`${argv.join(' ')} exited with ${exitCode}:\n${all.slice(-4000)}`);
    return stdout;
  };
  return {
    ...{ directory, pid, run, must },
    inventory: async () => JSON.parse(await must(['python', join(import.meta.dirname, 'inventory.py')])),
    stop: async () => {
      moto.kill();
      await moto;
      await rm(directory, { recursive: true, force: true });
    },
  };
}

function environmentIn(directory: string): Readonly<Record<string, string>> {
  return {
    ...{ PATH: PATH_WITH_TOOLS, HOME: directory, NO_COLOR: '1' },
    QUORATE_STATE_DIR: join(directory, 'state'),
    QUORATE_RUNTIME_DIR: join(directory, 'run'),
    QUORATE_SSH_CONFIG: join(directory, 'ssh-config'),
    ...{ TF_CLI_CONFIG_FILE: join(directory, 'tofurc'), TF_INPUT: '0', CHECKPOINT_DISABLE: '1' },
    TF_CLI_ARGS: '-no-color',
    // Most of an apply is the provider's fixed pauses.
    ...{ TF_CLI_ARGS_apply: '-parallelism=30', TF_CLI_ARGS_destroy: '-parallelism=30' },
    AWS_DEFAULT_REGION: 'eu-central-1',
    AWS_ENDPOINT_URL: `http://127.0.0.1:${MOTO_PORT}`,
    AWS_ENDPOINT_URL_S3_CONTROL: `http://localhost:${MOTO_PORT}`,
    ...{ AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test', AWS_EC2_METADATA_DISABLED: 'true' },
    ...{ MOTO_AMIS_PATH: join(directory, 'images.json'), MOTO_IAM_LOAD_MANAGED_POLICIES: 'true' },
  };
}

/** Without `direct`, neither program asks a registry. */
async function writeMirror(directory: string): Promise<void> {
  const installed = join(TOOLS, 'conda/plugins', REGISTRIES.terraform, 'hashicorp/aws');
  const [version = ''] = await readdir(installed);
  const [platform = ''] = await readdir(join(installed, version));
  for (const registry of Object.values(REGISTRIES)) {
    const mirrored = join(directory, 'mirror', registry, 'hashicorp/aws', version);
    await mkdir(mirrored, { recursive: true });
    await symlink(join(installed, version, platform), join(mirrored, platform));
  }
  const mirror = `filesystem_mirror { path = "${join(directory, 'mirror')}" }`;
  await writeFile(join(directory, 'tofurc'), `provider_installation {\n  ${mirror}\n}\n`);
  await writeFile(join(directory, 'ssh-config'), '');
}

async function writeImages(directory: string): Promise<void> {
  const images = Object.entries(IMAGES).map(([architecture, ami_id]) => ({
    ...{ ami_id, name: `debian-13-${architecture}-20260101-1`, owner_id: '136693071363' },
    ...{ architecture: architecture.replace('amd64', 'x86_64'), state: 'available', public: true },
    ...{ root_device_name: '/dev/xvda', root_device_type: 'ebs', virtualization_type: 'hvm' },
  }));
  await writeFile(join(directory, 'images.json'), JSON.stringify(images));
}
