// Stand-ins for permanently lost etcd members, on the machine of a member that is left (ADR 0013).
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { forArch } from '../../artifacts/platform.ts';
import { peerAddress } from '../../cluster/etcd/members.ts';
import { moveLeader, removeMember } from '../../cluster/etcd/membership.ts';
import { quorum } from '../../cluster/etcd/quorum.ts';
import { readSurvivor, type SurvivingMember } from '../../cluster/etcd/survivors.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { waitFor } from '../../core/time/wait.ts';
import { readArch } from '../../machines/commands.ts';
import type { Machine } from '../../machines/machine.ts';
import { STAND_IN_DATA_DIR, STAND_IN_DIR } from '../../node/paths.ts';
import { deleteCommand } from '../../node/scripts/delete.ts';
import { runScript } from '../../node/scripts/script.ts';
import { type KeyPair, loadCa } from '../../pki/certificate.ts';
import { ETCD_PEER_PORT } from '../../spec/network/ports.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import endScript from './end-stand-ins.sh';
import redirectToStandIns from './redirect-to-stand-ins.sh';
import type { StandInSource } from './stand-in-source.ts';

/** Each stand-in gets a peer and a client port above this, derived from its id so that a later run finds them. */
const FIRST_PORT = 12_380;
const PORT_PAIRS = 8_000;
/** For an election and a copy of the data; a gigabyte takes half a minute. */
const LEADER_DEADLINE_MS = 180_000;
/** etcd removes a member only after it has seen the others for five seconds (server.go, HealthInterval). */
const REMOVE_DEADLINE_MS = 90_000;

interface StandIn {
  readonly member: SurvivingMember;
  readonly peerPort: number;
  readonly clientPort: number;
}

/**
 * Gives the survivor a majority, and removes every member that is not among `survivors` from etcd. An interrupted run
 * can be repeated. Throws ETCD_UNAVAILABLE, WAIT_TIMED_OUT.
 */
export async function recoverWithStandIns(
  ctx: Context,
  tools: Toolbox,
  survivor: MachineSpec,
  survivors: readonly MachineSpec[],
  source?: StandInSource,
): Promise<void> {
  const remote = tools.fleet.machine(survivor.name);
  const { members } = await readSurvivor(ctx, remote);
  if (members.length === 0) throw new QuorateError('ETCD_UNAVAILABLE', `the etcd member of ${survivor.name} is down`);
  const addresses = survivors.map(({ address }) => address);
  const lost = members.filter((member) => !addresses.includes(peerAddress(member)));
  const standIns = standInsFor(members, lost);
  if (standIns.length > 0) await startStandIns(ctx, tools, survivor, members, standIns, source);
  await awaitLeader(ctx, remote, standIns.length);
  // Only this machine reaches the stand-ins, so another leader could not replicate to them.
  await takeLeadership(ctx, tools, survivor, survivors);
  const stoodFor = standIns.map(({ member }) => member);
  for (const member of removalOrder(members, lost, stoodFor)) await removeLost(ctx, remote, member);
}

/** Only as many as quorum needs: stand-ins must never be a majority by themselves. */
export function standInsFor(members: readonly SurvivingMember[], lost: readonly SurvivingMember[]): readonly StandIn[] {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const lostVoters = lost.filter(({ isLearner }) => !isLearner);
  const missing = quorum(voters.length) - (voters.length - lostVoters.length);
  // A member that never started has no name for its stand-in.
  const named = lostVoters.filter(({ name }) => name !== '');
  return named.slice(0, Math.max(0, missing)).map((member) => {
    const peerPort = FIRST_PORT + 2 * (Number.parseInt(member.id.slice(-6), 16) % PORT_PAIRS);
    return { member, peerPort, clientPort: peerPort + 1 };
  });
}

