// Kubernetes signs the CSRs for kubelet serving certificates but never approves them. A control plane timer does.
import { parseIPv4 } from '../../spec/network/cidr.ts';
import { groupsOf } from '../../spec/network/dual-stack.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type Component, PLACEMENTS, timerUnit, unitPath } from '../component.ts';
import { scriptFile, textFile } from '../file.ts';
import { MACHINES_PATH, SCRIPTS_DIR } from '../paths.ts';
import { sandbox } from '../scripts/sandbox.ts';
import { renderScript } from '../scripts/script.ts';
import approve from './approve-kubelet-serving-certificates.sh';

export const APPROVE_PATH = `${SCRIPTS_DIR}/approve-kubelet-serving-certificates`;

/** One `name address` line per machine. With a cloud controller manager, the node's public address is appended. */
export function machineList({ machines, cloud }: ClusterSpec, manualNodes: readonly MachineSpec[] = []): string {
  const hasPublic = cloud?.provider === 'external';
  const lines = [...machines, ...manualNodes].map(({ name, address, address6, ssh }) => {
    const others = [ssh?.host ?? ''].filter((host) => hasPublic && host !== address && parseIPv4(host) !== undefined);
    // As OpenSSL prints it.
    if (address6 !== undefined) others.push(groupsOf(address6).join(':').toUpperCase());
    return [name, address, ...others].join(' ');
  });
  lines.sort();
  return `${lines.join('\n')}\n`;
}

export function approveUnit(): string {
  return `[Unit]
Description=quorate: approve serving certificates of kubelets
ConditionPathExists=/etc/kubernetes/admin.conf

[Service]
# Without a home, kubectl would write its cache to /.kube.
Environment=KUBECACHEDIR=${KUBECTL_CACHE_DIR}
Type=oneshot
ExecStart=${APPROVE_PATH}
TimeoutStartSec=45
TimeoutStopSec=3
${sandbox({ capabilities: [], writes: 'state', hasNetwork: true, memory: '512M' })}`;
}

/** Kubelets renew months ahead, so a minute's delay matters only for new nodes, whose CSRs `up` approves. */
export function approveTimer(): string {
  return timerUnit('approve serving certificates of kubelets', [
    'OnBootSec=1min',
    'OnUnitActiveSec=1min',
    'RandomizedDelaySec=20',
    'AccuracySec=5',
  ]);
}

const TIMER = 'quorate-approve-kubelet-serving.timer';

const KUBECTL_CACHE_DIR = '/run/quorate/kubectl-cache';

export const csrApproval: Component = {
  id: 'approval',
  part: 'kubelet',
  what: 'kubelet certificate approver',
  about:
    'Approves the serving certificates that kubelets request, if the names and addresses belong to the node. Denies a request that has only other addresses.',
  runsOn: PLACEMENTS.controlPlanes,
  files: [
    textFile(MACHINES_PATH, ({ spec, manualNodes }) => machineList(spec, manualNodes)),
    // admin.conf has the endpoint, on which a cluster with node-local load balancers must not depend.
    scriptFile(APPROVE_PATH, ({ spec }) =>
      renderScript(approve, spec.loadBalancer.nodeLocal ? { API_SERVER: NODE_BALANCER.url } : {}),
    ),
    textFile(unitPath('quorate-approve-kubelet-serving.service'), approveUnit),
    textFile(unitPath(TIMER), approveTimer),
  ],
  units: [TIMER],
  data: [KUBECTL_CACHE_DIR],
  change: 'rolled',
};
