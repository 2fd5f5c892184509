// Entries of spec.machines.
import * as z from 'zod';
import { DEFAULTS } from '../defaults.ts';
import { IPV4_PATTERN } from '../network/cidr.ts';
import * as syntax from '../syntax.ts';
import { LOCAL_SYSTEMS } from '../types.ts';
import { providerID } from './cloud.ts';
import { machineKubelet } from './components.ts';
import { machineFencing } from './fencing.ts';
import { fieldDocs, label, labelValue, patternString, text } from './field.ts';

const taint = z.strictObject({
  key: fieldDocs(z.string(), 'Key of the taint.', 'dedicated'),
  value: fieldDocs(labelValue('taint value').optional(), 'Value of the taint.', 'database'),
  effect: fieldDocs(
    z.enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute']),
    'What happens to pods that do not tolerate it.',
    'NoSchedule',
  ),
});

const local = z.strictObject({
  memory: fieldDocs(
    patternString(syntax.MEMORY, 'is not an amount of memory (a number with MiB or GiB)').optional(),
    'Memory limit. Default: none.',
    '4GiB',
  ),
  cpus: fieldDocs(z.number().positive().max(1024).optional(), 'CPU limit. Default: none.', 2),
  os: fieldDocs(
    z.enum(LOCAL_SYSTEMS).optional(),
    "Operating system. Default: this host's release. An existing machine changes only with quorate machine replace.",
    'debian-13',
  ),
});

const ssh = z.strictObject({
  host: fieldDocs(text(), 'Name or address to connect to. Names of ~/.ssh/config work.', '192.0.2.12'),
  user: fieldDocs(
    text().optional(),
    'User to log in as: root, or one who can use sudo without a password. Default: the user of `ssh HOST`, or root if that user cannot log in or use sudo.',
    'ops',
  ),
  port: fieldDocs(
    z.int().min(1).max(65535).default(DEFAULTS.sshPort),
    "Port of the SSH server. With 22, a Port in OpenSSH's configuration applies.",
    22,
  ),
  keyPath: fieldDocs(
    text().optional(),
    "Private key. Default: the keys of OpenSSH's configuration and agent.",
    '~/.ssh/id_ed25519',
  ),
});

const fake = z.strictObject({
  latencyMs: fieldDocs(z.int().min(0).max(60_000).default(0), 'Duration of each command in milliseconds.', 5),
});

export const machine = z.strictObject({
  /** In an adopted cluster, only the node name. */
  name: fieldDocs(label(), 'Node name and etcd member name, and the host name of a local machine. Unique.', 'cp1', {
    adopted: 'allowed',
    rke2: 'rendered',
  }),
  role: fieldDocs(
    z.enum(['control-plane', 'worker', 'etcd', 'loadbalancer']),
    'control-plane: runs the API server, scheduler, controller manager and, with stacked etcd, an etcd member. worker: runs pods. ' +
      'loadbalancer: balances the API servers and can hold the virtual IP; without such machines, control planes do this. ' +
      'etcd: runs a member of external etcd.',
    'control-plane',
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  etcd: fieldDocs(
    z.boolean().optional(),
    'Only for a worker of an adopted cluster at level operate: it runs an etcd member beside those of the control planes.',
    true,
    { adopted: 'allowed', rke2: 'ignored' },
  ),
  zone: fieldDocs(
    labelValue('zone').min(1).optional(),
    'Failure zone. Becomes the node label topology.kubernetes.io/zone.',
    'a',
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  address: fieldDocs(
    patternString(IPV4_PATTERN, 'is not an IPv4 address').optional(),
    'IPv4 address that the other machines connect to. The default for ssh is ssh.host. Local machines get the next free address of the ' +
      "endpoint's /24 in the order of this list: control planes from .11, workers from .21. So a machine added at the end never " +
      'changes the address of others, but a removed one can.',
    '10.87.0.11',
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  address6: fieldDocs(
    z.string().optional(),
    'IPv6 address of a node in a dual-stack cluster, on the interface that has address. Local machines get one by themselves.',
    '2001:db8::11',
    { adopted: { instead: "the kubelet's --node-ip stays yours" }, rke2: 'rendered' },
  ),
  providerID,
  labels: fieldDocs(
    z.record(z.string(), labelValue('label value')).default({}),
    'Node labels in addition to those of the role.',
    { disk: 'ssd' },
    { adopted: { instead: 'use: kubectl label node' }, rke2: 'rendered' },
  ),
  taints: fieldDocs(
    z.array(taint).default([]),
    'Node taints in addition to those of the role.',
    [{ key: 'dedicated', effect: 'NoSchedule' }],
    { adopted: { instead: 'use: kubectl taint node' }, rke2: 'rendered' },
  ),
  kubelet: machineKubelet,
  fencing: machineFencing,
  local: fieldDocs(
    local.optional(),
    'quorate creates the machine on this host (systemd-nspawn).',
    {},
    { adopted: 'allowed', rke2: 'ignored' },
  ),
  ssh: fieldDocs(
    ssh.optional(),
    'A machine of yours, reached over SSH.',
    { host: '192.0.2.12', user: 'ops' },
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  fake: fieldDocs(
    fake.optional(),
    'A simulated machine, for tests.',
    { latencyMs: 0 },
    { adopted: 'allowed', rke2: 'ignored' },
  ),
});
