import { Argument } from 'commander';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { createToolbox } from '../../../change/engine/toolbox.ts';
import { unfenceNode } from '../../../change/fencing/fence-node.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { isFenced } from '../../../cluster/fencing/fence.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { readNode } from '../../../cluster/observe/read-node.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { nodesNamed } from './scheduling.ts';

export const command: CommandDefinition = {
  kind: 'NodeUnfence',
  description:
    'Removes the out-of-service taint from a fenced node. It waits until the node is Ready after a new boot, and has none of its former pods. quorate up does the same.',
  examples: [['quorate node unfence worker1', '']],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<node>', 'its name, as shown by quorate node list')],
};

export async function run(session: Session, { args: [name] }: Invocation<object, [name: string]>): Promise<Result> {
  const { ctx } = session;
  const spec = await session.spec();
  const fleet = openFleet(ctx, spec);
  const kube = await connectKube(ctx, fleet);
  await nodesNamed(kube, [name]);
  const wasFenced = isFenced(await readNode(kube, name));
  const settings = { verb: 'node unfence', isMinor: true };
  if (wasFenced) await changeCluster(ctx, spec, settings, () => unfenceNode(ctx, createToolbox(fleet), name));
  const text = wasFenced ? `${name} takes pods again` : `${name} is not fenced`;
  return { data: { node: name, wasFenced }, text: ({ style, glyphs }) => `${style.green(glyphs.ok)} ${text}` };
}
