import { Option } from 'commander';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { adviceFor } from '../../../cluster/advice/advice.ts';
import { createToken } from '../../../cluster/kube/access/tokens.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import type { Context } from '../../../core/context.ts';
import { shellJoin } from '../../../core/text.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import { formatBootstrapToken } from '../../../node/kubelet/bootstrap-token.ts';
import { caHash } from '../../../pki/inspect.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { parseDuration } from '../../options/duration.ts';

/** kubeadm's own default. */
const DEFAULT_TTL = '24h';

export const command: CommandDefinition = {
  kind: 'Token',
  description:
    'Creates a bootstrap token and prints it on standard output. Anyone who has it can add a worker to the cluster until it expires or is revoked. quorate keeps no copy. Once a machine has joined, run `quorate up`: it opens the firewalls of the other machines for it. Control planes cannot join by hand: add them to cluster.yaml.',
  examples: [
    ['quorate token create', ''],
    ['quorate token create --ttl 1h --description "rack 7"', ''],
    ['quorate token create --print-join-command', 'the kubeadm join command for a worker'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--ttl <duration>', 'how long it is valid')
      .argParser(parseDuration)
      .default(parseDuration(DEFAULT_TTL), DEFAULT_TTL),
    new Option('--description <text>', 'what it is for, shown by quorate token list'),
    new Option('--print-join-command', 'print the kubeadm join command instead of the token alone'),
  ],
};

/** The only place where the secret is shown. */
export interface NewToken {
  readonly id: string;
  /** id.secret, as `kubeadm join --token` takes it. */
  readonly token: string;
  /** Milliseconds since the Unix epoch. */
  readonly expiresMs: number;
  /** The command that joins a machine as a worker. */
  readonly joinCommand: string;
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function newToken(
  ctx: Context,
  spec: ClusterSpec,
  kube: KubeClient,
  options: { readonly ttlMs: number; readonly description?: string },
): Promise<NewToken> {
  const settings = { verb: 'token create', isMinor: true };
  const { token, expiresMs } = await changeCluster(ctx, spec, settings, () => createToken(ctx, kube, options));
  const text = formatBootstrapToken(token);
  return { id: token.id, token: text, expiresMs, joinCommand: joinCommand(spec, kube, text) };
}

/** With the CA certificate hash, so that no other server can pose as the cluster. */
function joinCommand(spec: ClusterSpec, kube: KubeClient, token: string): string {
  const pin = ['--discovery-token-ca-cert-hash', caHash(kube.ca)];
  return shellJoin(['kubeadm', 'join', spec.endpoint.authority, '--token', token, ...pin]);
}

interface CreateFlags {
  readonly ttl: number;
  readonly description?: string;
  readonly printJoinCommand?: boolean;
}

export async function run({ ctx, spec }: Session, { options }: Invocation<CreateFlags>): Promise<Result> {
  const cluster = await spec();
  const { ttl, description, printJoinCommand } = options;
  const kube = await connectKube(ctx, openFleet(ctx, cluster));
  const wanted = { ttlMs: ttl, description };
  const made = await newToken(ctx, cluster, kube, wanted);
  ctx.emit('note', { text: `token ${made.id} expires in ${formatDuration(ttl)}; keep it secret` });
  const { afterManualJoin } = adviceFor(cluster);
  if (printJoinCommand && afterManualJoin) ctx.emit('note', { text: afterManualJoin });
  return { data: made, text: () => (printJoinCommand ? made.joinCommand : made.token) };
}
