import { type MachineInput, machineInputs } from '../../cluster/findings/machine.ts';
import { addressLeak, flannelLoss } from '../../cluster/health/layers/pod-network.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { deletePod, hasPodNetworkIp, podName, podsOnNode } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { count } from '../../core/terminal/format.ts';
import { waitFor } from '../../core/time/wait.ts';
import { CONFLIST_PATH } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { cidrContains, parseCidr, parseIPv4 } from '../../spec/network/cidr.ts';
import { findPids, signalProgram } from '../machine/processes.ts';
import type { Phase, Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import releaseAddresses from './release-addresses.sh';

/** Restores what flannel and its CNI plugins keep on a node, and do not restore by themselves. */
export const repairPodNetwork: Phase = {
  id: 'repair-pod-network',
  title: 'Repair the pod network',
  needs: 'best-effort',
  needsRunningCluster: true,
  plan: (spec, observed) =>
    machineInputs(spec, observed).flatMap((input) => [...releaseSteps(input), ...restartSteps(input)]),
};

function releaseSteps(input: MachineInput): readonly Step[] {
  const [{ name }, why] = [input.machine, addressLeak(input)];
  if (why === undefined) return [];
  const run: Step['run'] = async (ctx, { fleet }) => {
    const { stdout } = await runScript(ctx, fleet.machine(name), releaseAddresses, [], { timeoutMs: 120_000 });
    ctx.emit('note', { text: `${name}: released ${count(stdout.split('\n').length - 1, 'address', 'addresses')}` });
  };
  return [{ id: `${name}/pod-addresses`, lane: name, machine: name, title: 'release leaked pod addresses', why, run }];
}

function restartSteps(input: MachineInput): readonly Step[] {
  const [{ name }, why, subnet] = [input.machine, flannelLoss(input), input.node?.podSubnet];
  // Only a running kubelet starts flannel again.
  const { active, crashes } = input.facts.units['kubelet.service'] ?? {};
  if (why === undefined || subnet === undefined || !active || crashes !== undefined) return [];
  return [
    {
      id: `${name}/flannel`,
      lane: name,
      machine: name,
      title: 'restart flannel',
      why,
      explain: async (ctx, tools) => {
        const names = (await podsOutside(await tools.kube(ctx), name, subnet)).map(podName);
        return names.length === 0 ? [] : [`replaces pods with an address outside ${subnet}: ${names.join(', ')}`];
      },
      run: (ctx, tools) => restartFlannel(ctx, tools, name, subnet),
    },
  ];
}

/** Pods go before flannel's restart, which ends the reason for this step. They get no address until it is back. */
async function restartFlannel(ctx: Context, tools: Toolbox, name: string, subnet: string): Promise<void> {
  const [machine, kube] = [tools.fleet.machine(name), await tools.kube(ctx)];
  const stranded = await podsOutside(kube, name, subnet);
  if (stranded.length > 0) await machine.exec(ctx, ['rm', '-f', CONFLIST_PATH]);
  for (const pod of stranded) await deletePod(kube, pod);
  const former = await findPids(ctx, machine, 'flanneld');
  await signalProgram(ctx, machine, 'TERM', 'flanneld');
  await waitFor(
    ctx,
    { condition: `pods on ${name} get addresses from ${subnet}`, deadlineMs: 330_000, intervalMs: 1_000 },
    async () => {
      if (['', former].includes(await findPids(ctx, machine, 'flanneld'))) return 'flannel has not started again';
      const conflist = Buffer.from((await machine.readFile(ctx, CONFLIST_PATH)) ?? '').toString();
      return conflist.includes(`"${subnet}"`) || 'flannel has not written its lease';
    },
  );
}

/** A Node that registers again gets another subnet. Nothing reaches these pods, so no budget protects them. */
async function podsOutside(kube: KubeClient, node: string, subnet: string): Promise<readonly V1Pod[]> {
  const cidr = parseCidr(subnet);
  return (await podsOnNode(kube, node)).filter((pod) => {
    const address = parseIPv4(pod.status?.podIP ?? '');
    return hasPodNetworkIp(pod) && cidr !== undefined && address !== undefined && !cidrContains(cidr, address);
  });
}
