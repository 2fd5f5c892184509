// The first part of a restore: stops the old control plane everywhere, keeps its data aside, and finds the highest
// revision that clients may have seen.

import type { ArchiveLabel, ArchiveMeta } from '../../backup-archive/format.ts';
import type { Phase, Step } from '../../change/plan/step.ts';
import { type Learned, learnedFrom } from '../../change/recovery/rewind/learned.ts';
import { RESTORE_DEADLINE_MS } from '../../change/recovery/rewind/member-data.ts';
import { highestRevision, readSeenRevision, revisionBump } from '../../change/recovery/rewind/revision.ts';
import type { Observation } from '../../cluster/observed.ts';
import { runsEtcd } from '../../cluster/view/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import {
  BOOTSTRAP_KUBELET_CONF_PATH,
  CHAIN_PATHS,
  certificatePath,
  KUBELET_CONF_PATH,
  KUBERNETES_DIR,
} from '../../pki/names.ts';
import { ROTATION_DIR } from '../../pki/rotation.ts';
import { heldPathsOf, machinesWithSharedPki, type SharedMaterial, sharedFiles } from '../../pki/shared.ts';
import { type ClusterSpec, type MachineSpec, machinesOf } from '../../spec/types.ts';
import fenceControlPlane from './fence-control-plane.sh';
import resetKubeletIdentityScript from './reset-kubelet-identity.sh';

/** What is restored. */
export interface RestoreSource {
  readonly meta: ArchiveMeta;
  /** The snapshot's path on this host. */
  readonly snapshotPath: string;
  /** Names the backup's file on the machines. */
  readonly label?: ArchiveLabel | undefined;
  readonly material: SharedMaterial;
  /** The new etcd cluster token, so that the restored cluster rejects members of the old cluster. */
  readonly etcdToken: string;
}

/** Where the restored cluster continues: above every revision that clients may have seen. */
export function newRevision({ meta }: Pick<RestoreSource, 'meta'>, results: readonly unknown[]): number {
  const { raisedRevision, seenRevision = 0 } = learnedFrom(results);
  return raisedRevision ?? meta.revision + revisionBump(meta.revision, seenRevision);
}

export function fenceControlPlanes(source: RestoreSource): Phase {
  return {
    id: 'fence-control-planes',
    issuesCertificates: true,
    title: 'Stop the old control plane',
    plan: (spec, observed) => {
      refuseUnreachable(spec, observed);
      return [
        ...machinesWithSharedPki(spec).flatMap((machine) => fenceSteps(spec, observed, machine, source)),
        ...machinesOf(spec, 'worker').flatMap((machine) => workerSteps(observed, machine, source)),
      ];
    },
  };
}

/** An unreachable machine may still serve, or return later with the old data. Throws MACHINE_UNREACHABLE. */
function refuseUnreachable(spec: ClusterSpec, observed: Observation): void {
  const unreachable = machinesWithSharedPki(spec)
    .map(({ name }) => name)
    .filter((name) => observed.machines[name]?.state === 'unreachable');
  if (unreachable.length === 0) return;
  const text = `${unreachable.join(', ')}: no answer, so the old control plane cannot be stopped there`;
  throw new QuorateError('MACHINE_UNREACHABLE', text, {
    hint: 'bring the machine back; if it is permanently lost, replace it in cluster.yaml with another machine',
  });
}

const FENCE_SCRIPT = renderScript(fenceControlPlane, { ROTATION_DIR });

function fenceSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec, source: RestoreSource): Step[] {
  const { name } = machine;
  const hasData = observed.machines[name]?.facts?.hasEtcdData === true;
  return [
    {
      lane: name,
      machine: name,
      id: `${name}/fence`,
      title: `stop its control plane${hasData ? ', and move its data aside' : ''}`,
      why: 'nothing may serve or vote with the old data',
      run: async (ctx, { fleet }): Promise<Learned> => {
        const args = [runsEtcd(spec, machine) ? 'yes' : 'no', name];
        const options = { timeoutMs: RESTORE_DEADLINE_MS };
        const { stdout } = await runScript(ctx, fleet.machine(name), FENCE_SCRIPT, args, options);
        return { seenRevision: highestRevision(stdout, source.meta.revision) };
      },
    },
    {
      lane: name,
      machine: name,
      id: `${name}/archived-keys`,
      title: "write the backup's CAs and keys",
      why: "only these keys can decrypt the backup's Secrets and verify its tokens",
      run: async (ctx, { fleet }) => {
        // The backup's CAs may have no chain.
        await fleet.machine(name).exec(ctx, ['rm', '-f', ...CHAIN_PATHS]);
        const wanted = heldPathsOf(spec, machine);
        const files = sharedFiles(source.material).filter(({ path }) => wanted.includes(path));
        return fleet.machine(name).writeFiles(ctx, files);
      },
    },
  ];
}

const FORGET_SCRIPT = renderScript(resetKubeletIdentityScript, {
  KUBELET_CONF_PATH,
  BOOTSTRAP_KUBELET_CONF_PATH,
  KUBERNETES_DIR,
  CA_PATH: certificatePath('ca'),
});

function workerSteps(observed: Observation, { name }: MachineSpec, { material }: RestoreSource): Step[] {
  const facts = observed.machines[name]?.facts;
  if (facts === undefined) return [];
  const about = { lane: name, machine: name };
  const ca = facts.certificates[certificatePath('ca')];
  const isForeign = ca !== undefined && ca.trim() !== material.cas.ca.certificate.trim();
  const revision = revisionStep(name);
  const forget: Step = {
    ...about,
    id: `${name}/forget`,
    title: 'remove its certificates, so that it joins again',
    why: "the backup's CAs did not sign these certificates",
    run: (ctx, { fleet }) => runScript(ctx, fleet.machine(name), FORGET_SCRIPT),
  };
  return isForeign ? [revision, forget] : [revision];
}

export function revisionStep(name: string): Step {
  return {
    lane: name,
    machine: name,
    id: `${name}/revision`,
    title: 'read the highest revision that the node may have seen',
    why: 'the restored revision must be higher',
    run: async (ctx, { fleet }): Promise<Learned> => ({
      seenRevision: await readSeenRevision(ctx, fleet.machine(name)),
    }),
  };
}
