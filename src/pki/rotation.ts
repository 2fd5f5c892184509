// Rotates the control planes' shared secrets in stages. Copies of the old and new secrets stay on the machines, and
// every stage's files derive from them, so any operator can resume or roll back.

import { createHash } from 'node:crypto';
import { parse } from 'yaml';
import { QuorateError } from '../core/errors.ts';
import type { FileContent } from '../core/files/file.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { mergeBundles } from './chain.ts';
import { certificatesIn } from './inspect.ts';
import {
  CA_NAMES,
  certificatePath,
  chainPath,
  ENCRYPTION_CONFIG_PATH,
  keyPath,
  PKI_DIR,
  SA_KEY_PATH,
  SA_PUB_PATH,
} from './names.ts';
import type { EncryptionProvider } from './shared.ts';

/** Where an unfinished rotation keeps its files, on every machine that holds the rotated secrets. */
export const ROTATION_DIR = `${PKI_DIR}/rotation`;
/** What is rotated, and its stage: `authorities trust`. Written after the files of that stage. */
export const ROTATION_STATE_PATH = `${ROTATION_DIR}/state`;
/** The controller-manager signs with it, and accepts one certificate only (pkg/controller/certificates/signer). */
export const SIGNING_CERTIFICATE_PATH = `${ROTATION_DIR}/signing-ca.crt`;

export type RotationKind = 'authorities' | 'service-account' | 'encryption';

/** The command of each kind, after `quorate`. */
export const ROTATION_VERBS: Readonly<Record<RotationKind, string>> = {
  authorities: 'certs rotate-ca',
  'service-account': 'certs rotate-sa-key',
  encryption: 'certs rotate-encryption-key',
};

/**
 * The stages of each kind, in order, each followed by its completed form (trust, trusted). `back` and `restore` are the
 * rollback, which must run to its end.
 */
const STAGES = {
  authorities: ['trust', 'trusted', 'reissue', 'reissued', 'distrust', 'back', 'restore'],
  'service-account': ['verify', 'verified', 'sign', 'signed', 'finish', 'back', 'restore'],
  encryption: ['read', 'readable', 'write', 'written', 'finish', 'restore'],
} as const satisfies Record<RotationKind, readonly string[]>;

export type RotationStage = (typeof STAGES)[RotationKind][number];

export interface RotationState {
  readonly kind: RotationKind;
  readonly stage: RotationStage;
}

/** finish: the last stage of a service account rotation, which waits until old tokens have expired. */
export type RotationDirection = 'forward' | 'finish' | 'rollback';

const FORWARD: Readonly<Record<RotationKind, readonly RotationStage[]>> = {
  authorities: ['trust', 'reissue', 'distrust'],
  'service-account': ['verify', 'sign'],
  encryption: ['read', 'write', 'finish'],
};

/** How many forward stages are complete in a state. A stage that was only begun runs again. */
const COMPLETE: Readonly<Partial<Record<RotationStage, number>>> = {
  trusted: 1,
  reissue: 1,
  reissued: 2,
  distrust: 2,
  verified: 1,
  sign: 1,
  signed: 2,
  readable: 1,
  write: 1,
  written: 2,
};

/** The remaining stages, in order. Throws ROTATION_REFUSED if the current state does not allow the direction. */
export function nextStages(
  kind: RotationKind,
  state: RotationState | undefined,
  direction: RotationDirection,
  until?: RotationStage,
): readonly RotationStage[] {
  const stage = state?.stage;
  if (direction === 'rollback') return backward(kind, stage);
  if (stage === 'back' || stage === 'restore') {
    throw new QuorateError('ROTATION_REFUSED', 'the rotation is being rolled back', {
      hint: 'finish the rollback first: run the same command with --rollback',
    });
  }
  if (kind === 'service-account' && (direction === 'finish' || stage === 'finish')) return finishing(stage);
  if (kind === 'encryption' && stage === 'finish') return ['finish'];
  const forward = FORWARD[kind];
  const end = until === undefined ? forward.length : forward.indexOf(until) + 1;
  return forward.slice(stage === undefined ? 0 : (COMPLETE[stage] ?? 0), end);
}

function finishing(stage: RotationStage | undefined): readonly RotationStage[] {
  if (stage === 'signed' || stage === 'finish') return ['finish'];
  throw new QuorateError('ROTATION_REFUSED', 'not every control plane signs tokens with the new key yet', {
    hint: 'run the same command without --finish first',
  });
}

