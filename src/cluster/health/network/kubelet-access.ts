// Kubelets whose port is open, and for which `kubectl logs` fails all the same.

import { ifPresent } from '../../../core/reading.ts';
import { shellJoin } from '../../../core/text.ts';
import { floatingAddresses } from '../../../node/facts/endpoint-facts.ts';
import { isOurs } from '../../../spec/owners.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { inspectWith, onMachine, repairWith, repairWithUp } from '../../advice/next-step.ts';
import type { Condition } from '../../findings/condition.ts';
import { failing, type Situation } from '../../findings/finding.ts';
import { machineOf } from '../../findings/where.ts';
import type { Observation } from '../../observed.ts';
import { kubeletsReachable } from './paths.ts';

/** The API server then asks another kubelet, which responds, and does not know the pod. */
function misaddressedNodes(spec: ClusterSpec, { kube, machines }: Observation): readonly Situation[] {
  const floating = Object.values(machines).flatMap(({ facts }) => floatingAddresses(facts));
  const nodes = ifPresent(kube)?.nodes ?? [];
  return nodes.flatMap(({ name, address }): Situation[] => {
    const own = spec.machines.find((machine) => machine.name === name)?.address;
    if (own === undefined || own === address || address === '') return [];
    const twin = nodes.find((other) => other.name !== name && other.address === address);
    if (!floating.includes(address) && twin === undefined) return [];
    const what = floating.includes(address) ? 'the virtual IP' : `the address of ${twin?.name}`;
    const files = ['/etc/default/kubelet', '/var/lib/kubelet/kubeadm-flags.env'];
    return [
      {
        id: 'address-changed',
        where: name,
        fails: 'kubelets',
        title: `the kubelet of ${name} reports ${what}, ${address}, as its own`,
        found: [`${name} is ${own}; kubectl logs and exec for its pods can reach another machine`],
        ...inspectWith(
          onMachine(name, 'grep', '-s', 'KUBELET', ...files),
          `shows its flags; set --node-ip=${own} there, and restart the kubelet`,
        ),
      },
    ];
  });
}

function unusableKubelets(spec: ClusterSpec, observed: Observation): readonly Situation[] {
  const misaddressed = misaddressedNodes(spec, observed);
  const failures = observed.inspection?.kubelets ?? [];
  const others = failures.filter(({ node }) => !misaddressed.some((one) => machineOf(one) === node));
  return [
    ...misaddressed,
    ...others.map(({ node, error, request }): Situation => {
      const about = {
        id: 'node-broken',
        where: node,
        layer: 'kubelet',
        isContained: true,
        found: [error],
        fails: 'kubelets',
      } as const;
      const title = `kubectl logs and exec fail on ${node}`;
      if (request === undefined) {
        const path = `/api/v1/nodes/${node}/proxy/healthz`;
        const next = inspectWith(`quorate kubectl get --raw ${path}`, 'asks the kubelet through the API server');
        return { ...about, title: `${title}: ${error}`, ...next };
      }
      const approve = repairWith(
        shellJoin(['quorate', 'kubectl', 'certificate', 'approve', request]),
        `gives the kubelet its serving certificate; check its names first: quorate kubectl describe csr ${request}`,
      );
      const next = isOurs(spec, 'pki') ? repairWithUp('checks the request, and approves it') : approve;
      return { ...about, title: `${title}: its serving certificate request ${request} is pending`, ...next };
    }),
  ];
}

export const kubeletsUsable: Condition = {
  ...kubeletsReachable,
  find: (spec, observed) => {
    const why = observed.inspection?.network && observed.inspection.errors?.kubelets;
    const found = [
      ...kubeletsReachable.find(spec, observed),
      ...unusableKubelets(spec, observed).map((one) => ({ ...one, detail: `${one.title}; next: ${one.command}` })),
    ];
    return found.length === 0 && why !== undefined ? [failing('kubelets', `cannot check: ${why}`)] : found;
  },
};
