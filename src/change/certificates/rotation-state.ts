// How far a rotation is, according to the files on machines.

import type { Observation } from '../../cluster/observed.ts';
import { QuorateError } from '../../core/errors.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import {
  mostAdvancedState,
  ROTATION_DIR,
  ROTATION_STATE_PATH,
  ROTATION_VERBS,
  type RotationKind,
  type RotationState,
  rotatedPaths,
  rotationCopyPath,
  stateOfDigest,
} from '../../pki/rotation.ts';
import { machinesWithSharedPki, sharedPathsOf } from '../../pki/shared.ts';
import type { ClusterSpec } from '../../spec/types.ts';

interface FoundRotation {
  readonly state: RotationState;
  /** A machine that has all of its files. */
  readonly holder: string;
  /** The rotation's files, with the state file last. */
  readonly paths: readonly string[];
  readonly files: MachineFacts['files'];
}

/** Throws ROTATION_UNFINISHED if two rotations are in progress. */
export function currentRotation(spec: ClusterSpec, observed: Observation): FoundRotation | undefined {
  const found = machinesWithSharedPki(spec).flatMap((machine) => {
    const files = observed.machines[machine.name]?.facts?.files ?? {};
    const state = stateOfDigest(files[ROTATION_STATE_PATH]?.sha256);
    return state === undefined ? [] : [{ machine, files, state }];
  });
  const state = mostAdvancedState(found.map((one) => one.state));
  if (state === undefined) return undefined;
  // With external etcd no machine keeps all files.
  const [holder] = found
    .filter((one) => one.state.stage === state.stage)
    .sort((a, b) => sharedPathsOf(spec, b.machine).length - sharedPathsOf(spec, a.machine).length);
  if (holder === undefined) return undefined;
  const paths = Object.keys(holder.files).filter((path) => path.startsWith(`${ROTATION_DIR}/`));
  const order = (path: string) => (path === ROTATION_STATE_PATH ? 1 : 0);
  return {
    state,
    holder: holder.machine.name,
    paths: paths.sort((a, b) => order(a) - order(b)),
    files: holder.files,
  };
}

/** No machine keeps a key that it does not use. */
export function isRotationFileNeeded(held: readonly string[], path: string): boolean {
  const kinds: readonly RotationKind[] = ['authorities', 'service-account', 'encryption'];
  const source = kinds
    .flatMap(rotatedPaths)
    .find((shared) => rotationCopyPath('before', shared) === path || rotationCopyPath('after', shared) === path);
  return source === undefined || held.includes(source);
}

export function unfinishedRotationError({ kind, stage }: RotationState, detail: string): QuorateError {
  return new QuorateError('ROTATION_UNFINISHED', `a rotation was interrupted in stage "${stage}": ${detail}`, {
    hint: `resume it: quorate ${ROTATION_VERBS[kind]}`,
    data: { kind, stage },
  });
}
