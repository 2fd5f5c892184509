import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { mergeBundles } from '../../pki/chain.ts';
import { chainPath } from '../../pki/names.ts';
import { trustAnchors } from '../../pki/trust-anchors.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';

/**
 * The CA bundle for a person's kubeconfig. Clients that use OpenSSL, such as Python's, need the root. Kubeconfigs on
 * machines lack it, because kubeadm would publish it to joining kubelets. Throws MACHINE_UNREACHABLE.
 */
export async function withChain(
  ctx: Context,
  spec: ClusterSpec,
  openFleet: () => Fleet,
  bundle: string,
): Promise<string> {
  if (!isOurs(spec, 'pki') || trustAnchors(bundle) === undefined) return bundle;
  for (const machine of openFleet().controlPlanes) {
    const chain = await machine.readFile(ctx, chainPath('ca')).catch(() => null);
    if (chain !== null) return mergeBundles(bundle, Buffer.from(chain ?? '').toString());
  }
  throw new QuorateError('MACHINE_UNREACHABLE', `no control plane answers, so ${chainPath('ca')} cannot be read`);
}
