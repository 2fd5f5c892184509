// Removes a pod network that no node has any more.

import { deleteAddons } from '../../cluster/addons/delete-addons.ts';
import { addonKey } from '../../cluster/kube/addons.ts';
import { withoutPreviousNetwork } from '../../cluster/network/former-network.ts';
import type { Observed } from '../../cluster/observed.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import { count } from '../../core/terminal/format.ts';
import { refuseHttpRules } from '../../node/addons/cilium/refusals/admission.ts';
import { podNetworkObjects } from '../../node/addons/cni.ts';
import { pathsOf } from '../../node/catalogue.ts';
import { recordAfterChange } from '../../node/cluster-record.ts';
import { podNetwork } from '../../node/network/pod-network.ts';
import { CONFLIST_PATH, FLANNEL_LEASE_PATH } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { type ClusterSpec, isNode, type ManagedPodNetwork } from '../../spec/types.ts';
import { networkObjectSteps } from '../addons/cluster-objects.ts';
import { removeObsoleteFiles } from '../files/managed-files.ts';
import { fileGroupInput } from '../files/node-groups.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import { recordStep } from '../records/cluster-record.ts';
import { networkSteps } from '../software/software.ts';
import removeFlannel from './remove-flannel.sh';

/** Also cleans up what an interrupted run left on machines. */
export function removeFormerNetwork(spec: ClusterSpec, observed: Observed): Step[] {
  const { former } = spec.networking;
  const settled = withoutPreviousNetwork(spec);
  if (former === undefined) return machineSteps(spec, observed);
  return [
    ...objectSteps(spec, observed, former),
    ...firewallSteps(settled, observed),
    ...machineSteps(settled, observed),
    // Policies apply only now, when no packet comes from flannel.
    ...networkObjectSteps(settled, observed, SERIAL_LANE),
    recordStep(recordAfterChange(settled, observed.kube?.record), 'every node has migrated'),
  ];
}

function objectSteps(spec: ClusterSpec, { kube }: Observed, former: ManagedPodNetwork): Step[] {
  const keys = [...podNetworkObjects(former, spec), ...(former === 'cilium' ? refuseHttpRules() : [])]
    .map(addonKey)
    .filter((key) => kube?.addons[key] !== undefined);
  return [
    {
      id: 'former-objects',
      lane: SERIAL_LANE,
      title: `delete ${count(keys.length, 'object')} of ${former}`,
      why: 'no node uses this network any more',
      run: async (ctx, tools) => deleteAddons(ctx, await tools.kube(ctx), keys),
    },
  ];
}

/** Removes flannel's files, device and rules. Cilium's are removed when a node migrates. */
function machineSteps(spec: ClusterSpec, { machines }: Observed): Step[] {
  if (spec.networking.cni === 'flannel') return [];
  const paths = [...pathsOf(podNetwork), CONFLIST_PATH];
  const nodes = spec.machines.filter(
    (machine) => isNode(machine) && paths.some((path) => machines[machine.name]?.facts?.files[path] !== undefined),
  );
  if (nodes.length === 0) return [];
  return [
    {
      id: 'former-files',
      lane: SERIAL_LANE,
      title: `remove flannel's files and devices from ${count(nodes.length, 'node')}`,
      why: 'no pod uses them',
      run: async (ctx, { fleet }) => {
        const remotes = nodes.map(({ name }) => fleet.machine(name));
        for (const what of ['routes', 'all']) {
          await mapLimit(remotes, MACHINES_AT_ONCE, (remote) =>
            runScript(ctx, remote, removeFlannel, [what], { timeoutMs: 90_000 }),
          );
        }
        const retired = { units: podNetwork.units ?? [], paths: [...paths, FLANNEL_LEASE_PATH] };
        await mapLimit(remotes, MACHINES_AT_ONCE, (remote) => removeObsoleteFiles(ctx, remote, retired));
      },
    },
  ];
}

/** Rewrites the firewalls to close the former network's port. */
function firewallSteps(spec: ClusterSpec, observed: Observed): readonly Step[] {
  return spec.machines.flatMap((machine) => {
    const input = fileGroupInput(spec, observed, machine);
    return input === undefined ? [] : networkSteps(input, SERIAL_LANE);
  });
}
