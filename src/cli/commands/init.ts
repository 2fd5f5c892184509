import { Argument, InvalidArgumentError, Option } from 'commander';
import { withTestedRelease } from '../../artifacts/releases/upstream-ranges.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { createFile, replaceUserFile } from '../../core/files/atomic-file.ts';
import { shellJoin } from '../../core/text.ts';
import { DEMO } from '../../spec/defaults.ts';
import { type InitOptions, renderClusterYaml } from '../../spec/init.ts';
import { parseSpec } from '../../spec/load.ts';
import { freeSubnet } from '../../spec/network/free-subnets.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { type SiteOptions, siteOf } from '../operations/init-site.ts';
import { clusterNetworks, knownNetworks, usedNetworks } from '../operations/used-networks.ts';
import { DEFAULT_FILE } from '../options/global-options.ts';

export const command: CommandDefinition = {
  kind: 'Init',
  description:
    'Writes a short cluster file, ready for `quorate up`. With hosts, the first three become control planes and the others workers; of one or two hosts, the first is the control plane. Without workers, control planes run applications. Without hosts, the machines are containers on this host. Chooses pod and Service subnets that overlap neither the machines nor the routes to them. Contacts no host, and does not overwrite a file without --force.',
  examples: [
    ['quorate init 10.0.0.{11,12,13} --endpoint 10.0.0.10', 'three of your hosts, and a free address'],
    ['quorate init ops@a b:2222 c --worker d e --endpoint 10.0.0.10', 'names or SSH aliases, and two workers'],
    ['quorate init a b c --endpoint api.corp --load-balancer none', 'hosts in several subnets'],
    ['quorate init', '3 control planes and 2 workers on this host'],
    ['quorate init --single', 'one machine on this host, with little memory'],
    ['quorate init --control-planes 5 --workers 3 --name big', 'survives the loss of any two control planes'],
    ['quorate init --driver ssh -f prod.yaml', 'example addresses, to edit later'],
  ],
  arguments: [new Argument('[hosts...]', 'your hosts, each as [NAME=][USER@]HOST[:PORT]; HOST can be an SSH alias')],
  options: [
    new Option('--endpoint <address>', "with hosts: the API's HOST[:PORT]; usually a free address of their network"),
    new Option('--worker <hosts...>', 'these hosts are workers, and the others control planes').conflicts([
      'workers',
      'single',
    ]),
    new Option(
      '--address <name=ip>',
      'the address of a host or the endpoint inside the network (default: from SSH and DNS); repeatable',
    ).argParser((text, before: readonly string[] = []) => [...before, text]),
    new Option('--ssh-user <user>', 'root, or a user with sudo (default: as in ~/.ssh/config)'),
    new Option('--ssh-key <file>', "private key (default: the keys of OpenSSH's configuration and agent)"),
    new Option('--name <name>', 'name of the cluster (default: kubernetes with hosts, else demo, demo2 and so on)'),
    new Option('--control-planes <count>', 'odd: 3, 5 or 7; 1 survives no failure (default: 3)').argParser(wholeNumber),
    new Option(
      '--workers <count>',
      'machines for workloads; with 0, control planes run them (default: the remaining hosts, or 2)',
    ).argParser(workerCount),
    new Option('--single', 'one machine that does everything').conflicts(['controlPlanes', 'workers', 'loadBalancers']),
    new Option(
      '--load-balancers <count>',
      'machines that only run load balancers, at least two; of hosts, the last (default: none, control planes run them)',
    ).argParser(wholeNumber),
    new Option(
      '--load-balancer <type>',
      'external means that you provide it; none needs only a DNS name (default: haproxy)',
    ).choices(['haproxy', 'nginx', 'external', 'none']),
    new Option(
      '--cni <network>',
      'cilium enforces NetworkPolicy; none means that you install your own (default: cilium over SSH, else flannel)',
    ).choices(['flannel', 'cilium', 'none']),
    new Option('--driver <driver>', 'local creates machines on this host, ssh uses yours').choices(['local', 'ssh']),
    new Option(
      '--subnet <cidr>',
      'the network of your hosts, of any size; or a /24 for local machines (default: a free one)',
    ),
    new Option(
      '--kubernetes-version <version>',
      'the Kubernetes version (default: the newest that all components support)',
    ),
    new Option('-f, --file <file>', 'where to write; - is standard output').default(DEFAULT_FILE),
    new Option('--force', 'replace an existing file'),
  ],
};

