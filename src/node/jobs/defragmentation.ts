// Weekly defragmentation frees the space of deleted keys in etcd's database. `quorate etcd defrag` runs it now.

import type { ClusterSpec } from '../../spec/types.ts';
import { nodeBackend } from '../backend.ts';
import { type Component, type NodeInput, PLACEMENTS, timerUnit, unitPath } from '../component.ts';
import { jobCommands } from '../facts/jobs.ts';
import { scriptFile, textFile } from '../file.ts';
import { SCRIPTS_DIR } from '../paths.ts';
import { sandboxIn } from '../scripts/sandbox.ts';
import { renderScript } from '../scripts/script.ts';
import { scaleTimeoutFor } from '../slow-machines.ts';
import script from './defragment-etcd.sh';

/**
 * Smaller databases are not worth blocking a member for. Both values are those of OpenShift's controller
 * (openshift/cluster-etcd-operator, defragcontroller: minDefragBytes, maxFragmentedPercentage).
 */
export const DEFRAG_MIN_BYTES = 100 * 1024 ** 2;
/** More than this part of the file has to be unused, percent. */
export const DEFRAG_MIN_PERCENT = 45;

/** Enough for 8 GiB on the slowest disk that etcd supports. */
const DEADLINE_S = 960;
const SCRIPT_PATH = `${SCRIPTS_DIR}/defragment-etcd`;
const TIMER = 'quorate-defragment-etcd.timer';

export const defragmentation: Component = {
  id: 'defragmentation',
  part: 'defragmentation',
  what: 'etcd defragmentation',
  about: `Once a week, frees the unused space of etcd members whose file is larger than ${DEFRAG_MIN_BYTES / 1024 ** 2} MiB and more than ${DEFRAG_MIN_PERCENT} % unused.`,
  runsOn: PLACEMENTS.members,
  files: [
    scriptFile(SCRIPT_PATH, ({ spec }) => defragmentScript(spec)),
    textFile(unitPath('quorate-defragment-etcd.service'), service),
    textFile(unitPath(TIMER), timer),
  ],
  units: [TIMER],
  change: 'rolled',
};

/** The timer and `quorate etcd defrag` both run it. */
export function defragmentScript(spec: ClusterSpec): string {
  const constants = { DEFRAG_MIN_BYTES, DEFRAG_MIN_PERCENT, DEFRAG_DEADLINE_S: scaleTimeoutFor(spec, DEADLINE_S) };
  return renderScript(script, constants, nodeBackend(spec).library);
}

function service({ spec }: NodeInput): string {
  return `[Unit]
Description=quorate: free the unused space in etcd's files

[Service]
Type=oneshot
${jobCommands('defragment-etcd', SCRIPT_PATH)}
# Postponed.
SuccessExitStatus=75
TimeoutStartSec=infinity
TimeoutStopSec=15
${sandboxIn(spec, { capabilities: [], writes: 'state', hasNetwork: true, memory: '256M' })}`;
}

/** Fires on all machines at once, so that exactly one of them sees itself as the etcd leader. */
function timer(): string {
  return timerUnit("free the unused space in etcd's files", [
    'OnCalendar=Sun *-*-* 03:41:00 UTC',
    'AccuracySec=1s',
    'Persistent=true',
  ]);
}
