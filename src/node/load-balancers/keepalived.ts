// The virtual IP: VRRP between the load balancer machines.
import { createHash } from 'node:crypto';
import { basename } from 'node:path/posix';
import { balancerHosts, ownBalancerType } from '../../spec/network/previous-endpoints.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { nodeBackend } from '../backend.ts';
import { type Component, dropInPath } from '../component.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { scriptFile, textFile } from '../file.ts';
import { KEEPALIVED_CONFIG_PATH, SCRIPTS_DIR, VRRP_STATE_DIR } from '../paths.ts';
import { renderScript } from '../scripts/script.ts';
import { balancerPlacement, boundAddresses, oomProtection } from './balancing.ts';
import { CHECK_NGINX_PATH } from './nginx.ts';
import recordVrrpState from './record-vrrp-state.sh';
import virtualIpMetrics from './virtual-ip-metrics.sh';

/** Seconds. A backup takes over after three missed advertisements, in less than a second. */
const ADVERT_SECONDS = 0.2;
/** 255 is reserved (RFC 5798). */
const TOP_PRIORITY = 250;
const PRIORITY_STEP = 10;

/** keepalived 2.3 refuses scripts below a symbolic link, which /bin is (enable_script_security). */
const SHELL = '/usr/bin/sh';

const UNIT = 'keepalived.service';
/** keepalived runs this script when its state changes. */
const VIRTUAL_IP_METRICS_PATH = `${SCRIPTS_DIR}/virtual-ip-metrics`;
/** Beside the configuration, because `quorate release` leaves keepalived running. */
const RECORD_STATE_PATH = '/etc/keepalived/quorate-record-state';

export const keepalived: Component = {
  id: 'keepalived',
  part: 'balancer',
  what: 'keepalived configuration',
  about: 'Keeps the virtual IP on a machine whose load balancer works.',
  runsOn: balancerPlacement(),
  files: [
    scriptFile(VIRTUAL_IP_METRICS_PATH, ({ spec }) =>
      spec.monitoring.enabled ? renderScript(virtualIpMetrics) : undefined,
    ),
    scriptFile(RECORD_STATE_PATH, () => renderScript(recordVrrpState)),
    textFile(KEEPALIVED_CONFIG_PATH, ({ whole, machine, facts }) => keepalivedConfig(whole, machine, facts), {
      reloads: UNIT,
      check: ['keepalived', '-t', '-f', '{}'],
    }),
    // A restart would move the virtual IP, and no setting of the drop-in needs one.
    textFile(dropInPath(UNIT), ({ spec, machine }) => keepalivedDropIn(spec, machine), { reloads: UNIT }),
    oomProtection(UNIT),
  ],
  units: [UNIT],
  change: 'in place',
  retires: true,
};

/** A keepalived that could not bind the machine's address has no socket. That shows even without a recorded state. */
export function isKeepalivedInFault({ endpoint: { vip } }: ClusterSpec, facts: MachineFacts): boolean {
  if (vip === undefined || !facts.units[UNIT]?.active || facts.addresses.includes(vip)) return false;
  return facts.vrrpStates?.[vip] === 'FAULT' || facts.lacksVrrpSocket === true;
}

/** 1 to 255. Clusters on one network must differ (openshift/installer #2966), so it depends on name and endpoint. */
export function virtualRouterId(spec: ClusterSpec, authority: string = spec.endpoint.authority): number {
  const digest = createHash('sha256').update(`${spec.name} ${authority}`).digest();
  return 1 + (digest.readUInt32BE(0) % 255);
}

interface Instance {
  readonly vip: string;
  readonly id: number;
}

/** One for each virtual IP. An old address keeps its ID, by which keepalived recognizes its instance at a reload. */
function instancesOf(spec: ClusterSpec): readonly Instance[] {
  const listed = [...(spec.previousEndpoints ?? []), spec.endpoint].map(({ authority }) => authority);
  const served = boundAddresses(spec);
  const oldestFirst = listed.flatMap((one) => served.filter(({ authority }) => authority === one));
  const instances: Instance[] = [];
  for (const { vip, authority } of oldestFirst) {
    if (instances.some((known) => known.vip === vip)) continue;
    let id = virtualRouterId(spec, authority);
    while (instances.some((known) => known.id === id)) id = 1 + (id % 255);
    instances.push({ vip, id });
  }
  return instances;
}

