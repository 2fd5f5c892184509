// containerd and the command-line tools that speak to it.

import { dirname } from 'node:path/posix';
import { imageReference } from '../../artifacts/catalog.ts';
import { RUNC_SHIM, type RuntimeSpec } from '../../spec/settings/applications.ts';
import { versionOn } from '../../spec/settings/held-workers.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { rootFile, textFile } from '../file.ts';
import { CONTAINERD_CONFIG_PATH, CONTAINERD_SOCKET, PROXY_PATH } from '../paths.ts';
import { envAssignments, proxyVariables } from './proxy.ts';
import { stringSetting } from './toml-settings.ts';

const RUNTIME = "plugins.'io.containerd.cri.v1.runtime'";
const IMAGES = "plugins.'io.containerd.cri.v1.images'";

const UNIT = 'containerd.service';

const DROP_IN_DIR = '/etc/containerd/conf.d';
/** containerd follows only the imports of the file itself, although its default configuration has this one too. */
const IMPORTS = `imports = ['${DROP_IN_DIR}/*.toml']\n`;

export const CHECK_CONTAINERD_CONFIG: readonly string[] = ['containerd', '--config', '{}', 'config', 'dump'];

/** systemd's default is 1024:524288. Servers that do not raise the soft limit fail under load. */
const OPEN_FILES = { soft: 65_536, hard: 524_288 } as const;

export const containerd: Component = {
  id: 'containerd',
  part: 'runtime',
  what: 'containerd configuration',
  about: 'Runs containers. A new version or configuration drains the node first.',
  runsOn: PLACEMENTS.nodes,
  files: [
    textFile(CONTAINERD_CONFIG_PATH, ({ spec, facts, machine }) => containerdConfig(spec, facts, machine), {
      restarts: UNIT,
    }),
    textFile(unitPath(UNIT), ({ facts, spec }) => containerdUnit(facts, spec.proxy !== undefined)),
    rootFile(PROXY_PATH, proxyFile, { restarts: UNIT }),
    textFile('/etc/crictl.yaml', crictlConfig),
  ],
  units: [UNIT],
  programs: ['containerd', 'containerd-shim-runc-v2', 'runc'],
  owns: ['/etc/containerd'],
  data: ['/var/lib/containerd'],
  change: 'rolled',
};

export function isContainerdDropIn(path: string): boolean {
  return dirname(path) === DROP_IN_DIR && path.endsWith('.toml');
}

/** The shim of the default runtime, and its OCI runtime if it names one. `dump`: from `containerd config dump`. */
export function defaultRuntimePrograms(dump: string): readonly string[] {
  const setting = (...keys: string[]) =>
    stringSetting(dump, 'plugins', 'io.containerd.cri.v1.runtime', 'containerd', ...keys);
  const runtime = ['runtimes', setting('default_runtime_name') ?? ''];
  const type = setting(...runtime, 'runtime_type');
  const shim =
    setting(...runtime, 'runtime_path') || type?.replace(/^[^/]*\.([^./]+)\.([^./]+)$/, 'containerd-shim-$1-$2');
  return [shim, type === RUNC_SHIM ? setting(...runtime, 'options', 'BinaryName') : ''].flatMap((one) => one || []);
}

