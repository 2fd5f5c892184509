// Revoked access stays revoked when the API goes back in time: its objects leave etcd before an API server runs.
import { etcdctl, queryAnyMember } from '../../../cluster/etcd/etcdctl.ts';
import { addRevocations, type Revocations, readRevocations } from '../../../cluster/kube/access/revocations.ts';
import type { Observation } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { type Phase, SERIAL_LANE, type Step, type StepDetail } from '../../plan/step.ts';
import { etcdPrefixIn } from './older-api.ts';
import { type Credential, readStoredAccess, revisionOn, type StoredAccess, valuesOn } from './stored-access.ts';

export interface AccessRewind {
  /** Where the older state comes from: `the backup`. */
  readonly source: string;
  /** The machines whose etcd members have that state before the API starts. */
  readonly members: readonly string[];
  /** The machines whose members have the state that is given up. */
  readonly witnesses: readonly string[];
  /** Default: that of the API servers. */
  readonly prefix?: string;
  /** The older state and its revision, if `members` get it only during the run. */
  readonly saved?: { readonly access: StoredAccess; readonly revision: number };
}

/** The first phase of each recovery that stops the witnesses, and the last one without an API server. */
const STOPS_WITNESSES = ['fence-control-planes', 'discard-side', 'stop-api-servers'];
const BEFORE_API = 'stop-newer-pods';

interface Verdict {
  readonly revoked: readonly Credential[];
  /** The cluster has no trace of these grants. */
  readonly missing: readonly Credential[];
  /** These may have no access now, and nothing shows a revocation. */
  readonly returning: readonly Credential[];
}

/** `newer`: what the witnesses have. `isLive`: an API server runs, so that is no half-restored copy. Pure. */
function judgeAccess(
  older: StoredAccess,
  marks: Revocations,
  newer: readonly StoredAccess[],
  isLive: boolean,
): Verdict {
  const revoked = [...older.grants, ...older.tokens].filter(({ name }) => marks.revoked.includes(name));
  const witnesses = newer.filter(({ cluster }) => cluster === older.cluster);
  const keysNow = ({ name }: Credential) =>
    witnesses.map(({ grants }) => grants.find((one) => one.name === name)?.keys);
  const isCurrent = isLive && witnesses.length > 0;
  const others = older.grants.filter((one) => !revoked.includes(one));
  const missing = others.filter(
    (one) => keysNow(one).includes(undefined) || (!isCurrent && marks.missing.includes(one.name)),
  );
  const isUnchanged = (one: Credential) =>
    isCurrent && keysNow(one).every((keys) => one.keys.every((key) => keys?.includes(key)));
  return { revoked, missing, returning: others.filter((one) => !missing.includes(one) && !isUnchanged(one)) };
}

/** Adds its phases to those of a recovery, unless the older state lets nobody in. Changes nothing. */
export async function keepingRevocations(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  rewind: AccessRewind,
  phases: readonly Phase[],
): Promise<readonly Phase[]> {
  const stops = phases.findIndex(({ id }) => STOPS_WITNESSES.includes(id));
  const starts = phases.findIndex(({ id }) => id === BEFORE_API) + 1;
  // The API stays up, or the recovery leaves it down.
  if (starts === 0) return phases;
  const apiServers = Object.values(observed.machines).map(({ facts }) => facts?.layout.components['kube-apiserver']);
  const scene = { ...rewind, fleet, prefix: rewind.prefix ?? etcdPrefixIn(apiServers.find(Boolean)) };
  const older = await readOlder(ctx, scene, 's').catch(() => void throwIfAborted(ctx));
  if (older?.grants.length === 0) {
    const marks = older.tokens.length === 0 ? undefined : await readRevocations(ctx, fleet, isUpIn(observed));
    if (!older.tokens.some(({ name }) => marks?.revoked.includes(name))) return phases;
  }
  const [record, remove] = phasesOf(scene, older);
  const at = Math.max(0, stops);
  return [...phases.slice(0, at), record, ...phases.slice(at, starts), remove, ...phases.slice(starts)];
}

interface Scene extends AccessRewind {
  readonly fleet: Fleet;
  readonly prefix: string;
}

