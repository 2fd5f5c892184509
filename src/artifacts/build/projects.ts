// The upstream projects as source code: their Go modules, pinned by checksum, and how they are compiled.
import { DEFAULT_KUBERNETES_VERSION } from '../../spec/releases.ts';
import { kubernetesModuleSum } from '../components.ts';
import { archOf, gnuTriplet } from '../platform.ts';
import type { BinaryRecipe, BuildTool, GoModule, SourceEdit, SourceProject } from '../recipe-types.ts';
import { groupBy } from '../source.ts';
import type { FipsModule, Platform } from '../types.ts';

/** The variant of this project that is built with Go's FIPS module. */
export function withFips(project: SourceProject, fips: FipsModule): SourceProject {
  const { id, builtWith } = project;
  const lead = builtWith === undefined ? {} : { builtWith: withFips(builtWith, fips) };
  return { ...project, ...lead, id: `${id}-fips140-${fips}`, fips };
}

const GCC: BuildTool = { name: 'gcc', probe: ['gcc', '--version'], debianPackage: 'gcc libc6-dev' };
const PKG_CONFIG: BuildTool = { name: 'pkg-config', probe: ['pkg-config', '--version'], debianPackage: 'pkg-config' };
const LIBSECCOMP: BuildTool = {
  name: 'libseccomp (headers)',
  probe: ['pkg-config', '--exists', 'libseccomp'],
  debianPackage: 'libseccomp-dev',
};

/** The variant of this project that is cross-compiled. C needs Debian's cross compiler and foreign libraries. */
export function forPlatform(project: SourceProject, platform: Platform): SourceProject {
  const arch = archOf({ platform });
  const triplet = gnuTriplet(arch);
  const gcc = `${triplet}-gcc`;
  const debianPackage = `gcc-${triplet.replace('_', '-')} libc6-dev-${arch}-cross`;
  const probe = ['test', '-e', `/usr/lib/${triplet}/libseccomp.a`];
  const cross = new Map<BuildTool, BuildTool>([
    [GCC, { name: gcc, probe: [gcc, '--version'], debianPackage }],
    [LIBSECCOMP, { name: `libseccomp for ${arch}`, probe, debianPackage: `libseccomp-dev:${arch}` }],
  ]);
  return {
    ...project,
    id: `${project.id}-${platform}`,
    platform,
    builtWith: project.builtWith && forPlatform(project.builtWith, platform),
    tools: project.tools.map((tool) => cross.get(tool) ?? tool),
  };
}

function goProject(name: string, modules: readonly GoModule[], extra: Partial<SourceProject> = {}): SourceProject {
  const version = modules[0]?.version ?? '';
  const base = { version, compiler: 'go', modules, cgo: false, tags: [], flags: [], tools: [] } as const;
  return { id: `${name}-${extra.version ?? version}`, ...base, ...extra };
}

/** Removes imports that only register a plugin: `_ "example.org/plugin/x"`. */
function withoutPlugins(...names: readonly string[]): SourceEdit {
  const isPlugin = (line: string) => names.some((name) => new RegExp(`^\\s*_ ".*/${name}"$`).test(line));
  return (content) =>
    content
      .split('\n')
      .filter((line) => !isPlugin(line))
      .join('\n');
}

function kubernetesModule(version: string): GoModule {
  return moduleOf('k8s.io/kubernetes', version, kubernetesModuleSum(version));
}

/** Version flags as in hack/lib/version.sh of Kubernetes; the second package makes the User-Agent. */
export function kubernetes(version: string): SourceProject {
  const [major = '', minor = ''] = version.slice(1).split('.');
  const values = { gitVersion: version, gitMajor: major, gitMinor: minor, gitTreeState: 'clean' };
  const flags = ['k8s.io/component-base/version', 'k8s.io/client-go/pkg/version'].flatMap((name) =>
    Object.entries(values).map(([key, value]) => `-X ${name}.${key}=${value}`),
  );
  const stagingVersion = version.replace(/^v1\./, 'v0.');
  return goProject('kubernetes', [kubernetesModule(version)], { flags, stagingVersion });
}

