// kubectl on a control plane, and images for nodes. It works the same whether quorate or kubeadm built the cluster.
import type { Context } from '../../../src/core/context.ts';
import type { Fleet } from '../../../src/machines/fleet.ts';
import { API_SERVER_PORT } from '../../../src/spec/network/ports.ts';
import { DEADLINE_MS } from '../wait.ts';

export interface Admin {
  readonly ctx: Context;
  readonly fleet: Fleet;
  /** Runs a command on a machine, and returns its output. */
  run(machine: string, argv: readonly string[], stdin?: string): Promise<string>;
  kubectl(...args: readonly string[]): Promise<string>;
  list<T>(...args: readonly string[]): Promise<readonly T[]>;
  apply(...objects: readonly object[]): Promise<void>;
  importImage(machine: string, archive: string): Promise<void>;
}

export function adminOf(ctx: Context, fleet: Fleet, controlPlane = 'cp1'): Admin {
  const run: Admin['run'] = async (machine, argv, stdin) =>
    (await fleet.machine(machine).exec(ctx, argv, { stdin, timeoutMs: DEADLINE_MS })).stdout.trimEnd();
  const server = `--server=https://${fleet.machine(controlPlane).address}:${API_SERVER_PORT}`;
  const kubectl = (args: readonly string[], stdin?: string) =>
    run(controlPlane, ['kubectl', '--kubeconfig=/etc/kubernetes/admin.conf', server, ...args], stdin);
  return {
    ctx,
    fleet,
    run,
    kubectl: (...args) => kubectl(args),
    list: async (...args) => JSON.parse(await kubectl(['get', ...args, '-o', 'json'])).items,
    apply: async (...items) => {
      await kubectl(['apply', '--server-side', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    },
    importImage: async (machine, archive) => {
      const path = '/var/tmp/test-image.tar';
      await fleet.machine(machine).upload(ctx, archive, path, 0o600);
      await run(machine, ['sh', '-c', `ctr -n k8s.io images import --local ${path} && rm ${path}`]);
    },
  };
}
