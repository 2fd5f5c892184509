// cert-manager's chart, and one image for all its programs, for hosts without a registry.
import { cp, mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { buildDir } from '../../../src/artifacts/cache.ts';
import { exists } from '../../../src/core/files/file.ts';
import { ROOT } from '../cli.ts';
import { openWorkspace } from './build.ts';
import { copyOf, packImage } from './image.ts';

const MODULE = {
  path: 'github.com/cert-manager/cert-manager',
  version: 'v1.21.3',
  sum: 'h1:s5xNJPfWSiBWLAxMmXw8runfcXMVVWM4kcMpZ1OODbY=',
};
/** This version fits Kubernetes' libraries. */
const NEWER = 'sigs.k8s.io/controller-runtime@v0.25.1';
const CHART = 'deploy/charts/cert-manager';

/** Scripts for sed. DNS-01, Vault and Venafi are left out: their clients take many minutes to compile. */
const EDITS: Readonly<Record<string, readonly string[]>> = {
  'internal/apis/config/controller/v1alpha1/defaults.go': ['/(vault|venafi)controller/d'],
  'pkg/controller/acmechallenges/controller.go': ['/acme.dns"/d', '/dns.NewSolver/d'],
  'pkg/controller/acmechallenges/sync.go': [
    '/"github.com.(Azure|aws|digitalocean)|"strings"/d',
    '/fullMessage := /,/return fullMessage/c return err.Error()',
  ],
  [`${CHART}/Chart.yaml`]: [`s/v0.0.0/${MODULE.version}/`],
};
/** It compiles much faster without optimisation. */
const FLAGS = [MODULE.path, 'sigs.k8s.io/gateway-api'].map((path) => `-gcflags=${path}/...=-dwarf=false -N -l`);

export interface CertManager {
  readonly version: string;
  /** A directory. */
  readonly chart: string;
  readonly archive: string;
  /** The image's name in the archive. */
  readonly reference: string;
  /** The chart's other images, for which it stands in. */
  readonly aliases: readonly string[];
}

const imageOf = (program: string): string => `quay.io/jetstack/cert-manager-${program}:${MODULE.version}`;

/** Minutes the first time, then from the cache. */
export async function certManager(): Promise<CertManager> {
  const cache = buildDir(`cert-manager-${MODULE.version}`);
  const built: CertManager = {
    version: MODULE.version,
    chart: join(cache, 'chart'),
    archive: join(cache, 'image.tar'),
    reference: imageOf('controller'),
    aliases: ['webhook', 'cainjector', 'acmesolver', 'startupapicheck'].map(imageOf),
  };
  if (await exists(built.chart)) return built;
  await mkdir(cache, { recursive: true });
  const { directory, go, compile } = await openWorkspace('cert-manager', MODULE);
  const cwd = join(directory, 'modules', MODULE.path.replaceAll('/', '_'));
  await go('mod', 'edit', `-require=${NEWER}`, join(cwd, 'go.mod'));
  for (const [file, script] of Object.entries(EDITS)) await execa('sed', ['-Ei', script.join('\n'), file], { cwd });
  // Only a package inside the module may import its internal ones.
  await cp(join(ROOT, 'test/support/upstream/cert-manager'), join(cwd, 'cmd/cert-manager'), { recursive: true });
  const files = [await copyOf(await compile('program', `${MODULE.path}/cmd/cert-manager`, FLAGS), 'cert-manager')];
  await packImage({ reference: built.reference, entrypoint: ['/cert-manager'], user: '1000', files }, built.archive);
  await rename(join(cwd, CHART), built.chart);
  return built;
}
