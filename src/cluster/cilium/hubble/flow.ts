// Flows as `hubble observe -o json` prints them, one in each line (api/v1/flow/flow.proto of Cilium).

/** What quorate reads of a line. Names as in the JSON. */
export interface FlowRecord {
  readonly time?: string;
  readonly node_name?: string;
  readonly flow?: {
    /** L3_L4, L7. */
    readonly Type?: string;
    readonly verdict?: string;
    readonly drop_reason_desc?: string;
    readonly IP?: { readonly source?: string; readonly destination?: string };
    /** `{ TCP: { source_port, destination_port, flags } }`, `{ UDP: … }`, `{ ICMPv4: { type } }`. */
    readonly l4?: Readonly<Record<string, L4 | undefined>>;
    readonly source?: FlowEndpoint;
    readonly destination?: FlowEndpoint;
    readonly source_names?: readonly string[];
    readonly destination_names?: readonly string[];
    readonly traffic_direction?: 'INGRESS' | 'EGRESS' | 'TRAFFIC_DIRECTION_UNKNOWN';
    readonly trace_observation_point?: string;
    readonly ingress_denied_by?: readonly FlowPolicy[];
    readonly egress_denied_by?: readonly FlowPolicy[];
  };
}

interface L4 {
  readonly destination_port?: number;
}

export interface FlowEndpoint {
  readonly namespace?: string;
  /** `k8s:app=web`, `reserved:world`. */
  readonly labels?: readonly string[];
  readonly pod_name?: string;
  readonly workloads?: readonly { readonly name?: string; readonly kind?: string }[];
}

export interface FlowPolicy {
  readonly name?: string;
  readonly namespace?: string;
  readonly kind?: string;
}

export interface Flow {
  /** As hubble printed it. */
  readonly line: string;
  readonly node: string;
  /** As the agent wrote it: RFC 3339, with up to nine digits after the point. */
  readonly time: string;
  readonly atMs: number;
  /** Sort key among all flows. */
  readonly order: string;
  /** Identical on every node that sees the packet. Absent for L7 requests and events that are not packets. */
  readonly packet?: string;
  /** sent: on its way to another node. arrived: at its pod or its node, or dropped there. */
  readonly seen?: 'sent' | 'arrived';
}

const SEEN: Readonly<Record<string, Flow['seen']>> = {
  TO_STACK: 'sent',
  TO_NETWORK: 'sent',
  TO_OVERLAY: 'sent',
  TO_CRYPTO: 'sent',
  TO_ENDPOINT: 'arrived',
  TO_HOST: 'arrived',
};

/** Undefined for a line that is not a flow or event. */
export function parseFlow(line: string): Flow | undefined {
  const record = parseRecord(line);
  if (record?.time === undefined) return undefined;
  const { time, node_name: node = '', flow } = record;
  const { IP: ip, l4, verdict, trace_observation_point: point = '' } = flow ?? {};
  // A node that drops a packet has received it.
  const seen = verdict === 'DROPPED' ? 'arrived' : SEEN[point];
  const isPacket = seen !== undefined && ip !== undefined && l4 !== undefined;
  return {
    line,
    node: withoutCluster(node),
    time,
    atMs: Date.parse(time),
    order: orderOf(time),
    ...(isPacket ? { seen, packet: JSON.stringify([ip.source, ip.destination, l4]) } : {}),
  };
}

export function parseRecord(line: string): FlowRecord | undefined {
  try {
    return JSON.parse(line) as FlowRecord;
  } catch {
    return undefined;
  }
}

/** Pads the fraction, because timestamps have 0, 3, 6 or 9 decimal places. */
function orderOf(time: string): string {
  const [, seconds = '', fraction = ''] = /^([^.Z]+)(?:\.(\d+))?Z$/.exec(time) ?? [undefined, time];
  return `${seconds}.${fraction.padEnd(9, '0')}`;
}

/** With a clusterName, Cilium calls a node `east/w1`. */
export function withoutCluster(node: string): string {
  return node.slice(node.indexOf('/') + 1);
}
