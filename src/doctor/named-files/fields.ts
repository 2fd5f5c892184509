// The fields of cluster.yaml that name a file on the operator's host, each with the reader that other commands use.

import { constants } from 'node:fs';
import { namedCredentials } from '../../artifacts/download/node-access.ts';
import { readAuthFile } from '../../artifacts/download/registry-access.ts';
import { checkEntryFile } from '../../charts/content.ts';
import { readBgpPassword } from '../../cluster/addons/metallb/password.ts';
import { readCaFile } from '../../cluster/cilium/mesh/ca.ts';
import { readAlertmanagerFile } from '../../cluster/named-files/alertmanager-config.ts';
import { readCredentials } from '../../cluster/named-files/bucket-credentials.ts';
import { readHostFileSource } from '../../cluster/named-files/host-files.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { exists } from '../../core/files/file.ts';
import { readPasswordFile } from '../../core/files/password-file.ts';
import { readUserFile } from '../../core/files/user-file.ts';
import { readCertificates } from '../../core/formats/pem.ts';
import { shellQuote } from '../../core/text.ts';
import type { SpecPath } from '../../spec/problem.ts';
import { registries } from '../../spec/schema/registries.ts';
import type { Fields } from '../../spec/yaml/values.ts';

export interface FileField {
  /** Where a relative path starts. */
  readonly from: 'cluster.yaml' | 'working directory';
  readonly allowsDirectory?: boolean;
  /** quorate creates the file if it is missing. */
  readonly isCreated?: boolean;
  /** A name without a slash is searched in PATH. */
  readonly isProgram?: boolean;
  /** False if the value is no path here. `parent` is the nearest map above it. */
  readonly isPath?: (value: string, parent: Fields, field: SpecPath) => boolean;
  /** Throws if the content is of no use. `path` is absolute. */
  readonly read?: (path: string, parent: Fields, ctx: Context) => Promise<unknown>;
}

const beside = (read?: FileField['read']): FileField => ({ from: 'cluster.yaml', read });
const here = (read?: FileField['read']): FileField => ({ from: 'working directory', read });

async function readCa(path: string): Promise<void> {
  readCertificates(await readUserFile(path), path);
}

const readAuth = (credentialsFile: string) => readAuthFile(credentialsFile, {});

/** Wrong fields beside the file are reported by themselves. */
async function readNodeAuth(credentialsFile: string, parent: Fields): Promise<void> {
  const { data } = registries.safeParse(parent);
  const credentials = await readAuthFile(credentialsFile, data ?? {});
  if (data !== undefined) namedCredentials(data, credentials);
}

async function readAlertmanager(path: string): Promise<void> {
  const { problem } = await readAlertmanagerFile(path);
  if (problem !== undefined) throw new Error(`${path}: ${problem}`);
}

async function readSource(path: string): Promise<void> {
  const content = await readHostFileSource(path);
  if ('problem' in content) throw new Error(content.problem);
  // The kernel takes a carriage return for part of the interpreter's name, and needs #! as the first two bytes.
  if (!/^(?:\uFEFF#!|#![^\n]*\r)/.test(Buffer.from(content.bytes.subarray(0, 256)).toString())) return;
  const message = `${path} is a script with Windows line ends or a byte order mark, so Linux cannot run it`;
  const hint = `run: perl -pi -e 's/^\\xEF\\xBB\\xBF//; s/\\r\\n?/\\n/g' ${shellQuote(path)}`;
  throw new QuorateError('SPEC_INVALID', message, { hint });
}

async function requireExecutable(path: string): Promise<void> {
  if (!(await exists(path, constants.X_OK))) throw new Error(`${path} is not executable`);
}

const fenceDevice = (field: string): Readonly<Record<string, FileField>> => ({
  [`${field}.passwordFile`]: beside((path) => readPasswordFile(path, 'the password of a fence device')),
  [`${field}.options.identity_file`]: here(),
  [`${field}.options.identity-file`]: here(),
});

/** `validate` checks their content together, and refuses a CA that the cluster cannot use. */
const companyCa = (field: string): Readonly<Record<string, FileField>> => ({
  [`${field}.certFile`]: beside(),
  [`${field}.keyFile`]: beside(),
});

export const FILE_FIELDS: Readonly<Record<string, FileField>> = {
  'spec.addons[].chart': {
    ...beside((path) => checkEntryFile('chart', path)),
    allowsDirectory: true,
    isPath: (chart, { repository }) => repository === undefined && !chart.includes('://'),
  },
  'spec.addons[].manifests[]': { ...beside((path) => checkEntryFile('manifests', path)), allowsDirectory: true },
  'spec.addons[].valuesFiles[]': beside((path) => checkEntryFile('valuesFiles', path)),
  'spec.addons[].credentialsFile': beside(readAuth),
  'spec.addons[].caFile': beside(readCa),
  'spec.etcd.snapshots.s3.credentialsFile': here((credentialsFile, { profile }) =>
    readCredentials({ credentialsFile, profile: typeof profile === 'string' ? profile : undefined }),
  ),
  'spec.etcd.snapshots.s3.caFile': here(readCa),
  'spec.hostFiles[].source': beside(readSource),
  'spec.machines[].ssh.keyPath': here(),
  'spec.monitoring.alertmanagerConfig': here(readAlertmanager),
  'spec.networking.cilium.mesh.caFile': { ...here(readCaFile), isCreated: true },
  'spec.powerOffCommand[]': {
    ...beside(requireExecutable),
    isProgram: true,
    isPath: (_word, _parent, field) => field.at(-1) === 0,
  },
  'spec.registries.credentialsFile': here(readNodeAuth),
  'spec.registries.caFiles.*': here(readCa),
  'spec.services.bgp.passwordFile': beside((path, _parent, ctx) => readBgpPassword(ctx, path)),
  ...fenceDevice('spec.fencing'),
  ...fenceDevice('spec.machines[].fencing'),
  ...fenceDevice('spec.machines[].fencing.fallback'),
  ...companyCa('spec.pki.ca'),
  ...companyCa('spec.pki.etcdCA'),
  ...companyCa('spec.pki.frontProxyCA'),
};
