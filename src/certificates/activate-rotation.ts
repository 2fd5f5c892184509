// Activates new keys where a control plane restart is not enough: pods get the new CA bundle or new tokens, API
// servers load the encryption keys, and Secrets are re-encrypted.
import { createHash } from 'node:crypto';
import type { Phase, Step } from '../change/plan/step.ts';
import type { Toolbox } from '../change/plan/toolbox.ts';
import { countByEncryption } from '../cluster/etcd/raw-prefixes.ts';
import { rewriteSecrets } from '../cluster/kube/rewrite-secrets.ts';
import {
  describeWorkload,
  forCaBundle,
  forTokenKey,
  namespacesWithStaleCa,
  type RestartReason,
  restartFor,
  rolloutProblem,
  staleAddons,
  type Workload,
  workloadsWithStaleCa,
} from '../cluster/pods/stale-pods.ts';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { hostPort } from '../core/network/host-port.ts';
import { lastLine } from '../core/text.ts';
import { scaled } from '../core/time/time-factor.ts';
import { waitFor } from '../core/time/wait.ts';
import { runScript } from '../node/scripts/script.ts';
import { ENCRYPTION_CONFIG_PATH } from '../pki/names.ts';
import { API_SERVER_PORT } from '../spec/network/ports.ts';
import { controlPlanes, etcdMachines, type MachineSpec } from '../spec/types.ts';
import loadedEncryptionScript from './loaded-encryption.sh';

/**
 * The controller-manager publishes the CA bundle once it is the leader again; a lease that was not released expires
 * after 15 s.
 */
const PUBLISH_DEADLINE_MS = 180_000;
/** A DaemonSet replaces its pods node by node. */
const ROLLOUT_DEADLINE_MS = 900_000;

const RESTART_ADDONS = "restart quorate's own add-ons, one after the other";

/** Restarts quorate's own add-ons once every namespace has the CA bundle; with `restartsOthers` all workloads. */
export function publishCaBundle(restartsOthers: boolean): Phase {
  const step = (id: string, title: string, run: Step['run']): Step => ({
    id,
    lane: 'publish',
    title,
    why: 'the CA bundle has changed',
    run,
  });
  return {
    id: 'publish-authorities',
    title: 'Distribute the CA bundle to pods',
    plan: () => [
      step('namespaces', 'wait until every namespace has the CA bundle', awaitPublished),
      step('addons', RESTART_ADDONS, async (ctx, tools) => {
        await restartAddons(ctx, tools, forCaBundle(await currentCaBundle(ctx, tools)));
      }),
      ...(restartsOthers
        ? [
            step('workloads', 'restart other workloads that loaded the old CA bundle', async (ctx, tools) => {
              const { workloads } = await workloadsWithStaleCa(await tools.kube(ctx));
              await restartAll(ctx, tools, workloads, forCaBundle(await currentCaBundle(ctx, tools)));
            }),
          ]
        : []),
    ],
  };
}

/** A new pod gets a new token. */
export function renewAddonTokens(publicKey: string): Phase {
  const step: Step = {
    id: 'addons',
    lane: 'publish',
    title: RESTART_ADDONS,
    why: 'their tokens are signed by the old key',
    run: (ctx, tools) => restartAddons(ctx, tools, forTokenKey(publicKey)),
  };
  return { id: 'renew-tokens', title: 'Give add-ons tokens of the new key', plan: () => [step] };
}

async function restartAddons(ctx: Context, tools: Toolbox, reason: RestartReason): Promise<void> {
  await restartAll(ctx, tools, await staleAddons(await tools.kube(ctx), reason), reason);
}

async function currentCaBundle(ctx: Context, tools: Toolbox): Promise<string> {
  const { certificate, chain } = (await tools.shared(ctx)).cas.ca;
  return chain ?? certificate;
}

async function awaitPublished(ctx: Context, tools: Toolbox): Promise<void> {
  const caBundle = await currentCaBundle(ctx, tools);
  const condition = 'every namespace has the CA bundle (ConfigMap kube-root-ca.crt)';
  await waitFor(ctx, { condition, deadlineMs: PUBLISH_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const behind = await namespacesWithStaleCa(await tools.kube(ctx), caBundle);
    return behind.length === 0 ? true : `not yet: ${behind.slice(0, 5).join(', ')}`;
  });
}

/** One after the other, so that a problem affects only one workload. */
async function restartAll(
  ctx: Context,
  tools: Toolbox,
  workloads: readonly Workload[],
  reason: RestartReason,
): Promise<void> {
  for (const workload of workloads) {
    await restartFor(await tools.kube(ctx), workload, reason);
    const condition = `${describeWorkload(workload)} runs with ${reason.what}`;
    await waitFor(ctx, { condition, deadlineMs: ROLLOUT_DEADLINE_MS, intervalMs: 1_000 }, async () => {
      return (await rolloutProblem(await tools.kube(ctx), workload)) ?? true;
    });
  }
}

