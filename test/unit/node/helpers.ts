// Facts made by hand, and every file of a machine.

import type { Component } from '../../../src/node/component.ts';
import { containerd } from '../../../src/node/containerd/containerd.ts';
import { csrApproval } from '../../../src/node/control-plane/approval.ts';
import { etcdFiles } from '../../../src/node/control-plane/etcd-files.ts';
import { staticPods } from '../../../src/node/control-plane/static-pods.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../../src/node/facts/layout.ts';
import type { RenderedFile } from '../../../src/node/file.ts';
import { shellProfile } from '../../../src/node/host/shell-profile.ts';
import { certificateRenewal } from '../../../src/node/jobs/renewal.ts';
import { kubelet } from '../../../src/node/kubelet/kubelet.ts';
import { haproxy } from '../../../src/node/load-balancers/haproxy.ts';
import { keepalived } from '../../../src/node/load-balancers/keepalived.ts';
import { nginx } from '../../../src/node/load-balancers/nginx.ts';
import { network } from '../../../src/node/network/network.ts';
import { podNetwork } from '../../../src/node/network/pod-network.ts';
import type { ClusterSpec, MachineSpec } from '../../../src/spec/types.ts';
import { rootDisk } from '../../helpers/machines/disks.ts';
import { filesFrom, nodeInput } from '../../helpers/system/files.ts';

const GIB = 1024 ** 3;

/** A machine on a current host (cgroup v2, every capability) unless told otherwise. */
export function makeFacts(fields: Partial<MachineFacts> = {}): MachineFacts {
  return {
    hostname: 'cp1',
    os: { id: 'debian', versionId: '12', name: 'Debian GNU/Linux 12 (bookworm)' },
    kernel: '6.18.0',
    arch: 'amd64',
    machineId: '0',
    bootId: '0',
    cpus: 4,
    memoryBytes: 7.6 * GIB,
    disks: [rootDisk(50 * GIB)],
    cgroup: 'v2',
    hasCapSysResource: true,
    nofileHard: 1_048_576,
    interface: 'eth0',
    addresses: [],
    clockSkewMs: 0,
    pinnedImages: [],
    files: {},
    units: {},
    certificates: {},
    embeddedCas: {},
    images: [],
    binaries: {},
    backends: {},
    running: [],
    packages: [],
    layout: EMPTY_LAYOUT,
    hasEtcdData: false,
    ...fields,
  };
}

/** The host of MACHINES.md: cgroup v1, no CAP_SYS_RESOURCE, 20 000 open files. */
export const RESTRICTED_HOST: Partial<MachineFacts> = {
  cgroup: 'v1',
  hasCapSysResource: false,
  nofileHard: 20_000,
  interface: 'host0',
  memoryBytes: 24 * GIB,
};

const SHOWN = [
  network,
  podNetwork,
  etcdFiles,
  csrApproval,
  shellProfile,
  certificateRenewal,
  containerd,
  staticPods,
  kubelet,
  haproxy,
  nginx,
  keepalived,
];

export function everyFile(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly RenderedFile[] {
  return filesFrom(SHOWN, nodeInput(spec, machine, facts));
}

/** The files of a machine with usual facts. */
export function filesOn(
  spec: ClusterSpec,
  machine: MachineSpec,
  ...components: readonly Component[]
): readonly RenderedFile[] {
  return filesFrom(components, nodeInput(spec, machine, makeFacts()));
}

/** Files as one text, for golden files: `=== path mode effect`, what tests it, then the content. */
export function asText(files: readonly RenderedFile[]): string {
  return files
    .map(({ path, mode, content, restarts, reloads, check }) => {
      const effects = [restarts && `restarts ${restarts}`, reloads && `reloads ${reloads}`];
      const effect = [...effects, check && `tested by ${check.join(' ')}`].filter(Boolean).join(' ');
      return `=== ${path} ${mode.toString(8).padStart(4, '0')}${effect ? ` ${effect}` : ''}\n${content}`;
    })
    .join('\n');
}

export function fileOf(files: readonly RenderedFile[], path: string): string {
  const file = files.find((candidate) => candidate.path === path);
  if (!file) throw new Error(`no file ${path} among ${files.map((candidate) => candidate.path).join(', ')}`);
  return String(file.content);
}

export function machineOf(spec: ClusterSpec, name: string): MachineSpec {
  const machine = spec.machines.find((candidate) => candidate.name === name);
  if (!machine) throw new Error(`no machine ${name}`);
  return machine;
}
