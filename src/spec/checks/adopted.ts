// The checks of a file with spec.adopted. It describes a running cluster, so a weak design is only a warning.

import { hostPort } from '../../core/network/host-port.ts';
import { DEFAULTS } from '../defaults.ts';
import { formatPath, invalid, type SpecFinding, type SpecPath, warning } from '../problem.ts';
import { machine } from '../schema/machine.ts';
import { fieldsWith, type NotedField } from '../schema/notes.ts';
import { specSchema } from '../schema.ts';
import { isMap, ownValue } from '../yaml/values.ts';
import { checkAddresses, checkEndpoint } from './addresses.ts';
import { checkAddonList } from './charts.ts';
import { checkFencing } from './fencing.ts';
import { checkDrivers } from './machines.ts';
import { checkDnsNames, checkNames } from './names.ts';
import { checkPreviousEndpoints } from './previous-endpoints.ts';
import {
  checkControlPlaneCount,
  checkEtcdMachines,
  checkEtcdWorkers,
  checkLoadBalancers,
  checkZones,
  isExternalLoadBalancer,
} from './roles.ts';
import { checkKubernetesVersion, checkRecipients, checkSnapshots } from './support.ts';
import { type Check, ENDPOINT_FIELD, MACHINES_FIELD, type SpecView } from './view.ts';
import { checkWaitRules } from './wait-rules.ts';

const CHECKS: readonly Check[] = [
  checkNames,
  checkDnsNames,
  checkVersion,
  checkEndpoint,
  checkPreviousEndpoints,
  checkOwnBalancer,
  checkSnapshots,
  checkRecipients,
  checkCounts,
  checkEtcdWorkers,
  checkZones,
  checkLoadBalancers,
  checkDrivers,
  checkAddonList,
  checkWaitRules,
  checkFencing,
  checkHosts,
  checkRenderedSettings,
];

export function checkAdopted(view: SpecView): readonly SpecFinding[] {
  // Addresses must not be compared with the subnets that quorate would choose.
  const networking = { podSubnet: null, serviceSubnet: null, ...view.spec.networking };
  return CHECKS.flatMap((check) => [...check({ ...view, spec: { ...view.spec, networking } })]);
}

function* checkVersion(view: SpecView): Iterable<SpecFinding> {
  for (const { path, message } of checkKubernetesVersion(view)) {
    yield warning(path, message, 'list the available upgrades: quorate upgrade');
  }
}

/** An even or large number of members is a fact here. A missing role is still an error. */
function* checkCounts(view: SpecView): Iterable<SpecFinding> {
  const has = (wanted: string) => view.machines.some(({ role }) => role === wanted);
  if (view.areRolesKnown && !has('control-plane')) {
    yield invalid(MACHINES_FIELD, 'spec.machines has no control plane', 'write the file again: quorate adopt', {
      at: 'key',
    });
    return;
  }
  const isComplete = has('etcd') === (view.spec.etcd?.topology === 'external');
  if (view.machines.some(({ draft }) => draft.etcd === true)) return;
  for (const finding of [...checkControlPlaneCount(view), ...checkEtcdMachines(view)]) {
    yield isComplete ? warning(finding.path, finding.message, finding.fix, { at: finding.at }) : finding;
  }
}

function* checkOwnBalancer(view: SpecView): Iterable<SpecFinding> {
  const { spec, endpoint } = view;
  const { type, virtualIP } = spec.loadBalancer ?? {};
  if (spec.controlPlaneEndpoint === undefined && (type === 'haproxy' || type === 'nginx' || virtualIP !== undefined)) {
    const fix = `add a free address of the machines' network, for example: controlPlaneEndpoint: 192.0.2.10:${DEFAULTS.adoptedPort}`;
    yield invalid(['spec', 'loadBalancer'], 'a load balancer needs spec.controlPlaneEndpoint', fix, { at: 'key' });
  }
  if (endpoint === undefined || isExternalLoadBalancer(view)) return;
  if (type === 'nginx') {
    const message = 'NGINX needs kernel settings that quorate does not change in an adopted cluster';
    yield invalid(['spec', 'loadBalancer', 'type'], message, 'write: type: haproxy');
  }
  const isDedicated = view.machines.some(({ role }) => role === 'loadbalancer');
  if (isDedicated || endpoint.port !== (spec.adopted?.apiServerPort ?? DEFAULTS.port)) return;
  yield invalid(
    ENDPOINT_FIELD,
    `quorate's load balancer cannot use port ${endpoint.port}: kubeadm's API servers listen on it at every address`,
    `write: controlPlaneEndpoint: ${hostPort(endpoint.host, DEFAULTS.adoptedPort)}; for a load balancer of your own, write: loadBalancer: { type: external }`,
  );
}

function* checkHosts(view: SpecView): Iterable<SpecFinding> {
  yield* checkAddresses(view);
  for (const { driver, path, title } of view.machines) {
    if (driver !== 'local') continue;
    const message = `${title} is a local machine, but an adopted cluster's machines are reached over SSH`;
    yield invalid([...path, 'local'], message, 'write: ssh: { host: … }', { at: 'key' });
  }
}

const SPEC_FIELDS = fieldsWith('adopted', specSchema);
const MACHINE_FIELDS = fieldsWith('adopted', machine);

/** Settings that only quorate's own rendering honours. */
function* checkRenderedSettings({ spec, machines }: SpecView): Iterable<SpecFinding> {
  yield* refuseSettings(spec, ['spec'], SPEC_FIELDS);
  for (const { draft, path } of machines) yield* refuseSettings(draft, path, MACHINE_FIELDS);
}

function* refuseSettings(root: unknown, base: SpecPath, fields: readonly NotedField[]): Iterable<SpecFinding> {
  for (const { path, adopted, neutral } of fields) {
    if (typeof adopted !== 'object') continue;
    const value = ownValue(root, path);
    const isEmpty = (isMap(value) || Array.isArray(value)) && Object.keys(value).length === 0;
    if (value === undefined || value === null || value === neutral || isEmpty) continue;
    const place = [...base, ...path];
    const message = `${formatPath(place)} has no effect in an adopted cluster: quorate does not write that configuration`;
    yield (adopted.isTolerated ? warning : invalid)(place, message, `remove it; ${adopted.instead}`, { at: 'key' });
  }
}
