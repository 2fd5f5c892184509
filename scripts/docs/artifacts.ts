import { basename, dirname } from 'node:path';
import { FLANNEL_EXCLUDED_BACKENDS } from '../../src/artifacts/addons/flannel.ts';
import { projects } from '../../src/artifacts/build/index.ts';
import {
  allArtifacts,
  componentVersions,
  HELM_VERSION,
  supportedKubernetesVersions,
  testArtifacts,
} from '../../src/artifacts/catalog.ts';
import { versionPairs } from '../../src/artifacts/releases/upstream-ranges.ts';
import type { Artifact } from '../../src/artifacts/types.ts';
import { ADDONS } from '../../src/node/addons/catalogue.ts';
import { DEFAULTS } from '../../src/spec/defaults.ts';
import { recommendedContainerd } from '../../src/spec/versions/release-components.ts';
import { minorRelease } from '../../src/spec/versions/releases.ts';
import { code, page, table } from './markdown.ts';

export function renderArtifactsPage(): string {
  const versions = supportedKubernetesVersions();
  const forTests = testArtifacts().map(({ name }) => name);
  const artifacts = allArtifacts(versions[0] ?? '', { runc: DEFAULTS.runc }).filter(
    ({ name }) => name !== 'helm' && !forTests.includes(name),
  );
  const of = <K extends Artifact['kind']>(kind: K) =>
    artifacts.filter((artifact): artifact is Extract<Artifact, { kind: K }> => artifact.kind === kind);
  return page(
    'Artifacts',
    `The upstream binaries, images and manifests of a cluster, with pinned versions. This release supports Kubernetes ${versions.map(code).join(', ')}; the tables show ${code(versions[0] ?? '')}. A cluster gets only those of its [add-ons](#add-ons), and node_exporter only with [monitoring](../guides/monitoring.md). Where the files come from: [Downloads](../guides/downloads.md).`,
    [
      '## Versions',
      ...versionsSection(versions),
      '## Binaries on the machines',
      table(['binaries', 'version', 'directory'], binaryRows(of('binary'))),
      '## Container images',
      of('image')
        .map(({ reference }) => `- ${code(reference)}`)
        .join('\n'),
      '## Manifests',
      table(
        ['manifest', 'version'],
        of('manifest').map(({ name, version }) => [name, version]),
      ),
      '## Add-ons',
      table(
        ['add-on', 'field of cluster.yaml', 'images and manifests'],
        ADDONS.map(({ about, setting, images = [], manifests = [] }) => [
          about,
          setting === undefined ? 'always' : code(setting),
          [...images, ...manifests].join(', '),
        ]),
      ),
      `Helm ${HELM_VERSION} runs on the operator's host, and is fetched only for the charts of [add-ons](../guides/addons.md).`,
      '## Builds from source',
      'quorate builds components from source if it cannot download them. These builds differ from the official ones:',
      [
        `- CoreDNS, flannel, metrics-server, MetalLB and local-path-provisioner use the library versions of Kubernetes. [Why](../adr/0016-source-builds.md)`,
        `- CoreDNS lacks the plugins ${projects.COREDNS_EXCLUDED_PLUGINS.map(code).join(', ')}.`,
        `- flannel lacks the backends ${FLANNEL_EXCLUDED_BACKENDS.map(code).join(', ')}.`,
        '- Cilium has no Envoy, so HTTP rules in policies do not work. [Why](../adr/0019-cilium-image.md)',
        "- busybox is Debian's `busybox`, which lacks `printenv`, `nc -z` and more. Its `wget` is GNU Wget, because Debian's `busybox wget` crashes with `-T`.",
        '- Traefik has no dashboard, and no DNS providers for ACME.',
        '- Prometheus and Alertmanager have an API but no web UI. Prometheus finds targets only by file, static list and DNS.',
      ].join('\n'),
    ],
  );
}

function binaryRows(binaries: readonly Extract<Artifact, { kind: 'binary' }>[]): readonly (readonly string[])[] {
  const rows = new Map<string, readonly string[]>();
  for (const { version, installPath } of binaries) {
    const place = [version, code(dirname(installPath))];
    const [others] = rows.get(place.join()) ?? [];
    const name = basename(installPath);
    rows.set(place.join(), [others === undefined ? name : `${others}, ${name}`, ...place]);
  }
  return [...rows.values()];
}

function versionsSection(releases: readonly string[]): readonly string[] {
  const pairs = releases.map((kubernetesVersion) => {
    const containerd = recommendedContainerd(kubernetesVersion);
    return versionPairs({ kubernetesVersion, versions: containerd ? { containerd } : {} });
  });
  const unranged = (name: 'etcd' | 'coredns') => [
    name,
    '',
    ...releases.map((release) => componentVersions(release)[name]),
  ];
  const ranged = (pairs[0] ?? []).map(({ component }) => {
    const own = pairs.flat().filter((pair) => pair.component === component);
    const lines = [...Map.groupBy(own, ({ listed }) => listed)];
    const lineOf = (version = '') => version.replace(/\.\d+$/, '');
    const listed = lines
      .map(([range, [first]]) => (lines.length > 1 ? `${range} for ${lineOf(first?.version)}` : range))
      .join('; ');
    return [
      component,
      listed,
      ...own.map(({ version, isTested }) => (isTested ? version : `${version}, **untested**`)),
    ];
  });
  return [
    'Each column is a release of Kubernetes, with the components of a new cluster. **untested** marks a component whose makers do not list that release. `quorate upgrade` names those pairs for your cluster. [What quorate has run](tested.md)',
    table(
      ['component', 'upstream lists', ...releases],
      [
        ['end of life', '', ...releases.map((release) => minorRelease(release)?.endOfLife ?? '')],
        ...ranged,
        unranged('etcd'),
        unranged('coredns'),
      ],
    ),
    'Traefik and the Gateway API name no versions, but support at least the newest three and five minor versions at their release. Other add-ons are not compared.',
  ];
}
