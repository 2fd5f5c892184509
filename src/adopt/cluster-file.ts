// Writes the cluster.yaml of a surveyed cluster. It states only what was seen.
import { isLoopback } from '../assess/model/control-plane/layout.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { hostPort } from '../core/network/host-port.ts';
import { apiPortOf, flagOf } from '../node/facts/layout.ts';
import { DEFAULTS, MAX_CLUSTER_NAME } from '../spec/defaults.ts';
import { DUAL_STACK_PATTERN, parseIPv4 } from '../spec/network/cidr.ts';
import { splitEndpoint, toLabelName } from '../spec/syntax.ts';
import type { AdoptionLevel } from '../spec/types.ts';
import { declined } from './api.ts';
import type { Survey, SurveyedMachine } from './surveyed.ts';

export interface FileChoices {
  readonly name?: string;
  readonly level?: AdoptionLevel;
}

export function planesOf({ machines }: Survey): readonly SurveyedMachine[] {
  return machines.filter(({ role }) => role === 'control-plane');
}

/** Without the API, kubespray is known by its PKI directory. */
export function toolOf(survey: Survey): string | undefined {
  const isSprayed = planesOf(survey).some(({ facts }) => facts?.layout.pkiDir === '/etc/kubernetes/ssl');
  return survey.api?.tool ?? (isSprayed ? 'kubespray' : undefined);
}

/** Throws ADOPTION_DECLINED if the API servers differ. */
function apiPort(survey: Survey): number {
  const ports = new Set(
    planesOf(survey).flatMap(({ facts }) => (facts?.layout.apiServer ? apiPortOf(facts.layout) : [])),
  );
  if (ports.size > 1) throw declined(`its API servers listen on different ports (${[...ports].join(', ')})`);
  return [...ports][0] ?? DEFAULTS.port;
}

const authorityOf = (url: string | undefined) => url?.replace(/^https:\/\/|\/$/g, '');

/** Undefined if the cluster has none. Throws ADOPTION_DECLINED for IPv6. */
export function endpointOf(survey: Survey): { readonly host: string; readonly port: number } | undefined {
  const { api, machines } = survey;
  // Without kubeadm-config, the address that joins and kubelets use counts, unless it is a control plane's own.
  const used = [
    api?.publishedEndpoint,
    ...machines.map(({ facts }) => authorityOf(facts?.endpoint?.servers['/etc/kubernetes/admin.conf'])),
    ...machines.map(({ facts }) => authorityOf(facts?.layout.node?.server)),
  ];
  const isShared = (text: string | undefined) =>
    text && !machines.some(({ address }) => address === splitEndpoint(text).host);
  const text = api?.kubeadm ? api.kubeadm.controlPlaneEndpoint : used.find(isShared);
  if (!text) return undefined;
  if (/:.*:/.test(text)) throw declined(`its endpoint ${text} is an IPv6 address`);
  const { host, port = apiPort(survey) } = splitEndpoint(text.toLowerCase());
  // A load balancer on each node has no address for the operator's host.
  return isLoopback(survey.resolved[host]?.[0] ?? host) ? undefined : { host, port };
}

/** The control plane whose own address this is. */
export function planeAt(survey: Survey, { host }: { readonly host: string }): string | undefined {
  const addresses = survey.resolved[host] ?? [host];
  const [address = ''] = addresses;
  // The node's later addresses can include a virtual IP of a program that quorate does not know.
  const owner = planesOf(survey).find((plane) =>
    [plane.address, plane.node?.addresses[0], plane.name].includes(address),
  );
  return addresses.length === 1 ? owner?.name : undefined;
}

/** kubeadm's default name would give two clusters the same backup key. */
function nameOf(survey: Survey): string {
  const marks = survey.machines.flatMap(({ facts }) => facts?.adopted ?? []);
  const own = toLabelName((survey.api?.kubeadm?.clusterName ?? '').slice(0, MAX_CLUSTER_NAME));
  const isGeneric = ['', 'kubernetes', 'cluster-local'].includes(own);
  return marks.find(({ id }) => id === survey.id)?.name ?? (isGeneric ? `kubernetes-${survey.id.slice(0, 4)}` : own);
}

const inline = (value: unknown): string => writeYaml(value, { flow: true }).trim();

/** Throws ADOPTION_DECLINED. */
export function adoptedFileText(survey: Survey, choices: FileChoices = {}): string {
  const {
    name = nameOf(survey),
    level = (toolOf(survey) ?? survey.machines.find(({ etcd }) => etcd)) ? 'operate' : 'manage',
  } = choices;
  const port = apiPort(survey);
  const isExternal = survey.machines.some(({ role }) => role === 'etcd');
  const takesWorkloads = planesOf(survey).every(({ node }) => node?.takesWorkloads);
  const lines = [
    '# A kubeadm cluster, as quorate adopt found it. After an edit: quorate plan, then quorate up.',
    'apiVersion: quorate/v1alpha1',
    'kind: Cluster',
    'metadata:',
    `  name: ${inline(name)}`,
    'spec:',
    '  adopted:',
    '    # quorate changes no cluster with another UID of kube-system, and no machine with another CA.',
    `    id: ${inline(survey.id)}`,
    `    ca: ${inline(survey.ca)}`,
    '    # operate: status, backups, certificates, etcd, drills. manage: also upgrades, machines and the endpoint.',
    `    level: ${level}`,
    ...(port === DEFAULTS.port ? [] : [`    apiServerPort: ${port}`]),
    `  kubernetesVersion: ${survey.version}`,
    ...endpointLines(survey, level),
    '  networking:',
    '    # The pod network stays yours.',
    '    cni: none',
    ...networkLines(survey),
    '  etcd:',
    `    topology: ${isExternal ? 'external' : 'stacked'}`,
    '    # Encrypted backups, kept on the control planes. To copy them to a bucket, see docs/guides/backup-and-restore.md.',
    `    snapshots: ${inline({ schedule: DEFAULTS.snapshotSchedule, retention: DEFAULTS.snapshotRetention })}`,
    ...(takesWorkloads ? ['  allowSchedulingOnControlPlanes: true'] : []),
    '  # Removing a line removes nothing from the cluster: quorate reset NAME does.',
    '  machines:',
    ...survey.machines.flatMap(machineLines),
    ...newMachineLines(survey),
  ];
  return `${lines.join('\n')}\n`;
}

