import { goProject } from '../recipes/go-project.ts';
import { github, oneBinary, recipe } from '../recipes/recipe-parts.ts';
import type { BinaryRecipe, GoModule, SourceProject } from '../recipes/recipe-types.ts';
import type { AddonRecord } from './record.ts';

const PROMETHEUS_VERSION = 'v3.15.0';
/** The module of v3.15.0 is v0.315.0. */
const PROMETHEUS_MODULE: GoModule = {
  path: 'github.com/prometheus/prometheus',
  version: 'v0.315.0',
  sum: 'h1:sFGZWmC2Hk9N1NBJGCnXYZb5hyLCq8yuAMoEjLAg6ac=',
};
const ALERTMANAGER_MODULE: GoModule = {
  path: 'github.com/prometheus/alertmanager',
  version: 'v0.34.2',
  sum: 'h1:4oOnHs4J41X9n+7MucFjA3I5i5MtasjWTnIY27q5Qkw=',
};
const NODE_EXPORTER_MODULE: GoModule = {
  path: 'github.com/prometheus/node_exporter',
  version: 'v1.12.1',
  sum: 'h1:LzcZ6SqJRH2EULBz3Paa1t1uzQaaoo9domuz8FQDkiY=',
};

const versionFlag = (version: string): string => `-X github.com/prometheus/common/version.Version=${version.slice(1)}`;

/**
 * Prometheus and promtool, with discovery by DNS only: the other kinds bring the clients of a dozen clouds. A build
 * from source has the API and no web UI, which need npm.
 */
const PROMETHEUS: SourceProject = goProject('prometheus', [PROMETHEUS_MODULE], {
  version: PROMETHEUS_VERSION,
  tags: ['remove_all_sd', 'enable_dns_sd'],
  flags: [versionFlag(PROMETHEUS_VERSION)],
});

/** Alertmanager's module has no web UI either, and does not compile without a placeholder file. */
const ALERTMANAGER: SourceProject = goProject('alertmanager', [ALERTMANAGER_MODULE], {
  flags: [versionFlag(ALERTMANAGER_MODULE.version)],
  edits: { 'ui/app/dist/README': () => 'Built from source, without the pages. The API is complete.\n' },
});

const NODE_EXPORTER: SourceProject = goProject('node-exporter', [NODE_EXPORTER_MODULE], {
  flags: [versionFlag(NODE_EXPORTER_MODULE.version)],
});

export const monitoring = {
  isWanted: (needs) => needs.monitoring?.enabled === true,
  versions: { prometheus: PROMETHEUS.version, alertmanager: ALERTMANAGER.version, nodeExporter: NODE_EXPORTER.version },
  modules: {
    prometheus: PROMETHEUS_MODULE.path,
    alertmanager: ALERTMANAGER_MODULE.path,
    nodeExporter: NODE_EXPORTER_MODULE.path,
  },
  // Without upstream's example configuration: the cluster mounts its own.
  images: {
    prometheus: {
      reference: `quay.io/prometheus/prometheus:${PROMETHEUS.version}`,
      recipe: oneBinary('prometheus', '/bin/prometheus', { user: '65534', directories: ['/prometheus'] }),
    },
    alertmanager: {
      reference: `quay.io/prometheus/alertmanager:${ALERTMANAGER.version}`,
      recipe: oneBinary('alertmanager', '/bin/alertmanager', { user: '65534', directories: ['/alertmanager'] }),
    },
  },
  binaries: (_kubernetesVersion, arch) => [
    ofPrometheus('prometheus', PROMETHEUS, 'prometheus', '/cmd/prometheus', arch),
    ofPrometheus('alertmanager', ALERTMANAGER, 'alertmanager', '/cmd/alertmanager', arch),
    ofPrometheus('node_exporter', NODE_EXPORTER, 'node_exporter', '', arch),
  ],
} as const satisfies AddonRecord;

/** Only tests use it. */
export function promtool(arch: string): BinaryRecipe {
  return ofPrometheus('prometheus', PROMETHEUS, 'promtool', '/cmd/promtool', arch);
}

/** Each release of the Prometheus project is an archive with a directory of the same name. */
function ofPrometheus(
  repository: string,
  project: SourceProject,
  name: string,
  source: string,
  arch: string,
): BinaryRecipe {
  const { version } = project;
  const base = `${repository}-${version.slice(1)}.linux-${arch}`;
  return recipe(name, project, `github.com/prometheus/${repository}${source}`, {
    url: github(`prometheus/${repository}`, version, `${base}.tar.gz`),
    checksum: 'sha256sums.txt',
    entry: `${base}/${name}`,
  });
}
