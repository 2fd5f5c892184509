import { describe, expect, it } from 'vitest';
import { BlockedConnections } from '../../../../../src/cluster/cilium/hubble/blocked.ts';
import { type BlockedConnection, whyBlocked } from '../../../../../src/cluster/cilium/hubble/blocked-text.ts';
import { isolatingPolicies } from '../../../../../src/cluster/cilium/hubble/isolation.ts';

const NOW = Date.parse('2026-12-20T22:10:30Z');
const CLIENT = {
  namespace: 'shop',
  pod_name: 'client-7d9f-x1',
  labels: ['k8s:app=client', 'k8s:io.kubernetes.pod.namespace=shop'],
  workloads: [{ name: 'client', kind: 'Deployment' }],
};
const WEB = { namespace: 'shop', pod_name: 'web-0', labels: ['k8s:app=web'], workloads: [{ name: 'web' }] };

/** A packet that no policy lets into `web`, with other fields. */
function blocked(time: string, fields: object = {}, node = 'w1'): string {
  const flow = {
    verdict: 'DROPPED',
    drop_reason_desc: 'POLICY_DENIED',
    traffic_direction: 'INGRESS',
    IP: { source: '10.42.1.2', destination: '10.42.2.3' },
    l4: { TCP: { source_port: 40_000, destination_port: 8080 } },
    source: CLIENT,
    destination: WEB,
    ...fields,
  };
  return JSON.stringify({ flow, node_name: node, time: `2026-12-20T${time}Z` });
}

function listOf(
  lines: readonly string[],
  policies: Parameters<BlockedConnections['list']>[1] = [],
): readonly BlockedConnection[] {
  const connections = new BlockedConnections();
  for (const line of lines) connections.add(line);
  return connections.list(NOW, policies);
}

const why = (fields: object, policies?: Parameters<BlockedConnections['list']>[1]) => {
  const [row] = listOf([blocked('22:10:00', fields)], policies);
  return row && whyBlocked(row);
};

describe('blocked connections', () => {
  it('are counted by the minute, whatever pod and port of the client they come from', () => {
    const other = {
      source: { ...CLIENT, pod_name: 'client-7d9f-x2' },
      l4: { TCP: { source_port: 1, destination_port: 8080 } },
    };
    const [row, ...others] = listOf([
      blocked('22:01:59.5'),
      blocked('22:09:01', other),
      blocked('22:10:00', {}, 'w2'),
      blocked('22:10:29.123456789'),
    ]);
    expect(others).toEqual([]);
    expect(row).toEqual({
      from: 'shop/client',
      to: 'shop/web',
      port: '8080/TCP',
      side: 'ingress',
      why: 'closed',
      policies: [],
      nodes: ['w1', 'w2'],
      perMinute: [1, 0, 0, 0, 0, 0, 0, 0, 1, 2],
      lastMs: Date.parse('2026-12-20T22:10:29.123Z'),
    });
  });

  it('have only what people need: no addresses of pods, labels or requests', () => {
    const [row] = listOf([blocked('22:10:00', { l7: { http: { url: 'http://web/secret' } } })]);
    expect(JSON.stringify(row)).not.toMatch(/10\.42\.|app=|secret|40000/);
  });

  it('come with the most frequent first, and without those of earlier', () => {
    const to = (name: string) => ({ destination: { ...WEB, workloads: [{ name }] } });
    const rows = listOf([
      blocked('21:59:00', to('old')),
      blocked('22:10:00', to('once')),
      blocked('22:08:00', to('twice')),
      blocked('22:08:01', to('twice')),
    ]);
    expect(rows.map(({ to: name }) => name)).toEqual(['shop/twice', 'shop/once']);
  });

  it('keep to a limit when somebody tries all ports', () => {
    const scan = Array.from({ length: 700 }, (_, port) =>
      blocked('22:10:00', { l4: { TCP: { destination_port: port } } }),
    );
    expect(listOf(scan)).toHaveLength(500);
  });

  it('name the outside by its DNS name or address, and nodes by what they are', () => {
    const outside = { labels: ['reserved:world'] };
    const [row] = listOf([
      blocked('22:10:00', { source: outside, destination: outside, destination_names: ['example.com'] }),
    ]);
    expect(row).toMatchObject({ from: '10.42.1.2', to: 'example.com' });
    const [host] = listOf([blocked('22:10:00', { source: { labels: ['reserved:host'] } })]);
    expect(host?.from).toBe('host');
  });
});

describe('the reason', () => {
  const policy = (name: string, spec: object, namespace: string | undefined = 'shop') =>
    isolatingPolicies({ metadata: { name, ...(namespace === undefined ? {} : { namespace }) }, spec });
  const selector = (app: string) => ({ matchLabels: { app } });

  it('is the policy that denies it', () => {
    const denied = [{ name: 'no-client', namespace: 'shop', kind: 'CiliumNetworkPolicy' }];
    expect(why({ drop_reason_desc: 'POLICY_DENY', ingress_denied_by: denied })).toBe('denied by shop/no-client');
  });

  it('is each policy that closes the pod on this side, since a packet that no rule allows names none', () => {
    const policies = [
      ...policy('web-from-api', { podSelector: selector('web'), policyTypes: ['Ingress'] }),
      ...policy('web-out', { podSelector: selector('web'), policyTypes: ['Egress'] }),
      ...policy('client', { podSelector: selector('client'), policyTypes: ['Ingress', 'Egress'] }),
      ...policy('elsewhere', { podSelector: {}, policyTypes: ['Ingress'] }, 'bank'),
      ...policy('cilium', { endpointSelector: { matchLabels: { 'k8s:app': 'web' } }, ingress: [] }),
      ...policy('open', { endpointSelector: {}, ingress: [{}], enableDefaultDeny: { ingress: false } }),
    ];
    expect(why({}, policies)).toBe('not allowed by shop/cilium, shop/web-from-api');
    expect(why({ traffic_direction: 'EGRESS' }, policies)).toBe('not allowed by shop/client');
    expect(why({})).toBe('no policy allows ingress to shop/web');
  });

  it.each([
    ['In', ['web', 'api'], true],
    ['NotIn', ['web'], false],
    ['Exists', [], true],
    ['DoesNotExist', [], false],
  ])('counts expressions: %s %j', (operator, values, isClosing) => {
    const matchExpressions = [{ key: 'app', operator, values }];
    const policies = policy('p', { podSelector: { matchExpressions }, policyTypes: ['Ingress'] });
    expect(why({}, policies)).toBe(isClosing ? 'not allowed by shop/p' : 'no policy allows ingress to shop/web');
  });

  it('can be another one than a policy', () => {
    expect(why({ drop_reason_desc: 'CT_MAP_INSERTION_FAILED' })).toBe('ct map insertion failed');
    expect(why({ Type: 'L7', drop_reason_desc: undefined })).toBe('denied by an HTTP or DNS rule');
  });
});