function endpointLines(survey: Survey, level: AdoptionLevel): readonly string[] {
  const endpoint = endpointOf(survey);
  const example = `controlPlaneEndpoint: FREE-ADDRESS:${DEFAULTS.adoptedPort}`;
  if (endpoint === undefined) {
    return [
      "  # The cluster has no endpoint. For one that survives the loss of a control plane, write a free address of the machines'",
      '  # network here. quorate then runs HAProxy and keepalived on the control planes.',
      `  # ${example}`,
    ];
  }
  const authority = hostPort(endpoint.host, endpoint.port);
  // A release leaves quorate's load balancer running.
  const served = new Set(planesOf(survey).flatMap(({ facts }) => facts?.endpoint?.served ?? []));
  if (level === 'manage' && served.delete(authority)) {
    const previous = served.size === 0 ? [] : [`  previousEndpoints: ${inline([...served])}`];
    return [`  controlPlaneEndpoint: ${authority}`, ...previous, '  loadBalancer: { type: haproxy }'];
  }
  const single = planeAt(survey, endpoint);
  if (single !== undefined) {
    return [
      `  controlPlaneEndpoint: ${authority}`,
      '  loadBalancer: { type: external }',
      `  # This endpoint is ${single} alone. For one that survives its loss, replace the two lines above with these, and`,
      "  # write a free address of the machines' network.",
      `  # ${example}`,
      '  # loadBalancer: { type: haproxy }',
      ...(parseIPv4(endpoint.host) === undefined ? [`  # previousEndpoints: ["${authority}"]`] : []),
    ];
  }
  return [
    `  controlPlaneEndpoint: ${authority}`,
    '  # quorate does not run what serves this address. For a virtual IP that it runs, write a free address above, and',
    '  # type: haproxy. See docs/guides/change-the-endpoint.md.',
    '  loadBalancer: { type: external }',
  ];
}

function networkLines(survey: Survey): readonly string[] {
  const { components } = planesOf(survey).find(({ facts }) => facts?.layout.apiServer)?.facts?.layout ?? {};
  const stated = survey.api?.kubeadm?.networking;
  const subnets = {
    podSubnet: stated?.podSubnet || flagOf(components?.['kube-controller-manager'], 'cluster-cidr'),
    serviceSubnet: stated?.serviceSubnet || flagOf(components?.['kube-apiserver'], 'service-cluster-ip-range'),
  };
  const issuer = flagOf(components?.['kube-apiserver'], 'service-account-issuer') ?? '';
  const dnsDomain = stated?.dnsDomain || /^https:\/\/kubernetes\.default\.svc\.([a-z0-9.-]+)$/.exec(issuer)?.[1];
  const lines = Object.entries(subnets).map(([field, text]) => {
    const subnet = text?.replaceAll(' ', '');
    if (!subnet) return `    # The control plane has no ${field}.`;
    if (!DUAL_STACK_PATTERN.test(subnet)) throw declined(`its ${field} ${subnet} has no IPv4 network`);
    return `    ${field}: ${inline(subnet)}`;
  });
  return [...lines, ...(dnsDomain ? [`    dnsDomain: ${inline(dnsDomain)}`] : [])];
}

function sshFields({ host, user, port, keyPath }: SurveyedMachine['ssh']) {
  return { host, user, port: port === DEFAULTS.sshPort ? undefined : port, keyPath };
}

function machineLines({ name, role, etcd, node, address, ssh, facts }: SurveyedMachine): readonly string[] {
  const entry = { name, role, etcd, zone: node?.zone, address, ssh: sshFields(ssh) };
  return [...(facts ? [] : ['    # Not reached: this is what the cluster says about it.']), `    - ${inline(entry)}`];
}

/** The edit for three control planes. */
function newMachineLines(survey: Survey): readonly string[] {
  const planes = planesOf(survey);
  const [first] = planes;
  if (first === undefined || planes.length >= 3) return [];
  const taken = survey.machines.map(({ name }) => name);
  const names = [2, 3, 4, 5, 6].map((number) => `cp${number}`).filter((name) => !taken.includes(name));
  const entryOf = (name: string) => ({
    name,
    role: 'control-plane',
    // The default is the SSH host, which is in another network here.
    address: first.address === first.ssh.host ? undefined : 'ADDRESS-IN-THE-CLUSTER',
    ssh: { ...sshFields(first.ssh), host: 'ADDRESS' },
  });
  return [
    '    # For three control planes, add these. They need an endpoint (above): docs/guides/one-to-three.md.',
    ...names.slice(0, 3 - planes.length).map((name) => `    # - ${inline(entryOf(name))}`),
    ...(taken.length < 3
      ? []
      : ['    # Or give workers the role control-plane, and set allowSchedulingOnControlPlanes: true.']),
  ];
}
