// The files of a rotation on the machines: reads or makes the old and the new keys, writes the files of a stage, and
// records that it is complete.

import { createHash, randomBytes } from 'node:crypto';
import { currentRotation } from '../change/certificates/rotation-state.ts';
import { isFileOutdated } from '../change/files/managed-files.ts';
import type { Phase, Step } from '../change/plan/step.ts';
import type { Observation } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import type { FileContent } from '../core/files/file.ts';
import { count } from '../core/terminal/format.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { renderScript, runScript } from '../node/scripts/script.ts';
import { newPrivateKey, publicKeyOf } from '../pki/certificate.ts';
import {
  CA_NAMES,
  CHAIN_PATHS,
  certificatePath,
  chainPath,
  ENCRYPTION_CONFIG_PATH,
  SA_KEY_PATH,
  SA_PUB_PATH,
} from '../pki/names.ts';
import {
  encryptionKeys,
  formatRotationState,
  nextKeyName,
  ROTATION_DIR,
  ROTATION_STATE_PATH,
  type RotationKind,
  type RotationMaterial,
  type RotationStage,
  type RotationState,
  rotatedPaths,
  rotationCopyPath,
  rotationFiles,
  type SharedContents,
  stateOfDigest,
  withBothChains,
  withEncryptionKeys,
} from '../pki/rotation.ts';
import { heldPathsOf, machinesWithSharedPki } from '../pki/shared.ts';
import type { ClusterSpec } from '../spec/types.ts';
import endRotationScript from './end-rotation.sh';
import { nextCas } from './next-cas.ts';

/** The keys of an unfinished rotation, or new ones. Writes nothing. Throws PKI_LOST, and nextCas's errors. */
export async function rotationMaterial(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  { kind, selfSigned = false }: { readonly kind: RotationKind; readonly selfSigned?: boolean },
): Promise<RotationMaterial> {
  const isUnfinished = currentRotation(fleet.spec, observed) !== undefined;
  const read = (when?: 'before' | 'after') => readAll(ctx, fleet, observed, kind, when);
  const before = await read(isUnfinished ? 'before' : undefined);
  const make = () => (kind === 'authorities' ? nextCas(ctx, fleet.spec, before, selfSigned) : makeNew(kind, before));
  const after = await (isUnfinished ? read('after') : make());
  for (const contents of [before, after]) registerSecrets(ctx, contents);
  return withBothChains({ before, after });
}

/** Reads the shared files in use, or their rotation copies, each from the first machine that has the file. */
async function readAll(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  kind: RotationKind,
  when: 'before' | 'after' | undefined,
): Promise<SharedContents> {
  const read = async (path: string): Promise<[string, string][]> => {
    const from = when === undefined ? path : rotationCopyPath(when, path);
    const holder = machinesWithSharedPki(fleet.spec).find(({ name }) => {
      const files = observed.machines[name]?.facts?.files ?? {};
      // The state is written last: without it the copies may be incomplete.
      const isComplete = when === undefined || stateOfDigest(files[ROTATION_STATE_PATH]?.sha256) !== undefined;
      return isComplete && files[from] !== undefined;
    });
    const content = holder && (await fleet.machine(holder.name).readFile(ctx, from));
    if (content !== undefined && content.length > 0) return [[path, Buffer.from(content).toString()]];
    if (holder === undefined && CHAIN_PATHS.includes(path)) return [];
    throw new QuorateError('PKI_LOST', `no reachable machine has ${from}`, {
      hint: 'bring back a control plane that has it, then run the same command again',
    });
  };
  return Object.fromEntries((await Promise.all(rotatedPaths(kind).map(read))).flat());
}

async function makeNew(kind: Exclude<RotationKind, 'authorities'>, before: SharedContents): Promise<SharedContents> {
  if (kind === 'service-account') {
    const privateKey = await newPrivateKey();
    return { [SA_KEY_PATH]: privateKey, [SA_PUB_PATH]: publicKeyOf(privateKey) };
  }
  const text = before[ENCRYPTION_CONFIG_PATH] ?? '';
  const key = { name: nextKeyName(encryptionKeys(text)), secret: randomBytes(32).toString('base64') };
  return { [ENCRYPTION_CONFIG_PATH]: withEncryptionKeys(text, [key]) };
}

function registerSecrets(ctx: Pick<Context, 'redactor'>, contents: SharedContents): void {
  for (const [path, content] of Object.entries(contents)) {
    if (path.endsWith('.key')) ctx.redactor.add(Buffer.from(content).toString('base64'));
    if (path === ENCRYPTION_CONFIG_PATH) for (const { secret } of encryptionKeys(content)) ctx.redactor.add(secret);
  }
}