function backward(kind: RotationKind, stage: RotationStage | undefined): readonly RotationStage[] {
  if (stage === undefined) throw new QuorateError('ROTATION_REFUSED', 'there is no unfinished rotation');
  if (kind === 'authorities') {
    if (['trust', 'trusted', 'restore'].includes(stage)) return ['restore'];
    if (['reissue', 'reissued', 'back'].includes(stage)) return ['back', 'restore'];
  }
  // Nothing has been signed or written with the new key yet.
  if (['verify', 'verified', 'read', 'readable', 'restore'].includes(stage)) return ['restore'];
  throw new QuorateError('ROTATION_REFUSED', `a rotation cannot be rolled back from stage "${stage}"`, {
    hint: 'finish the rotation, then rotate again to replace the new key',
  });
}

/** The shared files that a kind of rotation replaces. Keys come before their certificates. */
export function rotatedPaths(kind: RotationKind): readonly string[] {
  if (kind === 'authorities')
    return CA_NAMES.flatMap((name) => [chainPath(name), keyPath(name), certificatePath(name)]);
  return kind === 'service-account' ? [SA_KEY_PATH, SA_PUB_PATH] : [ENCRYPTION_CONFIG_PATH];
}

/** Contents by the path of the shared file. */
export type SharedContents = Readonly<Record<string, string>>;

export interface RotationMaterial {
  readonly before: SharedContents;
  readonly after: SharedContents;
}

/** Where only one of the old and the new CA has a chain, the other one's chain is its certificate. */
export function withBothChains(material: RotationMaterial): RotationMaterial {
  const names = CA_NAMES.filter((name) => chainPath(name) in material.before || chainPath(name) in material.after);
  const filled = (side: SharedContents): SharedContents => ({
    ...Object.fromEntries(names.map((name) => [chainPath(name), side[certificatePath(name)] ?? ''])),
    ...side,
  });
  return { before: filled(material.before), after: filled(material.after) };
}

/** Where the old or new copy of a shared file is kept during a rotation. */
export function rotationCopyPath(when: 'before' | 'after', path: string): string {
  return `${ROTATION_DIR}/${when}/${path.slice(path.startsWith(PKI_DIR) ? PKI_DIR.length + 1 : '/etc/kubernetes/'.length)}`;
}

export function formatRotationState({ kind, stage }: RotationState): string {
  return `${kind} ${stage}\n`;
}

const STATES: ReadonlyMap<string, RotationState> = new Map(
  Object.entries(STAGES).flatMap(([kind, stages]) =>
    stages.map((stage): [string, RotationState] => {
      const state = { kind: kind as RotationKind, stage };
      return [createHash('sha256').update(formatRotationState(state)).digest('hex'), state];
    }),
  ),
);

/** The rotation state whose file has this hex SHA-256: observations contain only digests of files. */
export function stateOfDigest(digest: string | undefined): RotationState | undefined {
  return digest === undefined ? undefined : STATES.get(digest);
}

/**
 * The most advanced of the machines' states: a stage begins only when the one before is complete everywhere. Throws
 * ROTATION_UNFINISHED for two rotations at once, which quorate never starts.
 */
export function mostAdvancedState(states: readonly RotationState[]): RotationState | undefined {
  const [first] = states;
  if (first === undefined) return undefined;
  if (states.some(({ kind }) => kind !== first.kind)) {
    throw new QuorateError('ROTATION_UNFINISHED', 'the machines report two different rotations in progress', {
      hint: `compare ${ROTATION_STATE_PATH} on the control planes`,
    });
  }
  const order: readonly RotationStage[] = STAGES[first.kind];
  return states.reduce((a, b) => (order.indexOf(b.stage) > order.indexOf(a.stage) ? b : a));
}

/** Whether the new keys already sign (or encrypt) in a stage. */
function usesNew(stage: RotationStage): boolean {
  return ['reissue', 'reissued', 'distrust', 'sign', 'signed', 'finish', 'write', 'written'].includes(stage);
}

function trustsBoth(stage: RotationStage): boolean {
  return stage !== 'distrust' && stage !== 'finish' && stage !== 'restore';
}

