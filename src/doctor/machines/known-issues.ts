// Platforms with faults that upstream's users report. Not every such host has the fault, so these are warnings.
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { eachHost } from './capacity.ts';
import { type MachineCheck, reachableMachines } from './types.ts';

export const hasTunnels = ({ networking: { cni, cilium } }: ClusterSpec): boolean =>
  cni !== 'none' && cilium?.routing !== 'native';

export const vmxnet3Check: MachineCheck = eachHost(
  'machine-vmxnet3',
  'no node has a VMware adapter with settings that can break VXLAN',
  ({ machine, inspection }, { spec, observed }) => {
    if (!isNode(machine) || !hasTunnels(spec) || inspection?.vmxnet3 === undefined) return undefined;
    const offloading = inspection.vmxnet3.flatMap(({ device, offloads }) => (offloads ? device : []));
    const canChoosePort =
      spec.networking.vxlanPort === undefined && reachableMachines({ spec, observed }).every(({ isNew }) => isNew);
    const risks = [
      ...(canChoosePort ? ['NSX can drop the default networking.vxlanPort, which cannot change later'] : []),
      ...(offloading.length > 0 ? [`checksum offload on ${offloading.join(', ')} can break pod traffic`] : []),
    ];
    if (risks.length === 0) return undefined;
    return {
      state: 'warning',
      what: `has a vmxnet3 adapter: ${risks.join('; ')}`,
      fix: 'follow docs/guides/pod-networks.md#vsphere-and-nsx',
    };
  },
);
