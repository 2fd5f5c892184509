// Facts made by hand, and every file of a machine.

import type { Component } from '../../../src/node/component.ts';
import { csrApproval } from '../../../src/node/components/approval.ts';
import { containerd } from '../../../src/node/components/containerd.ts';
import { etcdFiles } from '../../../src/node/components/etcd-files.ts';
import { haproxy } from '../../../src/node/components/haproxy.ts';
import { keepalived } from '../../../src/node/components/keepalived.ts';
import { kubelet } from '../../../src/node/components/kubelet.ts';
import { network } from '../../../src/node/components/network.ts';
import { nginx } from '../../../src/node/components/nginx.ts';
import { podNetwork } from '../../../src/node/components/pod-network.ts';
import { certificateRenewal } from '../../../src/node/components/renewal.ts';
import { shellProfile } from '../../../src/node/components/shell-profile.ts';
import { staticPods } from '../../../src/node/components/static-pods.ts';
import type { MachineFacts } from '../../../src/node/facts.ts';
import type { RenderedFile } from '../../../src/node/file.ts';
import { EMPTY_LAYOUT } from '../../../src/node/layout.ts';
import type { ClusterSpec, MachineSpec } from '../../../src/spec/types.ts';
import { rootDisk } from '../../helpers/disks.ts';
import { filesFrom, nodeInput } from '../../helpers/files.ts';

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
