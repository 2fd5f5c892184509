// Backups of adopted clusters, and hosts that have lost their disks.
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { quorate } from '../../support/cli.ts';
import type { Cluster } from './owned-cluster.ts';

export const NAME = 'keep';

const OWNERS_FILES = `for place in /etc/kubernetes /etc/haproxy /etc/keepalived /etc/ssl/etcd /etc/etcd.env /var/lib/kubelet/*.*; do
  [ ! -e $place ] || find $place -name tmp -prune -o -printf '%p %y %m %u %g %l\\n' -type f -exec sha256sum {} +; done | sort`;
export const filesOf = (c: Cluster, hosts: readonly string[]) =>
  Promise.all(hosts.map((host) => c.hosts.run(host, OWNERS_FILES)));

export async function json<T>(c: Cluster, ...args: readonly string[]): Promise<T> {
  const { stdout } = await quorate([...args, '-f', c.file, '-o', 'json'], { env: c.env });
  return JSON.parse(stdout) as T;
}

/** Returns the path of a new backup on this host. */
export async function save(c: Cluster): Promise<string> {
  const directory = join(c.hosts.directory, 'backups');
  rmSync(directory, { recursive: true, force: true });
  await c.run('backup', 'save', '--to', directory);
  return join(directory, readdirSync(directory).find((name) => name.endsWith('.age')) ?? '');
}

/** Gives the hosts empty disks, and runs the commands that the refusal of a restore names. */
export async function replaceDisks(c: Cluster, archive: string, hosts: readonly string[]): Promise<void> {
  await c.hosts.add(...hosts);
  const { exitCode, stderr } = await c.attempt('restore', archive, '--confirm', NAME);
  expect(exitCode).not.toBe(0);
  const fixes = [...stderr.matchAll(/on (\w+): (apt-get install .*kubeadm=.*)/g)];
  expect(fixes.map(([, host]) => host).sort()).toEqual([...hosts].sort());
  for (const host of hosts) expect(await c.hosts.run(host, 'find /etc/quorate -name adopted')).toBe('');
  await Promise.all(fixes.map(([, host = '', command = '']) => c.hosts.run(host, command)));
}
