// EC2 instances that are containers with systemd, from the image of local machines. They have no default route.
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { parse } from 'yaml';
import { shellQuote } from '../../../src/core/text.ts';
import { managedCgroups, removeClusterCgroups, signalQuietly } from '../../../src/machines/local/cgroups.ts';
import { readHostFacts } from '../../../src/machines/local/host-facts.ts';
import launchMachine from '../../../src/machines/local/launch-machine.sh';
import { findInitPid, liveSupervisor } from '../../../src/machines/local/supervisor.ts';
import { until } from '../../support/wait.ts';
import { BALANCER, BRIDGE, type Network } from './network.ts';

const AWS_CLI = '/var/cache/quorate/test-aws/awscli';
const CLUSTER = `rke2-boot-${process.pid}`;
const DATA_DISK = '/var/lib/rancher/rke2/server/db';

/** As Terraform has created it. */
export interface Instance {
  readonly address: string;
  readonly userData: string;
}

interface CloudConfig {
  readonly bootcmd?: unknown;
  readonly write_files: readonly { readonly path: string; readonly content: string; readonly permissions?: string }[];
  readonly runcmd: readonly (readonly string[])[];
}

const oneshot = (commands: readonly string[], unit = '') =>
  `[Unit]\n${unit}\n[Service]\nType=oneshot\n${commands.map((command) => `ExecStart=${command}\n`).join('')}`;

/** What the image and AWS would provide. Of cloud-init, only write_files and runcmd are done. */
function filesOf(name: string, { address, userData }: Instance, endpoint: string): CloudConfig['write_files'] {
  const { write_files: files, runcmd } = parse(userData) as CloudConfig;
  const network = ['ip link set lo up', `ip address add ${address}/16 dev host0`, 'ip link set host0 up'];
  const once = [...runcmd.map((argv) => argv.map(shellQuote).join(' ')), 'touch /var/lib/runcmd'];
  const environment = [
    `AWS_ENDPOINT_URL=http://${BALANCER}`,
    `AWS_EC2_METADATA_SERVICE_ENDPOINT=http://${BALANCER}:81/`,
    'AWS_METADATA_SERVICE_TIMEOUT=60',
    'AWS_MAX_ATTEMPTS=1',
    'CURL_CA_BUNDLE=/test/tls.pem',
  ];
  return [
    ...files,
    { path: '/etc/hostname', content: name },
    { path: '/etc/hosts', content: `127.0.0.1 localhost ${name}\n${BALANCER} ${endpoint} get.rke2.io\n` },
    {
      path: '/etc/systemd/system/quorate-boot.service',
      content: oneshot(network, 'DefaultDependencies=no\nBefore=sysinit.target'),
    },
    { path: '/etc/systemd/system/runcmd.service', content: oneshot(once, 'ConditionPathExists=!/var/lib/runcmd') },
    {
      path: '/etc/systemd/system/rke2-boot.service.d/test.conf',
      content: `[Service]\nEnvironment=${environment.join(' ')}\nStandardOutput=append:/test/logs/${name}\n`,
    },
    {
      path: '/usr/local/bin/aws',
      permissions: '0755',
      content: `#!/bin/sh\necho "$*" >> /test/calls/${name}\nexec ${AWS_CLI}/bin/aws "$@"\n`,
    },
  ];
}

export class Instances {
  private readonly running = new Map<string, PromiseLike<unknown>>();
  private readonly network: Network;
  private readonly endpoint: string;

  constructor(network: Network, endpoint: string) {
    this.network = network;
    this.endpoint = endpoint;
  }

  private at(name: string, part = ''): string {
    return join(this.network.directory, 'instances', name, part);
  }

