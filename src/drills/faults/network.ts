// Network faults.
import type { Fleet } from '../../machines/fleet.ts';
import type { ScriptConstants } from '../../node/scripts/script.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { type ActiveFault, type Fault, type FaultOptions, numberOption, textOption } from './fault.ts';
import { skipIfOperatorHost } from './operator.ts';
import { scriptFault } from './script-fault.ts';
import networkDelayScript from './scripts/network-delay.sh';
import networkDropScript from './scripts/network-drop.sh';
import vipConflictScript from './scripts/vip-conflict.sh';
import vipRemovedScript from './scripts/vip-removed.sh';

function describe(options: FaultOptions): string {
  const percent = numberOption(options, 'percent', 100);
  const what = percent >= 100 ? 'loses' : `loses ${percent} % of`;
  const direction =
    { input: 'incoming packets', output: 'outgoing packets' }[String(options.direction)] ?? 'all packets';
  const port = options.port === undefined ? '' : ` on port ${options.port}`;
  return `${what} ${direction}${port}${textOption(options, 'peers') === 'all' ? '' : ' to and from the other machines'}`;
}

/** For ./scripts/lib/packets.sh. */
export function packetVariables(
  machine: MachineSpec,
  { targets, options }: ActiveFault,
  { machines, spec }: Fleet,
): ScriptConstants {
  const others = machines.filter(({ name }) => !targets.some((target) => target.name === name));
  // The virtual IP counts as a peer, because one of the other machines may hold it.
  const vip = spec.endpoint.vip === undefined ? [] : [spec.endpoint.vip];
  const peers = options.peers === 'all' ? [] : [...others.map(({ address }) => address), ...vip];
  return {
    ADDRESS: machine.address,
    PEERS: peers.join(', '),
    PORT: options.port ?? '',
    DIRECTION: options.direction ?? 'both',
    PERCENT: numberOption(options, 'percent', 100),
    VIRTUAL_IP: vip.join(),
  };
}

/**
 * Options: `peers` all or others; `direction` input, output or both; `percent` of packets; `port`: only TCP to this
 * port.
 */
export const networkDrop: Fault = {
  ...scriptFault({
    name: 'network-drop',
    title: (targets, options) => `${targets.join(', ')} ${describe(options)}`,
    script: networkDropScript,
    variables: packetVariables,
  }),
  // If this host is cut off, the others look dead.
  whyNot: skipIfOperatorHost('cut off', ({ port, percent }) => port === undefined && percent === undefined),
};

/** Options: `ms`, `jitterMs`. */
export const networkDelay = scriptFault({
  name: 'network-delay',
  title: (targets, options) => `packets from ${targets.join(', ')} are delayed by ${numberOption(options, 'ms', 0)} ms`,
  script: networkDelayScript,
  variables: ({ address }, { options }) => ({
    ADDRESS: address,
    DELAY_MS: numberOption(options, 'ms', 0),
    JITTER_MS: numberOption(options, 'jitterMs', 0),
  }),
});

export const vipConflict = scriptFault({
  name: 'vip-conflict',
  title: (targets) => `${targets.join(', ')} takes the virtual IP as a second holder`,
  script: vipConflictScript,
  variables: ({ address }, _fault, { spec, machines }) => ({
    ADDRESS: address,
    ADDRESSES: machines.map((machine) => machine.address).join(' '),
    VIRTUAL_IP: spec.endpoint.host,
  }),
});

export const vipRemoved = scriptFault({
  name: 'vip-removed',
  title: (targets) => `the virtual IP is removed from ${targets.join(', ')}`,
  script: vipRemovedScript,
  variables: ({ address }, _fault, { spec }) => ({ ADDRESS: address, VIRTUAL_IP: spec.endpoint.host }),
});