/** Throws SPEC_UNSUPPORTED when the endpoint is a name. */
export function keepalivedConfig(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): string {
  const type = ownBalancerType(spec);
  // A single load balancer has no peer to take over, so a slow check must not release the virtual IP.
  const [seconds, rise] = peersOf(spec, machine).length === 0 ? [10, 1] : [1, 2];
  const instances = instancesOf(spec).map((instance) => instanceBlock(spec, machine, facts, instance));
  return `# Written by quorate.
global_defs {
    router_id ${machine.name}
    vrrp_version 3
    script_user root
    enable_script_security
    # A starved keepalived loses the address for no reason.
    vrrp_priority -20
    # Neighbours learn the new holder at once, again a second later, and every two seconds: while a partition lasts
    # there may be two, and the one that was cut off goes without a word to those who believe it.
    vrrp_garp_master_delay 1
    vrrp_garp_master_repeat 3
    vrrp_garp_master_refresh 2
    vrrp_garp_master_refresh_repeat 1
    # Two holders meet after a split: the one that goes says so, and the one that stays tells the neighbours again, at once.
    vrrp_higher_prio_send_advert true
}

vrrp_script ${type} {
    # By way of the shell: keepalived -t refuses a script that is not there yet, and tests this file before anything is written.
    script "${SHELL} ${checkPath(spec)}"
    interval ${seconds}
    timeout ${seconds}
    fall 2
    rise ${rise}
}

${instances.join('\n')}`;
}

function peersOf(spec: ClusterSpec, machine: MachineSpec): readonly string[] {
  return balancerHosts(spec).flatMap(({ name, address }) => (name === machine.name ? [] : [address]));
}

function instanceBlock(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts, { vip, id }: Instance): string {
  const order = Math.max(
    0,
    balancerHosts(spec).findIndex(({ name }) => name === machine.name),
  );
  const isCurrent = vip === spec.endpoint.vip;
  return `vrrp_instance ${isCurrent ? 'kube_apiserver' : `previous_${vip.replaceAll('.', '_')}`} {
    # All start as backups: whoever is elected stays, even when one of higher priority returns.
    state BACKUP
    nopreempt
    interface ${facts.interface}
    virtual_router_id ${id}
    priority ${TOP_PRIORITY - PRIORITY_STEP * order}
    advert_int ${ADVERT_SECONDS}
${unicastBlock(machine.address, peersOf(spec, machine))}    virtual_ipaddress {
        ${vip}/32 dev ${facts.interface}
    }
    track_script {
        ${ownBalancerType(spec)}
    }
${recordLines(vip)}${isCurrent ? notifyLine(spec) : ''}}
`;
}

function recordLines(vip: string): string {
  return ['MASTER', 'BACKUP', 'FAULT']
    .map((state) => `    notify_${state.toLowerCase()} "${SHELL} ${RECORD_STATE_PATH} ${vip} ${state}"\n`)
    .join('');
}

function notifyLine({ monitoring }: ClusterSpec): string {
  return monitoring.enabled ? `    notify "${SHELL} ${VIRTUAL_IP_METRICS_PATH}"\n` : '';
}

function checkPath(spec: ClusterSpec): string {
  return ownBalancerType(spec) === 'nginx' ? CHECK_NGINX_PATH : nodeBackend(spec).checkHaproxyPath;
}

/** Unicast works in every network. keepalived refuses it without peers. */
function unicastBlock(address: string, peers: readonly string[]): string {
  if (peers.length === 0) return '';
  return `    unicast_src_ip ${address}
    unicast_peer {
${peers.map((peer) => `        ${peer}\n`).join('')}    }
`;
}

/** Starts after the load balancer, so that the first check succeeds. */
function keepalivedDropIn(spec: ClusterSpec, { address }: MachineSpec): string {
  return `[Unit]
After=quorate-network.service ${ownBalancerType(spec)}.service
StartLimitIntervalSec=0

[Service]
# Before 2.3.3, keepalived stays in FAULT if it starts without this address. The boot waits only for the first attempt.
ExecStartPre=/usr/bin/timeout 5 /bin/sh -c 'until ip -o address show to ${address} | grep -q .; do echo "waiting for the address ${address}"; sleep 1; done'
RuntimeDirectory=${basename(VRRP_STATE_DIR)}
Restart=always
RestartSec=1
# With cgroup v1 systemd is not told that a killed service has no process left, and would wait 90 s before it starts it again (measured by a drill).
TimeoutStopSec=3
`;
}