/** API servers check the file once a minute (k8s.io/apiserver, EncryptionConfigFileChangePollDuration). */
const RELOAD_DEADLINE_MS = 180_000;

/** Waits until every API server uses the encryption configuration on the machines: `content`. */
export function awaitEncryptionConfig(content: string): Phase {
  return {
    id: 'await-encryption-config',
    title: 'Wait until every API server has loaded the encryption configuration',
    plan: (spec) =>
      controlPlanes(spec).map((machine) => ({
        id: `${machine.name}/encryption-config`,
        lane: machine.name,
        machine: machine.name,
        title: `wait until its API server has loaded ${ENCRYPTION_CONFIG_PATH}`,
        why: 'API servers check the file once a minute',
        run: (ctx, tools) => awaitLoaded(ctx, tools, machine, content),
      })),
  };
}

/** The metrics of an API server contain the hash of the configuration that it uses. */
async function awaitLoaded(ctx: Context, tools: Toolbox, { name, address }: MachineSpec, content: string) {
  const wanted = `sha256:${createHash('sha256').update(content).digest('hex')}`;
  const server = `https://${hostPort(address, API_SERVER_PORT)}`;
  const machine = tools.fleet.machine(name);
  const args = [server, `${scaled(10)}s`];
  const condition = `the API server of ${name} uses the new ${ENCRYPTION_CONFIG_PATH}`;
  await waitFor(ctx, { condition, deadlineMs: RELOAD_DEADLINE_MS, intervalMs: 3_000 }, async () => {
    const options = { allowFailure: true, timeoutMs: 20_000 };
    const { stdout, stderr, exitCode } = await runScript(ctx, machine, loadedEncryptionScript, args, options);
    if (exitCode !== 0) return `its metrics cannot be read: ${stderr.trim().slice(0, 200)}`;
    return stdout.includes(`hash="${wanted}"`) ? true : 'the API server still uses the previous configuration';
  });
}

const SECRETS = '/registry/secrets/';

/** Encrypts every Secret again, and checks that the raw data in etcd begins with this mark (encryptionPrefix). */
export function encryptSecrets(mark: string): readonly Phase[] {
  const rewrite: Phase = {
    id: 'rewrite-secrets',
    title: 'Re-encrypt every Secret',
    plan: () => [
      {
        id: 'secrets',
        lane: 'secrets',
        title: 'rewrite every Secret, unchanged',
        why: 'stored Secrets are encrypted with the old key',
        run: async (ctx, tools) => {
          const written = await rewriteSecrets(ctx, () => tools.kube(ctx));
          ctx.emit('note', { text: `rewrote ${written} ${written === 1 ? 'Secret' : 'Secrets'}` });
        },
      },
    ],
  };
  const verify: Phase = {
    id: 'verify-encryption',
    title: "Check etcd's raw data",
    plan: () => [
      {
        id: 'raw-bytes',
        lane: 'secrets',
        title: `check that every value below ${SECRETS} begins with ${mark}`,
        why: 'the old key can be removed only when nothing uses it',
        run: (ctx, tools) => requireEncrypted(ctx, tools, mark),
      },
    ],
  };
  return [rewrite, verify];
}

async function requireEncrypted(ctx: Context, tools: Toolbox, mark: string): Promise<void> {
  const counts = await countSecrets(ctx, tools);
  const found = [...counts].map(([prefix, number]) => `${number} × ${prefix}`).join(', ') || 'no Secrets';
  if ([...counts.keys()].every((prefix) => prefix === mark)) {
    ctx.emit('note', { text: `in etcd below ${SECRETS}: ${found}` });
    return;
  }
  throw new QuorateError('ROTATION_REFUSED', `some Secrets in etcd do not begin with ${mark}: ${found}`, {
    hint: 'run the same command again to re-encrypt them',
    data: { counts: Object.fromEntries(counts) },
  });
}

/** Secrets in etcd by the first bytes of their values, from the first member that answers. */
async function countSecrets(ctx: Context, { fleet }: Toolbox): Promise<ReadonlyMap<string, number>> {
  const reasons: string[] = [];
  for (const { name } of etcdMachines(fleet.spec)) {
    try {
      return await countByEncryption(ctx, fleet.machine(name), SECRETS);
    } catch (error) {
      if (ctx.signal.aborted) throw error;
      reasons.push(`\n  ${name}: ${lastLine(messageOf(error))}`);
    }
  }
  throw new QuorateError('ETCD_UNAVAILABLE', `no etcd member could list all Secrets${reasons.join('')}`);
}