const membersOf = ({ fleet, members }: Scene): readonly Machine[] => members.map((name) => fleet.machine(name));
const isUpIn = (observed: Observation) => (name: string) => observed.machines[name]?.facts !== undefined;

async function readOlder(ctx: Context, scene: Scene, consistency: 'l' | 's'): Promise<StoredAccess> {
  const read = (member: Machine) => readStoredAccess(scene.prefix, valuesOn(ctx, member, consistency));
  return scene.saved?.access ?? queryAnyMember(ctx, membersOf(scene), read);
}

/** A member that fails, or is behind the older state, proves nothing. */
async function compareAccess(ctx: Context, scene: Scene, observed: Observation, older: StoredAccess): Promise<Verdict> {
  const { fleet, prefix, saved } = scene;
  const runs = (name: string, program: string) => observed.machines[name]?.facts?.running.includes(program);
  const read = async (member: Machine) =>
    (await revisionOn(ctx, member)) < (saved?.revision ?? 0)
      ? []
      : readStoredAccess(prefix, valuesOn(ctx, member, 's'));
  const witnesses = scene.witnesses.filter((name) => runs(name, 'etcd')).map((name) => fleet.machine(name));
  const newer = await Promise.all(witnesses.map((member) => read(member).catch(() => [])));
  const marks = await readRevocations(ctx, fleet, isUpIn(observed));
  const isLive = Object.keys(observed.machines).some((name) => runs(name, 'kube-apiserver'));
  return judgeAccess(older, marks, newer.flat(), isLive);
}

function describe({ revoked, missing, returning }: Verdict, source: string): readonly StepDetail[] {
  return [
    ...revoked.map(({ title }) => `${title} stays revoked`),
    ...missing.map(({ title }) => ({
      warning: `${title} stays without access: ${source} has it, but it has been revoked or deleted. For a new certificate: quorate kubeconfig --for NAME`,
    })),
    ...returning.map(({ title }) => ({
      warning: `${title} gets access again: ${source} has it, and no revocation was found. To end it afterwards: quorate kubeconfig revoke NAME`,
    })),
  ];
}

/** `preview`: undefined if the members respond only once they have a quorum. */
function phasesOf(scene: Scene, preview: StoredAccess | undefined): readonly [record: Phase, remove: Phase] {
  const { fleet, source } = scene;
  const phase = (id: string, title: string, step: (observed: Observation) => Omit<Step, 'id' | 'lane'>): Phase => ({
    id,
    title,
    plan: (_spec, observed) => [{ id: 'access', lane: SERIAL_LANE, ...step(observed) }],
  });
  let first: Verdict | undefined;
  const record = phase('record-revocations', 'Record who has lost access', (observed) => ({
    title: 'store the revocations on the machines',
    why: 'a run that resumes cannot read the old state',
    run: async (ctx) => {
      first = preview && (await compareAccess(ctx, scene, observed, preview));
      const missing = first?.missing.map(({ name }) => name) ?? [];
      if (missing.length === 0) return;
      const { holders } = await addRevocations(ctx, fleet, { missing }, isUpIn(observed));
      if (holders.length === 0) throw new QuorateError('MACHINE_UNREACHABLE', 'no machine could store the revocations');
    },
  }));
  const remove = phase('keep-revocations', 'Keep revoked access revoked', (observed) => ({
    title: `delete revoked role bindings and tokens from ${source}`,
    why: 'no API server may let them in',
    explain: async (ctx) =>
      preview
        ? describe(await compareAccess(ctx, scene, observed, preview), source)
        : [{ warning: `who has access in ${source} cannot be named yet; the run names them` }],
    run: async (ctx) => {
      // Somebody may have revoked more until the API stopped.
      const last = await compareAccess(ctx, { ...scene, witnesses: [] }, observed, await readOlder(ctx, scene, 'l'));
      const gone = [...last.revoked, ...(first?.revoked ?? []), ...(first ?? last).missing];
      for (const key of new Set(gone.flatMap(({ keys }) => keys)))
        await queryAnyMember(ctx, membersOf(scene), (member) => member.exec(ctx, etcdctl('del', key)));
      for (const detail of preview ? [] : describe(last, source))
        if (typeof detail !== 'string' && 'warning' in detail) ctx.emit('warning', { text: detail.warning });
    },
  }));
  return [record, remove];
}
