// Control planes whose shared keys differ from those of the majority. Pure.

import type { Observation } from '../../cluster/observed.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { CA_NAMES, CHAIN_PATHS, certificatePath, SHARED_PATHS } from '../../pki/names.ts';
import { sharedPathsOf } from '../../pki/shared.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';
import { currentRotation } from './rotation-state.ts';

interface Plane {
  readonly machine: MachineSpec;
  readonly facts: MachineFacts;
}

export interface OutvotedKeys extends Plane {
  readonly paths: readonly string[];
  /** More than half of all control planes, also of those that were not read. They agree in every shared file. */
  readonly majority: readonly Plane[];
}

/** The owner of an adopted cluster replaces CAs and encryption keys by hand, one machine after the other. */
function comparedPaths(spec: ClusterSpec, { facts }: Plane): readonly string[] {
  const { pkiDir } = facts.layout;
  return isOurs(spec, 'pki') ? [...CHAIN_PATHS, ...SHARED_PATHS] : [`${pkiDir}/sa.key`, `${pkiDir}/sa.pub`];
}

export function outvotedKeys(spec: ClusterSpec, observed: Observation): readonly OutvotedKeys[] {
  if (currentRotation(spec, observed) !== undefined) return [];
  const planes = controlPlanes(spec).flatMap((machine): Plane[] => {
    const facts = observed.machines[machine.name]?.facts;
    return facts === undefined || facts.foreign !== undefined ? [] : [{ machine, facts }];
  });
  const digests = (plane: Plane) => comparedPaths(spec, plane).map((path) => plane.facts.files[path]?.sha256);
  const groups = [...Map.groupBy(planes, (plane) => digests(plane).join()).values()];
  const majority = groups.find(({ length }) => 2 * length > controlPlanes(spec).length) ?? [];
  const [model] = majority;
  if (model === undefined) return [];
  return planes.flatMap((plane) => {
    const shaOf = ({ facts }: Plane, path: string) => facts.files[path]?.sha256;
    const isOnBoth = (path: string) => shaOf(plane, path) !== undefined && shaOf(model, path) !== undefined;
    const isSame = (path: string) => shaOf(plane, path) === shaOf(model, path);
    const paths = comparedPaths(spec, model).filter((path) => isOnBoth(path) && !isSame(path));
    // A host without any CA of the majority may be the control plane of another cluster.
    const isOfCluster = [model.facts.layout.caFile, ...CA_NAMES.map(certificatePath)].filter(isOnBoth).some(isSame);
    // After an interrupted write, files are missing, and certificateSteps writes them all.
    const isComplete = !isOurs(spec, 'pki') || sharedPathsOf(spec, plane.machine).every(isOnBoth);
    return paths.length > 0 && isOfCluster && isComplete ? { ...plane, paths, majority } : [];
  });
}

/** The machine to copy from. Its API server shows that the majority's keys work. */
export function keySource({ apiServers }: Observation, { majority }: OutvotedKeys): Plane | undefined {
  return majority.find((plane) => apiServers.some(({ machine, ready }) => ready && machine === plane.machine.name));
}
