// A cluster of one shape for the tests of a `describe`, and quorate as its owner runs it.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { type Document, parseDocument } from 'yaml';
import { type CliResult, quorate } from '../../support/cli.ts';
import { startWriter, type Writer } from '../../support/clients/creating-client.ts';
import { Hosts } from './hosts.ts';
import { kubectlOn } from './kubeadm.ts';
import { makeShape } from './shapes.ts';
import { pullSoftware, VERSIONS } from './software.ts';

export interface ShapeOptions {
  /** Default: the newest. */
  readonly version?: string;
  /** What the hosts can upgrade to. Default: the newest. */
  readonly later?: readonly string[];
}

/** Places that change while a cluster runs. */
const CHANGING = [
  '/var/log',
  '/var/cache',
  '/var/tmp',
  '/tmp',
  '/var/lib/cni',
  '/var/lib/systemd',
  '/data/etcd',
  '/root/.kube',
  '/var/lib/apt/lists',
  '/var/lib/dpkg',
];
const PRUNE = CHANGING.map((path) => `-path ${path} -prune -o`).join(' ');
const LIST_FILES = `{ find / -xdev ${PRUNE} -type f -printf '%p %m %u %g %s\\n' -o -printf '%p %y %m %u %g %l\\n'
  find /etc /var/lib/kubelet/*.* -type f -exec sha256sum {} +; dpkg-query -W -f '\${Package} \${Version} \${Status}\\n'; } | sort`;

/**
 * `name` is the cluster's, `prefix` the first three bytes of its /24. With QUORATE_TEST_KEEP=1 the hosts stay,
 * switched off, and the next run starts from the saved disks of the shape.
 */
export function useShape(letter: string, name: string, prefix: string, options: ShapeOptions = {}) {
  const { version = VERSIONS[0], later = [VERSIONS[0]] } = options;
  const keep = process.env.QUORATE_TEST_KEEP === '1';
  const hosts = new Hosts(name, prefix, [...new Set([...later, version])]);
  const at = (file: string) => join(hosts.directory, file);
  const [file, kubeconfig] = [at('cluster.yaml'), at('kubeconfig')];
  const env = { QUORATE_SSH_CONFIG: at('config'), QUORATE_STATE_DIR: at('state'), KUBECONFIG: at('user-kubeconfig') };
  const access = ['--kubeconfig', kubeconfig, '--ssh-user', 'root', '--ssh-key', hosts.ssh.keyPath];
  const logged = async (args: readonly string[]): Promise<CliResult> => {
    const result = await quorate(args, { env });
    const stdout = args[0] === 'kubeconfig' ? '(a private key)' : result.stdout;
    process.stdout.write(`$ quorate ${args.join(' ')}\n${result.stderr}\n${stdout}\nexit ${result.exitCode}\n`);
    return result;
  };

  beforeAll(async () => {
    for (const one of hosts.versions) await pullSoftware(one);
    await makeShape(hosts, letter, version, keep);
  });
  afterAll(() => (keep ? hosts.kill() : hosts.remove()));

  return {
    hosts,
    file,
    kubeconfig,
    /** For a quorate that the test starts itself. */
    env,
    /** `quorate adopt` with access to the cluster. It never throws for an exit code. */
    adopt: (...args: readonly string[]) => logged(['adopt', ...access, '--name', name, '--out', file, ...args]),
    /** A command on the adopted cluster. It never throws for an exit code. */
    attempt: (...args: readonly string[]) => logged([...args, '-f', file]),
    /** The same. Fails unless it exits with 0, and returns its standard output. */
    run: async (...args: readonly string[]): Promise<string> => {
      const { exitCode, stdout, stderr } = await logged([...args, '-f', file]);
      expect(exitCode, stderr).toBe(0);
      return stdout;
    },
    edit: (change: (document: Document) => void): void => edit(file, change),
    /** Makes empty hosts, and adds them to cluster.yaml. */
    addControlPlanes: (...names: readonly string[]) => addControlPlanes(hosts, file, names),
    kubectl: (args: string, host = 'cp1', input = '') => kubectlOn(hosts, host, args, input),
    write: (intervalMs?: number): Writer => startWriter(readFileSync(kubeconfig, 'utf8'), { intervalMs }),
    /** A line for each file and package of every host. */
    files: async (): Promise<readonly string[]> => {
      const list = async (host: string) => (await hosts.run(host, LIST_FILES)).replace(/^/gm, `${host} `).split('\n');
      return (await Promise.all(hosts.present.map(list))).flat();
    },
    /** The process IDs of everything that serves, to show that nothing has restarted. */
    processes: (): Promise<readonly string[]> => {
      const names = 'etcd|kube-apiserver|kubelet|containerd|kube-proxy|coredns|haproxy|keepalived';
      return Promise.all(hosts.present.map((host) => hosts.run(host, `pgrep -lx '${names}' || true`)));
    },
  };
}

export type Cluster = ReturnType<typeof useShape>;

function edit(file: string, change: (document: Document) => void): void {
  const document = parseDocument(readFileSync(file, 'utf8'));
  change(document);
  writeFileSync(file, String(document));
}

async function addControlPlanes(hosts: Hosts, file: string, names: readonly string[]): Promise<void> {
  await hosts.add(...names);
  for (const name of names) {
    const ssh = { host: hosts.address(name), user: 'root', keyPath: hosts.ssh.keyPath };
    const machine = { name, role: 'control-plane', ssh };
    edit(file, (document) => document.addIn(['spec', 'machines'], document.createNode(machine)));
  }
}

/** Lines that only one side has, with - or +. */
export function changedLines(before: readonly string[], after: readonly string[]): readonly string[] {
  const [old, current] = [new Set(before), new Set(after)];
  const gone = before.filter((line) => !current.has(line)).map((line) => `- ${line}`);
  return [...gone, ...after.filter((line) => !old.has(line)).map((line) => `+ ${line}`)];
}
