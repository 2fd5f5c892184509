import { SERVER_LINE } from '../../cluster/addons/api-users.ts';
import type { Context } from '../../core/context.ts';
import type { FileContent } from '../../core/files/file.ts';
import { nodeKubeletConf } from '../../pki/issue.ts';
import { KUBELET_CONF_PATH } from '../../pki/names.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Toolbox } from '../plan/toolbox.ts';

/** An existing file stays with or without the node-local load balancer: change/endpoint moves it, with a rollback. */
export async function renderKubeletConf(
  ctx: Context,
  tools: Toolbox,
  spec: ClusterSpec,
  machine: MachineSpec,
): Promise<FileContent> {
  const present = await tools.fleet.machine(machine.name).readFile(ctx, KUBELET_CONF_PATH);
  const url = SERVER_LINE.exec(Buffer.from(present ?? '').toString())?.[2];
  const isNodeLocal = url === undefined ? undefined : url === NODE_BALANCER.url;
  return nodeKubeletConf(await tools.shared(ctx), spec, machine, isNodeLocal);
}
