// MetalLB, for Services of type LoadBalancer.
import { DEFAULT_KUBERNETES_VERSION } from '../../spec/versions/releases.ts';
import { goProject, kubernetes } from '../recipes/go-project.ts';
import { oneBinary, recipe } from '../recipes/recipe-parts.ts';
import type { GoModule, SourceProject } from '../recipes/recipe-types.ts';
import type { AddonRecord } from './record.ts';

const MODULE: GoModule = {
  path: 'go.universe.tf/metallb',
  version: 'v0.16.2',
  sum: 'h1:RCSAGoZmqcvTg0e56+Okbwz8iTuQVX30JpKX5mYEPUM=',
};

function project(kubernetesVersion: string): SourceProject {
  return goProject('metallb', [MODULE], {
    builtWith: kubernetes(kubernetesVersion),
    // The older release does not compile with Kubernetes' version of github.com/mdlayher/socket.
    edits: { 'go.mod': (text) => text.replace('mdlayher/packet v1.0.0', 'mdlayher/packet v1.1.2') },
  });
}

export const metallb = {
  isWanted: ({ services }) => (services?.addresses.length ?? 0) > 0,
  versions: { metallb: MODULE.version },
  modules: { metallb: MODULE.path },
  // kubeVersion in charts/metallb/Chart.yaml
  range: { line: 'v0.16', oldest: 'v1.19' },
  images: {
    'metallb-controller': {
      reference: `quay.io/metallb/controller:${MODULE.version}`,
      recipe: oneBinary('metallb-controller', '/controller'),
    },
    'metallb-speaker': {
      reference: `quay.io/metallb/speaker:${MODULE.version}`,
      recipe: oneBinary('metallb-speaker', '/speaker'),
    },
  },
  manifests: {
    'metallb-manifest': {
      repository: 'metallb/metallb',
      project: project(DEFAULT_KUBERNETES_VERSION),
      files: ['config/manifests/metallb-native.yaml'],
      sha256: 'e5f7c268f114c446dc60aaad71b7cabf861f637743e033e354d7d48592807c6d',
    },
  },
  binaries: (kubernetesVersion) =>
    ['controller', 'speaker'].map((name) =>
      recipe(`metallb-${name}`, project(kubernetesVersion), `${MODULE.path}/${name}`),
    ),
} as const satisfies AddonRecord;
