import { goProject } from '../recipes/go-project.ts';
import { oneBinary, recipe } from '../recipes/recipe-parts.ts';
import type { GoModule, ImageRecipe, SourceProject } from '../recipes/recipe-types.ts';
import { type AddonRecord, hasNetwork } from './record.ts';

const MODULE: GoModule = {
  path: 'github.com/cilium/cilium',
  version: 'v1.20.5',
  sum: 'h1:kqhMiKzzcSm6rScvoNW4E6Ev3qoXR9xsxiBhNGucNn4=',
};

/** The agent, its tools and the operator. Upstream's version string has three fields: release, commit, commit date. */
export const CILIUM_PROJECT: SourceProject = goProject('cilium', [MODULE], {
  // The operator's tag is that of upstream's operator-generic.
  tags: ['osusergo', 'ipam_provider_operator'],
  flags: [
    `-X '${MODULE.path}/pkg/version.ciliumVersion=${MODULE.version.slice(1)} source -'`,
    `-X ${MODULE.path}/hubble/pkg.Version=${MODULE.version}`,
  ],
});

const PACKAGES = {
  'cilium-agent': 'daemon',
  'cilium-bugtool': 'bugtool',
  'cilium-cni': 'plugins/cilium-cni',
  'cilium-dbg': 'cilium-dbg',
  'cilium-health': 'cilium-health',
  'cilium-health-responder': 'cilium-health/responder',
  'cilium-operator': 'operator',
  'clustermesh-apiserver': 'clustermesh-apiserver',
  hubble: 'hubble',
};

/**
 * The agent compiles its BPF programs on every node, with clang 18.1 or newer. Unlike upstream's image, this image has
 * no Envoy, and its iptables always uses the nftables backend.
 */
const AGENT_IMAGE: ImageRecipe = {
  name: 'cilium',
  files: [
    ...['cilium-agent', 'cilium-bugtool', 'cilium-dbg', 'cilium-health', 'cilium-health-responder', 'hubble'].map(
      (binary) => ({ binary, path: `/usr/bin/${binary}` }),
    ),
    { binary: 'cilium-cni', path: '/opt/cni/bin/cilium-cni' },
  ],
  packages: [
    ...['bash', 'coreutils', 'findutils', 'grep', 'tar', 'util-linux', 'mount', 'kmod'],
    ...['iproute2', 'ipset', 'iptables', 'clang-19'],
  ],
  sources: [
    { from: 'bpf', to: '/var/lib/cilium/bpf', except: ['Makefile', 'Makefile.bpf', 'complexity-tests', 'tests'] },
    { from: 'plugins/cilium-cni/install-plugin.sh', to: '/install-plugin.sh', mode: 0o755 },
    { from: 'plugins/cilium-cni/cni-uninstall.sh', to: '/cni-uninstall.sh', mode: 0o755 },
  ],
  links: {
    '/usr/bin/cilium': 'cilium-dbg',
    '/usr/bin/sh': 'bash',
    '/usr/local/bin/clang': '../../bin/clang-19',
    ...Object.fromEntries(
      ['iptables', 'ip6tables'].flatMap((name) =>
        ['', '-save', '-restore'].map((action) => [`/usr/sbin/${name}${action}`, 'xtables-nft-multi']),
      ),
    ),
    '/var/run': '../run',
  },
  env: ['HUBBLE_SERVER=unix:///var/run/cilium/hubble.sock'],
  entrypoint: [],
  cmd: ['/usr/bin/cilium-dbg'],
};

export const cilium = {
  isWanted: hasNetwork('cilium'),
  versions: { cilium: MODULE.version },
  modules: { cilium: MODULE.path },
  // Documentation/network/kubernetes/requirements.rst
  range: { line: 'v1.20', oldest: 'v1.33', newest: 'v1.36' },
  images: {
    cilium: { reference: `quay.io/cilium/cilium:${MODULE.version}`, recipe: AGENT_IMAGE },
    'cilium-operator': {
      reference: `quay.io/cilium/operator-generic:${MODULE.version}`,
      recipe: oneBinary('cilium-operator', '/usr/bin/cilium-operator-generic'),
    },
  },
  binaries: () =>
    Object.entries(PACKAGES).map(([name, path]) => recipe(name, CILIUM_PROJECT, `${MODULE.path}/${path}`)),
} as const satisfies AddonRecord;

/** Its version and its binary are Cilium's. */
export const clustermesh = {
  isWanted: ({ networking }) => networking?.cilium?.mesh !== undefined,
  versions: {},
  modules: {},
  images: {
    'clustermesh-apiserver': {
      reference: `quay.io/cilium/clustermesh-apiserver:${MODULE.version}`,
      recipe: {
        name: 'clustermesh-apiserver',
        files: ['clustermesh-apiserver', 'etcd'].map((binary) => ({ binary, path: `/usr/bin/${binary}` })),
        sources: [{ from: 'clustermesh-apiserver/etcd-config.yaml', to: '/var/lib/cilium/etcd-config.yaml' }],
        entrypoint: ['/usr/bin/clustermesh-apiserver'],
      },
    },
  },
  binaries: () => [],
} as const satisfies AddonRecord;
