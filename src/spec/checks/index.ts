import type { SpecFinding } from '../problem.ts';
import type { ClusterDraft } from '../shape.ts';
import type { Fields } from '../yaml/values.ts';
import { checkAddresses, checkEndpoint } from './addresses.ts';
import { checkAdopted } from './adopted.ts';
import { checkApplications } from './applications.ts';
import { checkAddonList, checkListedPodNetwork } from './charts.ts';
import { checkCilium } from './cilium/cilium.ts';
import { checkMesh } from './cilium/mesh.ts';
import { checkCloud } from './cloud.ts';
import { checkComponents } from './components/index.ts';
import { checkDualStack, withoutIPv6 } from './dual-stack.ts';
import { checkFencing } from './fencing.ts';
import { checkHostPackages } from './hosts/host-packages.ts';
import { checkHostSettings } from './hosts/host-settings.ts';
import { checkSshHosts } from './hosts/ssh-hosts.ts';
import { checkDrivers, checkLabelsAndTaints, checkResources } from './machines.ts';
import { checkDnsNames, checkNames } from './names.ts';
import { checkNetworks, checkPodSubnet, checkServiceSubnet } from './networks.ts';
import { checkPinnedVersions } from './pinned-versions.ts';
import { checkAllowedSources, checkFailoverLimits, checkPodNetwork, checkVxlanPort } from './pod-network.ts';
import { checkPreviousEndpoints } from './previous-endpoints.ts';
import { checkProxy, checkRegistries } from './registries.ts';
import {
  checkControlPlaneCount,
  checkEtcdMachines,
  checkEtcdWorkers,
  checkLoadBalancers,
  checkWorkers,
  checkZones,
} from './roles.ts';
import { checkKubernetesVersion, checkRecipients, checkSnapshots } from './support.ts';
import { type Check, viewOf } from './view.ts';
import { checkWaitRules } from './wait-rules.ts';

const CHECKS: readonly Check[] = [
  checkNames,
  checkDnsNames,
  checkKubernetesVersion,
  checkPinnedVersions,
  checkEtcdWorkers,
  checkEndpoint,
  checkPreviousEndpoints,
  checkNetworks,
  checkServiceSubnet,
  checkPodSubnet,
  checkPodNetwork,
  checkVxlanPort,
  checkAllowedSources,
  checkFailoverLimits,
  checkCilium,
  checkSnapshots,
  checkRecipients,
  checkControlPlaneCount,
  checkEtcdMachines,
  checkWorkers,
  checkZones,
  checkLoadBalancers,
  checkDrivers,
  checkSshHosts,
  checkAddresses,
  checkCloud,
  checkLabelsAndTaints,
  checkResources,
  checkRegistries,
  checkProxy,
  checkHostPackages,
  checkAddonList,
  checkWaitRules,
  checkFencing,
  checkListedPodNetwork,
  checkComponents,
  checkApplications,
];

/** Second part of the checks: rules that need more than one value. Also runs on unfinished files. */
export function checkSemantics(draft: ClusterDraft, today?: string, omitted?: Fields): readonly SpecFinding[] {
  const view = viewOf(draft, today, omitted);
  if (view.spec.adopted !== undefined) return [...checkAdopted(view), ...checkSshHosts(view)];
  const ipv4 = withoutIPv6(view);
  return [
    ...CHECKS.flatMap((check) => [...check(ipv4)]),
    ...checkDualStack(view),
    ...checkMesh(view),
    ...checkHostSettings(view),
  ];
}
