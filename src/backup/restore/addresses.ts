// The parts of a restore for hosts that have other addresses, or another endpoint, than before.

import { isCurrent, kubeconfigsOf } from '../../change/endpoint/addresses.ts';
import { clearPending } from '../../change/endpoint/marks.ts';
import { restartKubeProxy } from '../../change/endpoint/objects.ts';
import { issueCredentials, stopComponents } from '../../change/move/host.ts';
import { endPeerRedirects } from '../../change/move/members.ts';
import { restartPodsStep } from '../../change/move/pods.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../change/plan/step.ts';
import { learnedFrom } from '../../change/recovery/rewind/learned.ts';
import { addressOfUrl } from '../../cluster/addons/api-users.ts';
import { formerAddresses, MOVE_MARK, moveMarkOf } from '../../cluster/view/moved-hosts.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { localApiServerUrl, NODE_BALANCER } from '../../spec/network/node-api.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';

/** Later phases start what is stopped here, with new files. */
export const replaceOldAddresses: Phase = {
  id: 'replace-addresses',
  title: 'Replace old addresses',
  takesNewAddresses: true,
  plan: (spec, observed) =>
    spec.machines.flatMap((machine): Step[] => {
      const { name } = machine;
      const facts = observed.machines[name]?.facts;
      if (facts?.cluster === undefined) return [];
      const old = new Set([...formerAddresses(machine, facts), ...endedServers(spec, machine, facts)]);
      if (old.size === 0 && moveMarkOf(facts) === undefined) return [];
      const run: Step['run'] = async (ctx, tools) => {
        await stopComponents(ctx, tools, machine);
        await issueCredentials(ctx, tools, machine);
        await endPeerRedirects(ctx, tools.fleet.machine(name));
        await clearPending(ctx, tools.fleet.machine(name), MOVE_MARK);
      };
      const title = 'stop its components, and issue its certificates and kubeconfigs';
      const why = old.size === 0 ? 'a move is unfinished' : `they have ${[...old].join(', ')}`;
      return [{ id: `${name}/addresses`, lane: name, machine: name, title, why, run }];
    }),
};

function endedServers(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  const served = [NODE_BALANCER, ...(spec.previousEndpoints ?? [])].map(({ authority }) => authority);
  return kubeconfigsOf(facts)
    .flatMap(({ url }) => (url === localApiServerUrl(machine) ? [] : (addressOfUrl(url) ?? [])))
    .filter((address) => !isCurrent(spec, address) && !served.includes(address));
}

const PROXY_STEP: Step = {
  id: 'kube-proxy',
  lane: SERIAL_LANE,
  title: 'restart kube-proxy, if it uses the endpoint',
  why: 'the backup has another endpoint',
  run: async (ctx, tools) => restartKubeProxy(tools.fleet.spec, await tools.kube(ctx)),
};

export const restartMovedPods: Phase = {
  id: 'restart-moved-pods',
  title: 'Give pods the new addresses',
  plan: (spec, observed, results = []) => {
    const { movedMachines = [], hasNewEndpoint } = learnedFrom(results);
    const moved = spec.machines.filter(({ name }) => movedMachines.includes(name) && observed.machines[name]?.facts);
    return [...(hasNewEndpoint ? [PROXY_STEP] : []), ...moved.filter(isNode).map(restartPodsStep)];
  },
};
