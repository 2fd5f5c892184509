// Corrects what a control plane has differently from the others, before any phase believes it.

import { updatePeerUrl } from '../../cluster/etcd/membership.ts';
import { takenPorts } from '../../cluster/health/layers/taken-ports.ts';
import type { Observation } from '../../cluster/observed.ts';
import { isCorrectedByUp, wrongPeerUrls } from '../../cluster/view/peer-urls.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { hasLevel } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { findHealthyVoter } from '../etcd/healthy-member.ts';
import { awaitComponent } from '../lifecycle/restart-component.ts';
import { isRunning } from '../machine/processes.ts';
import { type RepairPhase, SERIAL_LANE, type Step } from '../plan/step.ts';
import { copyKeySteps, refuseLostSecrets, withCopiedKeys } from './copy-keys.ts';

export const repairControlPlane: RepairPhase = {
  id: 'repair-control-plane',
  title: 'Repair the control plane',
  needs: 'best-effort',
  needsRunningCluster: true,
  precheck: (ctx, { fleet }, observed) => refuseLostSecrets(ctx, fleet, observed),
  plan: (spec, observed) => {
    refuseTakenPorts(spec, observed);
    return [...peerUrlSteps(spec, observed), ...(hasLevel(spec, 'manage') ? copyKeySteps(spec, observed) : [])];
  },
  expected: (spec, observed) => withCopiedKeys(spec, withPeerUrls(spec, observed)),
};

/** No step could start that component. Without a quorum, the run goes on: it may start the other members. */
function refuseTakenPorts(spec: ClusterSpec, observed: Observation): void {
  const taken = takenPorts(spec, observed);
  if (taken.length === 0 || clusterView(spec, observed).life === 'down') return;
  throw new QuorateError('MACHINE_UNFIT', taken.map(({ title, found }) => `${title}: ${found.join()}`).join('\n'), {
    hint: taken.map(({ command }) => `run: ${command}`).join('\n'),
  });
}

const corrections = (spec: ClusterSpec, observed: Observation) =>
  wrongPeerUrls(spec, observed).filter((wrong) => isCorrectedByUp(spec, wrong));

function peerUrlSteps(spec: ClusterSpec, observed: Observation): readonly Step[] {
  return corrections(spec, observed).map(({ machine: { name }, member, wanted }) => ({
    id: `${name}/peer-url`,
    lane: SERIAL_LANE,
    machine: name,
    title: `set the peer URL of its etcd member to ${wanted}`,
    why: `the member list has ${member.peerURLs.join(', ')}`,
    // The other members close their connections to it.
    disruption: { machine: name, kind: 'restart' },
    run: async (ctx, tools) => {
      const { via } = await findHealthyVoter(ctx, tools, member.id);
      await updatePeerUrl(ctx, via, member.id, wanted);
      // The next step needs its vote. A later phase starts a member that does not run.
      if (await isRunning(ctx, tools.fleet.machine(name), 'etcd')) await awaitComponent(ctx, tools, name, 'etcd');
    },
  }));
}

function withPeerUrls(spec: ClusterSpec, observed: Observation): Observation {
  if (!isPresent(observed.etcd)) return observed;
  const urls = new Map(corrections(spec, observed).map(({ member, wanted }) => [member.id, [wanted]]));
  const members = observed.etcd.members.map((one) => ({ ...one, peerURLs: urls.get(one.id) ?? one.peerURLs }));
  return { ...observed, etcd: { ...observed.etcd, members } };
}
