// Renewal without quorate: the machines that hold CA keys renew their own certificates before they expire.

import { hostPort } from '../../core/network/host-port.ts';
import { RENEW_BELOW_DAYS, URGENT_BELOW_DAYS } from '../../pki/problems.ts';
import { apiServerTarget } from '../../pki/serving.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec, machinesOf } from '../../spec/types.ts';
import { nodeBackend } from '../backend.ts';
import { type Component, type NodeInput, PLACEMENTS, timerUnit, unitPath } from '../component.ts';
import { jobCommands } from '../facts/jobs.ts';
import { scriptFile, textFile } from '../file.ts';
import { KUBEADM_CERTIFICATES } from '../kubeadm-pki.ts';
import { RENEWAL_STATE_PATH, SCRIPTS_DIR } from '../paths.ts';
import kubeadmSite from '../scripts/lib/renewal-site-kubeadm.sh';
import { sandboxIn } from '../scripts/sandbox.ts';
import { renderScript } from '../scripts/script.ts';
import { renderTimerScript } from './company-ca.ts';
import renew from './renew-certificates.sh';
import renewNow from './renew-now.sh';

export const RENEW_PATH = `${SCRIPTS_DIR}/renew-certificates`;
export const RENEW_ENVIRONMENT_PATH = '/etc/quorate/renewal.env';
/** `systemctl start` of the service with the same name renews what is due. */
export const RENEW_TIMER = 'quorate-renew-certificates.timer';
const RENEW_SERVICE = 'quorate-renew-certificates.service';

/** In the order of their slots: by name, whatever the order in cluster.yaml. */
export function renewingMachines(spec: ClusterSpec): readonly MachineSpec[] {
  return [...sorted(controlPlanes(spec)), ...sorted(machinesOf(spec, 'etcd'))];
}

function sorted(machines: readonly MachineSpec[]): readonly MachineSpec[] {
  return [...machines].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** It gives etcd its keys, restarts components, and runs `kubeadm --rootfs`. */
const CAPABILITIES = ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'KILL', 'SYS_CHROOT'];

export const certificateRenewal: Component = {
  id: 'renewal',
  part: 'renewal',
  what: 'certificate renewal',
  about: "Renews the machine's own certificates before they expire, one machine after the other.",
  runsOn: PLACEMENTS.caHosts,
  files: [
    scriptFile(RENEW_PATH, renewScript),
    textFile(RENEW_ENVIRONMENT_PATH, renewEnvironment),
    textFile(unitPath(RENEW_SERVICE), renewUnit),
    textFile(unitPath(RENEW_TIMER), ({ spec, machine }) =>
      renewTimer(renewingMachines(spec).findIndex(({ name }) => name === machine.name)),
    ),
  ],
  units: [RENEW_TIMER],
  change: 'rolled',
};

/** A script gets only those that it uses. */
const CONSTANTS = {
  DEFAULT_RENEW_BELOW_DAYS: RENEW_BELOW_DAYS,
  URGENT_BELOW_DAYS,
  KUBEADM_CERTIFICATES: KUBEADM_CERTIFICATES.map(({ name, file, issuer }) => `${name} ${file} ${issuer}`).join('\n'),
};

/** What `quorate certs renew` runs on a kubeadm cluster. It renews as the timer does. */
export function renewNowScript(): string {
  return renderScript(renewNow, CONSTANTS, { 'renewal-site-kubeadm': kubeadmSite });
}

function renewScript(input: NodeInput): string {
  const { spec, machine } = input;
  return renderTimerScript(renew, { ...CONSTANTS, ...nodeBackend(spec).renewalConstants?.(spec, machine) }, input);
}

/** The machine's ports with the certificate that each must serve, and the API servers that must be ready first. */
function renewEnvironment({ spec, machine, facts: { layout } }: NodeInput): string {
  const backend = nodeBackend(spec);
  const { pkiDir, port } = backend.apiServer(layout);
  const served = backend.ports(spec, machine, layout);
  const ports = served.flatMap(({ target, path }) => (path?.startsWith(pkiDir) ? [`${target}=${path}`] : []));
  // Machines of role etcd neither hold the cluster CA nor run an API server.
  const planes = machine.role === 'control-plane' ? sorted(controlPlanes(spec)) : [];
  return `PORTS="${ports.join(' ')}"
API_SERVERS="${planes.map(({ address }) => hostPort(address, port)).join(' ')}"
OWN_API_SERVER="${apiServerTarget(served) ?? ''}"
NODE="${machine.name}"
HAS_MEMBER="${PLACEMENTS.members.has(spec, machine) ? 'yes' : ''}"
`;
}

/** Each port and program may take a minute to use its new certificate. */
function renewUnit({ spec }: NodeInput): string {
  return `[Unit]
Description=quorate: renew this machine's certificates that end within ${RENEW_BELOW_DAYS} days
Documentation=file://${RENEWAL_STATE_PATH}
${nodeBackend(spec).renewalConditions}
[Service]
Type=oneshot
EnvironmentFile=${RENEW_ENVIRONMENT_PATH}
${jobCommands('renew-certificates', RENEW_PATH)}
TimeoutStartSec=600
TimeoutStopSec=15
${sandboxIn(spec, { capabilities: CAPABILITIES, writes: 'anywhere', hasNetwork: true, memory: '512M' })}`;
}

/** Machines renew in turn. If a machine is unhealthy afterwards, the next machine waits. */
const SLOT_HOURS = 2;

function renewTimer(slot: number): string {
  const hour = String((slot * SLOT_HOURS) % 24).padStart(2, '0');
  return timerUnit("renew this machine's certificates before they end", [
    `OnCalendar=*-*-* ${hour}:17:00 UTC`,
    'Persistent=true',
  ]);
}
