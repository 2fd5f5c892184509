// The credentials with which quorate itself uses the API.

import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { sharedValue } from '../../core/sharing.ts';
import { firstResponse } from '../../core/time/late.ts';
import { isTimeout } from '../../core/time/timeout-error.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { daysLeftByPath, describeExpiry, hasCaHash } from '../../pki/inspect.ts';
import { identityOf } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { clusterBackend } from '../backend.ts';

/**
 * Reads the admin kubeconfig from the first reachable control plane whose copy has not expired; each machine renews its
 * own. Throws API_UNREACHABLE with each machine's reason.
 */
export function readOperatorKubeconfig(ctx: Context, fleet: Fleet, path?: string): Promise<string> {
  return sharedValue(ctx, `kubeconfig ${fleet.spec.name} ${path}`, (own) => readFromAny(own, fleet, path));
}

async function readFromAny(ctx: Context, fleet: Fleet, path?: string): Promise<string> {
  const { spec } = fleet;
  const paths = path === undefined ? clusterBackend(spec).adminKubeconfigs : [path];
  let isExpired = false;
  const readFrom = async (own: Context, machine: Machine): Promise<string> => {
    const problems: string[] = [];
    for (const candidate of paths) {
      const text = Buffer.from((await machine.readFile(own, candidate)) ?? '').toString();
      const problem = whyUnusable(spec, candidate, text);
      if (problem === undefined) return text;
      problems.push(problem.text);
      isExpired ||= problem.isExpired === true;
    }
    throw new QuorateError('API_UNREACHABLE', problems.join('; '));
  };
  return firstResponse(ctx, fleet.controlPlanes, readFrom, (errors) => {
    const reasons = fleet.controlPlanes.map(({ name }, at) => `  ${name}: ${messageOf(errors[at])}`);
    return new QuorateError(
      'API_UNREACHABLE',
      `no control plane of ${spec.name} has a usable ${paths.at(-1)}\n${reasons.join('\n')}`,
      {
        hint: isExpired ? 'run: quorate certs renew' : undefined,
        data: { timedOut: errors.some((error) => isTimeout(error)) },
      },
    );
  });
}

function whyUnusable(spec: ClusterSpec, path: string, text: string): { text: string; isExpired?: true } | undefined {
  if (text === '') return { text: `has no ${path}` };
  const identity = identityOf(spec);
  if (identity !== undefined && !hasCaHash(caOf(text), identity.ca))
    return { text: `its ${path} does not embed the cluster's CA` };
  const days = clientDaysLeft(text);
  return days < 0 ? { text: `its ${path} ${describeExpiry(days)}`, isExpired: true } : undefined;
}

/** Whole days until the kubeconfig's client certificate expires; 0 for a kubeconfig with a token. */
function clientDaysLeft(kubeconfig: string): number {
  const data = /client-certificate-data:\s*(\S+)/.exec(kubeconfig)?.[1];
  if (data === undefined) return 0;
  const [client] = daysLeftByPath({ client: Buffer.from(data, 'base64').toString() }, Date.now());
  return client?.days ?? 0;
}

/** The PEM of the CA bundle that a kubeconfig embeds. */
export function caOf(kubeconfig: string): string {
  const data = /certificate-authority-data:\s*(\S+)/.exec(kubeconfig)?.[1] ?? '';
  return Buffer.from(data, 'base64').toString();
}
