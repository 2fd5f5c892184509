// The facts that each check needs. Without them a check finds no problem, although there may be one.
import { isUnitUnread } from '../../node/facts/facts.ts';
import { hasItsAddress } from './connections.ts';
import { dnsServersToQuery } from './dns.ts';
import { virtualIpToQuery } from './owner.ts';
import { whyLeftOut } from './scope.ts';
import { type MachineCheckInput, type ReachableMachine, reachableMachines } from './types.ts';

/** Returns what is missing, or false. */
type Need = (seen: ReachableMachine, input: MachineCheckInput) => string | false;

export const NOT_INSPECTED = 'the inspection did not finish; it needs perl';

const inspected: Need = ({ inspection }) => inspection === undefined && NOT_INSPECTED;
const addresses: Need = ({ facts }) => facts.addresses.length === 0 && '`ip` lists no address';
const networks: Need = (seen, input) =>
  addresses(seen, input) ||
  (seen.facts.interface === '' && 'no interface has its address') ||
  (seen.facts.networks === undefined && '`ip` lists no network');
const rules: Need = ({ facts }) => facts.tables === undefined && '`nft` cannot list rules';
const ufw: Need = ({ inspection, ufwRules }) =>
  inspection?.firewalls.includes('ufw') === true && ufwRules === undefined && '`iptables` cannot list the rules of ufw';

const kernel: Need = ({ facts }) => facts.kernel === '' && 'its kernel is unknown';
const units: Need = ({ facts }) => Object.values(facts.units).some(isUnitUnread) && '`systemctl` cannot list services';
const modules: Need = ({ inspection }) =>
  inspection?.unlistedModules !== undefined &&
  `/lib/modules does not say whether the kernel has ${inspection.unlistedModules.join(', ')}`;
const dnsQueries: Need = (seen) =>
  dnsServersToQuery(seen).some((address) => !seen.queries?.dns[address]) && 'the DNS query did not run; it needs bash';
const arpQuery: Need = (seen, input) =>
  virtualIpToQuery(input, seen).some((vip) => !seen.queries?.arp[vip]) && 'the virtual IP cannot be probed with ARP';

/** By the id of the check. */
const NEEDS: Readonly<Record<string, readonly Need[]>> = {
  'machine-identity': [
    ({ facts }) => facts.bootId === '' && facts.machineId === '' && 'it has no machine-id or boot id',
  ],
  'machine-address': [addresses],
  'machine-virtual-ip': [addresses, arpQuery],
  'machine-virtual-ip-network': [networks],
  'machine-service-addresses': [networks],
  'machine-native-routing': [networks],
  'machine-system': [inspected, kernel, modules],
  'machine-vmxnet3': [inspected],
  'machine-disk': [({ facts }) => facts.disks.length === 0 && 'no file system was measured'],
  'machine-disk-latency': [({ inspection }) => inspection?.disk === undefined && 'the disk was not measured'],
  'machine-services': [units],
  'machine-unattended-reboot': [({ boot }) => boot === null && 'its boot configuration cannot be read'],
  'machine-ports': [inspected],
  'machine-reachability': [inspected, ufw, (seen) => !hasItsAddress(seen) && 'no interface has its address'],
  'machine-clients': [inspected, ufw],
  'machine-forwarding': [inspected, rules],
  'machine-name-servers': [inspected, units, dnsQueries],
  'machine-outside': [inspected],
};

/** Why a check could not run, by machine name. A machine that does not exist yet has nothing to check. */
export function uncheckedMachines(id: string, input: MachineCheckInput): ReadonlyMap<string, string> {
  const { spec, observed } = input;
  const seen = new Map(reachableMachines(input).map((each) => [each.machine.name, each]));
  return new Map(
    spec.machines.flatMap(({ name }): [string, string][] => {
      const machine = seen.get(name);
      const state = observed.machines[name]?.state ?? 'unreachable';
      if (machine === undefined) return state === 'absent' ? [] : [[name, state]];
      if (whyLeftOut(id, machine, spec) !== undefined) return [];
      const reason = NEEDS[id]?.map((need) => need(machine, input)).find((missing) => missing !== false);
      return reason === undefined ? [] : [[name, reason]];
    }),
  );
}
