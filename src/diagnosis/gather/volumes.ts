// For `quorate status` and `diagnose`: claims whose local volume is not where their pods look for it.

import { unreachableMachines } from '../../change/volumes/copies.ts';
import { isLocalPathVolume, type Located, locateVolumes } from '../../change/volumes/locate.ts';
import { missingVolumes } from '../../change/volumes/missing.ts';
import { readMoves } from '../../change/volumes/move/record.ts';
import { obstacleOf, olderCopyTexts, placeOf, RECOVER_COMMAND } from '../../change/volumes/newest.ts';
import type { Situation } from '../../cluster/findings/finding.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import { hasReadApi, type Observation, type Observed } from '../../cluster/observed.ts';
import type { Move } from '../../cluster/volumes/move-progress.ts';
import { type ClaimedVolume, claimsOf, isOnNode, readVolumes } from '../../cluster/volumes/volumes.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { shellJoin } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { localPath } from '../../node/addons/local-path/local-path.ts';

/** Throws API_UNREACHABLE, KUBE_FAILED, COMMAND_FAILED. */
export async function lostVolumes(ctx: Context, fleet: Fleet, observed: Observation): Promise<readonly Situation[]> {
  if (!hasReadApi(observed) || observed.kube === undefined) return [];
  const kube = await connectKube(ctx, fleet);
  const local = (await readVolumes(kube)).filter(({ pins, path }) => pins.length > 0 && path !== undefined);
  const pending = local.length === 0 ? [] : (await kube.list('Pod', { fieldSelector: 'status.phase=Pending' })).items;
  const podsOf = ({ claim }: ClaimedVolume): readonly string[] =>
    pending.filter((pod) => claimsOf(pod).includes(claim)).map(({ metadata }) => metadata?.name ?? '');
  // The directory of another kind of volume may only be created for its first pod.
  const expected = local.filter(
    (one) => podsOf(one).length > 0 || (one.phase === 'Bound' && one.provisioner === localPath.provisioner),
  );
  const reached = observed.kube.nodes.filter(({ name }) => observed.machines[name]?.facts !== undefined);
  const missing = await mapLimit(reached, MACHINES_AT_ONCE, async (node) => {
    const own = expected.filter((volume) => isOnNode(volume, node.name, node));
    return own.length === 0 ? [] : await missingVolumes(ctx, fleet.machine(node.name), own, 'check');
  });
  const lost = expected.flatMap((volume) => {
    const cause = causeOf(fleet, observed, volume, missing.flat().includes(volume));
    return cause === undefined ? [] : { volume, cause };
  });
  if (lost.length === 0) return [];
  const moves = await readMoves(kube);
  const moveOf = ({ name }: ClaimedVolume) => moves.find(({ volumes }) => findByName(volumes, name) !== undefined);
  const wanted = lost.map(({ volume }) => volume).filter(isLocalPathVolume);
  const located =
    wanted.length === 0 ? [] : (await locateVolumes(ctx, fleet, kube, wanted, unreachableMachines(observed))).volumes;
  const situations = lost.map(({ volume, cause }) => {
    const found = located.find((one) => one.volume === volume);
    const move = moveOf(volume);
    const isMoving = found?.copies.some(({ state }) => state === 'aside') && found.verdict.kind !== 'disputed';
    if (move !== undefined && isMoving && findByName(reached, move.source)) return situationOfMove(volume, move);
    const pods = podsOf(volume);
    return (
      (found && situationElsewhere(found, pods)) ??
      situationOf(volume, pods, cause, olderCopyTexts(found?.copies ?? []))
    );
  });
  return escapeControlCharacters(situations);
}

interface Cause {
  readonly machine: string;
  readonly text: string;
  /** How the pods get their own data back. */
  readonly keep: string;
}

/** A machine that is only down, or that has yet to join, is another situation. */
function causeOf(fleet: Fleet, observed: Observed, volume: ClaimedVolume, isMissing: boolean): Cause | undefined {
  const { pins, path } = volume;
  const nodes = observed.kube?.nodes ?? [];
  const node = nodes.find((one) => isOnNode(volume, one.name, one));
  const machine = node?.name ?? pins[0] ?? '';
  if (node === undefined) {
    // A pin may also be a zone or another label.
    const isPlaced = nodes.some(({ labels }) => pins.every((pin) => Object.values(labels).includes(pin)));
    const keep = `if its disk still has ${path}, add ${machine} to cluster.yaml and run quorate up`;
    const isKnown = isPlaced || findByName(fleet.spec.machines, machine) !== undefined;
    return isKnown ? undefined : { machine, text: `${machine} has left the cluster`, keep };
  }
  if (!isMissing) return undefined;
  const keep = `if you have a copy, put it in that directory on ${machine}, and the pods start`;
  return { machine, text: `${machine} does not have the directory ${path}`, keep };
}

function situationOfMove({ claim }: ClaimedVolume, { source, target }: Move): Situation {
  return {
    id: 'volume-lost',
    title: `claim ${claim} is in the middle of its move from ${source} to ${target}`,
    found: [
      'its data is safe, and its pods wait',
      'if the command that moves it has ended, run it again to finish the move',
    ],
    fails: 'workloads',
    isOfRun: true,
    command: `quorate node uncordon ${source}`,
    kind: 'repair',
    does: 'rolls the move back, or finishes it if its last copy is verified',
  };
}

const pendingText = (pods: readonly string[]): readonly string[] =>
  pods.length === 0 ? [] : [`Pending, so as not to start on an empty volume: ${pods.join(', ')}`];

/** Undefined if all nodes have responded, and none has the data. */
function situationElsewhere({ volume, verdict }: Located, pods: readonly string[]): Situation | undefined {
  if (verdict.kind === 'gone') return undefined;
  const common = {
    id: 'volume-lost',
    ...(pods.length > 0 && { fails: 'workloads' as const }),
    command: RECOVER_COMMAND,
    kind: 'repair',
    does: 'binds the claim to the newest copy of its data',
  } as const;
  if (verdict.kind !== 'found') {
    const { why, fix } = obstacleOf(verdict);
    return {
      ...common,
      title: `claim ${volume.claim} waits for its data`,
      found: [why, ...pendingText(pods), `first ${fix}`],
    };
  }
  const { newest } = verdict;
  const expiry = newest.state === 'kept' ? ', as a deleted volume that will expire' : '';
  return {
    ...common,
    title: `claim ${volume.claim} is not bound to its data, which is on ${newest.machine}`,
    found: [`its newest data is in ${placeOf(newest)}${expiry}`, ...pendingText(pods)],
  };
}

function situationOf(
  { claim, size }: ClaimedVolume,
  pods: readonly string[],
  { machine, text, keep }: Cause,
  older: readonly string[],
): Situation {
  const [namespace = '', name] = claim.split('/');
  const objects = [`pvc/${name}`, ...pods.map((pod) => `pod/${pod}`)];
  return {
    id: 'volume-lost',
    title: `the volume of claim ${claim} (${size} on ${machine}) is missing`,
    found: [text, ...pendingText(pods), ...older.map((one) => `${one}, then: ${RECOVER_COMMAND}`), keep],
    ...(pods.length > 0 && { fails: 'workloads' }),
    command: shellJoin(['quorate', 'kubectl', 'delete', '-n', namespace, ...objects, '--wait=false']),
    kind: 'repair',
    does: 'gives the data up. A StatefulSet gets a new, empty claim; for another workload, create the claim again',
  };
}
