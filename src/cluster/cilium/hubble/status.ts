// How much each agent has recorded.
import type { Context } from '../../../core/context.ts';
import { parseRecord } from './flow.ts';
import type { Hubble } from './hubble.ts';
import { AGENT_TIMEOUT_MS, queryAllAgents } from './observe.ts';

export interface HubbleNodeStatus {
  readonly node: string;
  /** Why the agent does not respond. If set, the fields below are absent. */
  readonly problem?: string;
  /** Flows that can still be read, and how many fit. */
  readonly recorded?: number;
  readonly capacity?: number;
  readonly flowsPerSecond?: number;
  readonly uptimeSeconds?: number;
  readonly version?: string;
}

/** Numbers are strings in protobuf's JSON. */
interface ServerStatus {
  readonly num_flows?: string;
  readonly max_flows?: string;
  readonly seen_flows?: string;
  readonly uptime_ns?: string;
  readonly flows_rate?: number;
  readonly version?: string;
}

/** One entry for each node. Throws the errors of readFlows. */
export async function readHubbleStatus(ctx: Context, hubble: Hubble): Promise<readonly HubbleNodeStatus[]> {
  const found: HubbleNodeStatus[] = [];
  const unreachable = await queryAllAgents(await hubble.agents(), async (agent) => {
    const chunks: Buffer[] = [];
    const onOutput = (chunk: Buffer) => void chunks.push(chunk);
    await hubble.run(ctx, agent, ['status', '--output=json'], { onOutput, responseTimeoutMs: AGENT_TIMEOUT_MS });
    found.push({ node: agent.node, ...recordingOf(parseRecord(Buffer.concat(chunks).toString()) as ServerStatus) });
  });
  const missing = unreachable.map(({ node, reason }) => ({ node, problem: reason }));
  return [...found, ...missing].sort((a, b) => a.node.localeCompare(b.node));
}

function recordingOf(status: ServerStatus = {}): Omit<HubbleNodeStatus, 'node'> {
  const uptimeSeconds = Number(status.uptime_ns ?? 0) / 1e9;
  const mean = uptimeSeconds > 0 ? Number(status.seen_flows ?? 0) / uptimeSeconds : 0;
  return {
    recorded: Number(status.num_flows ?? 0),
    capacity: Number(status.max_flows ?? 0),
    flowsPerSecond: Math.round(10 * (status.flows_rate || mean)) / 10,
    uptimeSeconds: Math.round(uptimeSeconds),
    version: status.version,
  };
}
