// A drain withdraws the BGP routes of its node, but never the last route to an address.
import { expect, it } from 'vitest';
import { bringBack, type Outage, returnNode, takeOut } from '../../../../src/change/lifecycle/out-of-service.ts';
import { restoreRoutes, withdrawRoutes } from '../../../../src/change/load-balancers/withdraw-routes.ts';
import { uncordonNode } from '../../../../src/cluster/nodes/cordon.ts';
import { patchNode } from '../../../../src/cluster/nodes/nodes.ts';
import { EXCLUDE_FROM_LOAD_BALANCERS, unwantedLabelsAndTaints } from '../../../../src/node/kubelet/node-labels.ts';
import { makeMachine } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { NODES, Scene, specWith } from '../../cluster/addons/metallb/scene.ts';

skipPauses();

const CHANGE: Outage = { machine: { name: 'w1', role: 'worker' }, what: 'change', drain: {} };
const order = ({ api }: Scene): readonly string[] => api.log.filter((line) => /^(w1|evict)/.test(line));

it.each([
  [CHANGE, 'quorate-drain'],
  [{ ...CHANGE, isOff: true }, 'quorate-reboot'],
])('withdraws before the first eviction, and announces again afterwards: %#', async (outage, label) => {
  const scene = new Scene();
  await takeOut(scene.ctx, scene.tools, outage);
  expect([order(scene), scene.label('w1')]).toEqual([['w1: cordon', 'w1: set exclusion', 'evict web-0'], label]);
  await bringBack(scene.ctx, scene.tools, outage);
  expect(scene.label('w1')).toBeUndefined();
});

it('leaves a cluster in layer 2 mode alone', async () => {
  const scene = new Scene(specWith(undefined));
  await takeOut(scene.ctx, scene.tools, CHANGE);
  expect(order(scene)).toEqual(['w1: cordon', 'evict web-0']);
  expect(scene.api.requests.join()).not.toContain('metallb');
});

it('keeps the route to the only pod of a Service until that pod has gone', async () => {
  const scene = new Scene();
  scene.announcers = () => NODES.filter((node) => scene.api.apps.nodesOf('web') === node);
  await takeOut(scene.ctx, scene.tools, CHANGE);
  expect(order(scene)).toEqual(['w1: cordon', 'evict web-0', 'w1: set exclusion']);
});

it('gives the node back if the other nodes get no session', async () => {
  const scene = new Scene();
  scene.links = { w2: 'dead', w3: 'unreadable' };
  await expect(takeOut(scene.ctx, scene.tools, CHANGE)).rejects.toThrow('no session from w2 to 192.0.2.2');
  expect(order(scene)).toEqual(['w1: cordon', 'w1: uncordon']);
});

it('does not wait for others if the node has no session to lose', async () => {
  const scene = new Scene();
  scene.links = { w1: 'dead', w2: 'dead', w3: 'dead' };
  await takeOut(scene.ctx, scene.tools, CHANGE);
  expect(order(scene)).toContain('evict web-0');
});

it('keeps one route if all nodes drain together', async () => {
  const { ctx, tools } = new Scene();
  const withdraw = (node: string) => withdrawRoutes(ctx, tools, { node, isReboot: false, expectsHealth: true });
  expect(await Promise.all(NODES.map(withdraw))).toEqual([[], [], ['shop/web']]);
});

it('warns of a speaker that does not withdraw, and goes on', async () => {
  const scene = new Scene();
  scene.isSpeakerStuck = true;
  await takeOut(scene.ctx, scene.tools, CHANGE);
  expect(JSON.stringify(scene.ctx.events)).toContain('the speaker on w1 has not withdrawn');
});

it("keeps the label as long as the user's cordon, also on a control plane", async () => {
  const scene = new Scene();
  const { ctx, tools } = scene;
  await takeOut(ctx, tools, { ...CHANGE, drain: { isUsers: true } });
  await returnNode(ctx, tools, 'w1');
  expect(scene.label('w1')).toBe('quorate-drain');
  const controlPlane = makeMachine({ name: 'cp1', takesWorkloads: true });
  expect(unwantedLabelsAndTaints(controlPlane, scene.api.nodes.w1?.metadata?.labels).labels).toEqual([]);
  await uncordonNode(await tools.kube(ctx), 'w1');
  await returnNode(ctx, tools, 'w1');
  expect(scene.label('w1')).toBeUndefined();
});

it("keeps the user's own label", async () => {
  const scene = new Scene();
  const kube = await scene.tools.kube(scene.ctx);
  await patchNode(kube, 'w1', { labels: { [EXCLUDE_FROM_LOAD_BALANCERS]: 'mine' } });
  await takeOut(scene.ctx, scene.tools, CHANGE);
  await bringBack(scene.ctx, scene.tools, CHANGE);
  await restoreRoutes(kube, 'w1');
  expect(scene.label('w1')).toBe('mine');
});
