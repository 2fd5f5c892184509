// The second part of a restore: gives every etcd member the same snapshot, starts only the members, and compares their
// data with the backup before anything can write to it.

import { keyspaceDifferences, readKeyspaceSummary } from '../../backup-archive/content.ts';
import { type FileGroupInput, fileGroupInput } from '../../change/files/node-groups.ts';
import { startMemberAlone } from '../../change/own/start-member.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../change/plan/step.ts';
import { type RestoredMember, restoreData } from '../../change/recovery/rewind/member-data.ts';
import { databaseDeadlineMs } from '../../cluster/etcd/deadline.ts';
import { readEtcd } from '../../cluster/etcd/etcdctl.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { waitFor } from '../../core/time/wait.ts';
import { PORTABLE_ETCDCTL } from '../../machines/etcdctl.ts';
import { initialCluster, peerURL } from '../../node/control-plane/etcd.ts';
import { ETCD_DATA_DIR, UNPROVED_MARK } from '../../node/paths.ts';
import { etcdMachines } from '../../spec/types.ts';
import { newRevision, type RestoreSource } from './fence.ts';
import { snapshotSupply } from './snapshot.ts';

export function restoreMembers(source: RestoreSource): Phase {
  const { takenAt, revision } = source.meta;
  return {
    id: 'restore-members',
    title: 'Restore the etcd members',
    plan: (spec, observed, results = []) => {
      const members = etcdMachines(spec);
      const supply = snapshotSupply(
        source,
        members.map(({ name }) => name),
      );
      return members.flatMap((machine): Step[] => {
        const input = fileGroupInput(spec, observed, machine);
        if (input === undefined) return [];
        const about = { lane: machine.name, machine: machine.name };
        return [
          {
            ...about,
            id: `${machine.name}/snapshot`,
            title: `restore the snapshot of ${takenAt} (revision ${revision})`,
            why: 'all members begin with the same data, in a new etcd cluster',
            run: async (ctx, { fleet }) => {
              await supply(ctx, fleet, machine.name);
              await restoreData(
                ctx,
                fleet.machine(machine.name),
                ownMember(input),
                source,
                newRevision(source, results),
              );
            },
          },
          {
            ...about,
            id: `${machine.name}/member`,
            title: 'start only its etcd member',
            why: 'its data is compared with the backup before anything writes to it',
            run: (ctx, tools) => startMemberAlone(ctx, tools, input),
          },
        ];
      });
    },
  };
}

function ownMember({ spec, machine }: FileGroupInput): RestoredMember {
  const cluster = initialCluster(etcdMachines(spec));
  return { name: machine.name, peerUrls: peerURL(machine), cluster, dataDir: ETCD_DATA_DIR };
}

export function unprovedMarkIn(dataDir: string): string {
  return dataDir + UNPROVED_MARK.slice(ETCD_DATA_DIR.length);
}

/** Members start and elect a leader; reading the database takes longer. */
const ELECTION_DEADLINE_MS = 180_000;

/** `dataDirs`: those of the restored members by machine; default: every member of cluster.yaml. */
export function compareData({ meta }: Pick<RestoreSource, 'meta'>, dataDirs?: ReadonlyMap<string, string>): Phase {
  return {
    id: 'prove-data',
    title: 'Compare the restored data with the backup',
    plan: () => [
      {
        id: 'content',
        lane: SERIAL_LANE,
        title: `compare ${meta.keys} keys and their content hash`,
        why: 'incomplete data must not be served',
        run: async (ctx, { fleet }) => {
          const names = dataDirs ? [...dataDirs.keys()] : etcdMachines(fleet.spec).map(({ name }) => name);
          const machines = names.map((name) => fleet.machine(name));
          const condition = `every restored etcd member is serving`;
          const deadlineMs = ELECTION_DEADLINE_MS + databaseDeadlineMs(meta.snapshotBytes);
          await waitFor(ctx, { condition, deadlineMs, intervalMs: 300 }, async () => {
            const { members } = clusterView(fleet.spec, { etcd: await readEtcd(ctx, machines) });
            if (members.length < machines.length) return `${members.length} of ${machines.length} are members`;
            const unreachable = members.filter(({ follows }) => follows === undefined).map(({ name }) => name);
            return unreachable.length === 0 ? true : `${unreachable.join(', ')}: no answer yet`;
          });
          const [first] = machines;
          if (first === undefined) return;
          const found = await readKeyspaceSummary(ctx, first, undefined, dataDirs && PORTABLE_ETCDCTL);
          const differences = keyspaceDifferences(meta, found);
          if (differences.length > 0) {
            const text = `the restored data differs from the backup: ${differences.join('; ')}`;
            throw new QuorateError('RESTORE_UNPROVED', text, { data: { differences } });
          }
          // From now on API servers write to this data, so a later restore must keep a copy of it.
          for (const machine of machines) {
            await machine.exec(ctx, ['rm', '-f', unprovedMarkIn(dataDirs?.get(machine.name) ?? ETCD_DATA_DIR)]);
          }
          const hash = `${found.contentHash.slice(0, 12)}…`;
          ctx.emit('note', { text: `${found.keys} keys with content hash ${hash}, as in the backup` });
        },
      },
    ],
  };
}
