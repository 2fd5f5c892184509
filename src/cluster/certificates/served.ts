// Reads the certificates that a machine's ports serve, and that its kubeconfigs and components use. Runs on the
// machine, because firewalls protect the ports of etcd, the scheduler and the controller-manager.

import type { Context } from '../../core/context.ts';
import { recordsOf } from '../../core/processes/script.ts';
import { fromBase64 } from '../../core/text.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { ServingPort } from '../../pki/serving.ts';
import serving from './serving.sh';

/** A kubeconfig on a machine, without its secrets. */
export interface KubeconfigFacts {
  readonly path: string;
  /** URL. */
  readonly server: string;
  /** The CA that the kubeconfig trusts, as PEM. */
  readonly caBundle: string;
}

/** The certificates that a machine serves and uses. */
export interface ServingFacts {
  /** PEM by target; ports that do not respond are absent. */
  readonly presented: Readonly<Record<string, string>>;
  readonly kubeconfigs: readonly KubeconfigFacts[];
  /** Running components of NEEDS_RESTART_TO_RELOAD. fresh: started after its file was last written. */
  readonly programs: Readonly<Record<string, 'fresh' | 'stale'>>;
}

/** Parses what the script prints. */
export function parseServingFacts(text: string): ServingFacts {
  const of = recordsOf(text);
  const programs: Record<string, 'fresh' | 'stale'> = {};
  // During a restart, the old and the new process overlap for a moment. The old one counts.
  for (const [name = '', state] of of('program'))
    if (programs[name] !== 'stale') programs[name] = state === 'stale' ? 'stale' : 'fresh';
  return {
    presented: Object.fromEntries(
      of('served').flatMap(([target = '', data = '']) => (data === '' ? [] : [[target, fromBase64(data)]])),
    ),
    kubeconfigs: of('conf').map(([path = '', server = '', data = '']) => ({
      path,
      server,
      caBundle: fromBase64(data),
    })),
    programs,
  };
}

/** Reads the serving facts in one command. Throws MACHINE_UNREACHABLE and the errors of Machine.exec. */
export async function readServingFacts(
  ctx: Context,
  machine: Machine,
  ports: readonly ServingPort[],
): Promise<ServingFacts> {
  const targets = ports.map(({ target }) => target);
  return parseServingFacts((await runScript(ctx, machine, serving, targets, { timeoutMs: 30_000 })).stdout);
}
