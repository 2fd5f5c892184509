// What a change of the endpoint has to do and check itself.
import type { Observed } from '../../cluster/observed.ts';
import { servedAddresses } from '../../spec/network/previous-endpoints.ts';
import { byBackend } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { allControlPlanes, recordedEndpoint, servedNow } from './addresses.ts';

interface EndpointBackend {
  planesToSign(spec: ClusterSpec, observed: Observed): readonly MachineSpec[];
  heldAddresses(spec: ClusterSpec, observed: Observed): readonly string[];
  portsToCheck(spec: ClusterSpec): readonly number[];
}

export const endpointBackend = byBackend<EndpointBackend>({
  own: {
    // prepareMachines issues the certificates of the machines in cluster.yaml.
    planesToSign: (spec, observed) => allControlPlanes(spec, observed).filter((one) => !spec.machines.includes(one)),
    // The endpoint's address is the cluster's own, with any load balancer.
    heldAddresses: (spec, observed) => [...servedNow(observed), recordedEndpoint(observed) ?? spec.endpoint.authority],
    portsToCheck: () => [],
  },
  kubeadm: {
    planesToSign: allControlPlanes,
    heldAddresses: (_spec, observed) => servedNow(observed),
    portsToCheck: (spec) => servedAddresses(spec).map(({ port }) => port),
  },
});
