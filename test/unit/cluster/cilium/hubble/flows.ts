// Flows as `hubble observe -o json` prints them.

export interface FlowFields {
  readonly node?: string;
  readonly point?: string;
  readonly flags?: object;
  readonly port?: number;
}

/** `second`: of the minute, with a fraction as agents write it. */
export function flowLine(
  second: string,
  { node = 'w1', point = 'TO_ENDPOINT', flags = {}, port = 80 }: FlowFields = {},
) {
  const time = `2026-12-20T22:00:${second}Z`;
  const flow = {
    time,
    verdict: 'FORWARDED',
    IP: { source: '10.42.1.2', destination: '10.42.2.3', ipVersion: 'IPv4' },
    l4: { TCP: { source_port: 40_000, destination_port: port, flags } },
    node_name: node,
    trace_observation_point: point,
  };
  return JSON.stringify({ flow, node_name: node, time });
}