/** What a stage does, for the plan. */
export const STAGE_TITLES: Readonly<Record<RotationStage, string>> = {
  trust: 'trust the old and the new CAs',
  trusted: 'trust the old and the new CAs',
  reissue: 'sign with the new CAs',
  reissued: 'sign with the new CAs',
  distrust: 'trust only the new CAs',
  verify: 'accept tokens of the old and the new key',
  verified: 'accept tokens of the old and the new key',
  sign: 'sign tokens with the new key',
  signed: 'sign tokens with the new key',
  finish: 'remove the old key',
  read: 'decrypt with the old and the new key',
  readable: 'decrypt with the old and the new key',
  write: 'encrypt with the new key',
  written: 'encrypt with the new key',
  back: 'sign with the old keys again',
  restore: 'trust only the old keys again',
};

/** Writes the files of a stage to every machine that shares them. */
export function writeStage(state: RotationState, material: RotationMaterial): Phase {
  return {
    id: `write-${state.stage}`,
    issuesCertificates: true,
    title: `Rotation: ${STAGE_TITLES[state.stage]}`,
    plan: (spec, observed) =>
      changedFiles(spec, observed, state, material).map(({ name, changed }) => ({
        id: `${name}/rotation`,
        lane: name,
        machine: name,
        title: `write the files of this stage (${count(changed.length, 'file')})`,
        why: `${state.kind}: ${state.stage}`,
        run: (ctx, { fleet }) => fleet.machine(name).writeFiles(ctx, changed),
      })),
  };
}

/** The cluster as it will be observed once these files are written. */
export function predictObserved<O extends Observation>(
  spec: ClusterSpec,
  observed: O,
  state: RotationState,
  material: RotationMaterial,
): O {
  const machines = { ...observed.machines };
  for (const { name, facts, changed } of changedFiles(spec, observed, state, material)) {
    const files = { ...facts.files };
    const certificates = { ...facts.certificates };
    for (const { path, content, mode } of changed) {
      const sha256 = createHash('sha256').update(content).digest('hex');
      files[path] = { sha256, mode, mtimeMs: observed.takenAtMs };
      if (path in certificates || CHAIN_PATHS.includes(path)) certificates[path] = Buffer.from(content).toString();
    }
    machines[name] = { name, state: 'running', facts: { ...facts, files, certificates } };
  }
  return { ...observed, machines };
}

function changedFiles(
  spec: ClusterSpec,
  observed: Observation,
  state: RotationState,
  material: RotationMaterial,
): { readonly name: string; readonly facts: MachineFacts; readonly changed: readonly FileContent[] }[] {
  return machinesWithSharedPki(spec).flatMap((machine) => {
    const facts = observed.machines[machine.name]?.facts;
    if (facts === undefined) return [];
    const files = rotationFiles(state, material, heldPathsOf(spec, machine));
    const changed = files.filter((file) => isFileOutdated(facts, file));
    return changed.length === 0 ? [] : [{ name: machine.name, facts, changed }];
  });
}

/** The state recorded when a stage completes. Stages that are not listed end the rotation. */
const COMPLETE: Readonly<Partial<Record<RotationStage, RotationStage>>> = {
  trust: 'trusted',
  reissue: 'reissued',
  verify: 'verified',
  sign: 'signed',
  read: 'readable',
  write: 'written',
  back: 'back',
};

const CA_FILES = CA_NAMES.flatMap((name) => [certificatePath(name), chainPath(name)]);
const FORGET_SCRIPT = renderScript(endRotationScript, { ROTATION_DIR });

/** Records that a stage is complete; after the last one, removes the copies of the keys. */
export function completeStage({ kind, stage }: RotationState): Phase {
  const complete = COMPLETE[stage];
  return {
    id: `complete-${stage}`,
    title: complete === undefined ? 'End the rotation' : 'Record that this stage is complete',
    plan: (spec) =>
      machinesWithSharedPki(spec).map(
        ({ name }): Step => ({
          id: `${name}/rotation-state`,
          lane: 'rotation-state',
          machine: name,
          title: complete === undefined ? 'remove the copies of old and new keys' : `write ${ROTATION_STATE_PATH}`,
          why: `${kind}: ${stage}`,
          run: async (ctx, { fleet }) => {
            if (complete === undefined) {
              await runScript(ctx, fleet.machine(name), FORGET_SCRIPT, CA_FILES);
              return;
            }
            const content = formatRotationState({ kind, stage: complete });
            await fleet.machine(name).writeFiles(ctx, [{ path: ROTATION_STATE_PATH, content, mode: 0o600 }]);
          },
        }),
      ),
  };
}