/** See docs/cri/config.md of containerd 2.x. */
export function containerdConfig(spec: ClusterSpec, facts: MachineFacts, machine?: MachineSpec): string {
  return `version = 3
${IMPORTS}root = '/var/lib/containerd'
state = '/run/containerd'

[plugins.'io.containerd.service.v1.diff-service']
  # Otherwise a power cut leaves empty files in layers that containerd has recorded as unpacked.
  sync_fs = true

[${IMAGES}]
  # The transfer service, which pulls by default, skips the diff service and never syncs.
  use_local_image_pull = true

[${IMAGES}.pinned_images]
  # Never garbage-collected: without it no pod starts.
  sandbox = '${imageReference('pause', versionOn(spec, machine))}'

[${IMAGES}.registry]
  # Mirrors and authorities of registries, a folder each: the machine's owner writes them.
  config_path = '/etc/containerd/certs.d'

[${RUNTIME}]
  # Without CAP_SYS_RESOURCE no process may lower an OOM score.
  restrict_oom_score_adj = ${!facts.hasCapSysResource}
  # What crictl stats calls the CPU of now. The default, every second, took a fifth of what an idle cluster takes.
  stats_collect_period = '10s'

[${RUNTIME}.containerd]
  default_runtime_name = 'runc'

[${RUNTIME}.containerd.runtimes.runc]
  runtime_type = 'io.containerd.runc.v2'

[${RUNTIME}.containerd.runtimes.runc.options]
  # The kubelet's cgroupDriver has to say the same.
  SystemdCgroup = ${facts.cgroup === 'v2'}
${furtherRuntimes(spec, facts, machine)}
[${RUNTIME}.cni]
  bin_dirs = ['/opt/cni/bin']
  conf_dir = '/etc/cni/net.d'
`;
}

function furtherRuntimes({ containerd }: ClusterSpec, facts: MachineFacts, machine?: MachineSpec): string {
  const isSelected = ({ nodeSelector = {} }: RuntimeSpec) =>
    Object.entries(nodeSelector).every(([key, value]) => machine?.labels[key] === value);
  return Object.entries(containerd?.runtimes ?? {})
    .filter(([, runtime]) => isSelected(runtime))
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { binary, type = RUNC_SHIM, options }]) => {
      const ofRunc = type === RUNC_SHIM ? { BinaryName: binary, SystemdCgroup: facts.cgroup === 'v2' } : {};
      const lines = Object.entries({ ...ofRunc, ...options })
        .filter(([, value]) => value !== undefined)
        .map(([key, value]) => `  ${/^[\w-]+$/.test(key) ? key : toToml(key)} = ${toToml(value)}\n`);
      const table = `${RUNTIME}.containerd.runtimes.${name}`;
      return `\n[${table}]\n  runtime_type = '${type}'\n${lines.length === 0 ? '' : `\n[${table}.options]\n${lines.join('')}`}`;
    })
    .join('');
}

/** TOML reads JSON's scalars, but needs DEL escaped. */
function toToml(value: unknown): string {
  return JSON.stringify(value).replaceAll('\x7f', '\\u007f');
}

/** Overwrites the file when the proxy is removed from cluster.yaml, so that its password does not remain. */
function proxyFile({ spec, facts }: NodeInput): string | undefined {
  const variables = proxyVariables(spec);
  if (variables !== undefined) return envAssignments(variables);
  return facts.files[PROXY_PATH] === undefined ? undefined : '# cluster.yaml has no proxy.\n';
}

export function containerdUnit(facts: MachineFacts, hasProxy = false): string {
  return `[Unit]
Description=containerd container runtime
Documentation=https://containerd.io
After=network.target local-fs.target dbus.service
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStartPre=-/sbin/modprobe overlay
${hasProxy ? `EnvironmentFile=-${PROXY_PATH}\n` : ''}ExecStart=/usr/local/bin/containerd
Restart=always
RestartSec=1
# Containers live on when containerd restarts.
KillMode=process
Delegate=yes
TasksMax=infinity
# Containers inherit this limit, and a pod has no field for it.
LimitNOFILE=${Math.min(OPEN_FILES.soft, facts.nofileHard)}:${Math.min(OPEN_FILES.hard, facts.nofileHard)}
${facts.hasCapSysResource ? 'LimitNPROC=infinity\nLimitCORE=infinity\nOOMScoreAdjust=-999\n' : ''}
[Install]
WantedBy=multi-user.target
`;
}

/** Lets crictl work without flags, if it is installed. */
function crictlConfig(): string {
  return `runtime-endpoint: unix://${CONTAINERD_SOCKET}
image-endpoint: unix://${CONTAINERD_SOCKET}
timeout: 10
`;
}
