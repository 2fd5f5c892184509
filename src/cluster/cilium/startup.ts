// An agent is ready before it has built its endpoints (pkg/status, GetStatus). And a pod is ready before other agents
// have its identity from its CiliumEndpoint; until then, their policies drop its packets.
import type { Context } from '../../core/context.ts';
import { count } from '../../core/terminal/format.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { Machine } from '../../machines/machine.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import type { V1Pod } from '../kube/api-types.ts';
import { hasPodNetworkIp, isReady, podName } from '../pods/pods.ts';
import readCilium from './read-cilium.sh';

export const AGENT_SOCKET = '/var/run/cilium/cilium.sock';
const FINAL_STATES = ['ready', 'disconnecting', 'disconnected', 'invalid'];
/** Lower identities are reserved, such as `init` and `unmanaged`. */
const FIRST_POD_IDENTITY = 100;

const SCRIPT = renderScript(readCilium, { AGENT_SOCKET });

/** What the machine's agent has yet to do. Throws the errors of Machine.exec. */
export async function agentBacklog(ctx: Context, machine: Machine, pods: readonly V1Pod[]): Promise<readonly string[]> {
  const { stdout } = await runScript(ctx, machine, SCRIPT, [], { timeoutMs: 30_000 });
  const records = stdout.split('\n').map((line) => line.split(' '));
  const building = records.filter(([kind, state = '']) => kind === 'endpoint' && !FINAL_STATES.includes(state));
  const known = new Set(
    records
      .filter(([kind, , identity]) => kind === 'address' && Number(identity) >= FIRST_POD_IDENTITY)
      .map(([, cidr = '', , pod]) => `${pod} ${cidr.split('/')[0]}`),
  );
  const unknown = pods
    .filter((pod) => isReady(pod) && hasPodNetworkIp(pod) && pod.spec?.nodeName !== machine.name)
    .filter((pod) => !known.has(`${podName(pod)} ${pod.status?.podIP}`));
  const agent = `Cilium on ${machine.name}`;
  return [
    ...(building.length === 0 ? [] : [`${agent} is building ${count(building.length, 'endpoint')}`]),
    ...(unknown.length === 0 ? [] : [`${agent} has no identity for ${abbreviateNames(unknown.map(podName))}`]),
  ];
}