/** The order in which lost members are removed. At every moment a majority needs a member with data. */
export function removalOrder(
  members: readonly SurvivingMember[],
  lost: readonly SurvivingMember[],
  standIns: readonly SurvivingMember[],
): readonly SurvivingMember[] {
  const alive = standIns.map(({ id }) => id);
  const dead = lost.filter(({ id }) => !alive.includes(id));
  const standing = lost.filter(({ id }) => alive.includes(id));
  let voters = members.filter(({ isLearner }) => !isLearner).length;
  const order: SurvivingMember[] = [];
  while (dead.length + standing.length > 0) {
    const after = quorum(Math.max(1, voters - 1));
    // Learners and members without a stand-in go first, while the stand-ins stay a minority.
    const isDeadNext = dead.length > 0 && (dead[0]?.isLearner === true || standing.length < after);
    const next = (isDeadNext || standing.length === 0 ? dead : standing).shift();
    if (next === undefined) break;
    order.push(next);
    if (!next.isLearner) voters -= 1;
  }
  return order;
}

async function takeLeadership(
  ctx: Context,
  tools: Toolbox,
  survivor: MachineSpec,
  survivors: readonly MachineSpec[],
): Promise<void> {
  const condition = `the etcd member on ${survivor.name} is the leader`;
  await waitFor(ctx, { condition, deadlineMs: LEADER_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const { id, leader } = await readSurvivor(ctx, tools.fleet.machine(survivor.name));
    if (leader?.id === id) return true;
    const other = survivors.find(({ address }) => leader !== undefined && peerAddress(leader) === address);
    if (other === undefined) return leader === undefined ? 'there is no leader' : `${leader.name} is the leader`;
    await moveLeader(ctx, tools.fleet.machine(other.name), id);
    return `${other.name} is transferring leadership`;
  });
}

async function startStandIns(
  ctx: Context,
  tools: Toolbox,
  survivor: MachineSpec,
  members: readonly SurvivingMember[],
  standIns: readonly StandIn[],
  source: StandInSource | undefined,
): Promise<void> {
  const remote = tools.fleet.machine(survivor.name);
  await (source === undefined ? uploadProgram(ctx, tools, remote) : copyProgram(ctx, remote, source.program));
  await writeCertificates(ctx, tools, survivor, standIns, source?.ca ?? (await tools.shared(ctx)).cas['etcd/ca']);
  const turned = standIns.flatMap(({ member, peerPort }) => [peerAddress(member), String(peerPort)]);
  const args = [survivor.address, String(source?.peerPort ?? ETCD_PEER_PORT), ...turned];
  await runScript(ctx, remote, redirectToStandIns, args);
  for (const standIn of standIns) {
    const unit = unitOf(standIn);
    // An interrupted run may already have started the stand-in.
    const { exitCode } = await remote.exec(ctx, ['systemctl', 'is-active', '--quiet', unit], { allowFailure: true });
    if (exitCode === 0) continue;
    await remote.exec(ctx, deleteCommand(`${STAND_IN_DATA_DIR}/${standIn.member.name}`));
    await remote.exec(ctx, [
      'systemd-run',
      `--unit=${unit}`,
      '--collect',
      '--quiet',
      '--property=Restart=on-failure',
      '--property=RestartSec=1',
      `${STAND_IN_DATA_DIR}/etcd`,
      ...flagsOf(survivor, members, standIn),
    ]);
  }
}

function unitOf({ member }: StandIn): string {
  return `quorate-stand-in-${member.name}.service`;
}

/**
 * The lost member's identity with ports of this machine. Starting empty, the stand-in copies everything from the
 * survivor.
 */
