import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Host } from './host.ts';
import { hostsClusterMachines } from './networks.ts';
import { type HostCheck, ok, skipped, unchecked, warning } from './types.ts';

/** A service that interferes with the network of a cluster. */
interface Conflict {
  readonly process: string;
  readonly unit: string;
  readonly does: string;
  readonly fix: string;
  /** A file that shows that the fix was applied. */
  readonly settledBy?: string;
}

const NETWORK_MANAGER_CONF = '/etc/NetworkManager/conf.d/quorate.conf';

const CONFLICTS: readonly Conflict[] = [
  {
    process: 'firewalld',
    unit: 'firewalld',
    does: 'drops packets between pods and machines',
    fix: 'systemctl disable --now firewalld',
  },
  {
    process: 'NetworkManager',
    unit: 'NetworkManager',
    does: "takes over the cluster's bridges and veth pairs",
    fix: `printf '[keyfile]\\nunmanaged-devices=interface-name:q-*;interface-name:vb-*;interface-name:flannel*;interface-name:veth*\\n' > ${NETWORK_MANAGER_CONF} && systemctl reload NetworkManager`,
    settledBy: NETWORK_MANAGER_CONF,
  },
  {
    process: 'nm-cloud-setup',
    unit: 'nm-cloud-setup.timer',
    does: 'adds routing rules that cut pods off',
    fix: 'systemctl disable --now nm-cloud-setup.timer nm-cloud-setup.service',
  },
];

/** RKE2's known issues list the same services. */
export const networkServicesCheck: HostCheck = {
  id: 'network-services',
  title: "no service on this host interferes with the cluster's network",
  onlyLinux: true,
  run: async (ctx, { host, spec }) => {
    if (!(await hostsClusterMachines(ctx, host, spec))) return skipped('no machine of the cluster is on this host');
    const active: Conflict[] = [];
    for (const conflict of CONFLICTS) {
      const isSettled = conflict.settledBy !== undefined && (await host.read(conflict.settledBy)) !== undefined;
      if (!isSettled && (await isActive(ctx, host, conflict))) active.push(conflict);
    }
    if (active.length === 0) return ok(`none of ${CONFLICTS.map(({ process }) => process).join(', ')} is running`);
    return warning(
      active.map(({ process, does }) => `${process} is running: it ${does}`).join('; '),
      active.map(({ fix }) => fix).join(' ; '),
    );
  },
};

async function isActive(ctx: Context, host: Host, { process, unit }: Conflict): Promise<boolean> {
  const { stdout } = await host.run(ctx, ['systemctl', 'is-active', unit], 3000);
  if (stdout.trim() === 'active') return true;
  // Without systemd, look for the process. The kernel cuts its name at 15 characters.
  const { exitCode } = await host.run(ctx, ['pgrep', '-x', process.slice(0, 15)], 3000);
  if (exitCode > 1 && stdout.trim() === '')
    throw new QuorateError('HOST_TOOL_MISSING', 'neither systemctl nor pgrep answers');
  return exitCode === 0;
}

/** Docker sets the policy of the FORWARD chain to DROP. */
export const forwardPolicyCheck: HostCheck = {
  id: 'forward-policy',
  title: 'this host forwards packets',
  onlyLocal: true,
  run: async (ctx, { host }) => {
    const rules = await host.run(ctx, ['nft', 'list', 'ruleset']);
    if (rules.exitCode !== 0) return unchecked('`nft list ruleset` fails');
    const dropping = [...rules.stdout.matchAll(/^table (\S+ \S+) \{|hook forward priority [^;]*; policy (\w+);/gm)];
    let table = '';
    const found: string[] = [];
    for (const [, name, policy] of dropping) {
      if (name !== undefined) table = name;
      else if (policy === 'drop') found.push(table);
    }
    if (found.length === 0) return ok('no chain on the forward hook drops by default');
    return warning(
      `forwarded packets are dropped by default in table ${found.join(', ')}`,
      'nft insert rule ip filter FORWARD iifname "q-*" accept; nft insert rule ip filter FORWARD oifname "q-*" accept',
    );
  },
};
