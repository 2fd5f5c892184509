// What health and diagnose say about BGP sessions.
import { expect, it } from 'vitest';
import type { AddonCheckInput, AddonCheckResult } from '../../../../../src/cluster/addons/checks/check.ts';
import { checkBgpSessions } from '../../../../../src/cluster/addons/metallb/bgp-check.ts';
import { lastPeerError } from '../../../../../src/cluster/addons/metallb/speaker-log.ts';
import { readNodes } from '../../../../../src/cluster/observe/read-kube.ts';
import { skipPauses } from '../../../../helpers/system/pauses.ts';
import { type Link, NODES, Scene } from './scene.ts';

skipPauses();

const logLine = (peer: string, error: string): string => JSON.stringify({ error, op: 'connect', peer });

const speakerOn = (nodeName: string, index: number): object => ({
  metadata: { namespace: 'metallb-system', name: `speaker-${index}`, labels: { component: 'speaker' } },
  spec: { nodeName },
});

async function check(links: Record<string, Link>, announcers = NODES): Promise<AddonCheckResult> {
  const scene = new Scene();
  const { ctx, api, tools } = scene;
  scene.links = links;
  scene.announcers = () => announcers;
  api.objects.set('Pod', NODES.map(speakerOn));
  const kube = api.client(ctx);
  const input = {
    ctx,
    fleet: tools.fleet,
    kube: { ...kube, send: async () => ({ text: logLine('192.0.2.2', 'dial "192.0.2.2": timeout') }) },
    observed: { machines: Object.fromEntries(NODES.map((node) => [node, { facts: {} }])) },
    seen: { nodes: await readNodes(kube) },
  };
  return checkBgpSessions(input as unknown as AddonCheckInput, new Map([['shop/web', '198.51.100.1']]));
}

it('counts the sessions of each node with the router of its zone', async () => {
  expect(await check({})).toEqual({ summary: '3 of 3 BGP sessions', problems: [], notes: [] });
});

it('names a peer that is down beside others in a note, with the cause from the log', async () => {
  const { problems, notes } = await check({ w2: 'closed' });
  const found = expect.stringMatching(/^BGP peer 192.0.2.2 \(AS 64500\) has no session with w2: .*passwords differ/);
  expect(problems).toEqual([]);
  expect(notes).toMatchObject([{ id: 'bgp-session', found, command: expect.stringContaining('logs speaker-1') }]);
});

it.each<Link>(['closed', 'dead', 'flapping', 'foreign'])('fails if all connections are %s', async (link) => {
  const { problems } = await check({ w1: link, w2: link, w3: link });
  expect(problems[0]?.found).toMatch(/^no BGP session carries shop\/web \(198.51.100.1\).*2\.1 .*2\.2 .*2\.3 /);
});

it('does not count the sessions of nodes that do not announce the address', async () => {
  const { problems, notes } = await check({ w1: 'dead', w3: 'closed' }, ['w1']);
  expect(problems[0]?.found).toMatch(/with w1: it has sent nothing for more than 6 s$/);
  expect(notes?.[0]?.found).toContain('192.0.2.3');
});

it('has no verdict if only a node that it cannot read may carry the address', async () => {
  await expect(check({ w1: 'unreadable', w2: 'closed', w3: 'closed' })).rejects.toThrow('sessions of w1 are unknown');
  expect((await check({ w1: 'unreadable' })).notes?.[0]?.found).toContain('cannot check the BGP sessions of w1');
});

it.each([
  ['unexpected peer ASN 64501, want 64500', "correct the peer's asn"],
  ['got BGP notification code 0x0202 (Bad peer AS)', 'another localASN'],
  ['got BGP notification code 0x0206 (Unacceptable hold time)', 'holdSeconds'],
  ['dial "192.0.2.1": getsockopt: connection refused', 'does not listen'],
  ['read OPEN from "192.0.2.1": EOF', 'no active neighbour'],
  ['dial "192.0.2.1": setsockopt: protocol not available', 'kernel lacks TCP MD5'],
  ['something new', 'something new'],
])('explains the error %s', (error, cause) => {
  const log = [logLine('192.0.2.1', 'older'), logLine('192.0.2.1', error), logLine('192.0.2.10', 'other'), 'no JSON'];
  expect(lastPeerError(log.join('\n'), '192.0.2.1')).toContain(cause);
});

it("prefers the router's reason to the closed connections that follow it", () => {
  const errors = ['got BGP notification code 0x0202 (Bad peer AS)', 'read OPEN from "192.0.2.1": EOF'];
  expect(lastPeerError(errors.map((error) => logLine('192.0.2.1', error)).join('\n'), '192.0.2.1')).toContain(
    'localASN',
  );
});
