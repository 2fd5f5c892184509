import { lstat, readdir } from 'node:fs/promises';
import { QuorateError } from '../../core/errors.ts';
import { FILE_LIMITS, RefusedFile } from '../../core/files/limits.ts';
import { readUserText } from '../../core/files/user-file.ts';
import { listLocalClusters, readClusterRecord } from '../../machines/local/index.ts';
import type { InitOptions } from '../../spec/init.ts';
import type { LoadedSpec, ParseOptions } from '../../spec/load.ts';
import { DEFAULT_FILE, type GlobalOptions } from './global-options.ts';

const DEMO_NAME = 'demo';

// A cluster of this host has its record, and needs neither the parser nor the schema.
const loadSpec = async (path: string, { misread = 'allow' }: FileOptions) =>
  (await import('../../spec/load.ts')).loadSpec(path, { misread });
const demoSpec = async (options?: InitOptions) => (await import('../../spec/init.ts')).demoSpec(options);

/** Where a command looks for its cluster. */
interface FileOptions extends Pick<GlobalOptions, 'file' | 'cluster'> {
  /** Use the single-machine demo. */
  readonly single?: boolean;
  /** Default: allow. */
  readonly misread?: ParseOptions['misread'];
}

/**
 * The cluster of -f, --cluster, ./cluster.yaml, or the built-in demo. A running demo keeps its specification, so that
 * a newer release does not change it. Throws SPEC_NOT_FOUND, SPEC_INVALID, CLUSTER_NOT_FOUND, USAGE.
 */
export async function findSpec(options: FileOptions): Promise<LoadedSpec> {
  if (options.single) return withoutWarnings(await singleDemo(options));
  if (options.cluster !== undefined) return withoutWarnings(await specOnHost(options.cluster));
  if (options.file !== undefined) return loadSpec(options.file, options);
  if (await exists(DEFAULT_FILE)) return loadSpec(DEFAULT_FILE, options);
  const standing = await readClusterRecord(DEMO_NAME);
  return { spec: standing?.spec ?? (await demoSpec()), warnings: await misnamedFiles() };
}

/** Throws USAGE if a cluster file defines the machines, or the demo already has several. */
async function singleDemo({ file, cluster }: FileOptions): Promise<LoadedSpec['spec']> {
  const named = file ?? ((await exists(DEFAULT_FILE)) ? DEFAULT_FILE : undefined);
  if (named !== undefined) {
    throw new QuorateError(
      'USAGE',
      `--single only applies to the built-in demo, but ${named} defines its own machines`,
      {
        hint: 'write a file for one machine: quorate init --single -f single.yaml; then: quorate up -f single.yaml',
      },
    );
  }
  if (cluster !== undefined && cluster !== DEMO_NAME)
    throw new QuorateError('USAGE', `--single only applies to the built-in demo, not to cluster ${cluster}`);
  const standing = (await readClusterRecord(DEMO_NAME))?.spec;
  if (standing === undefined) return demoSpec({ single: true });
  if (standing.machines.length === 1) return standing;
  throw new QuorateError('USAGE', `the demo already exists with ${standing.machines.length} machines`, {
    hint: 'to keep it, leave out --single; to delete it with all its data: quorate down --cluster demo',
  });
}

async function specOnHost(name: string) {
  const record = await readClusterRecord(name);
  if (record) return record.spec;
  if (name === DEMO_NAME) return demoSpec();
  const known = (await listLocalClusters()).map(({ spec }) => spec.name);
  throw new QuorateError('CLUSTER_NOT_FOUND', `there is no cluster "${name}" on this host`, {
    hint: known.length > 0 ? `available clusters: ${known.join(', ')}` : 'create one with: quorate up',
    data: { cluster: name, known },
  });
}

function withoutWarnings(spec: LoadedSpec['spec']): LoadedSpec {
  return { spec, warnings: [] };
}

/** Also true for a broken link and an unreadable file: neither may make a command act on the demo. */
function exists(path: string): Promise<boolean> {
  return lstat(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => error.code !== 'ENOENT',
  );
}

/** cluster.yml, cluster.yaml.txt and the like. */
async function misnamedFiles(): Promise<LoadedSpec['warnings']> {
  const names = (await readdir('.').catch(() => [])).filter((name) => /^cluster\.ya?ml(?:\.txt)?$/i.test(name));
  const isOurs = await Promise.all(names.map(mayBeClusterFile));
  const ours = names.filter((_, index) => isOurs[index]);
  return ours.map((name) => ({
    ...({ kind: 'warning', path: name, line: 1, column: 1, length: 1 } as const),
    message: `ignored, because its name is not ${DEFAULT_FILE}; using the built-in demo`,
    fix: `rename it, or pass -f ${name}`,
  }));
}

/** eksctl, kOps and Cluster API also call their file cluster.yaml. A refused file counts, so that it is reported. */
export function mayBeClusterFile(path: string): Promise<boolean> {
  return readUserText(path, FILE_LIMITS.cluster).then(
    (text) => text.includes('quorate/v1'),
    (error: unknown) => error instanceof RefusedFile,
  );
}
