// Raises the revision of the members that a recovery keeps. etcd can do that only in a restore, so they are restored
// from the newest of their own databases. They are stopped meanwhile, so an interrupted run can start over.

import { join } from 'node:path';
import type { Observation } from '../../../cluster/observed.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { workDir } from '../../../core/files/paths.ts';
import { createScratchDir } from '../../../core/files/scratch.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import { sha256On } from '../../../machines/remote-files.ts';
import { peerURL } from '../../../node/control-plane/etcd.ts';
import { ETCD_DATA_DIR, FORMER_DATA_PREFIX } from '../../../node/paths.ts';
import { runScript } from '../../../node/scripts/script.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { stopProgram } from '../../machine/processes.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../plan/step.ts';
import type { FileOn } from '../../software/transfer/private-copy.ts';
import checkRaise from './check-raise.sh';
import type { Learned } from './learned.ts';
import {
  databaseIn,
  newEtcdToken,
  passSnapshot,
  RESTORE_DEADLINE_MS,
  type RestoredMember,
  restoreData,
  SNAPSHOT_PATH,
  uploadSnapshot,
} from './member-data.ts';
import readDatabase from './read-database.sh';
import { readSeenRevision, revisionBump } from './revision.ts';

interface KeptMember extends Omit<RestoredMember, 'cluster'> {
  readonly machine: string;
  /** What starts it: its own unit, or the kubelet. */
  readonly unit: string;
}

export function keptMembers(spec: ClusterSpec, observed: Observation, names: readonly string[]): readonly KeptMember[] {
  return spec.machines
    .filter(({ name }) => names.includes(name))
    .map((machine) => {
      const { member, components, node } = observed.machines[machine.name]?.facts?.layout ?? {};
      return {
        machine: machine.name,
        name: member?.name ?? machine.name,
        peerUrls: member?.peerUrls.join() ?? peerURL(machine),
        dataDir: member?.dataDir ?? ETCD_DATA_DIR,
        unit: components?.etcd?.unit ?? (node === undefined ? 'etcd' : 'kubelet'),
      };
    });
}

/** For the time when no API server runs. `seenRevision`: the highest that is known of the members that leave. */
export function raiseRevisionPhase(names: readonly string[], seenRevision = 0): Phase {
  return {
    id: 'raise-revision',
    title: "Raise etcd's revision",
    precheck: (ctx, { fleet }, observed) => requireFit(ctx, fleet, keptMembers(fleet.spec, observed, names)),
    plan: (spec, observed): readonly Step<Learned>[] => [
      {
        id: 'revision',
        lane: SERIAL_LANE,
        title: `restart etcd on ${names.join(', ')} at a higher revision, and compact all older revisions`,
        why: 'every client must list again, because its cache may hold lost writes',
        run: async (ctx, { fleet }) => {
          const reachable = Object.values(observed.machines).filter(({ facts }) => facts !== undefined);
          const seen = await mapLimit(reachable, MACHINES_AT_ONCE, ({ name }) =>
            readSeenRevision(ctx, fleet.machine(name)),
          );
          return raise(ctx, fleet, keptMembers(spec, observed, names), Math.max(seenRevision, ...seen));
        },
      },
    ],
  };
}

/** Throws MACHINE_UNFIT. */
async function requireFit(ctx: Context, fleet: Fleet, members: readonly KeptMember[]): Promise<void> {
  for (const { machine, dataDir } of members) {
    const { stdout } = await runScript(ctx, fleet.machine(machine), checkRaise, [dataDir]);
    const reasons = stdout.trim().replaceAll('\n', '; ');
    if (reasons === '') continue;
    throw new QuorateError('MACHINE_UNFIT', `etcd's revision cannot be raised on ${machine}: ${reasons}`, {
      hint: `correct that on ${machine}, then run the same command again`,
    });
  }
}

async function raise(ctx: Context, fleet: Fleet, members: readonly KeptMember[], seen: number): Promise<Learned> {
  const stopped = await Promise.all(members.map((member) => stopAndRead(ctx, fleet, member)));
  const newest = stopped.reduce((best, one) => (one.revision > best.revision ? one : best));
  const raisedRevision = newest.revision + revisionBump(newest.revision, seen);
  const cluster = members.flatMap(({ name, peerUrls }) => peerUrls.split(',').map((url) => `${name}=${url}`)).join();
  const source = { meta: newest, etcdToken: newEtcdToken(fleet.spec.name) };
  const from = { machine: fleet.machine(newest.machine), path: databaseIn(newest.dataDir) };
  const others = stopped.filter((member) => member !== newest).map(({ machine }) => fleet.machine(machine));
  await copyDatabase(ctx, from, others);
  await Promise.all(
    stopped.map((member) => {
      const data = { ...source, database: member === newest ? from.path : SNAPSHOT_PATH };
      return restoreData(ctx, fleet.machine(member.machine), { ...member, cluster }, data, raisedRevision);
    }),
  );
  const former = `${newest.dataDir}${FORMER_DATA_PREFIX.slice(ETCD_DATA_DIR.length)}*`;
  ctx.emit('note', {
    text: `revision ${newest.revision} continues at ${raisedRevision}; the former data is in ${former}`,
  });
  return { raisedRevision };
}

/** It passes through this host only for members that cannot connect. */
async function copyDatabase(ctx: Context, from: FileOn, members: readonly Machine[]): Promise<void> {
  const distant = members.filter(({ isDistant }) => isDistant);
  const reached =
    distant.length === 0 ? [] : await passSnapshot(ctx, from, distant, await sha256On(ctx, from.machine, from.path));
  const others = members.filter((member) => !reached.includes(member));
  if (others.length === 0) return;
  await using scratch = await createScratchDir(workDir(), 'database');
  const copy = join(scratch.path, 'db');
  await from.machine.exec(ctx, ['cat', from.path], { stdoutFile: copy, timeoutMs: RESTORE_DEADLINE_MS });
  await mapLimit(others, MACHINES_AT_ONCE, (member) => uploadSnapshot(ctx, member, copy));
}

/** A member that exits on SIGTERM has written all that it has applied to its database. */
async function stopAndRead(ctx: Context, fleet: Fleet, member: KeptMember) {
  const host = fleet.machine(member.machine);
  await host.exec(ctx, ['systemctl', 'stop', member.unit], { timeoutMs: 120_000 });
  await stopProgram(ctx, host, 'etcd');
  const { stdout } = await runScript(ctx, host, readDatabase, [member.dataDir], { timeoutMs: RESTORE_DEADLINE_MS });
  return { ...member, revision: (JSON.parse(stdout) as { readonly revision: number }).revision };
}
