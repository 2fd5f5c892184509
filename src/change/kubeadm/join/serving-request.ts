// With serverTLSBootstrap, the kubelet of a new node serves nothing until its request is approved.

import { createdMs, kubeletError, openRequestsOf, readServingRequests } from '../../../cluster/nodes/kubelets.ts';
import { named, readNodes } from '../../../cluster/observe/read-kube.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode } from '../../../core/errors.ts';
import { lastLine } from '../../../core/text.ts';
import { waitFor } from '../../../core/time/wait.ts';
import approveScript from '../../../node/control-plane/approve-kubelet-serving-certificates.sh';
import { renderScript, scriptArgv } from '../../../node/scripts/script.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import { approveRequest } from '../../certificates/serving-certificates.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { runWithFiles, textFile } from '../host.ts';
import judgeRequestsScript from './judge-requests.sh';

const DEADLINE_MS = 60_000;

const APPROVE_SCRIPT = renderScript(approveScript, { MACHINES_PATH: 'machines' });

/** Approves only this node's requests, for its name and its address. `approver`: a control plane. Only warns. */
export async function approveNewKubelet(
  ctx: Context,
  tools: Toolbox,
  { name, address }: MachineSpec,
  approver: string,
): Promise<void> {
  const condition = `kubectl logs works on ${name}`;
  let problem = 'no response';
  try {
    await waitFor(ctx, { condition, deadlineMs: DEADLINE_MS, intervalMs: 1_000 }, async () => {
      const kube = await tools.kube(ctx);
      const error = await kubeletError(ctx, kube, name);
      if (error === undefined) return true;
      problem = error;
      const [node] = await readNodes(kube, named(name));
      // An older request is from the machine that had this name before.
      const items = openRequestsOf(await readServingRequests(kube), name).filter(
        (request) => createdMs(request) >= (node?.createdMs ?? Number.POSITIVE_INFINITY),
      );
      if (items.length === 0) return problem;
      const texts = { approve: APPROVE_SCRIPT, machines: `${name} ${address}\n`, requests: JSON.stringify({ items }) };
      const files = Object.entries(texts).map(([path, text]) => textFile(path, text));
      const argv = scriptArgv(judgeRequestsScript);
      const output = await runWithFiles(ctx, tools.fleet.machine(approver), 'check the requests', argv, files);
      const valid = items.filter(({ metadata }) => output.split('\n').includes(metadata?.name ?? '?'));
      for (const request of valid) {
        await approveRequest(kube, request);
        ctx.emit('note', { text: `approved ${request.metadata?.name}, the serving certificate of ${name}` });
      }
      if (valid.length === 0) problem = lastLine(output);
      return problem;
    });
  } catch (error) {
    if (ctx.signal.aborted || !hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    ctx.emit('warning', {
      text: `kubectl logs fails on ${name}: ${problem}; next: quorate diagnose`,
      isLeftUndone: true,
    });
  }
}