/** Every shared file of a stage, by path. Where old and new are both trusted, the signing one comes first. */
export function stageContents({ kind, stage }: RotationState, { before, after }: RotationMaterial): SharedContents {
  const [first, second] = usesNew(stage) ? [after, before] : [before, after];
  const both = trustsBoth(stage);
  return Object.fromEntries(
    rotatedPaths(kind)
      .filter((path) => first[path] !== undefined)
      .map((path) => {
        const [a = '', b = ''] = [first[path], second[path]];
        if (!both || path.endsWith('.key')) return [path, a];
        if (path === ENCRYPTION_CONFIG_PATH) {
          return [path, withEncryptionKeys(a, [...encryptionKeys(a), ...encryptionKeys(b)])];
        }
        // Key order does not matter for verifying tokens, and an unchanged file causes no restart.
        if (path === SA_PUB_PATH) return [path, ending(before[path] ?? '') + ending(after[path] ?? '')];
        return [path, mergeBundles(a, b)];
      }),
  );
}

function ending(text: string): string {
  return text === '' || text.endsWith('\n') ? text : `${text}\n`;
}

/** The files of a stage for a machine that holds these shared files, in the order of writing. */
export function rotationFiles(
  state: RotationState,
  material: RotationMaterial,
  held: readonly string[],
): readonly FileContent[] {
  const paths = rotatedPaths(state.kind).filter((path) => held.includes(path) && path in material.after);
  const kept = (['before', 'after'] as const).flatMap((when) =>
    paths.map((path) => ({ path: rotationCopyPath(when, path), content: material[when][path] ?? '', mode: 0o600 })),
  );
  const contents = stageContents(state, material);
  const [signing] = certificatesIn(contents[certificatePath('ca')] ?? '');
  return [
    ...kept,
    ...(signing === undefined ? [] : [{ path: SIGNING_CERTIFICATE_PATH, content: signing, mode: 0o644 }]),
    { path: ROTATION_STATE_PATH, content: formatRotationState(state), mode: 0o600 },
    ...paths.map((path) => ({
      path,
      content: contents[path] ?? '',
      mode: path.endsWith('.crt') || path.endsWith('.pub') ? 0o644 : 0o600,
    })),
  ];
}

/** The parts of an EncryptionConfiguration that its rotation reads. */
interface EncryptionConfiguration {
  readonly resources: {
    readonly resources: string[];
    readonly providers: { [provider in EncryptionProvider]?: { keys: EncryptionKey[] } }[];
  }[];
}

export interface EncryptionKey {
  readonly name: string;
  /** Base64 of 32 bytes. */
  readonly secret: string;
}

const PROVIDERS: readonly EncryptionProvider[] = ['secretbox', 'aescbc'];

/** The first provider, which writes with the first of its keys. Throws PKI_INVALID for other providers. */
function writingProvider(config: EncryptionConfiguration | null) {
  const first = config?.resources?.[0]?.providers?.[0];
  for (const name of PROVIDERS) {
    const settings = first?.[name];
    if (settings !== undefined && Array.isArray(settings.keys) && settings.keys.length > 0) return { name, settings };
  }
  throw new QuorateError(
    'PKI_INVALID',
    `${ENCRYPTION_CONFIG_PATH} does not begin with a key of ${PROVIDERS.join(' or ')}`,
  );
}

/** The first one encrypts. Throws PKI_INVALID. */
export function encryptionKeys(text: string): readonly EncryptionKey[] {
  return writingProvider(parse(text) as EncryptionConfiguration | null).settings.keys;
}

/** The prefix of the etcd values that this configuration writes. Throws PKI_INVALID. */
export function encryptionPrefix(text: string): string {
  const { name, settings } = writingProvider(parse(text) as EncryptionConfiguration | null);
  return `k8s:enc:${name}:v1:${settings.keys[0]?.name}:`;
}

/** The configuration with other keys; the rest stays the same. */
export function withEncryptionKeys(text: string, keys: readonly EncryptionKey[]): string {
  const config = parse(text) as EncryptionConfiguration;
  writingProvider(config).settings.keys = [...keys];
  return writeYaml(config);
}

/** key1, key2, …: the first free name. */
export function nextKeyName(keys: readonly EncryptionKey[]): string {
  const numbers = keys.map(({ name }) => Number(/^key(\d+)$/.exec(name)?.[1] ?? 0));
  return `key${Math.max(...numbers, 0) + 1}`;
}
