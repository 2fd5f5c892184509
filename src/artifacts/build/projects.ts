// Upstream projects as source code: their pinned Go modules, and how they are compiled. Add-ons are in ../addons/.

import { DEFAULT_KUBERNETES_VERSION } from '../../spec/versions/releases.ts';
import { archOf, gnuTriplet } from '../platform.ts';
import { goProject, kubernetes, kubernetesModule, moduleOf, withoutPlugins } from '../recipes/go-project.ts';
import type { BinaryRecipe, BuildTool, GoModule, SourceProject } from '../recipes/recipe-types.ts';
import type { FipsModule, Platform } from '../types.ts';

export { kubernetes };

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
  'github.com/containerd/containerd/v2@v2.3.8': 'h1:8YRXAismZco72vfF3gBFkTdGOhluzgj8hATkGPxCLlU=',
  'github.com/opencontainers/runc@v1.5.4': 'h1:v3/+drHftjjV2bsFs3CFro746QC6QYy8zG/uM/dODJc=',
  'github.com/opencontainers/runc@v1.5.2': 'h1:eUUowc2WJCnFYzI87C1WqRcu356Dk/wsoi90y+2wEfE=',
  'github.com/containernetworking/plugins@v1.9.1': 'h1:8oU6WsIsU3bpnNZuvHp74a6cE1MJwbj2P7s4/yTUNlA=',
  'github.com/coredns/coredns@v1.14.6': 'h1:V2g2JdCWJVqYGdX8tlBiK0iQo23Pnt8xs8gHqKyFYs8=',
  'github.com/coredns/coredns@v1.14.2': 'h1:L6ECLwm4Fjg7NJamtGBFDBjk/uqvCJjfgAEhrxh5zJo=',
  'github.com/coredns/coredns@v1.13.1': 'h1:yhYvf/QVwHNjBK65RkC8d9VW91dP9XKem3BOon4eokg=',
  'helm.sh/helm/v4@v4.3.3': 'h1:vg9PIJylWMmDbodbGctjtV+BOwRk+wzXLcJvRvCecGA=',
  'github.com/versity/versitygw@v1.8.0': 'h1:au+wI+aybno/STsQiSm35Uu6Q6iK5MWReQxgO6SEMFc=',
};

function goModule(path: string, version: string): GoModule {
  return moduleOf(path, version, SUMS[`${path}@${version}`]);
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

/** One build command: the binaries of a project, and of the projects that name it in `builtWith`. */
export interface SourceBuild {
  /** The project that decides library versions. Its own binaries need not be in `recipes`. */
  readonly lead: SourceProject;
  readonly projects: readonly SourceProject[];
  readonly recipes: readonly BinaryRecipe[];
}

export function planBuilds(wanted: readonly BinaryRecipe[]): readonly SourceBuild[] {
  const leadOf = (project: SourceProject) => project.builtWith ?? project;
  return [...Map.groupBy(wanted, ({ project }) => leadOf(project).id).values()].flatMap((recipes) => {
    const projects = [...Map.groupBy(recipes, ({ project }) => project.id).values()].flatMap(
      ([first]) => first?.project ?? [],
    );
    const [first] = projects;
    return first ? [{ lead: leadOf(first), projects, recipes }] : [];
  });
}

/** Every module that a build compiles from, once. */
export function modulesOf({ lead, projects }: Pick<SourceBuild, 'lead' | 'projects'>): readonly GoModule[] {
  const modules = [lead, ...projects].flatMap((project) => project.modules);
  return [...new Map(modules.map((module) => [module.path, module])).values()];
}
