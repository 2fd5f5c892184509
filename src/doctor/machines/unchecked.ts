// The facts that each check needs. Without them a check finds no problem, although there may be one.
import { differsIn } from '../../spec/local-differences.ts';
import { type ClusterSpec, etcdMachines, isNode, loadBalancers } from '../../spec/types.ts';
import { type MachineCheckInput, type ReachableMachine, reachableMachines } from './types.ts';

/** Returns what is missing, or false. */
type Need = (seen: ReachableMachine, spec: ClusterSpec) => string | false;

export const NOT_INSPECTED = 'the inspection did not finish; it needs perl';

const inspected: Need = ({ inspection }) => inspection === undefined && NOT_INSPECTED;
const addresses: Need = ({ facts }) => facts.addresses.length === 0 && '`ip` lists no address';
const networks: Need = (seen, spec) =>
  addresses(seen, spec) || (seen.facts.interface === '' && 'no interface has its address');
const rules: Need = ({ machine, facts }) => isNode(machine) && facts.tables === undefined && '`nft` cannot list rules';
const ufw: Need = ({ inspection, ufwRules }) =>
  inspection?.firewalls.includes('ufw') === true && ufwRules === undefined && '`iptables` cannot list the rules of ufw';

/** Local machines share this host, which has its own checks. */
const ofHosts =
  (need: Need): Need =>
  (seen, spec) =>
    !differsIn('checks', seen.machine) && need(seen, spec);

const latency: Need = ({ machine, inspection }, spec) =>
  inspection?.disk === undefined &&
  etcdMachines(spec).some(({ name }) => name === machine.name) &&
  'the disk was not measured';

/** By the id of the check. */
const NEEDS: Readonly<Record<string, readonly Need[]>> = {
  'machine-identity': [
    ({ facts }) => facts.bootId === '' && facts.machineId === '' && 'it has no machine-id or boot id',
  ],
  'machine-address': [addresses],
  'machine-virtual-ip': [(seen, spec) => spec.endpoint.vip !== undefined && addresses(seen, spec)],
  'machine-virtual-ip-network': [(seen, spec) => loadBalancers(spec).includes(seen.machine) && networks(seen, spec)],
  'machine-service-addresses': [(seen, spec) => (spec.services?.addresses ?? []).length > 0 && networks(seen, spec)],
  'machine-native-routing': [(seen, spec) => spec.networking.cilium?.routing === 'native' && networks(seen, spec)],
  'machine-system': [ofHosts(inspected), ofHosts(({ facts }) => facts.kernel === '' && 'its kernel is unknown')],
  'machine-disk': [ofHosts(({ facts }) => facts.disks.length === 0 && 'no file system was measured')],
  'machine-disk-latency': [ofHosts(latency)],
  'machine-unattended-reboot': [({ boot }) => boot === null && 'its boot configuration cannot be read'],
  'machine-ports': [inspected],
  'machine-reachability': [inspected, ufw],
  'machine-clients': [inspected, ufw],
  'machine-forwarding': [inspected, rules],
  'machine-name-servers': [inspected],
  'machine-outside': [inspected],
};

/** Why a check could not run, by machine name. A machine that does not exist yet has nothing to check. */
export function uncheckedMachines(id: string, question: MachineCheckInput): ReadonlyMap<string, string> {
  const { spec, observed } = question;
  const seen = new Map(reachableMachines(question).map((each) => [each.machine.name, each]));
  return new Map(
    spec.machines.flatMap(({ name }): [string, string][] => {
      const machine = seen.get(name);
      const state = observed.machines[name]?.state ?? 'unreachable';
      if (machine === undefined) return state === 'absent' ? [] : [[name, state]];
      const reason = NEEDS[id]?.map((need) => need(machine, spec)).find((missing) => missing !== false);
      return reason === undefined ? [] : [[name, reason]];
    }),
  );
}
