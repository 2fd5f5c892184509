import { goProject, kubernetes } from '../recipes/go-project.ts';
import { oneBinary, recipe } from '../recipes/recipe-parts.ts';
import type { GoModule, SourceProject } from '../recipes/recipe-types.ts';
import type { AddonRecord } from './record.ts';

const MODULE: GoModule = {
  path: 'sigs.k8s.io/metrics-server',
  version: 'v0.9.0',
  sum: 'h1:nlqqZ2H0Xfko8eJC/1qaNVVT17hu4rxndkOi22KTZ4w=',
};

function project(kubernetesVersion: string): SourceProject {
  return goProject('metrics-server', [MODULE], {
    builtWith: kubernetes(kubernetesVersion),
    flags: [`-X k8s.io/client-go/pkg/version.gitVersion=${MODULE.version}`],
  });
}

export const metricsServer = {
  isWanted: () => true,
  versions: { metricsServer: MODULE.version },
  modules: { metricsServer: MODULE.path },
  // README.md, "Compatibility Matrix"
  range: { line: 'v0.9', oldest: 'v1.34' },
  images: {
    'metrics-server': {
      reference: `registry.k8s.io/metrics-server/metrics-server:${MODULE.version}`,
      recipe: oneBinary('metrics-server', '/metrics-server', { user: '65534' }),
    },
  },
  binaries: (kubernetesVersion) => [
    recipe('metrics-server', project(kubernetesVersion), `${MODULE.path}/cmd/metrics-server`),
  ],
} as const satisfies AddonRecord;
