import tryBpf from '../../cluster/machines/try-bpf.sh';
import { recordsOf } from '../../core/processes/script.ts';
import { parseCgroupFacts } from '../../node/facts/cgroup-facts.ts';
import { MINIMUM_SYSCTLS } from '../../node/host/kernel-settings.ts';
import { libraryCall, scriptArgv } from '../../node/scripts/script.ts';
import { cgroupProblem } from '../cgroups.ts';
import type { Host } from './host.ts';
import { failed, type HostCheck, ok, skipped, unchecked, warning } from './types.ts';

/** A kernel feature, and a command that tries it in a temporary network namespace. */
interface Feature {
  readonly name: string;
  readonly for: string;
  readonly argv: readonly string[];
}

const FEATURES: readonly Feature[] = [
  { name: 'bridge', for: "the machines' network", argv: ['ip', 'link', 'add', 'probe', 'type', 'bridge'] },
  {
    name: 'veth',
    for: "the machines' network",
    argv: ['ip', 'link', 'add', 'probe', 'type', 'veth', 'peer', 'name', 'p2'],
  },
  {
    name: 'vxlan',
    for: 'the pod network',
    argv: ['ip', 'link', 'add', 'probe', 'type', 'vxlan', 'id', '1', 'dstport', '8472', 'local', '127.0.0.1'],
  },
  { name: 'nf_tables', for: 'kube-proxy', argv: ['nft', 'add', 'table', 'inet', 'probe'] },
  {
    name: 'nf_nat',
    for: 'Services',
    argv: ['nft', 'add table ip p; add chain ip p c { type nat hook postrouting priority 100; }'],
  },
];

/** A feature may be built in, a module, or missing, so the check tries to use it. */
export const kernelNetworkCheck: HostCheck = {
  id: 'kernel-network',
  title: 'the kernel has all network features',
  onlyLocal: true,
  run: async (ctx, { host }) => {
    if (!host.isRoot) return unchecked('testing kernel features needs root');
    if ((await host.which('unshare')) === undefined) return unchecked('unshare is not installed');
    const missing: Feature[] = [];
    for (const feature of FEATURES) {
      const { exitCode } = await host.run(ctx, ['unshare', '--net', ...feature.argv]);
      if (exitCode !== 0) missing.push(feature);
    }
    if (missing.length === 0) return ok(FEATURES.map(({ name }) => name).join(', '));
    const names = missing.map(({ name, for: use }) => `${name} (for ${use})`).join(', ');
    return failed(
      `missing: ${names}`,
      `modprobe -a ${missing.map(({ name }) => name).join(' ')}   # or use another kernel`,
    );
  },
};

/** Local machines share this host's kernel. */
export const ciliumCheck: HostCheck = {
  id: 'kernel-bpf',
  title: 'the kernel has what Cilium needs',
  onlyLocal: true,
  run: async (ctx, { host, spec }) => {
    if (spec.networking.cni !== 'cilium') return skipped('the cluster has another pod network');
    if (!host.isRoot) return unchecked('testing BPF needs root');
    const { exitCode, stdout, stderr } = await host.run(ctx, scriptArgv(tryBpf));
    if (exitCode !== 0) return unchecked(`the test failed to run: ${stderr.trim()}`);
    const hasTree = await hasFilesystem(host, 'cgroup2');
    const missing = [...stdout.split('\n'), hasTree ? '' : 'cgroup v2'].filter((text) => text !== '').join(', ');
    if (missing !== '')
      return failed(`missing: ${missing}`, "use your distribution's own kernel, or write: cni: flannel");
    return ok('BTF, and BPF for tc and cgroups');
  },
};

