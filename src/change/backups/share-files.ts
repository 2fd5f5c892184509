// Has the machines of a kubeadm cluster store their files in etcd, where every backup finds them.
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { lastLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { hasJoined } from '../../node/facts/joined.ts';
import { textFile } from '../../node/file.ts';
import { machinesWithOwnFiles, SHARE_FILES_PATH, SHARED_STAMP } from '../../node/jobs/machine-files.ts';
import { JOINING_PATH, RECIPIENTS_PATH } from '../../node/paths.ts';
import { controlPlanes, type MachineSpec } from '../../spec/types.ts';
import type { Phase, Step } from '../plan/step.ts';

const TIMEOUT_MS = 120_000;

/** A failure only warns: a neglected cluster must still get its backups, and the timer tries again. */
export const shareMachineFiles: Phase = {
  id: 'share-files',
  title: "Save the machines' files for backups",
  isImplied: 'follow-up',
  plan: (spec, observed) => {
    const digestOf = (name: string, path: string) => observed.machines[name]?.facts?.files[path]?.sha256;
    const recipients = controlPlanes(spec).flatMap(({ name }) => digestOf(name, RECIPIENTS_PATH) ?? [])[0];
    // A worker that is about to be promoted has no files of a control plane yet.
    const hasFiles = ({ name, role }: MachineSpec) =>
      role !== 'control-plane' || observed.machines[name]?.facts?.layout.apiServer !== undefined;
    return joined(machinesWithOwnFiles(spec), observed)
      .filter(hasFiles)
      .filter(({ name }) => recipients === undefined || digestOf(name, SHARED_STAMP) !== recipients)
      .map(
        (machine): Step => ({
          id: `${machine.name}/share-files`,
          lane: machine.name,
          machine: machine.name,
          title: 'store its files in etcd, encrypted with the backup key',
          why: 'backups then have them while the machine is off',
          run: (ctx, { fleet }) => share(ctx, fleet, observed, machine),
        }),
      );
  },
};

/** Brings the stored files up to date before a backup. Does nothing in a cluster that quorate built. */
export async function refreshMachineFiles(ctx: Context, fleet: Fleet, observed: Observation): Promise<void> {
  const machines = joined(machinesWithOwnFiles(fleet.spec), observed);
  await Promise.all(machines.map((machine) => share(ctx, fleet, observed, machine)));
}

/** Those that are reachable and have finished their join. */
function joined(machines: readonly MachineSpec[], observed: Observation): readonly MachineSpec[] {
  return machines.filter(({ name }) => {
    const facts = observed.machines[name]?.facts;
    return facts !== undefined && hasJoined(facts) && facts.files[JOINING_PATH] === undefined;
  });
}

async function share(ctx: Context, fleet: Fleet, observed: Observation, { name, role }: MachineSpec): Promise<void> {
  const machine = fleet.machine(name);
  try {
    const [holder] = role === 'control-plane' ? [] : joined(controlPlanes(fleet.spec), observed);
    const recipients = holder && (await fleet.machine(holder.name).readFile(ctx, RECIPIENTS_PATH));
    if (recipients !== undefined) await machine.writeFiles(ctx, [textFile(RECIPIENTS_PATH, recipients)]);
    await machine.exec(ctx, [SHARE_FILES_PATH, 'put'], { timeoutMs: TIMEOUT_MS });
  } catch (error) {
    throwIfAborted(ctx);
    ctx.emit('warning', {
      text: `other machines' backups lack the current files of ${name}: ${lastLine(messageOf(error))}`,
      isLeftUndone: true,
    });
  }
}
