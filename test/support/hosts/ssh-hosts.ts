// Hosts that are reached over SSH: those of a rack, with sshd.

import { rmSync } from 'node:fs';
import { afterAll, beforeAll } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import type { ExecOptions } from '../../../src/core/processes/command.ts';
import { installSudo, makeLab, startServer } from '../../machines/drivers/ssh-subject.ts';
import { type ClusterName, clusterFile, clusterYaml, type Differences } from '../clusters.ts';
import ownBootUnit from './own-boot-unit.sh';
import { nodeImageOf, Rack, type RackOptions } from './rack.ts';
import { makeLikeUbuntu } from './ubuntu-server.ts';

interface HostOptions extends RackOptions {
  readonly likeUbuntu?: boolean;
  /** The hosts have this cluster's artifacts, which are slow to send, and can boot at other addresses. */
  readonly installedFor?: ClusterName;
}

/**
 * They are there for the tests of one file: a control plane and a worker, unless `counts` says more. `prefix`: first
 * three bytes of their /24.
 */
export function useSshHosts(name: string, prefix: string, { likeUbuntu, installedFor, ...counts }: HostOptions = {}) {
  const rack = new Rack({ name, prefix, controlPlanes: 1, workers: 1, ...counts });
  const names = rack.machines.map((machine) => machine.name);
  const lab = makeLab();
  const ctx = silentContext();

  async function install(host: string): Promise<void> {
    const image = installedFor && (await nodeImageOf(clusterFile(installedFor)));
    await rack.install(host, likeUbuntu ? { os: 'debian-13' } : undefined, image);
    await startServer(ctx, lab, rack.console(host));
    if (image) await rack.console(host).exec(ctx, ['sh', '-c', `${ownBootUnit}\nsystemctl enable ssh.service`]);
    await rack.sync(host);
  }

  beforeAll(async () => {
    await rack.prepare();
    for (const host of names) await install(host);
    if (!likeUbuntu) return;
    await Promise.all(
      names.map(async (host) => {
        await makeLikeUbuntu(ctx, rack.console(host));
        await rack.reboot(host);
      }),
    );
  });
  afterAll(async () => {
    if (process.env.QUORATE_TEST_KEEP !== undefined) return;
    await rack.remove();
    rmSync(lab.directory, { recursive: true, force: true });
    delete process.env.QUORATE_SSH_CONFIG;
  });

  return {
    rack,
    machines: rack.machines,
    keyPath: lab.keyPath,
    /** A command in a host, without SSH. */
    inside: (machine: string, ...argv: readonly string[]) => rack.console(machine).exec(ctx, argv),
    /** The same with options, such as a deadline. */
    exec: (machine: string, argv: readonly string[], options: ExecOptions) =>
      rack.console(machine).exec(ctx, argv, options),
    upload: (machine: string, from: string, to: string) => rack.console(machine).upload(ctx, from, to, 0o644),
    /** Gives the host a new disk. */
    install,
    cutPower: (machine: string) => rack.cutPower(machine),
    switchOn: (machine: string) => rack.switchOn(machine),
    /** False if this host has no package source. */
    installSudo: (machine: string) => installSudo(ctx, lab, rack.console(machine)),
    asFirmware: (done: Promise<unknown>) => rack.asFirmware(done, names),
    /** The text of a cluster.yaml that logs in to these hosts as root. */
    clusterYaml: (cluster: ClusterName, ...changes: readonly Differences[]): string =>
      clusterYaml(cluster, { machines: () => ({ ssh: { user: 'root', keyPath: lab.keyPath } }) }, ...changes),
  };
}
