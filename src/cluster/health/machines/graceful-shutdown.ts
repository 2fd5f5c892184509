// Notes about nodes whose pods would not get their time in a shutdown.
import { createHash } from 'node:crypto';
import { findByName } from '../../../core/per-object.ts';
import { ifPresent } from '../../../core/reading.ts';
import { abbreviateNames } from '../../../core/text.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { LOGIND_DROP_IN_PATH, logindSettings } from '../../../node/kubelet/kubelet.ts';
import { WRITTEN_DIR } from '../../../node/paths.ts';
import { isOurs } from '../../../spec/owners.ts';
import { shutdownSeconds } from '../../../spec/settings/kubelet-values.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { onMachines } from '../../advice/next-step.ts';
import type { Finding } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';

const ABOUT = { id: 'graceful-shutdown', severity: 'note', more: 'docs/guides/shutdown.md' } as const;

export function shutdownNotes(spec: ClusterSpec, { machines, kube }: Observation): readonly Finding[] {
  if (!isOurs(spec, 'kubelet')) return [];
  const delayOf = (name: string): number | undefined => machines[name]?.boot?.inhibitSeconds;
  const names = spec.machines
    // A kubelet takes its lock before it reports Ready.
    .filter(({ name }) => findByName(ifPresent(kube)?.nodes, name)?.ready)
    // A node stays Ready for a while after a repair has stopped its kubelet.
    .filter(({ name }) => machines[name]?.facts?.units['kubelet.service']?.active !== false)
    .filter((machine) => (delayOf(machine.name) ?? Infinity) < shutdownSeconds(spec, machine))
    .map(({ name }) => name);
  const unlocked = names.filter((name) => delayOf(name) === 0);
  const limited = names.filter((name) => delayOf(name) !== 0 && !isAsWritten(machines[name]?.facts, delayOf(name)));
  const notes: Finding[] = [];
  if (unlocked.length > 0) {
    const title = `${abbreviateNames(unlocked)}: the kubelet has no inhibitor lock, so a shutdown gives pods no time to stop`;
    notes.push({ ...ABOUT, title, command: onMachines(unlocked, 'systemctl', 'restart', 'kubelet') });
  }
  if (limited.length > 0) {
    const title = `${abbreviateNames(limited)}: logind's InhibitDelayMaxSec is shorter than the time that pods should get to stop`;
    notes.push({ ...ABOUT, title, command: 'quorate plan', kind: 'inspect' });
  }
  return notes;
}

/** Until `up` applies a longer period, the kubelet needs only the delay that was written with its configuration. */
function isAsWritten(facts: MachineFacts | undefined, delaySeconds = 0): boolean {
  const written = facts?.files[WRITTEN_DIR + LOGIND_DROP_IN_PATH];
  return written?.sha256 === createHash('sha256').update(logindSettings(delaySeconds)).digest('hex');
}