export const overlayCheck: HostCheck = {
  id: 'overlayfs',
  title: 'the kernel has overlayfs',
  onlyLocal: true,
  run: async (ctx, { host }) => {
    if (await hasFilesystem(host, 'overlay')) return ok('listed in /proc/filesystems');
    await host.run(ctx, ['modprobe', 'overlay']);
    if (await hasFilesystem(host, 'overlay')) return ok('loaded as a module');
    return failed('overlay is not in /proc/filesystems', 'modprobe overlay   # or use a kernel with CONFIG_OVERLAY_FS');
  },
};

async function hasFilesystem(host: Host, name: string): Promise<boolean> {
  return ((await host.read('/proc/filesystems')) ?? '')
    .split('\n')
    .some((line) => line.trim().split(/\s+/).at(-1) === name);
}

export const CGROUP_SCRIPT: string = libraryCall('cgroups', 'cgroup_facts');

export const cgroupCheck: HostCheck = {
  id: 'cgroups',
  title: 'the cgroup controllers for pods are enabled',
  onlyLocal: true,
  run: async (ctx, { host }) => {
    const { exitCode, stdout, stderr } = await host.run(ctx, scriptArgv(CGROUP_SCRIPT));
    if (exitCode !== 0) return unchecked(`the test failed to run: ${stderr.trim()}`);
    const facts = parseCgroupFacts(recordsOf(stdout)('cgroup'));
    const problem = cgroupProblem(facts);
    return problem === undefined ? ok(`cgroup ${facts.cgroup}`) : failed(problem.what, problem.fix);
  },
};

/** With low limits, kubelets fail with "too many open files" after some minutes. */
export const sysctlCheck: HostCheck = {
  id: 'sysctls',
  title: 'kernel limits are high enough, or can be raised',
  onlyLocal: true,
  run: async (_ctx, { host }) => {
    const low: string[] = [];
    const settings: string[] = [];
    const unread: string[] = [];
    for (const [name, need] of Object.entries(MINIMUM_SYSCTLS)) {
      const value = Number((await host.read(`/proc/sys/${name.replaceAll('.', '/')}`)) ?? Number.NaN);
      if (Number.isNaN(value)) unread.push(name);
      if (value < need) {
        low.push(`${name}=${need} (is ${value})`);
        settings.push(`${name}=${need}`);
      }
    }
    const mounts = low.length === 0 ? '' : await host.read('/proc/self/mounts');
    if (mounts === undefined) return unchecked('/proc/self/mounts cannot be read');
    const isReadOnly = /^\S+ \/proc\/sys \S+ ro[,\s]/m.test(mounts);
    if (isReadOnly)
      return failed(
        `too low and /proc/sys is read-only: ${low.join(', ')}`,
        `on the host: sysctl -w ${settings.join(' ')}`,
      );
    if (unread.length > 0) return unchecked(`${unread.join(', ')} cannot be read`);
    if (low.length === 0) return ok('all are high enough');
    return ok(`quorate up raises ${low.join(', ')}, and quorate down restores them`);
  },
};

/** HAProxy derives maxconn from the hard limit. */
const NOFILE_MIN = 4096;
const RECOMMENDED_NOFILE = 16_384;

/** A load balancer needs two file descriptors for each connection. */
export const nofileCheck: HostCheck = {
  id: 'open-files',
  title: 'the open file limit is high enough',
  onlyLocal: true,
  run: async (_ctx, { host }) => {
    const limits = (await host.read('/proc/self/limits')) ?? '';
    const hard = /^Max open files\s+\S+\s+(\S+)/m.exec(limits)?.[1];
    if (hard === undefined) return unchecked('/proc/self/limits has no value');
    const value = hard === 'unlimited' ? Number.POSITIVE_INFINITY : Number(hard);
    const evidence = `hard limit ${hard}`;
    const fix = 'raise it where quorate is started: ulimit -Hn 524288   # or LimitNOFILE= in its unit';
    if (value < NOFILE_MIN) return failed(evidence, fix);
    if (value < RECOMMENDED_NOFILE) return warning(`${evidence}; load balancers will accept fewer connections`, fix);
    return ok(evidence);
  },
};
