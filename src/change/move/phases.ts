// Brings a cluster's hosts back at new addresses (ADR 0030). Only what the API needs changes here: the usual phases of
// `up` follow, and change add-ons, monitoring and the files of the other hosts.

import { applyObject } from '../../cluster/kube/objects.ts';
import { readKube } from '../../cluster/observe/read-kube.ts';
import { hasReadApi, type Observation, whyUnread } from '../../cluster/observed.ts';
import {
  addressDigest,
  describeMoved,
  findMove,
  hasMoved,
  MOVE_MARK,
  type Move,
  type MoveMark,
  type MovingHost,
  moveMarkOf,
} from '../../cluster/view/moved-hosts.ts';
import { runsEtcd } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { checkAll } from '../../core/obstacles.ts';
import { recordObject, requireReadable } from '../../node/cluster-record.ts';
import { csrApproval } from '../../node/control-plane/approval.ts';
import { expectedCertificates } from '../../pki/expected.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { networkObjectSteps } from '../addons/cluster-objects.ts';
import { issueLeafCertificates, refusePkiConflicts } from '../certificates/certificates.ts';
import { refuseNewNames } from '../certificates/company-cas.ts';
import { isCurrent, recordedEndpoint } from '../endpoint/addresses.ts';
import { refuseObstacles } from '../endpoint/balancer.ts';
import { clearPending, markPending } from '../endpoint/marks.ts';
import { restartKubeProxy } from '../endpoint/objects.ts';
import { diffFileGroup } from '../files/managed-files.ts';
import { componentSteps, fileGroupInput, startupFileGroup } from '../files/node-groups.ts';
import { balancerSteps } from '../load-balancers/load-balancers.ts';
import { nodeBalancerSteps } from '../load-balancers/node-balancers.ts';
import { type RepairPhase, SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { networkSteps, runsNodeOrMember } from '../software/software.ts';
import { issueCredentials, startComponents, stopComponents } from './host.ts';
import {
  COPY_PREFIX,
  copyMemberData,
  endPeerRedirects,
  isPeerCertificate,
  redirectPeers,
  updatePeerUrls,
} from './members.ts';
import { refuseRunningOriginals } from './originals.ts';
import { restartPodsStep } from './pods.ts';
import { moveWarnings } from './warnings.ts';

interface Scene {
  readonly spec: ClusterSpec;
  readonly observed: Observation;
  readonly move: Move;
}

function phase(id: string, title: string, stepsOf: (scene: Scene) => readonly Step[]): RepairPhase {
  const plan: RepairPhase['plan'] = (spec, observed) => {
    const move = findMove(spec, observed);
    if (move === undefined) return [];
    refusePkiConflicts(spec, observed);
    return stepsOf({ spec, observed, move });
  };
  return { id, title, plan, takesNewAddresses: true, issuesCertificates: true };
}

/** A host starts again if its files differ: the owner may have corrected a setting that kept the API down. */
function hostsToStart({ spec, observed, move }: Scene): readonly MovingHost[] {
  return move.hosts.filter(({ machine, facts, isStarted }) => {
    const input = fileGroupInput(spec, observed, machine);
    return !isStarted || (input !== undefined && diffFileGroup(facts, startupFileGroup(input)) !== undefined);
  });
}

export const MOVE_PHASES: readonly RepairPhase[] = [
  phase('stop-moved', 'Stop what has old addresses', (scene) =>
    hostsToStart(scene).map((host) => withWayOut(host, stopStep(scene, host))),
  ),
  phase('check-originals', 'Check that the hosts are not copies', originalSteps),
  // A keepalived that its peers do not know yet would take the virtual IP.
  phase('admit-moved', 'Give the other hosts the new addresses', admitSteps),
  phase('start-moved', 'Start the hosts at their new addresses', (scene) => [
    ...redirectSteps(scene),
    ...hostsToStart(scene).map((host) => withWayOut(host, startStep(scene, host))),
  ]),
  {
    ...phase('record-moved', 'Give etcd and the API the new addresses', (scene) => [
      ...peerUrlSteps(scene),
      recordStep(scene),
    ]),
    // This phase has a step in every run, also in one that resumes.
    precheck,
  },
  phase('finish-move', 'Finish the move', ({ move }) => move.hosts.flatMap(finishSteps)),
];

async function precheck(ctx: Context, tools: Toolbox, observed: Observation): Promise<void> {
  const { spec } = tools.fleet;
  const move = findMove(spec, observed);
  await checkAll([
    () => move && refuseRunningOriginals(ctx, tools, observed, move),
    () => refuseNewNames(spec, observed),
    () => refuseObstacles(ctx, tools.fleet, { ...observed, kube: undefined }),
  ]);
}

function on({ machine: { name } }: MovingHost, id: string): Pick<Step, 'id' | 'lane' | 'machine'> {
  return { id: `${name}/${id}`, lane: name, machine: name };
}

/** Other commands wait for the move, so a host that keeps failing needs a way out of it. */
function withWayOut({ machine: { name }, former: [old] }: MovingHost, step: Step): Step {
  const run: Step['run'] = (ctx, tools) =>
    step.run(ctx, tools).catch((error: unknown) => {
      if (!hasCode(error, 'COMMAND_FAILED', 'COMMAND_TIMED_OUT', 'DISK_FULL')) throw error;
      const keep = old === undefined ? '' : ` and keep ${old} for it in cluster.yaml`;
      const hint = `remove the cause on ${name}; or, to move the others first, switch ${name} off${keep}; then: quorate up`;
      throw new QuorateError(error.code, error.message, { hint, data: error.data, cause: error });
    });
  return { ...step, run };
}

function markOf({ machine, facts, former, isStarted }: MovingHost, { takenAtMs }: Observation): MoveMark {
  const { since = Math.floor(takenAtMs / 1000), startedWith } = moveMarkOf(facts) ?? {};
  // A host that starts a second time keeps its digest, or the hosts that are done would move again.
  return { addresses: [...former, machine.address], since, ...(isStarted && { startedWith }) };
}

function stopStep({ observed, move }: Scene, host: MovingHost): Step {
  const { machine, facts, former } = host;
  const isMember = move.members.includes(host);
  const stillVotes = isMember && facts.running.includes('etcd') && former.some((old) => facts.addresses.includes(old));
  return {
    ...on(host, 'stop'),
    title: `stop its components${isMember ? `, and copy etcd's data to ${COPY_PREFIX}*` : ''}`,
    why: describeMoved(host),
    ...(stillVotes && !move.isWhole && { disruption: { machine: machine.name, kind: 'restart' } }),
    run: async (ctx, tools) => {
      const remote = tools.fleet.machine(machine.name);
      const mark = markOf(host, observed);
      await markPending(ctx, remote, MOVE_MARK, JSON.stringify(mark));
      await stopComponents(ctx, tools, machine);
      if (isMember) await copyMemberData(ctx, remote, mark.since);
    },
  };
}

function originalSteps(scene: Scene): readonly Step[] {
  const { spec, observed, move } = scene;
  if (!hostsToStart(scene).some(hasMoved)) return [];
  const run: Step['run'] = async (ctx, tools) => {
    // After a stop of all hosts there is no API to wait for.
    const seen = move.isWhole ? observed : await tools.observe(ctx, ['kube']);
    if (!move.isWhole && !hasReadApi(seen))
      ctx.emit('warning', { text: `the Leases of the moved nodes are not checked: ${whyUnread(seen, 'api')}` });
    await refuseRunningOriginals(ctx, tools, seen, findMove(spec, seen) ?? move);
  };
  const title = `probe the old addresses${move.isWhole ? '' : ', and watch the Leases of the moved nodes'}`;
  return [{ id: 'originals', lane: SERIAL_LANE, title, why: 'the move stops here if an original still runs', run }];
}

function admitSteps({ spec, observed, move }: Scene): readonly Step[] {
  return move.others.flatMap(({ machine }) => {
    const input = fileGroupInput(spec, observed, machine);
    return [
      // A kubelet may ask for its Node's former address, and a certificate for that would look like another move.
      ...(input === undefined ? [] : [...networkSteps(input), ...componentSteps(input, [csrApproval])]),
      ...nodeBalancerSteps(spec, observed, [machine]),
      ...balancerSteps(spec, observed, machine, SERIAL_LANE),
    ];
  });
}

/** Also on hosts that have started: a reboot removes the redirects. */
function redirectSteps({ move: { members } }: Scene): readonly Step[] {
  if (!members.some(hasMoved)) return [];
  return members.map((host) => ({
    ...on(host, 'redirect'),
    title: "redirect etcd's old peer URLs to the new addresses",
    why: 'only a quorum can change a peer URL',
    run: (ctx, { fleet }) => redirectPeers(ctx, fleet.machine(host.machine.name), host.facts.interface, members),
  }));
}

function startStep({ spec, observed }: Scene, host: MovingHost): Step {
  const { machine, facts, former } = host;
  return {
    ...on(host, 'start'),
    title: 'issue its certificates, write its configuration, and start its components',
    why: 'they contain addresses',
    run: async (ctx, tools) => {
      const input = fileGroupInput(spec, observed, machine);
      if (input === undefined || moveMarkOf(facts) === undefined || runsNodeOrMember(facts)) {
        throw new QuorateError('MACHINE_UNFIT', `${machine.name} has booted or returned during the move`, {
          hint: 'continue the move: quorate up',
        });
      }
      const remote = tools.fleet.machine(machine.name);
      await issueCredentials(ctx, tools, machine, former);
      await startComponents(ctx, tools, input);
      await remote.syncDisks?.(ctx);
      const mark: MoveMark = { ...markOf(host, observed), startedWith: addressDigest(spec) };
      await markPending(ctx, remote, MOVE_MARK, JSON.stringify(mark));
    },
  };
}

function peerUrlSteps({ spec, move: { hosts, members } }: Scene): readonly Step[] {
  const moved = hosts.flatMap((host) => (hasMoved(host) && runsEtcd(spec, host.machine) ? host.machine : []));
  if (moved.length === 0) return [];
  const run: Step['run'] = async (ctx, tools) => {
    const remote = ({ name }: MachineSpec) => tools.fleet.machine(name);
    const voters = members.map(({ machine }) => remote(machine));
    await updatePeerUrls(ctx, voters, moved.map(remote));
    await Promise.all(voters.map((host) => endPeerRedirects(ctx, host)));
    for (const machine of moved) {
      const withoutOldAddresses = expectedCertificates(spec, machine).filter(isPeerCertificate);
      await issueLeafCertificates(ctx, tools, spec, machine, withoutOldAddresses);
    }
  };
  const title = `update the peer URLs of ${moved.map(({ name }) => name).join(', ')}, and end the redirects`;
  return [{ id: 'peer-urls', lane: SERIAL_LANE, title, why: 'the members keep their IDs and their data', run }];
}

function recordStep({ spec, observed, move }: Scene): Step {
  return {
    id: 'record',
    lane: SERIAL_LANE,
    title: `write the addresses to the cluster record${move.isWhole ? ', kube-proxy and the pod network' : ''}`,
    why: 'the API has the old addresses',
    explain: async () => moveWarnings(spec, move).map((warning) => ({ warning })),
    run: async (ctx, tools) => {
      const seen = { ...observed, kube: await readKube(await tools.kube(ctx), spec) };
      if (!isCurrent(spec, recordedEndpoint(seen))) {
        for (const step of networkObjectSteps(spec, seen, SERIAL_LANE)) await step.run(ctx, tools);
        await restartKubeProxy(spec, await tools.kube(ctx));
      }
      const record = requireReadable(seen.kube);
      if (record === undefined) return;
      const machines = record.machines.map((old) => {
        const { address, address6, ssh } = move.hosts.find(({ machine }) => machine.name === old.name)?.machine ?? old;
        return { ...old, address, address6, ssh };
      });
      await applyObject(await tools.kube(ctx), recordObject({ ...record, machines }));
    },
  };
}

function finishSteps(host: MovingHost): readonly Step[] {
  const { machine } = host;
  const unmark: Step = {
    ...on(host, 'moved'),
    title: 'mark its move as finished',
    why: 'until then, an interrupted run continues the move',
    run: (ctx, { fleet }) => clearPending(ctx, fleet.machine(machine.name), MOVE_MARK),
  };
  return isNode(machine) && hasMoved(host) ? [restartPodsStep(machine), unmark] : [unmark];
}
