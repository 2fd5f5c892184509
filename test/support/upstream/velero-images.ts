// Images of Velero and its AWS plugin, laid out as upstream's Dockerfiles do, for hosts without a registry.
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { checkDownload } from '../../../src/artifacts/build/modules.ts';
import { buildDir } from '../../../src/artifacts/cache.ts';
import { textEntry } from '../../../src/artifacts/oci.ts';
import { exists } from '../../../src/core/files/file.ts';
import { openWorkspace } from './build.ts';
import { copyOf, packImage } from './image.ts';

const VELERO = {
  path: 'github.com/vmware-tanzu/velero',
  version: 'v1.18.3',
  sum: 'h1:9uwN5yxTWQl9PsF5ljX4xiG+7VIq3I9mxOQ0DyyZ31A=',
};
const PLUGIN = {
  path: 'github.com/vmware-tanzu/velero-plugin-for-aws',
  version: 'v1.14.3',
  sum: 'h1:3WuiNvatCGXWp/TfeH9e5LAq4skGMHUDxRMeej2FCAM=',
};
const KOPIA = 'github.com/kopia/kopia=github.com/project-velero/kopia@v0.0.0-20251230033609-d946b1e75197';
/** These versions fit Kubernetes' libraries. */
const NEWER = ['sigs.k8s.io/controller-runtime@v0.25.3', 'gomodules.xyz/jsonpatch/v2@v2.5.0'];
/** They compile much faster without optimisation. */
const LARGE = ['aws', 'Azure/azure', 'AzureAD', 'kopia', 'minio', 'hashicorp', 'vmware-tanzu']
  .map((owner) => `github.com/${owner}`)
  .concat('cloud.google.com', 'google.golang.org/api');
const FLAGS = [
  ...LARGE.map((path) => `-gcflags=${path}...=-dwarf=false -N -l`),
  '-tags=disable_grpc_modules',
  `-ldflags=-s -w -X ${VELERO.path}/pkg/buildinfo.Version=${VELERO.version}`,
];

export interface Velero {
  readonly archives: readonly string[];
  /** The directory with the command `velero`. */
  readonly bin: string;
}

/** Minutes the first time, then from the cache. */
export async function veleroImages(): Promise<Velero> {
  const bin = buildDir(`velero-${VELERO.version}-aws-${PLUGIN.version}`);
  const archives = [join(bin, 'velero.tar'), join(bin, 'plugin.tar')] as const;
  if (await exists(join(bin, 'velero'))) return { archives, bin };
  await mkdir(bin, { recursive: true });
  const compile = await prepareSources();
  const velero = await compile('cmd/velero');
  const files = [
    await copyOf(velero, 'velero'),
    await copyOf(await compile('cmd/velero-restore-helper'), 'velero-restore-helper'),
    textEntry('etc/passwd', 'root:x:0:0::/root:/sbin/nologin\ncnb:x:1002:1000::/home/cnb:/sbin/nologin\n'),
    textEntry('etc/group', 'root:x:0:\ncnb:x:1000:\n'),
    ...['tmp', 'home/cnb'].map((path) => ({ type: 'directory', path, mode: 0o1777 }) as const),
  ];
  const reference = `docker.io/velero/velero:${VELERO.version}`;
  await packImage({ reference, entrypoint: [], user: 'cnb:cnb', files }, archives[0]);
  const name = 'velero-plugin-for-aws';
  const plugin = {
    reference: `docker.io/velero/${name}:${PLUGIN.version}`,
    entrypoint: ['/cp-plugin', `/plugins/${name}`, `/target/${name}`],
    user: '65532:65532',
    files: [
      await copyOf(await compile(name), `plugins/${name}`),
      await copyOf(await compile('cp-plugin'), 'cp-plugin'),
    ],
  };
  await packImage(plugin, archives[1]);
  await copyFile(velero, join(bin, 'velero'));
  return { archives, bin };
}

/** The plugin is compiled inside Velero's module: as a second module it would miss Go's cache for all of Kubernetes. */
async function prepareSources(): Promise<(program: string) => Promise<string>> {
  const { directory, go, compile } = await openWorkspace('velero', VELERO);
  const cwd = join(directory, 'modules', VELERO.path.replaceAll('/', '_'));
  await go('mod', 'edit', `-replace=${KOPIA}`);
  await go('mod', 'edit', ...NEWER.map((module) => `-require=${module}`), join(cwd, 'go.mod'));
  const download = await go('-C', '/', 'mod', 'download', '-json', `${PLUGIN.path}@${PLUGIN.version}`);
  const { dir } = checkDownload(PLUGIN, JSON.parse(download), '');
  await execa('cp', ['-r', '--no-preserve=mode', `${dir}/velero-plugin-for-aws`, `${dir}/hack/cp-plugin`, cwd]);
  // EBS snapshots are left out: EC2's client takes minutes to compile.
  const rest = 'package main\nconst regionKey = "region"\nfunc newVolumeSnapshotter(any) any { return nil }\n';
  await writeFile(join(cwd, 'velero-plugin-for-aws/volume_snapshotter.go'), rest);
  await execa('sed', ['-i', '/RegisterVolumeSnapshotter/d', 'velero-plugin-for-aws/main.go'], { cwd });
  return (program) => compile('program', `${VELERO.path}/${program}`, FLAGS);
}
