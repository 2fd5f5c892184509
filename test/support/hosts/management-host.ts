// A host of the rack outside the cluster, which runs the fence watcher under the systemd unit of the guide.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { silentContext } from '../../../src/core/context.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { BMC_PASSWORD } from '../fencing/bmc.ts';
import { PASSWORD_FILE } from '../fencing/rack-devices.ts';
import { DEADLINE_MS } from '../wait.ts';
import packTools from './management-host.sh';
import type { Rack } from './rack.ts';

const UNIT = 'quorate-fence';
const UNIT_PATH = `/etc/systemd/system/${UNIT}.service`;
const GUIDE = 'docs/guides/fence-watcher.md';
const POLL_MS = 2_000;
const ctx = silentContext();

async function run(host: Machine, script: string, stdin = ''): Promise<string> {
  return (await host.exec(ctx, ['sh', '-ec', script], { stdin, timeoutMs: DEADLINE_MS })).stdout;
}

/** `quorate`: the directory of an installed one. `key`: for the user ops of the other hosts. */
export async function installManagementHost(rack: Rack, name: string, quorate: string, key: string): Promise<void> {
  await rack.install(name);
  const host = rack.console(name);
  const directory = await mkdtemp(join(tmpdir(), 'quorate-management-'));
  try {
    await writeFile(join(directory, 'status'), await run(host, 'cat /var/lib/dpkg/status'));
    await execa('sh', ['-c', packTools, 'pack-tools', quorate, process.execPath, key], { cwd: directory });
    await host.upload(ctx, join(directory, 'tools.tar'), '/root/tools.tar', 0o600);
    await run(host, 'tar -C / --keep-directory-symlink -xf /root/tools.tar; rm /root/tools.tar');
  } finally {
    await rm(directory, { recursive: true });
  }
}

export class WatcherUnit {
  readonly lines: string[] = [];
  readonly #host: Machine;
  readonly #print: (line: string) => void;
  readonly #sinceSeconds = Date.now() / 1000;
  #kills = 0;
  #isStopped = false;
  #following: Promise<void> | undefined;
  #failure: unknown;

  constructor(host: Machine, print: (line: string) => void) {
    this.#host = host;
    this.#print = print;
  }

  async start(clusterYaml: string): Promise<void> {
    const unit = /^```ini\n(.*?)^```/ms.exec(await readFile(GUIDE, 'utf8'))?.[1];
    const timeFactor = `[Service]\nEnvironment=QUORATE_TIME_FACTOR=${process.env.QUORATE_TIME_FACTOR ?? ''}\n`;
    await run(this.#host, `cat > ${UNIT_PATH}`, unit);
    await run(this.#host, `mkdir -p ${UNIT_PATH}.d; cat > ${UNIT_PATH}.d/time-factor.conf`, timeFactor);
    await run(this.#host, 'mkdir -p /etc/quorate; cat > /etc/quorate/cluster.yaml', clusterYaml);
    await run(this.#host, `umask 077; cat > /etc/quorate/${PASSWORD_FILE}`, BMC_PASSWORD);
    // Hosts may have been reinstalled since an earlier start.
    await run(this.#host, `rm -f /root/.ssh/known_hosts; systemctl enable --now ${UNIT}`);
    this.#following = this.#follow().catch((error: unknown) => {
      this.#failure = error;
    });
  }

  async #follow(): Promise<void> {
    for (; !this.#isStopped; await sleep(POLL_MS)) {
      const restarts = await this.#property('NRestarts');
      await this.#readLog();
      if (restarts > this.#kills) throw new Error(`the watcher has exited:\n${this.lines.slice(-20).join('\n')}`);
    }
  }

  async #readLog(): Promise<void> {
    const log = await run(this.#host, `journalctl --unit ${UNIT} --output cat --since @${this.#sinceSeconds}`);
    for (const line of log.split('\n').filter(Boolean).slice(this.lines.length)) {
      this.lines.push(line);
      this.#print(`watcher: ${line}`);
    }
  }

  async #property(name: string): Promise<number> {
    return Number(await run(this.#host, `systemctl show --value --property ${name} ${UNIT}`));
  }

  /** Fails early if the watcher exits. */
  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    for (const endMs = Date.now() + DEADLINE_MS; Date.now() < endMs; await sleep(POLL_MS)) {
      if (this.#failure !== undefined) throw this.#failure;
      if (await holds()) return;
    }
    throw new Error(`waited ${DEADLINE_MS / 60_000} minutes until ${what}:\n${this.lines.slice(-20).join('\n')}`);
  }

  logs(pattern: RegExp): Promise<void> {
    return this.until(`the watcher logs ${pattern}`, () => this.lines.some((line) => pattern.test(line)));
  }

  /** systemd starts it again. */
  async kill(): Promise<void> {
    this.#kills += 1;
    await run(this.#host, `systemctl kill --kill-who main --signal KILL ${UNIT}`);
  }

  async residentMiB(): Promise<number> {
    const status = await run(this.#host, `cat /proc/${await this.#property('MainPID')}/status`);
    return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1024);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#following;
    await run(this.#host, `systemctl disable --now ${UNIT}`);
    await this.#readLog();
  }
}
