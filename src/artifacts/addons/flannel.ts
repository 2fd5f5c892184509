import { goProject, kubernetes, withoutPlugins } from '../recipes/go-project.ts';
import { recipe } from '../recipes/recipe-parts.ts';
import type { GoModule, SourceProject } from '../recipes/recipe-types.ts';
import { type AddonRecord, hasNetwork } from './record.ts';

const MODULE: GoModule = {
  path: 'github.com/flannel-io/flannel',
  version: 'v0.28.4',
  sum: 'h1:6O4wGCrCTl0Gf5BBpxfOJgOstkxZhEx3ZXzcKRopH8Q=',
};

/** Backends that a build from source lacks: udp is C, and tencentvpc needs modules that the module proxy lacks. */
export const FLANNEL_EXCLUDED_BACKENDS = ['tencentvpc', 'udp'] as const;

function project(kubernetesVersion: string): SourceProject {
  return goProject('flannel', [MODULE], {
    builtWith: kubernetes(kubernetesVersion),
    flags: [`-X ${MODULE.path}/pkg/version.Version=${MODULE.version}`],
    edits: { 'main.go': withoutPlugins(...FLANNEL_EXCLUDED_BACKENDS) },
  });
}

export const flannel = {
  isWanted: hasNetwork('flannel'),
  versions: { flannel: MODULE.version },
  modules: { flannel: MODULE.path },
  images: {
    flannel: {
      reference: `ghcr.io/flannel-io/flannel:${MODULE.version}`,
      // Without upstream's iptables: flanneld needs --iptables-forward-rules=false and no --ip-masq.
      recipe: {
        name: 'flannel',
        files: [{ binary: 'flanneld', path: '/opt/bin/flanneld' }],
        entrypoint: ['/opt/bin/flanneld'],
      },
    },
  },
  binaries: (kubernetesVersion) => [recipe('flanneld', project(kubernetesVersion), MODULE.path)],
} as const satisfies AddonRecord;