/** pause and agnhost are built from the default release, whatever version the cluster runs. */
const IMAGE_SOURCES_VERSION = DEFAULT_KUBERNETES_VERSION;

export function agnhost(version: string): SourceProject {
  const builtWith = kubernetes(IMAGE_SOURCES_VERSION);
  return goProject('agnhost', builtWith.modules, { version, builtWith });
}

/** One C file in the Kubernetes module. */
export function pause(version: string): SourceProject {
  const flags = ['-Os', '-Wall', '-Werror', '-static', `-DVERSION=${version}`];
  const extra = { version, compiler: 'gcc', flags, tools: [GCC] } as const;
  return goProject('pause', [kubernetesModule(IMAGE_SOURCES_VERSION)], extra);
}

/** Hashes of the Go checksum database for every module version that release-components.ts lists. */
const SUMS: Readonly<Record<string, string>> = {
  'go.etcd.io/etcd/server/v3@v3.7.4': 'h1:CF4y3CspVWqGO6p76K/M7/+cWDI7NbxpWItTK5QO4GI=',
  'go.etcd.io/etcd/etcdctl/v3@v3.7.4': 'h1:WE2b3CGtbpqgf12og+MyX7Zgm0TpmDt3cndYMmGrY4E=',
  'go.etcd.io/etcd/etcdutl/v3@v3.7.4': 'h1:NHUx5mbHJGle1Fz3jEUfqk9oZUZYy6KkVri1KLj7b6o=',
  'go.etcd.io/etcd/server/v3@v3.6.16': 'h1:sLkpvz3RFtiNd/yPrZBKz5kT+XO1ZJkhmuUJeqc7OmA=',
  'go.etcd.io/etcd/etcdctl/v3@v3.6.16': 'h1:vxr4EySgAbHcd5OiYI/IwRnQmC4y5OmusSPLYxQ84/I=',
  'go.etcd.io/etcd/etcdutl/v3@v3.6.16': 'h1:ghP1wTi/25g43jlrhOmPz0X4D0dXAYBt+nbhYicHcJ0=',
  'go.etcd.io/etcd/server/v3@v3.5.37': 'h1:FxUV/clPXuGIldO7dtZzfMjeZFcbGzbgRxhMQ7Uz1Fg=',
  'go.etcd.io/etcd/etcdctl/v3@v3.5.37': 'h1:KfQ3b8kgioqxXFesVtsMWzPStzzaxltvmCfRfnXi4qU=',
  'go.etcd.io/etcd/etcdutl/v3@v3.5.37': 'h1:I1Aic8Zi2xWY6atXcFk3MBtwYVDp2sbRRLcqRUVb6Vk=',
  'go.etcd.io/etcd/server/v3@v3.6.14': 'h1:LfN38zdvhpYnmyHG6shLWkfmMukkoyM19KUEZx1ywpM=',
  'go.etcd.io/etcd/etcdctl/v3@v3.6.14': 'h1:/cININiP3wl9YYCFPrpBJtzfM0YzoPy4E+V3s8YAaLE=',
  'go.etcd.io/etcd/etcdutl/v3@v3.6.14': 'h1:H6FVG+7H1qkc3KspUwThNBow0qJVmq8IfRGzrlg3QT0=',
  'github.com/containerd/containerd/v2@v2.4.2': 'h1:p6Qg+xbEz8lvwdhHDx0U469xENvp4LgGBx+E7djXkGw=',
  'github.com/containerd/containerd/v2@v2.4.1': 'h1:DUx/ZJN7cEu0WuzHClDB+68H/bqMEH5pWoEjf0ae4hc=',
  'github.com/opencontainers/runc@v1.5.4': 'h1:v3/+drHftjjV2bsFs3CFro746QC6QYy8zG/uM/dODJc=',
  'github.com/opencontainers/runc@v1.5.2': 'h1:eUUowc2WJCnFYzI87C1WqRcu356Dk/wsoi90y+2wEfE=',
  'github.com/containernetworking/plugins@v1.9.1': 'h1:8oU6WsIsU3bpnNZuvHp74a6cE1MJwbj2P7s4/yTUNlA=',
  'github.com/coredns/coredns@v1.14.6': 'h1:V2g2JdCWJVqYGdX8tlBiK0iQo23Pnt8xs8gHqKyFYs8=',
  'github.com/coredns/coredns@v1.14.2': 'h1:L6ECLwm4Fjg7NJamtGBFDBjk/uqvCJjfgAEhrxh5zJo=',
  'github.com/coredns/coredns@v1.13.1': 'h1:yhYvf/QVwHNjBK65RkC8d9VW91dP9XKem3BOon4eokg=',
  'github.com/flannel-io/flannel@v0.28.4': 'h1:6O4wGCrCTl0Gf5BBpxfOJgOstkxZhEx3ZXzcKRopH8Q=',
  'github.com/cilium/cilium@v1.20.5': 'h1:kqhMiKzzcSm6rScvoNW4E6Ev3qoXR9xsxiBhNGucNn4=',
  'helm.sh/helm/v4@v4.3.3': 'h1:vg9PIJylWMmDbodbGctjtV+BOwRk+wzXLcJvRvCecGA=',
  'github.com/versity/versitygw@v1.8.0': 'h1:au+wI+aybno/STsQiSm35Uu6Q6iK5MWReQxgO6SEMFc=',
  'sigs.k8s.io/metrics-server@v0.9.0': 'h1:nlqqZ2H0Xfko8eJC/1qaNVVT17hu4rxndkOi22KTZ4w=',
  'go.universe.tf/metallb@v0.16.2': 'h1:RCSAGoZmqcvTg0e56+Okbwz8iTuQVX30JpKX5mYEPUM=',
  'github.com/rancher/local-path-provisioner@v0.0.37': 'h1:xRGhYXH31HtfbYWA9Qe8zAqCmHuw4dDRZNrDlWe0OQg=',
  'github.com/traefik/traefik/v3@v3.7.10': 'h1:M1nA8OnQy59LqfDtEpsmXfAtth9NrmXdC2i+miAWgI4=',
  'sigs.k8s.io/gateway-api@v1.5.1': 'h1:RqVRIlkhLhUO8wOHKTLnTJA6o/1un4po4/6M1nRzdd0=',
  'github.com/prometheus/prometheus@v0.315.0': 'h1:sFGZWmC2Hk9N1NBJGCnXYZb5hyLCq8yuAMoEjLAg6ac=',
  'github.com/prometheus/alertmanager@v0.34.2': 'h1:4oOnHs4J41X9n+7MucFjA3I5i5MtasjWTnIY27q5Qkw=',
  'github.com/prometheus/node_exporter@v1.12.1': 'h1:LzcZ6SqJRH2EULBz3Paa1t1uzQaaoo9domuz8FQDkiY=',
};