function wholeNumber(text: string): number {
  if (!/^\d{1,3}$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

function workerCount(text: string): number {
  if (/[.@,]/.test(text)) throw new InvalidArgumentError('Expected a whole number. To name hosts, use --worker.');
  return wholeNumber(text);
}

interface Flags extends SiteOptions {
  readonly file: string;
  readonly force?: boolean;
}

/** As with kubeadm. The demo's name would share its backup key and its records. */
const NAME_WITH_HOSTS = 'kubernetes';

export async function run({ ctx }: Session, { args, options }: Invocation<Flags, [string[]]>): Promise<Result> {
  const { file, force = false, ...flags } = options;
  const choices = await choicesOf(ctx, args[0], flags);
  const content = withTestedRelease((kubernetesVersion) => renderClusterYaml({ kubernetesVersion, ...choices }));
  const { machines } = choices.site ?? {};
  for (const { message, fix } of machines ? parseSpec(content, file, { unsupported: 'allow' }).warnings : [])
    ctx.emit('warning', { text: `${message}; fix: ${fix}` });
  const isPrinted = file === '-';
  if (!isPrinted) await writeNew(file, content, force);
  const fileFlag = isPrinted || file === DEFAULT_FILE ? [] : ['-f', file];
  const next = shellJoin(['quorate', 'up', ...fileFlag]);
  const doctor = shellJoin(['quorate', 'doctor', ...fileFlag]);
  const isExample = choices.driver === 'ssh' && machines === undefined;
  const first = isExample ? `enter your addresses, and check the hosts: ${doctor}\nthen: ` : '';
  const roles = [...Map.groupBy(machines ?? [], ({ role }) => role)].map(
    ([role, group]) =>
      `  ${role}: ${group.map(({ name, address, ssh }) => `${name} (${address ?? ssh?.host})`).join(', ')}\n`,
  );
  return {
    data: { file: isPrinted ? null : file, content, next },
    text: ({ style, glyphs }) =>
      isPrinted
        ? content
        : `${style.green(glyphs.ok)} wrote ${file}\n${roles.join('')}next: ${first}${style.bold(next)}`,
  };
}

/** Throws USAGE. */
async function choicesOf(ctx: Context, hosts: readonly string[], flags: SiteOptions): Promise<InitOptions> {
  if (hosts.length === 0) {
    const { endpoint, worker, address, sshUser, sshKey } = flags;
    const forHosts = { endpoint, worker, address, 'ssh-user': sshUser, 'ssh-key': sshKey };
    const [stray] = Object.entries(forHosts).find(([, value]) => value !== undefined) ?? [];
    if (stray !== undefined) {
      throw new QuorateError('USAGE', `--${stray} needs the hosts of the control planes`, {
        hint: 'name them first: quorate init HOST HOST HOST --endpoint ADDRESS',
      });
    }
    return flags.driver === 'ssh' ? { ...flags, known: await knownNetworks(ctx) } : besideLocalClusters(ctx, flags);
  }
  if (flags.driver === 'local') {
    throw new QuorateError('USAGE', '--driver local creates its own machines, and takes no hosts', {
      hint: 'leave out --driver, or the hosts',
    });
  }
  const site = await siteOf(ctx, hosts, flags);
  return { name: NAME_WITH_HOSTS, ...flags, driver: 'ssh', site, known: await knownNetworks(ctx) };
}

/** A cluster's network cannot change, so a name that is taken comes with its network. */
async function besideLocalClusters(ctx: Context, choices: InitOptions): Promise<InitOptions> {
  const networkOf = await clusterNetworks(ctx);
  const wanted = choices.name ?? DEMO.name;
  let name = wanted;
  for (let number = 2; choices.name === undefined && networkOf(name); number++) name = `${wanted}${number}`;
  if (networkOf(wanted)) {
    const effect =
      name === wanted
        ? '`quorate up` with this file changes it'
        : `this file describes another, ${name}; for a file that changes ${wanted}, add: --name ${wanted} --force`;
    ctx.emit('warning', { text: `cluster ${wanted} exists on this host, so ${effect}` });
  }
  return { ...choices, name, subnet: choices.subnet ?? networkOf(name) ?? freeSubnet(await usedNetworks(ctx)) };
}

async function writeNew(file: string, content: string, force: boolean): Promise<void> {
  try {
    await createFile(file, content);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EEXIST') throw cause;
    if (force) return replaceUserFile(file, content);
    throw new QuorateError('FILE_EXISTS', `${file} already exists`, {
      hint: 'pass --force to replace it, or -f FILE to write another',
      data: { file },
      cause,
    });
  }
}
