// The packages and binaries that quorate's timers and commands need on a host of an adopted cluster.

import { rehearsalPrograms } from '../../artifacts/catalog.ts';
import { forArch } from '../../artifacts/platform.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { dnfInstall } from '../../core/package-hints.ts';
import type { Machine } from '../../machines/machine.ts';
import { packageManagerOf } from '../../machines/packages/distribution.ts';
import { installPackages } from '../../machines/packages/packages.ts';
import { type NodeInput, PLACEMENTS, type Placement } from '../../node/component.ts';
import { textFile } from '../../node/file.ts';
import { ADDED_PACKAGES_PATH, TOOLS_STAMP_PATH } from '../../node/host/adoption.ts';
import { TOOLS_DIR } from '../../node/paths.ts';
import missingCommandsScript from '../../node/scripts/missing-commands.sh';
import { scriptArgv } from '../../node/scripts/script.ts';
import { nearestRelease } from '../../spec/versions/releases.ts';
import { isFileOutdated } from '../files/managed-files.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { putProgram } from '../software/transfer/programs.ts';
import { hasUnfinishedUpgrade } from './machines.ts';
import copyTools from './scripts/copy-etcd-tools.sh';

const ETCD_TOOLS = ['etcdctl', 'etcdutl'];

const hasTimers: Placement['has'] = (...place) => PLACEMENTS.caHosts.has(...place) || PLACEMENTS.members.has(...place);

/** Each package has a command of the same name. socat carries API requests and the probes of drills over SSH. */
function neededPackages({ spec, machine }: NodeInput): readonly string[] {
  const ofTimers = hasTimers(spec, machine) ? ['age', 'curl', 'jq', 'openssl'] : [];
  const hasBucket = machine.role === 'control-plane' && spec.etcd.snapshots.s3 !== undefined;
  return [...ofTimers, ...(hasBucket ? ['rclone'] : []), 'socat'];
}

/** Every Debian system has some of the packages that facts list. */
function hasDpkg({ facts }: NodeInput): boolean {
  return facts.packages.length > 0;
}

/** quorate installs only Debian packages. Throws HOST_PACKAGES_MISSING if another system lacks a command. */
export async function requireCommands(ctx: Context, remote: Machine, input: NodeInput): Promise<void> {
  const needed = hasDpkg(input) ? [] : neededPackages(input);
  if (needed.length === 0) return;
  const missing = await linesOf(ctx, remote, scriptArgv(missingCommandsScript, needed));
  if (missing.length === 0) return;
  const text = `${remote.name} lacks ${missing.join(', ')}, and quorate installs no packages on ${input.facts.os.name}`;
  throw new QuorateError('HOST_PACKAGES_MISSING', text, {
    hint: `on ${remote.name}, install them, for example: ${dnfInstall(missing)}`,
    data: { machine: remote.name, packages: missing },
  });
}

export function adoptedPackageSteps(input: NodeInput): readonly Step[] {
  const { name } = input.machine;
  const missing = hasDpkg(input) ? neededPackages(input).filter((one) => !input.facts.packages.includes(one)) : [];
  if (missing.length === 0) return [];
  const title = `install the packages ${missing.join(', ')}`;
  const run: Step['run'] = (ctx, tools) => addPackages(ctx, tools, input, missing);
  return [{ id: `${name}/packages`, lane: name, machine: name, title, why: 'not installed', run }];
}

/** Lists the packages before they are installed, and their dependencies after it, for `quorate release`. */
async function addPackages(ctx: Context, tools: Toolbox, input: NodeInput, missing: readonly string[]): Promise<void> {
  const remote = tools.fleet.machine(input.machine.name);
  const before = new Set(await packageManagerOf(remote.name, input.facts.os).list(ctx, remote));
  const known = Buffer.from((await remote.readFile(ctx, ADDED_PACKAGES_PATH)) ?? '').toString();
  const list = (names: readonly string[]) => {
    const all = new Set([...known.split('\n'), ...names.filter((one) => !before.has(one))].filter(Boolean));
    return remote.writeFiles(ctx, [textFile(ADDED_PACKAGES_PATH, `${[...all].join('\n')}\n`)]);
  };
  await list(missing);
  await installPackages(ctx, remote, input.facts, missing, {}, tools.bundle);
  await list(await packageManagerOf(remote.name, input.facts.os).list(ctx, remote));
}

export function etcdToolSteps(input: NodeInput): readonly Step[] {
  const { spec, machine, facts } = input;
  const stamp = textFile(TOOLS_STAMP_PATH, `${facts.layout.components.etcd?.image ?? spec.kubernetesVersion}\n`);
  if (!hasTimers(spec, machine) || !(isFileOutdated(facts, stamp) || facts.lacksTools)) return [];
  // Its etcd may be down and about to be rolled back, which must not wait for a download.
  if (hasUnfinishedUpgrade(facts)) return [];
  return [
    {
      id: `${machine.name}/tools`,
      lane: machine.name,
      machine: machine.name,
      title: `put ${ETCD_TOOLS.join(' and ')} into ${TOOLS_DIR}`,
      why:
        facts.files[TOOLS_STAMP_PATH] === undefined || facts.lacksTools
          ? 'not present yet'
          : 'etcd has another version',
      run: async (ctx, tools) => {
        const remote = tools.fleet.machine(machine.name);
        const missing = await linesOf(ctx, remote, scriptArgv(copyTools, ETCD_TOOLS));
        if (missing.length > 0) await uploadTools(ctx, tools, input, missing);
        await remote.writeFiles(ctx, [stamp]);
      },
    },
  ];
}

async function uploadTools(ctx: Context, tools: Toolbox, input: NodeInput, names: readonly string[]): Promise<void> {
  const { spec, machine, facts } = input;
  const wanted = rehearsalPrograms(nearestRelease(spec.kubernetesVersion)).filter(({ name }) => names.includes(name));
  for (const cached of await tools.artifacts(ctx, forArch(wanted, facts.arch)))
    await putProgram(
      ctx,
      tools.fleet,
      tools.fleet.machine(machine.name),
      cached,
      `${TOOLS_DIR}/${cached.artifact.name}`,
    );
}

async function linesOf(ctx: Context, remote: Machine, argv: readonly string[]): Promise<readonly string[]> {
  return (await remote.exec(ctx, argv)).stdout.split('\n').filter(Boolean);
}
