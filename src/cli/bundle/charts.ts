// The charts that spec.addons takes from repositories. Local charts and manifests travel with cluster.yaml.
import type { BundleFile } from '../../artifacts/bundle/format.ts';
import { purl, type SbomComponent } from '../../artifacts/bundle/sbom.ts';
import { hostFile } from '../../artifacts/bundle/write.ts';
import { type PullOptions, pullArtifacts } from '../../artifacts/pull.ts';
import { chartFile, obtainChart } from '../../charts/fetch.ts';
import { helmFinder } from '../../charts/helm.ts';
import type { Context } from '../../core/context.ts';
import { remoteChartOf } from '../../spec/settings/charts.ts';
import type { ClusterSpec } from '../../spec/types.ts';

export interface BundledCharts {
  readonly files: readonly BundleFile[];
  readonly components: readonly SbomComponent[];
}

/** Caches the charts. Throws the errors of obtainChart. */
export async function pullCharts(
  ctx: Context,
  spec: ClusterSpec,
  { bundle }: Pick<PullOptions, 'bundle'> = {},
): Promise<BundledCharts> {
  const helm = helmFinder(ctx, spec, (wanted) => pullArtifacts(ctx, wanted, { bundle }));
  const files: BundleFile[] = [];
  const components: SbomComponent[] = [];
  for (const entry of spec.addons ?? []) {
    const chart = remoteChartOf(entry);
    if (chart === undefined || files.some(({ path }) => path === chartFile(chart))) continue;
    const file = await hostFile(chartFile(chart), await obtainChart(ctx, spec, entry, { helm, bundle }));
    const { name, version, repository: url } = chart;
    const id = purl('generic', name, version, { repository_url: url });
    files.push(file);
    components.push({ type: 'application', name, version, purl: id, url, sha256: file.sha256, path: file.path });
  }
  return { files, components };
}
