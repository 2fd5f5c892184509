// What applications need from the cluster: addresses, volumes, a gateway, DNS zones and container runtimes.
import * as z from 'zod';
import { DEFAULTS } from '../defaults.ts';
import { RETENTION_OR_NONE } from '../syntax.ts';
import { bgp } from './bgp.ts';
import { fieldDocs, optionMap, patternString, text } from './field.ts';
import { type Elsewhere, IN_RUNTIME } from './notes.ts';

const GUIDE = 'See docs/guides/storage-and-ingress.md.';
const EXAMPLE_RANGE = '10.87.0.200-10.87.0.249';

const services = z.strictObject({
  addresses: fieldDocs(
    z.array(fieldDocs(text(), 'FIRST-LAST, a network, or one address.', EXAMPLE_RANGE)).default([]),
    'Free addresses. If there are any, MetalLB assigns them to Services of type LoadBalancer. Without bgp, it ' +
      `announces them by ARP, so they must be in the nodes' network. Default: .200 to .249 on local machines, if they are free. ${GUIDE}`,
    [EXAMPLE_RANGE],
    { adopted: { instead: 'install MetalLB from its chart' } },
  ),
  bgp,
});

const storage = z.strictObject({
  local: fieldDocs(
    z.boolean().optional(),
    'true: a default StorageClass whose volumes are directories on one node. They do not move with their pod, and backups ' +
      `do not contain them. Default: true on local machines. ${GUIDE}`,
    true,
    { neutral: false, adopted: { instead: 'install a provisioner from its chart' } },
  ),
  keepDeleted: fieldDocs(
    patternString(RETENTION_OR_NONE, 'is not a duration (a whole number with m, h, d or w), or none').optional(),
    'How long the data of a deleted local volume stays on its node, for quorate backup restore. It goes earlier if its ' +
      `disk is short of space. none: it is deleted with its claim. Default: ${DEFAULTS.keepDeleted}.`,
    '1d',
    { adopted: { instead: 'set reclaimPolicy: Retain in your StorageClass', isTolerated: true } },
  ),
});

const IN_COREFILE: Elsewhere = { instead: 'set it in the ConfigMap kube-system/coredns' };

const dns = z.strictObject({
  forward: fieldDocs(
    z.record(z.string(), z.array(text())).default({}),
    'DNS servers by zone, as ADDRESS or ADDRESS:PORT. The zone "." replaces the servers in the nodes\' resolv.conf. A change ' +
      'restarts CoreDNS.',
    { 'corp.example.com': ['192.0.2.53', '192.0.2.54'] },
    { adopted: IN_COREFILE },
  ),
  hosts: fieldDocs(
    z.record(z.string(), z.array(text())).optional(),
    'Static names for pods, each with its IPv4 and IPv6 addresses. A change restarts CoreDNS.',
    { 'db.corp.example.com': ['192.0.2.10'] },
    { adopted: IN_COREFILE },
  ),
  extraPlugins: fieldDocs(
    z.string().optional(),
    'Corefile text for the server block .:53. A separate pod tries it before the cluster DNS gets it.',
    'rewrite name shop.example.com web.shop.svc.cluster.local',
    { adopted: IN_COREFILE },
  ),
  extraServers: fieldDocs(
    z.string().optional(),
    'Corefile text with further server blocks. A separate pod tries it before the cluster DNS gets it.',
    'test.example.com:53 {\n  whoami\n}\n',
    { adopted: IN_COREFILE },
  ),
});

const runtime = z.strictObject({
  binary: fieldDocs(
    patternString(/^\/.+$/, 'is not an absolute path').optional(),
    "Path of a runtime with runc's interface on the nodes. quorate does not install it.",
    '/usr/bin/nvidia-container-runtime',
  ),
  type: fieldDocs(
    patternString(
      /^[a-z0-9-]+(\.[a-z0-9-]+){2,}$/,
      'is not the name of a shim, such as io.containerd.runsc.v1',
    ).optional(),
    "containerd's runtime_type, for a runtime with a shim of its own. Default: io.containerd.runc.v2.",
    'io.containerd.runsc.v1',
  ),
  options: fieldDocs(optionMap().optional(), "The runtime's options in containerd's configuration.", {
    ConfigPath: '/etc/containerd-runsc.toml',
  }),
  nodeSelector: fieldDocs(
    z.record(z.string(), z.string()).optional(),
    'Only machines with these labels get the runtime, and its pods are scheduled there. Default: every node.',
    { 'example.com/gpu': 'true' },
  ),
});

const EXAMPLE_RUNTIMES = { nvidia: { binary: '/usr/bin/nvidia-container-runtime' } };

const containerd = z.strictObject({
  runtimes: fieldDocs(
    z.record(z.string(), fieldDocs(runtime, 'A runtime.', EXAMPLE_RUNTIMES.nvidia)).default({}),
    'Runtimes besides runc, by the name of their RuntimeClass. A change drains the affected nodes in turn.',
    EXAMPLE_RUNTIMES,
    { adopted: IN_RUNTIME },
  ),
});

const EXAMPLE_FLAGS = { 'entrypoints.websecure.transport.respondingtimeouts.readtimeout': '30m' };

const traefik = z.strictObject({
  extraArgs: fieldDocs(
    z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).default({}),
    "Flags of Traefik, without dashes. They replace quorate's flags of the same name. By default, Traefik ends an upload after 60 s.",
    EXAMPLE_FLAGS,
  ),
});

const GATEWAY_CHART: Elsewhere = { instead: 'install a gateway from its chart' };

export const applications = {
  services: fieldDocs(
    services.optional(),
    'Services of type LoadBalancer.',
    { addresses: [EXAMPLE_RANGE] },
    { rke2: { instead: "MetalLB's chart, or enable-servicelb" } },
  ),
  storage: fieldDocs(
    storage.optional(),
    'Persistent volumes.',
    { local: true },
    { rke2: { instead: "local-path-provisioner's chart" } },
  ),
  gateway: fieldDocs(
    z.boolean().optional(),
    `true: two replicas of Traefik serve Gateway API and Ingress, behind a Service of type LoadBalancer. ${GUIDE}`,
    true,
    { neutral: false, adopted: GATEWAY_CHART, rke2: { instead: 'ingress-controller: traefik' } },
  ),
  traefik: fieldDocs(
    traefik.optional(),
    "The gateway's proxy.",
    { extraArgs: EXAMPLE_FLAGS },
    { adopted: GATEWAY_CHART, rke2: { instead: 'a HelmChartConfig for rke2-traefik' } },
  ),
  dns: fieldDocs(
    dns.optional(),
    'The cluster DNS.',
    { forward: { 'corp.example.com': ['192.0.2.53'] } },
    { rke2: { instead: 'a HelmChartConfig for rke2-coredns' } },
  ),
  containerd: fieldDocs(
    containerd.optional(),
    'The container runtime.',
    { runtimes: EXAMPLE_RUNTIMES },
    { rke2: { instead: "a template of containerd's configuration, and a RuntimeClass" } },
  ),
};