function goModule(path: string, version: string): GoModule {
  return moduleOf(path, version, SUMS[`${path}@${version}`]);
}

function moduleOf(path: string, version: string, sum: string | undefined): GoModule {
  return { path, version, ...(sum === undefined ? {} : { sum }) };
}

export function etcd(version: string): SourceProject {
  const modules = ['server', 'etcdctl', 'etcdutl'].map((name) => goModule(`go.etcd.io/etcd/${name}/v3`, version));
  return goProject('etcd', modules);
}

/** Without snapshotters that need C libraries or unusual kernel features. */
export function containerd(version: string): SourceProject {
  const path = 'github.com/containerd/containerd/v2';
  return goProject('containerd', [goModule(path, version)], {
    tags: ['no_btrfs', 'no_devmapper', 'no_zfs'],
    flags: [`-X ${path}/version.Version=${version}`],
  });
}

/** Static, with seccomp. */
export function runc(version: string): SourceProject {
  return goProject('runc', [goModule('github.com/opencontainers/runc', version)], {
    cgo: true,
    tags: ['seccomp', 'netgo', 'osusergo'],
    flags: ['-extldflags -static', `-X main.version=${version.slice(1)}`],
    tools: [GCC, PKG_CONFIG, LIBSECCOMP],
  });
}

