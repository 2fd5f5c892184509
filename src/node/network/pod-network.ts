// Pod networking on a node: flanneld leases a subnet, and a path unit turns the lease into a CNI configuration.
// Upstream's plugin does that each time that a pod starts.
import { FLANNEL_NODES } from '../addons/cni.ts';
import writeConflist from '../addons/flannel/write-cni-conflist.sh';
import { type Component, type Drift, type NodeInput, unitPath } from '../component.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { scriptFile, textFile } from '../file.ts';
import { masqueradeRules } from '../masquerade.ts';
import { CONFLIST_PATH, FLANNEL_LEASE_PATH, SCRIPTS_DIR, WRITTEN_DIR } from '../paths.ts';
import { renderScript } from '../scripts/script.ts';
import awaitFlannel from './await-flannel.sh';
import { MASQUERADE_PATH } from './network.ts';

const WRITE_CONFLIST_PATH = `${SCRIPTS_DIR}/write-cni-conflist`;
/** The plugin that pods get until flanneld has its lease. */
const AWAIT_LEASE_PATH = '/opt/cni/bin/await-flannel';

/**
 * flannel-cni.service. Programs outside pods, such as the API server, reach Services only where the machine has a route
 * for them: kube-proxy changes the destination later. Without a default route, flannel's device serves as one.
 */
function conflistUnit({ spec, machine }: NodeInput): string {
  const { apiServiceIP, serviceSubnet, serviceSubnetV6 } = spec.networking;
  const route = (probe: string, subnet: string, device: string, source = '') =>
    `ExecStart=-/bin/sh -c 'ip route get ${probe} >/dev/null 2>&1 || [ ! -e /sys/class/net/${device} ] || ip route replace ${subnet} dev ${device} src ${source}'\n`;
  const ipv6 =
    serviceSubnetV6 && route(serviceSubnetV6.replace(/\/.*/, ''), serviceSubnetV6, 'flannel-v6.1', machine.address6);
  return `[Unit]
Description=quorate: CNI configuration from flannel's lease
StartLimitIntervalSec=0

[Service]
Type=oneshot
TimeoutStopSec=3
ExecStart=${WRITE_CONFLIST_PATH}
${route(apiServiceIP, serviceSubnet, 'flannel.1', machine.address)}${ipv6 ?? ''}`;
}

/** Starts flannel-cni.service when flanneld has written its lease. */
function conflistPathUnit(): string {
  return `[Unit]
Description=quorate: wait for flannel's lease

[Path]
PathChanged=${FLANNEL_LEASE_PATH}
MakeDirectory=no

[Install]
WantedBy=multi-user.target
`;
}

/** The script keeps a copy of what it writes. Without a lease it writes nothing. */
function conflistDrift({ files, startedMs }: MachineFacts): readonly Drift[] {
  const [seen, written] = [files[CONFLIST_PATH], files[WRITTEN_DIR + CONFLIST_PATH]];
  if (!seen || !written || seen.sha256 === written.sha256 || startedMs?.flanneld === undefined) return [];
  return [{ what: `${CONFLIST_PATH} was changed by hand`, units: ['flannel-cni.service'], isAuxiliary: true }];
}

export const podNetwork: Component = {
  id: 'pod-network',
  part: 'pod-network',
  what: 'pod network',
  about: "Addresses for pods: writes the CNI configuration from flannel's lease.",
  runsOn: FLANNEL_NODES,
  files: [
    textFile(MASQUERADE_PATH, ({ whole }) => masqueradeRules(whole), { restarts: 'quorate-network.service' }),
    scriptFile(AWAIT_LEASE_PATH, () => renderScript(awaitFlannel)),
    scriptFile(WRITE_CONFLIST_PATH, () => renderScript(writeConflist), { restarts: 'flannel-cni.service' }),
    textFile(unitPath('flannel-cni.service'), conflistUnit),
    textFile(unitPath('flannel-cni.path'), conflistPathUnit),
  ],
  units: ['flannel-cni.path'],
  drift: (_spec, _machine, facts) => conflistDrift(facts),
  owns: ['/etc/cni/net.d'],
  data: ['/run/flannel', '/var/lib/cni'],
  change: 'in place',
};
