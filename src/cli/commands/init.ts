import { InvalidArgumentError, Option } from 'commander';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { createFile, replaceUserFile } from '../../core/files/atomic-file.ts';
import { shellJoin } from '../../core/text.ts';
import { DEMO } from '../../spec/defaults.ts';
import { freeSubnet, type InitOptions, renderClusterYaml } from '../../spec/init.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { clusterNetworks, usedNetworks } from '../operations/used-networks.ts';
import { DEFAULT_FILE } from '../options/global-options.ts';

export const command: CommandDefinition = {
  kind: 'Init',
  description:
    'Writes a cluster file that explains every setting, ready for `quorate up`. Chooses a name and a network that are free on this host. Does not overwrite a file without --force.',
  examples: [
    ['quorate init', '3 control planes and 2 workers on this host'],
    ['quorate init --single', 'one machine for everything, with little memory'],
    ['quorate init --workers 0', 'three machines that do everything, and survive the loss of any one'],
    ['quorate init --control-planes 5 --workers 3 --name big', 'survives the loss of any two control planes'],
    ['quorate init --load-balancers 2', 'HAProxy and keepalived on dedicated machines'],
    ['quorate init --cni cilium', 'a pod network that enforces NetworkPolicy'],
    ['quorate init --driver ssh --subnet 192.168.7.0/24 -f prod.yaml', 'for machines that you reach over SSH'],
    ['quorate init --driver ssh --load-balancer none', 'for machines in several subnets'],
  ],
  options: [
    new Option('--name <name>', 'name of the cluster (default: demo, or demo2 beside a local cluster of that name)'),
    new Option('--control-planes <count>', 'odd: 3, 5 or 7; 1 survives no failure (default: 3)').argParser(wholeNumber),
    new Option('--workers <count>', 'machines for workloads; with 0, control planes run them (default: 2)').argParser(
      wholeNumber,
    ),
    new Option('--single', 'one machine that does everything').conflicts(['controlPlanes', 'workers', 'loadBalancers']),
    new Option(
      '--load-balancers <count>',
      'machines that only run load balancers, at least two (default: none, control planes run them)',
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
    new Option('--subnet <cidr>', "the machines' /24 (default: the first free one of 10.87.N.0/24)"),
    new Option('--kubernetes-version <version>', 'the Kubernetes version (default: the newest tested release)'),
    new Option('-f, --file <file>', 'where to write; - is standard output').default(DEFAULT_FILE),
    new Option('--force', 'replace an existing file'),
  ],
};

function wholeNumber(text: string): number {
  if (!/^\d{1,3}$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

interface Flags extends InitOptions {
  readonly file: string;
  readonly force?: boolean;
}

export async function run({ ctx }: Session, { options }: Invocation<Flags>): Promise<Result> {
  const { file, force = false, ...choices } = options;
  const content = renderClusterYaml(choices.driver === 'ssh' ? choices : await besideLocalClusters(ctx, choices));
  const isPrinted = file === '-';
  if (!isPrinted) await writeNew(file, content, force);
  const fileFlag = isPrinted || file === DEFAULT_FILE ? [] : ['-f', file];
  const next = shellJoin(['quorate', 'up', ...fileFlag]);
  const doctor = shellJoin(['quorate', 'doctor', ...fileFlag]);
  // The addresses of SSH hosts are only examples.
  const first = choices.driver === 'ssh' ? `enter your addresses, and check the hosts: ${doctor}\nthen: ` : '';
  return {
    data: { file: isPrinted ? null : file, content, next },
    text: ({ style, glyphs }) =>
      isPrinted ? content : `${style.green(glyphs.ok)} wrote ${file}\nnext: ${first}${style.bold(next)}`,
  };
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