  /** Launches the instance, or starts it again with its disks. */
  async start(name: string, instance: Instance): Promise<void> {
    if (!existsSync(this.at(name, 'upper'))) await this.writeRootDisk(name, instance);
    for (const part of ['work', 'root', 'data']) await mkdir(this.at(name, part), { recursive: true });
    const facts = await readHostFacts();
    // Only the groups that systemd needs: CPU time stays with the test.
    const groups = managedCgroups(facts, CLUSTER, name).filter(
      (group) => facts.cgroup.version === 'v2' || /\/(systemd|unified)\//.test(group),
    );
    for (const group of groups) await mkdir(group, { recursive: true });
    const { aws, image, shared } = this.network;
    const overlay = `lowerdir=${image},upperdir=${this.at(name, 'upper')},workdir=${this.at(name, 'work')}`;
    const hasDataDisk = (parse(instance.userData) as CloudConfig).bootcmd !== undefined;
    const argv = [
      ...[`--target=${aws.pid}`, '--net', 'unshare', '--mount', 'sh', '-c', launchMachine, 'sh', ...groups, '--'],
      ...[this.at(name, 'supervisor'), overlay, this.at(name, 'root')],
      ...['env', `SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=${facts.cgroup.version === 'v2' ? 1 : 0}`],
      // /proc/sys stays read-only, apart from the parameters of the machine's own network.
      'SYSTEMD_NSPAWN_API_VFS_WRITABLE=network',
      ...['systemd-nspawn', '--quiet', '--boot', `--directory=${this.at(name, 'root')}`, '--register=no'],
      ...(facts.hasSystemd ? [] : ['--keep-unit']),
      ...[`--machine=${name}-${process.pid}`, `--network-bridge=${BRIDGE}`],
      ...['--console=read-only', '--link-journal=no', '--resolv-conf=off', '--timezone=off'],
      ...[`--bind=${shared}:/test`, `--bind-ro=${AWS_CLI}`],
      ...(hasDataDisk ? [`--bind=${this.at(name, 'data')}:${DATA_DISK}`] : []),
    ];
    const child = execa('nsenter', argv, { reject: false, stdin: 'ignore', all: true });
    this.running.set(name, child);
    await until(`${name} has booted`, async () => (child.nodeChildProcess.exitCode === null ? this.initOf(name) : 0));
    if (child.nodeChildProcess.exitCode !== null) throw new Error(`${name} does not boot: ${(await child).all}`);
  }

  private async writeRootDisk(name: string, instance: Instance): Promise<void> {
    for (const { path, content, permissions = '0644' } of filesOf(name, instance, this.endpoint)) {
      const target = join(this.at(name, 'upper'), path);
      await mkdir(dirname(target), { recursive: true });
      await writeFile(target, content, { mode: Number.parseInt(permissions, 8) });
    }
    const wants = this.at(name, 'upper/etc/systemd/system/multi-user.target.wants');
    await mkdir(wants);
    await symlink('../runcmd.service', join(wants, 'runcmd.service'));
  }

  private async initOf(name: string): Promise<number | undefined> {
    const supervisor = await liveSupervisor(this.at(name, 'supervisor'));
    return supervisor && findInitPid(supervisor);
  }

  /** A file that the instance has written. */
  read(name: string, path: string): Promise<string> {
    return readFile(join(this.at(name, 'upper'), path), 'utf8');
  }

  /** A power cut. */
  async stop(name: string): Promise<void> {
    const init = await this.initOf(name);
    if (init !== undefined) signalQuietly(init, 'SIGKILL');
    await this.running.get(name);
    this.running.delete(name);
    await rm(join(this.network.shared, 'logs', name), { force: true });
  }

  /** The next start is a new instance. Terraform keeps the data disk, unless it is told to replace that too. */
  async terminate(name: string, { keepsDataDisk = false } = {}): Promise<void> {
    await this.stop(name);
    for (const part of keepsDataDisk ? ['upper', 'work'] : ['upper', 'work', 'data'])
      await rm(this.at(name, part), { recursive: true, force: true });
  }

  async removeAll(): Promise<void> {
    for (const name of [...this.running.keys()]) await this.stop(name);
    await rm(this.at(''), { recursive: true, force: true });
    await removeClusterCgroups(await readHostFacts(), CLUSTER);
  }
}