export function cniPlugins(version: string): SourceProject {
  const path = 'github.com/containernetworking/plugins';
  const flags = [`-X ${path}/pkg/utils/buildversion.BuildVersion=${version}`];
  return goProject('cni-plugins', [goModule(path, version)], { flags });
}

/** Plugins with client libraries of clouds and tracing services. zplugin.go is generated from plugin.cfg. */
export const COREDNS_EXCLUDED_PLUGINS = ['azure', 'clouddns', 'dnssec', 'nomad', 'route53', 'trace'] as const;

export function coredns(version: string, kubernetesVersion: string): SourceProject {
  return goProject('coredns', [goModule('github.com/coredns/coredns', version)], {
    builtWith: kubernetes(kubernetesVersion),
    edits: { 'core/plugin/zplugin.go': withoutPlugins(...COREDNS_EXCLUDED_PLUGINS) },
  });
}

export function metricsServer(version: string, kubernetesVersion: string): SourceProject {
  return goProject('metrics-server', [goModule('sigs.k8s.io/metrics-server', version)], {
    builtWith: kubernetes(kubernetesVersion),
    flags: [`-X k8s.io/client-go/pkg/version.gitVersion=${version}`],
  });
}

export function metallb(version: string, kubernetesVersion: string = DEFAULT_KUBERNETES_VERSION): SourceProject {
  return goProject('metallb', [goModule('go.universe.tf/metallb', version)], {
    builtWith: kubernetes(kubernetesVersion),
    // The older release does not compile with Kubernetes' version of github.com/mdlayher/socket.
    edits: { 'go.mod': (text) => text.replace('mdlayher/packet v1.0.0', 'mdlayher/packet v1.1.2') },
  });
}

export function localPathProvisioner(
  version: string,
  kubernetesVersion: string = DEFAULT_KUBERNETES_VERSION,
): SourceProject {
  return goProject('local-path-provisioner', [goModule('github.com/rancher/local-path-provisioner', version)], {
    builtWith: kubernetes(kubernetesVersion),
    flags: [`-X main.VERSION=${version}`],
  });
}

/** Only its definitions are used. */
export function gatewayApi(version: string): SourceProject {
  return goProject('gateway-api', [goModule('sigs.k8s.io/gateway-api', version)]);
}

/**
 * Its module lacks the one of the commercial edition's two empty structs. A build from source has no dashboard, and no
 * DNS providers for ACME, which bring the clients of more than a hundred services.
 */
