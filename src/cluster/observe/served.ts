// Asks a machine what its ports present, and what its kubeconfigs and programs go by. On the machine itself: etcd's
// ports are open to peers only, and those of scheduler and controller-manager are asked where no firewall is in
// between.

import type { Context } from '../../core/context.ts';
import { fromBase64 } from '../../core/text.ts';
import type { Machine } from '../../machines/machine.ts';
import { renderScript } from '../../node/script.ts';
import serving from '../../node/scripts/serving.sh';
import type { ServingPort } from '../../pki/serving.ts';

/** A kubeconfig on a machine, without what is secret in it. */
export interface KubeconfigFacts {
  readonly path: string;
  /** URL. */
  readonly server: string;
  /** The authority that it trusts, PEM. */
  readonly authority: string;
}

/** What a machine was seen to serve and to go by. */
export interface ServingFacts {
  /** PEM by target; a port that does not answer is not there. */
  readonly presented: Readonly<Record<string, string>>;
  readonly kubeconfigs: readonly KubeconfigFacts[];
  /** Programs of READ_AT_START that run, and whether each began after its file was last written. */
  readonly programs: Readonly<Record<string, 'fresh' | 'stale'>>;
}

const SERVING_SCRIPT = renderScript(serving);

/** Parses what the script prints. */
export function parseServing(text: string): ServingFacts {
  const records = text.split('\n').map((line) => line.split('\t'));
  const of = (kind: string) => records.filter(([first]) => first === kind).map(([, ...fields]) => fields);
  const programs: Record<string, 'fresh' | 'stale'> = {};
  // One that ends and one that begins run side by side for a moment: the old one counts.
  for (const [name = '', state] of of('program'))
    if (programs[name] !== 'stale') programs[name] = state === 'stale' ? 'stale' : 'fresh';
  return {
    presented: Object.fromEntries(
      of('served').flatMap(([target = '', data = '']) => (data === '' ? [] : [[target, fromBase64(data)]])),
    ),
    kubeconfigs: of('conf').map(([path = '', server = '', data = '']) => ({
      path,
      server,
      authority: fromBase64(data),
    })),
    programs,
  };
}

/** Reads it in one command. Throws MACHINE_UNREACHABLE and what a command can throw. */
export async function readServing(
  ctx: Context,
  machine: Machine,
  ports: readonly ServingPort[],
): Promise<ServingFacts> {
  const targets = ports.map(({ target }) => target);
  const argv = ['sh', '-c', SERVING_SCRIPT, 'serving', ...targets];
  return parseServing((await machine.exec(ctx, argv, { timeoutMs: 30_000 })).stdout);
}
