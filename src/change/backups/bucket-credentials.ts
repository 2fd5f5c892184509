// Copies the bucket's credentials, and a private CA certificate, to control planes.
import { readCa, readCredentials } from '../../cluster/named-files/bucket-credentials.ts';
import type { Observation, OperatorFile } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { type RenderedFile, rootFile, textFile } from '../../node/file.ts';
import { S3_CA_PATH, S3_CREDENTIALS_PATH } from '../../node/paths.ts';
import { type ClusterSpec, controlPlanes, type S3Spec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';

interface Copied {
  readonly id: string;
  readonly title: string;
  /** On the operator's host. Undefined: cluster.yaml names none. */
  readonly source: string | undefined;
  readonly path: string;
  readonly mode: number;
  readonly wanted: OperatorFile | undefined;
  readonly render: (ctx: Context) => Promise<RenderedFile>;
}

/** Without the operator's file, existing copies stay. Throws CREDENTIALS_UNREADABLE when a copy is missing too. */
export function credentialSteps(spec: ClusterSpec, observed: Observation): Step[] {
  const { s3 } = spec.etcd.snapshots;
  if (s3 === undefined) return [];
  const copied = copiedFiles(s3, observed);
  return controlPlanes(spec).flatMap((machine) => {
    const files = clusterView(spec, observed).machine(machine.name).planningFacts?.files;
    return files === undefined ? [] : copied.flatMap((file) => copySteps(machine.name, files, file));
  });
}

function copiedFiles(s3: S3Spec, { backupCredentials, backupCa }: Observation): readonly Copied[] {
  return [
    {
      id: 'bucket-credentials',
      title: "write the bucket's credentials",
      source: s3.credentialsFile,
      path: S3_CREDENTIALS_PATH,
      mode: 0o600,
      wanted: backupCredentials,
      render: async (ctx) => rootFile(S3_CREDENTIALS_PATH, await readCredentials(s3, ctx)),
    },
    {
      id: 'bucket-authority',
      title: "write the bucket's CA certificate",
      source: s3.caFile,
      path: S3_CA_PATH,
      mode: 0o644,
      wanted: backupCa,
      render: async () => textFile(S3_CA_PATH, (await readCa(s3)) ?? ''),
    },
  ];
}

function copySteps(name: string, files: MachineFacts['files'], file: Copied): Step[] {
  if (file.source === undefined) return [];
  const seen = files[file.path];
  const { wanted } = file;
  if (wanted === undefined || !('sha256' in wanted)) {
    if (seen !== undefined) return [];
    throw unreadable(file.source, wanted);
  }
  if (seen?.sha256 === wanted.sha256 && seen.mode === file.mode) return [];
  return [
    {
      id: `${name}/${file.id}`,
      lane: name,
      machine: name,
      title: file.title,
      why: seen === undefined ? 'not present yet' : `differs from ${file.source}`,
      run: async (ctx, { fleet }: Toolbox) => fleet.machine(name).writeFiles(ctx, [await file.render(ctx)]),
    },
  ];
}

function unreadable(path: string, found: Exclude<OperatorFile, { readonly sha256: string }> | undefined): QuorateError {
  const { problem = `cannot read ${path}`, hint } = found ?? {};
  return new QuorateError('CREDENTIALS_UNREADABLE', problem, {
    hint,
    data: { file: path },
  });
}
