// Keeps new pods Pending by holding the scheduler's Lease. Unlike a cordon, a Lease expires without a command.
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { mergePatch } from '../../../cluster/kube/resources.ts';
import type { Context } from '../../../core/context.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { sleep } from '../../../core/time/wait.ts';

const LEASE = { namespace: 'kube-system', name: 'kube-scheduler' } as const;
const HOLDER = 'quorate_machine-stop';
/** After the next boot, schedulers wait this long too. */
const LEASE_SECONDS = 30;
const RENEW_MS = 5_000;

/**
 * Returns once the former leader has given up, and renews the Lease until `ctx` aborts. Throws API_UNREACHABLE,
 * KUBE_FAILED.
 */
export async function pauseScheduler(ctx: Context, kube: KubeClient): Promise<void> {
  const { spec } = await kube.get('Lease', LEASE);
  await takeLease(kube);
  void keepLease(ctx, kube);
  // A leader schedules until its renew deadline, which is shorter than its lease.
  await sleep((spec?.leaseDurationSeconds ?? 0) * 1000, ctx);
}

async function takeLease(kube: KubeClient): Promise<void> {
  const renewTime = new Date().toISOString().replace('Z', '000Z');
  const spec = { holderIdentity: HOLDER, leaseDurationSeconds: scaled(LEASE_SECONDS), renewTime };
  await kube.patch('pause the scheduler', 'Lease', LEASE, mergePatch({ spec }));
}

async function keepLease(ctx: Context, kube: KubeClient): Promise<void> {
  while (!ctx.signal.aborted) {
    try {
      await sleep(RENEW_MS, ctx);
      await takeLease(kube);
    } catch {
      // The API ends with the control planes. If the Lease expires sooner, the kubelets stop the new pods.
    }
  }
}
