// Modes and owners of quorate's files. They are set in place: a file that is written again restarts what reads it.

import { count } from '../../core/terminal/format.ts';
import { CATALOGUE } from '../../node/catalogue.ts';
import { filesOf } from '../../node/component.ts';
import type { Permissions } from '../../node/facts/facts.ts';
import { encryptedIdentityPath } from '../../node/jobs/backup.ts';
import { BACKUP_KEYS_PATH, RECIPIENTS_PATH, S3_CA_PATH, S3_CREDENTIALS_PATH } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { expectedCertificates, keyPathOf } from '../../pki/expected.ts';
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_CONF_PATH, KUBELET_SERVER_LINK } from '../../pki/names.ts';
import { heldPathsOf } from '../../pki/shared.ts';
import { isOurs } from '../../spec/owners.ts';
import { hasOtherContent } from '../files/managed-files.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';
import setPermissions from './set-permissions.sh';
import { renewStamp } from './software.ts';

interface Target {
  readonly path: string;
  readonly seen: Permissions;
  readonly mode: number;
}

export function permissionSteps(input: FileGroupInput): readonly Step[] {
  const { machine, facts } = input;
  const files = fileTargets(input);
  const wrong = [...directoryTargets(input, files), ...files].filter((one) => differences(one).length > 0);
  if (wrong.length === 0) return [];
  return [
    {
      id: `${machine.name}/permissions`,
      lane: machine.name,
      machine: machine.name,
      title: `set the mode and owner of ${count(wrong.length, 'path')}`,
      why: 'not as quorate sets them',
      details: wrong.map((one) => `${one.path}: ${differences(one).join(', ')}`),
      run: async (ctx, { fleet }) => {
        const remote = fleet.machine(machine.name);
        const pairs = wrong.flatMap(({ path, mode }) => [octal(mode), path]);
        await runScript(ctx, remote, setPermissions, pairs);
        if (wrong.some(({ path }) => path in facts.binaries)) await renewStamp(ctx, remote, facts);
      },
    },
  ];
}

const octal = (mode: number): string => mode.toString(8).padStart(4, '0');

function differences({ seen, mode }: Target): readonly string[] {
  return [
    ...(seen.mode === mode ? [] : [`mode ${octal(seen.mode)} instead of ${octal(mode)}`]),
    ...(seen.owner === undefined ? [] : [`owner ${seen.owner} instead of root`]),
  ];
}

/** Leaves out files that other steps write again. */
function fileTargets(input: FileGroupInput): readonly Target[] {
  const { facts } = input;
  const rendered = CATALOGUE.flatMap((component) => filesOf(component, input));
  const binaries = Object.keys(facts.binaries).filter((path) => !facts.alteredBinaries?.includes(path));
  const modes = new Map<string, number>([
    ...credentialPaths(input).map((path) => [path, credentialMode(path, facts.files[path]?.mode)] as const),
    ...rendered.filter((file) => !hasOtherContent(facts, file)).map(({ path, mode }) => [path, mode] as const),
    ...binaries.map((path) => [path, 0o755] as const),
  ]);
  return [...modes].flatMap(([path, mode]) => {
    const seen = facts.files[path];
    return seen === undefined ? [] : { path, seen, mode };
  });
}

/** A user who can write to a directory can replace its files. */
function directoryTargets({ facts }: FileGroupInput, files: readonly Target[]): readonly Target[] {
  return Object.entries(facts.openDirectories ?? {})
    .filter(([directory]) => files.some(({ path }) => path.startsWith(`${directory}/`)))
    .map(([path, seen]) => ({ path, seen, mode: seen.mode & ~0o022 }));
}

/** Certificates, keys and kubeconfigs: the catalogue does not render them. */
function credentialPaths({ spec, machine }: FileGroupInput): readonly string[] {
  const ofBackups = [RECIPIENTS_PATH, BACKUP_KEYS_PATH, encryptedIdentityPath(spec), S3_CREDENTIALS_PATH, S3_CA_PATH];
  if (!isOurs(spec, 'pki')) return ofBackups;
  return [
    ...ofBackups,
    ...heldPathsOf(spec, machine),
    ...expectedCertificates(spec, machine).flatMap((one) => [one.path, keyPathOf(one) ?? []].flat()),
    ...[certificatePath('ca'), KUBELET_CONF_PATH, KUBELET_CLIENT_LINK.target, KUBELET_SERVER_LINK.target],
  ];
}

/** A public file may have fewer readers, as the CIS benchmark asks. */
function credentialMode(path: string, seen = 0): number {
  const isPublic = /\.(crt|pub)$/.test(path) || path === RECIPIENTS_PATH;
  return isPublic ? (seen & 0o644) | 0o600 : 0o600;
}