export function traefik(version: string): SourceProject {
  const path = 'github.com/traefik/traefik/v3';
  const withoutExtension: SourceEdit = (content) => content.replace(/^.*(?:dynamic\/ext\b|\text\.[A-Z]).*\n/gm, '');
  const noProvider = 'challenge.Provider(nil), errors.New("this build has no DNS providers")';
  return goProject('traefik', [goModule(path, version)], {
    flags: [`-X ${path}/pkg/version.Version=${version.slice(1)}`],
    edits: {
      'go.mod': withoutExtension,
      'pkg/config/dynamic/http_config.go': withoutExtension,
      'pkg/config/dynamic/zz_generated.deepcopy.go': (content) =>
        content.replace(/^\tout\.(HTTP|Router) = in\.\1\n/gm, ''),
      'pkg/provider/acme/provider.go': (content) =>
        content.replace(/^.*\/providers\/dns"\n/m, '').replace(/dns\.NewDNSChallengeProviderByName\(.*\)/, noProvider),
    },
  });
}

const prometheusVersionFlag = (version: string) =>
  `-X github.com/prometheus/common/version.Version=${version.slice(1)}`;

/**
 * Prometheus and promtool, with discovery by DNS only: the other kinds bring the clients of a dozen clouds. A build
 * from source has the API and no web UI, which need npm. The module of v3.15.0 is v0.315.0.
 */
export function prometheus(version: string): SourceProject {
  const [major = '', minor = '', patch = ''] = version.slice(1).split('.');
  const moduleVersion = `v0.${major}${minor.padStart(2, '0')}.${patch}`;
  return goProject('prometheus', [goModule('github.com/prometheus/prometheus', moduleVersion)], {
    version,
    tags: ['remove_all_sd', 'enable_dns_sd'],
    flags: [prometheusVersionFlag(version)],
  });
}

/** Alertmanager's module has no web UI either, and does not compile without a placeholder file. */
export function alertmanager(version: string): SourceProject {
  return goProject('alertmanager', [goModule('github.com/prometheus/alertmanager', version)], {
    flags: [prometheusVersionFlag(version)],
    edits: { 'ui/app/dist/README': () => 'Built from source, without the pages. The API is complete.\n' },
  });
}

export function nodeExporter(version: string): SourceProject {
  const module = goModule('github.com/prometheus/node_exporter', version);
  return goProject('node-exporter', [module], { flags: [prometheusVersionFlag(version)] });
}

export function helm(version: string): SourceProject {
  const path = 'helm.sh/helm/v4';
  return goProject('helm', [goModule(path, version)], { flags: [`-X ${path}/internal/version.version=${version}`] });
}

/** An S3 server over a directory, for tests. */
export function versitygw(version: string): SourceProject {
  return goProject('versitygw', [goModule('github.com/versity/versitygw', version)], {
    flags: [`-X main.Version=${version}`],
  });
}

/** Backends that a build from source lacks: udp is C, and tencentvpc needs modules that the module proxy lacks. */
export const FLANNEL_EXCLUDED_BACKENDS = ['tencentvpc', 'udp'] as const;

export function flannel(version: string, kubernetesVersion: string): SourceProject {
  const path = 'github.com/flannel-io/flannel';
  return goProject('flannel', [goModule(path, version)], {
    builtWith: kubernetes(kubernetesVersion),
    flags: [`-X ${path}/pkg/version.Version=${version}`],
    edits: { 'main.go': withoutPlugins(...FLANNEL_EXCLUDED_BACKENDS) },
  });
}

/** The agent, its tools and the operator. Upstream's version string has three fields: release, commit, commit date. */
export function cilium(version: string): SourceProject {
  const path = 'github.com/cilium/cilium';
  return goProject('cilium', [goModule(path, version)], {
    // The operator's tag is that of upstream's operator-generic.
    tags: ['osusergo', 'ipam_provider_operator'],
    flags: [
      `-X '${path}/pkg/version.ciliumVersion=${version.slice(1)} source -'`,
      `-X ${path}/hubble/pkg.Version=${version}`,
    ],
  });
}

/** One build command: the binaries of a project, and of the projects that name it in `builtWith`. */
export interface SourceBuild {
  /** The project that decides library versions. Its own binaries need not be in `recipes`. */
  readonly lead: SourceProject;
  readonly projects: readonly SourceProject[];
  readonly recipes: readonly BinaryRecipe[];
}

export function planBuilds(wanted: readonly BinaryRecipe[]): readonly SourceBuild[] {
  const leadOf = (project: SourceProject) => project.builtWith ?? project;
  return groupBy(wanted, ({ project }) => leadOf(project).id).flatMap((recipes) => {
    const projects = groupBy(recipes, ({ project }) => project.id).flatMap(([first]) => first?.project ?? []);
    const [first] = projects;
    return first ? [{ lead: leadOf(first), projects, recipes }] : [];
  });
}

/** Every module that a build compiles from, once. */
export function modulesOf({ lead, projects }: Pick<SourceBuild, 'lead' | 'projects'>): readonly GoModule[] {
  const modules = [lead, ...projects].flatMap((project) => project.modules);
  return [...new Map(modules.map((module) => [module.path, module])).values()];
}
