// Finds the way to each host over SSH, and reads its facts.

import type { DriverOptions } from '../change/open/open-fleet.ts';
import { readMachineFacts } from '../cluster/machines/machine-facts.ts';
import type { Context } from '../core/context.ts';
import { errorData, QuorateError } from '../core/errors.ts';
import type { ErrorData } from '../core/events.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { Machine } from '../machines/machine.ts';
import type { HostChoice } from '../machines/ssh/driver.ts';
import { hostNameOf } from '../machines/ssh/driver.ts';
import { floatingAddresses } from '../node/facts/endpoint-facts.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { DEFAULTS } from '../spec/defaults.ts';
import { demoSpec } from '../spec/init.ts';
import type { ClusterSpec, MachineSpec } from '../spec/types.ts';

export type SshSpec = NonNullable<MachineSpec['ssh']>;

export interface AccessOptions extends Required<DriverOptions> {
  readonly user?: string;
  readonly keyPath?: string;
  readonly hosts: readonly HostChoice[];
  /** The machines of an existing cluster file, whose SSH settings are tried first. */
  readonly listed?: readonly MachineSpec[];
  /** For tests. */
  readonly readFacts?: typeof readMachineFacts;
  readonly hostNameOf?: typeof hostNameOf;
}

/** A host as far as it was reached: `facts` and `remote`, or `error`. */
export interface ReachedHost {
  readonly ssh: SshSpec;
  readonly facts?: MachineFacts;
  readonly remote?: Machine;
  readonly error?: ErrorData;
}

/** What the cluster says about a host. */
export interface WantedHost {
  readonly name: string;
  readonly addresses: readonly string[];
  /** The names of all nodes. */
  readonly nodes?: readonly string[];
}

/** The driver needs some cluster, and there is none yet. */
let placeholder: ClusterSpec | undefined;

/** Never throws, except ABORTED. `name`: for messages. */
export async function reachHost(
  ctx: Context,
  access: AccessOptions,
  name: string,
  choice: HostChoice,
): Promise<ReachedHost> {
  const { host, port = DEFAULTS.sshPort } = choice;
  const user = choice.user ?? access.user;
  const ssh = { host, user, port, keyPath: access.keyPath ?? choice.keyPath };
  const machine = { name, address: host, role: 'worker', labels: {}, taints: [], driver: 'ssh', ssh } as const;
  placeholder ??= demoSpec();
  const remote = access.drivers('ssh').machine(placeholder, machine);
  try {
    return { ssh, remote, facts: await (access.readFacts ?? readMachineFacts)(ctx, remote) };
  } catch (error) {
    throwIfAborted(ctx);
    return { ssh, error: errorData(error) };
  }
}

/** There is no cluster.yaml yet in which to name the user. */
export function loginHint({ code, hint }: ErrorData): string {
  const isOfUser = code === 'SSH_AUTH_FAILED' || code === 'SUDO_REFUSED';
  return isOfUser ? `name a user with sudo: quorate adopt --ssh-user USER; ${hint}` : hint;
}

export function isHostOf({ name, addresses, nodes = [] }: WantedHost, facts: MachineFacts | undefined): boolean {
  if (facts === undefined) return false;
  const names = [facts.layout.node?.name ?? '', facts.hostname.toLowerCase()];
  if (names.includes(name)) return true;
  // In a cloud the node can have another name than its host. But a node can also report an address that moves.
  const [address = ''] = addresses;
  const isOther = names.some((one) => nodes.includes(one)) || floatingAddresses(facts).includes(address);
  return !isOther && facts.addresses.includes(address);
}

/** Tries --host, else an alias of the user's SSH configuration and each address. `known`: hosts already reached. */
export async function findHost(
  ctx: Context,
  access: AccessOptions,
  wanted: WantedHost,
  known: readonly ReachedHost[],
): Promise<ReachedHost> {
  const { name, addresses } = wanted;
  const chosen = access.hosts.find((choice) => choice.name === name || addresses.includes(choice.name ?? ''));
  const reached = chosen === undefined ? known.find(({ facts }) => isHostOf(wanted, facts)) : undefined;
  if (reached !== undefined) return reached;
  const failures: ReachedHost[] = [];
  for (const choice of chosen === undefined ? await waysTo(ctx, access, wanted) : [chosen]) {
    const host = await reachHost(ctx, access, name, choice);
    if (isHostOf(wanted, host.facts)) return host;
    failures.push(host.facts === undefined ? host : { ssh: host.ssh, error: otherHost(name, choice, host.facts) });
  }
  // A host that responds says more than an address that does not.
  return failures.find(({ error }) => error?.code !== 'MACHINE_UNREACHABLE') ?? (failures[0] as ReachedHost);
}

async function waysTo(
  ctx: Context,
  access: AccessOptions,
  { name, addresses }: WantedHost,
): Promise<readonly HostChoice[]> {
  const { ssh } = access.listed?.find(({ address }) => addresses.includes(address)) ?? {};
  const hosts = [...(await aliasesOf(ctx, access, name)), ...addresses].filter((host) => host !== ssh?.host);
  // A machine that the file lacks is most likely reached like those that it has.
  const { user, port, keyPath } = access.listed?.[0]?.ssh ?? {};
  const alike = ssh === undefined && access.listed?.length ? [{ user: access.user ?? user, port, keyPath }, {}] : [{}];
  const others = alike.flatMap((settings) => hosts.map((host) => ({ ...settings, host })));
  return [...(ssh ? [{ ...ssh, user: access.user ?? ssh.user }] : []), ...others];
}

async function aliasesOf(ctx: Context, access: AccessOptions, name: string): Promise<readonly string[]> {
  const aliases: string[] = [];
  for (const alias of new Set([name, name.replace(/^([a-z][^.]*)\..*/, '$1')])) {
    const hostname = (await (access.hostNameOf ?? hostNameOf)(ctx, alias)) ?? alias;
    if (hostname !== alias) aliases.push(alias);
  }
  return aliases;
}

function otherHost(name: string, { host }: HostChoice, { hostname }: MachineFacts): ErrorData {
  const hint = `name the right host: quorate adopt --host ${name}=HOST`;
  return errorData(new QuorateError('FOREIGN_MACHINE', `${host} is the host ${hostname}, not ${name}`, { hint }));
}