function flagsOf(
  { address }: MachineSpec,
  members: readonly SurvivingMember[],
  { member, peerPort, clientPort }: StandIn,
): readonly string[] {
  const entries = members.flatMap(({ id, name, peerURLs }) => peerURLs.map((url) => `${name || id}=${url}`));
  const client = `https://${hostPort(address, clientPort)}`;
  return [
    `--name=${member.name}`,
    `--data-dir=${STAND_IN_DATA_DIR}/${member.name}`,
    `--initial-cluster=${entries.join(',')}`,
    '--initial-cluster-state=existing',
    `--initial-advertise-peer-urls=${member.peerURLs.join(',')}`,
    `--listen-peer-urls=https://${hostPort(address, peerPort)}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    ...['cert-file', 'peer-cert-file'].map((flag) => `--${flag}=${STAND_IN_DIR}/${member.name}.crt`),
    ...['key-file', 'peer-key-file'].map((flag) => `--${flag}=${STAND_IN_DIR}/${member.name}.key`),
    ...['trusted-ca-file', 'peer-trusted-ca-file'].map((flag) => `--${flag}=${STAND_IN_DIR}/ca.crt`),
    '--client-cert-auth=true',
    '--peer-client-cert-auth=true',
  ];
}

async function uploadProgram(ctx: Context, tools: Toolbox, remote: Machine): Promise<void> {
  const wanted = requiredArtifacts(tools.fleet.spec).filter(({ kind, name }) => kind === 'binary' && name === 'etcd');
  const [program] = await tools.artifacts(ctx, forArch(wanted, await readArch(ctx, remote)));
  if (program === undefined) {
    throw new QuorateError('ARTIFACT_UNAVAILABLE', `etcd ${wanted[0]?.version} is not available`);
  }
  await remote.exec(ctx, ['install', '-d', '-m', '0700', STAND_IN_DATA_DIR, STAND_IN_DIR]);
  await remote.upload(ctx, program.path, `${STAND_IN_DATA_DIR}/etcd`, 0o700);
}

async function copyProgram(ctx: Context, remote: Machine, program: string): Promise<void> {
  await remote.exec(ctx, ['install', '-d', '-m', '0700', STAND_IN_DATA_DIR, STAND_IN_DIR]);
  await remote.exec(ctx, ['install', '-m', '0700', program, `${STAND_IN_DATA_DIR}/etcd`]);
}

/** Long enough for an interrupted recovery that continues later. */
const CERTIFICATE_TTL_MS = 86_400_000;

/** Valid for the lost member's address, and for this machine's: etcd checks where connections come from. */
async function writeCertificates(
  ctx: Context,
  tools: Toolbox,
  survivor: MachineSpec,
  standIns: readonly StandIn[],
  etcdCa: KeyPair,
): Promise<void> {
  const issue = await loadCa(etcdCa);
  const files = await Promise.all(
    standIns.map(async ({ member }) => {
      const { certificate, privateKey } = await issue(
        {
          commonName: member.name,
          organizations: [],
          sans: [member.name, peerAddress(member), survivor.address, '127.0.0.1'],
          usages: ['server', 'client'],
          ttlMs: CERTIFICATE_TTL_MS,
        },
        Date.now(),
      );
      return [
        { path: `${STAND_IN_DIR}/${member.name}.key`, content: privateKey, mode: 0o600 },
        { path: `${STAND_IN_DIR}/${member.name}.crt`, content: certificate, mode: 0o644 },
      ];
    }),
  );
  const ca = { path: `${STAND_IN_DIR}/ca.crt`, content: etcdCa.certificate, mode: 0o644 };
  await tools.fleet.machine(survivor.name).writeFiles(ctx, [ca, ...files.flat()]);
}

async function awaitLeader(ctx: Context, remote: Machine, standIns: number): Promise<void> {
  const condition = `etcd has a leader again, with ${standIns} ${standIns === 1 ? 'stand-in' : 'stand-ins'}`;
  await waitFor(ctx, { condition, deadlineMs: LEADER_DEADLINE_MS, intervalMs: 300 }, async () => {
    const { hasLeader, answers } = await readSurvivor(ctx, remote);
    if (!answers) return `the member of ${remote.name} does not answer`;
    return hasLeader ? true : 'no leader yet';
  });
}

async function removeLost(ctx: Context, remote: Machine, { id, name }: SurvivingMember): Promise<void> {
  const condition = `the lost member ${name || id} is removed from etcd`;
  await waitFor(ctx, { condition, deadlineMs: REMOVE_DEADLINE_MS, intervalMs: 1_000 }, async () => {
    await removeMember(ctx, remote, id);
    return true;
  });
}

export async function endStandIns(ctx: Context, remote: Machine): Promise<void> {
  await runScript(ctx, remote, endScript, [], { timeoutMs: 60_000 });
}
