// The script that the scheduled jobs run through, and the timer that retries them.
import { nodeBackend } from '../backend.ts';
import { type Component, type NodeInput, PLACEMENTS, timerUnit, unitPath } from '../component.ts';
import { JOB_NAMES, JOB_PATH, type JobName, MOST_INTERRUPTIONS, RETRY_DELAYS_S } from '../facts/jobs.ts';
import { scriptFile, textFile } from '../file.ts';
import { JOBS_DIR } from '../paths.ts';
import { sandboxIn } from '../scripts/sandbox.ts';
import { renderScript } from '../scripts/script.ts';
import script from './job.sh';

const NAME = 'quorate-retry-jobs';
const PURPOSE = 'retry the scheduled jobs that failed';
const INTERRUPTIBLE_JOBS: readonly JobName[] = ['backup'];

export const jobRetries: Component = {
  id: 'job-retries',
  part: 'backups',
  what: 'retries of scheduled jobs',
  about: `Retries a failed or interrupted backup, renewal or defragmentation up to ${RETRY_DELAYS_S.length} times, on one machine at a time.`,
  runsOn: {
    name: 'control planes, machines with an etcd member',
    has: (...place) => PLACEMENTS.caHosts.has(...place) || PLACEMENTS.members.has(...place),
  },
  files: [
    scriptFile(JOB_PATH, jobScript),
    textFile(unitPath(`${NAME}.service`), service),
    textFile(unitPath(`${NAME}.timer`), () =>
      timerUnit(PURPOSE, ['OnActiveSec=15', 'OnUnitInactiveSec=15', 'AccuracySec=1']),
    ),
  ],
  units: [`${NAME}.timer`],
  data: [JOBS_DIR],
  change: 'rolled',
};

function jobScript({ spec, machine }: NodeInput): string {
  const { library, jobConstants } = nodeBackend(spec);
  const constants = {
    JOBS: JOB_NAMES.join(' '),
    INTERRUPTIBLE_JOBS: INTERRUPTIBLE_JOBS.join(' '),
    RETRY_DELAYS: JSON.stringify(RETRY_DELAYS_S),
    MOST_INTERRUPTIONS,
    RETRY_MARKS_DIR: `/run/${NAME}`,
    LOCK_PREFIX: `/quorate/${spec.name}/jobs/`,
    MACHINE: machine.name,
    ...jobConstants?.(spec, machine),
  };
  return renderScript(script, constants, library);
}

/** It lasts as long as the job that it has started, which has its own timeout. */
function service({ spec }: NodeInput): string {
  return `[Unit]
Description=quorate: ${PURPOSE}

[Service]
Type=oneshot
ExecStart=${JOB_PATH} retry
RuntimeDirectory=${NAME}
TimeoutStartSec=infinity
TimeoutStopSec=15
# The journal gets the retries, not each start.
SyslogLevel=notice
LogLevelMax=notice
${sandboxIn(spec, { capabilities: ['DAC_READ_SEARCH'], writes: 'state', hasNetwork: true, memory: '256M' })}`;
}
