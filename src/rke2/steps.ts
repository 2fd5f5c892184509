// The commands that install RKE2 with the rendered files.
import { join } from 'node:path';
import { shellQuote } from '../core/text.ts';
import { sshCommand } from '../machines/ssh/driver.ts';
import { kubeletLabels, nodeLabels } from '../node/kubelet/node-labels.ts';
import { DEFAULTS } from '../spec/defaults.ts';
import { withoutEviction } from '../spec/settings/eviction.ts';
import type { ClusterSpec, MachineSpec } from '../spec/types.ts';
import { CONFIG_DIRECTORY, joinUrl, type Rke2Profile, type Service, serviceOf } from './config.ts';

export interface Rke2Step {
  readonly title: string;
  /** Empty if there is nothing to type. */
  readonly commands: readonly string[];
}

export interface StepOptions {
  /** Has a directory with config.yaml for each machine. */
  readonly directory: string;
  /** True for a cluster that does not exist yet. Otherwise all machines only join. */
  readonly isNew: boolean;
  readonly profile?: Rke2Profile | undefined;
}

export function installSteps(
  spec: ClusterSpec,
  machines: readonly MachineSpec[],
  options: StepOptions,
): readonly Rke2Step[] {
  const servers = machines.filter((machine) => serviceOf(machine) === 'server');
  const agents = machines.filter((machine) => serviceOf(machine) === 'agent');
  const [first] = options.isNew ? servers : [];
  return [
    ...(first === undefined ? rejoiningSteps(options) : preparingSteps(spec, servers, options)),
    {
      title: 'Copy the token and the configuration to each machine',
      commands: machines.map((machine) => copyCommand(machine, options)),
    },
    ...(first === undefined ? [] : [startingStep(spec, first, options)]),
    ...joiningSteps(spec, 'server', servers.slice(first === undefined ? 0 : 1), options),
    ...joiningSteps(spec, 'agent', agents, options),
    labelingStep(machines),
  ];
}

const namesOf = (machines: readonly MachineSpec[]) => machines.map(({ name }) => name).join(', ');

function preparingSteps(
  spec: ClusterSpec,
  servers: readonly MachineSpec[],
  { directory }: StepOptions,
): readonly Rke2Step[] {
  const token = shellQuote(join(directory, 'token'));
  return [
    {
      title: `Configure your load balancer at ${spec.endpoint.host} to forward TCP ports 6443 and 9345 to ${namesOf(servers)}`,
      commands: [],
    },
    {
      title: 'Create the cluster token, and keep a copy: backups cannot be restored without it',
      commands: [`[ -e ${token} ] || (umask 077; openssl rand -hex 32 > ${token})`],
    },
  ];
}

/** No commands to paste here: deleting several servers at once loses the quorum. */
function rejoiningSteps({ directory }: StepOptions): readonly Rke2Step[] {
  return [
    {
      title: 'For a replaced machine, delete the old node first, one server at a time: kubectl delete node NAME',
      commands: [],
    },
    {
      title: `Copy the cluster's token to ${join(directory, 'token')}. Servers have it in ${CONFIG_DIRECTORY}/token`,
      commands: [],
    },
  ];
}

/** Both files stay readable only by root on the machine. */
function copyCommand({ name, address, ssh }: MachineSpec, { directory }: StepOptions): string {
  const target = ssh ?? { host: address, user: 'root', port: DEFAULTS.sshPort };
  const copyAs = (user: string | undefined) => {
    const login = sshCommand({ ...target, user }, ['-T', '-o', 'RemoteCommand=none']);
    const sudo = user === 'root' ? '' : 'sudo ';
    const unpack = `${sudo}mkdir -p ${CONFIG_DIRECTORY} && ${sudo}tar -xf - --no-same-owner -C ${CONFIG_DIRECTORY}`;
    return `tar -cf - -C ${shellQuote(join(directory, name))} config.yaml -C .. token | ${login} '${unpack}'`;
  };
  // Rendering connects to nothing, so the command itself falls back to root.
  return target.user === undefined ? `${copyAs(undefined)} || ${copyAs('root')}` : copyAs(target.user);
}

/**
 * An empty `server` in a second file makes RKE2 start a new cluster. The file exists only during the first start, and
 * not at all if a server answers already.
 */
function startingStep(spec: ClusterSpec, first: MachineSpec, options: StepOptions): Rke2Step {
  const directory = `${CONFIG_DIRECTORY}/config.yaml.d`;
  const file = `${directory}/new-cluster.yaml`;
  return {
    title: `On ${first.name}, as root: start the new cluster. Do this once, and never to replace ${first.name}`,
    commands: [
      ...installCommands(spec, 'server', options),
      `mkdir -p ${directory}`,
      `curl -skm 5 ${joinUrl(spec)}/ping || echo 'server: ""' > ${file}`,
      'systemctl enable --now rke2-server',
      `rm -f ${file}`,
    ],
  };
}

function joiningSteps(
  spec: ClusterSpec,
  service: Service,
  machines: readonly MachineSpec[],
  options: StepOptions,
): readonly Rke2Step[] {
  if (machines.length === 0) return [];
  const order = service === 'server' && machines.length > 1 ? ', one after the other' : '';
  return [
    {
      title: `On ${namesOf(machines)}, as root${order}: join the cluster`,
      commands: [...installCommands(spec, service, options), `systemctl enable --now rke2-${service}`],
    },
  ];
}

/** The newest release of the cluster's minor version. */
function installCommands({ kubernetesVersion }: ClusterSpec, service: Service, { profile }: StepOptions): string[] {
  const channel = kubernetesVersion.split('.').slice(0, 2).join('.');
  const type = service === 'agent' ? ' INSTALL_RKE2_TYPE=agent' : '';
  return [
    `curl -sfL https://get.rke2.io | INSTALL_RKE2_CHANNEL=${channel}${type} sh -`,
    ...(profile === 'cis' ? hardeningCommands(service) : []),
  ];
}

/** What RKE2 demands of a host before it starts with the CIS profile. */
function hardeningCommands(service: Service): readonly string[] {
  return [
    ...(service === 'server' ? ["useradd -r -c 'etcd user' -s /sbin/nologin -M etcd -U"] : []),
    'cp -f /usr/local/share/rke2/rke2-cis-sysctl.conf /etc/sysctl.d/60-rke2-cis.conf',
    'systemctl restart systemd-sysctl',
  ];
}

/** Kubelets may not set these labels themselves. */
function labelingStep(machines: readonly MachineSpec[]): Rke2Step {
  const nodes = new Map<string, string[]>();
  for (const machine of machines) {
    const own = kubeletLabels(machine);
    const rest = Object.entries(nodeLabels(withoutEviction(machine))).filter(([key]) => !(key in own));
    const labels = rest.map(([key, value]) => `${key}=${value}`).join(' ');
    nodes.set(labels, [...(nodes.get(labels) ?? []), machine.name]);
  }
  return {
    title: 'On any server, as root: label the nodes',
    commands: [
      'export KUBECONFIG=/etc/rancher/rke2/rke2.yaml PATH=$PATH:/var/lib/rancher/rke2/bin',
      ...[...nodes].map(([labels, names]) => `kubectl label node ${names.join(' ')} ${labels}`),
    ],
  };
}
