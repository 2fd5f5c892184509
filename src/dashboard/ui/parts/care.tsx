import { age, bytes, count, formatDuration } from '../../../core/terminal/format.ts';
import type { Headroom } from '../../../diagnosis/reports/types.ts';
import type { ClusterState } from '../../monitor/picture.ts';

type Status = ClusterState['status'];

export function MaintenanceSection({ status, headroom, inspectedAgoMs }: ClusterState) {
  return (
    <section aria-labelledby="care">
      <h2 id="care">Certificates, backups and headroom</h2>
      <dl class="figures">
        <Certificates status={status} />
        <Backups backups={status.backups} />
        <Rehearsal backups={status.backups} />
        {headroom && <NearestLimit {...headroom} />}
      </dl>
      {inspectedAgoMs !== undefined && <p class="note read">Read {age(inspectedAgoMs)} ago.</p>}
    </section>
  );
}

function NearestLimit({ nearest, unread }: Headroom) {
  return (
    <div>
      <dt>Headroom</dt>
      <dd class="value">
        {nearest === undefined ? 'unknown' : `${Math.max(0, Math.round(100 * (1 - nearest.share)))} % free`}
      </dd>
      {nearest !== undefined && <dd class={nearest.isNear ? 'bad' : undefined}>Fullest is {nearest.text}.</dd>}
      {unread.length > 0 && <dd>Not measured: {unread.join(', ')}.</dd>}
    </div>
  );
}

function Certificates({ status: { certificates, failedRenewals, unread } }: { readonly status: Status }) {
  const [first] = [...certificates].sort((a, b) => a.daysLeft - b.daysLeft);
  return (
    <div>
      <dt>Certificates</dt>
      <dd class="value">{first === undefined ? 'unreadable' : `${count(first.daysLeft, 'day')} left`}</dd>
      {first !== undefined && (
        <dd>
          The first to expire is <code>{first.path}</code> on {first.machine}.
        </dd>
      )}
      {unread !== undefined && <dd>Unknown on {unread.join(', ')}, which cannot be read.</dd>}
      {failedRenewals.map(({ machine, error }) => (
        <dd key={machine} class="bad">
          {machine} could not renew its certificates: {error}
        </dd>
      ))}
    </div>
  );
}

function Backups({ backups: { unread, lastSuccess, failures, running, schedule, places } }: Pick<Status, 'backups'>) {
  return (
    <div>
      <dt>Last backup</dt>
      <dd class="value">
        {lastSuccess === undefined ? nothingWord(unread, 'none yet') : `${age(lastSuccess.ageMs)} ago`}
      </dd>
      <dd>
        {lastSuccess !== undefined &&
          `${bytes(lastSuccess.sizeBytes)} by ${lastSuccess.machine}, in ${lastSuccess.places?.join(' and ')}. `}
        Scheduled at <code>{schedule}</code> UTC, for {places.join(' and ')}.
        {running.length > 0 && ` ${running.join(', ')}: backup in progress.`}
      </dd>
      {unread !== undefined && <dd>{unread.join(', ')} cannot be read, and may have other backups.</dd>}
      {failures.map(({ machine, error }) => (
        <dd key={machine} class="bad">
          The last attempt on {machine} failed: {error}
        </dd>
      ))}
    </div>
  );
}

/** The text for an empty list. If a control plane cannot be read, "none" would be wrong. */
function nothingWord(unread: readonly string[] | undefined, word: string): string {
  return unread === undefined ? word : 'unknown';
}

function Rehearsal({ backups: { unread, rehearsal } }: Pick<Status, 'backups'>) {
  if (rehearsal === undefined) {
    return (
      <div>
        <dt>Last restore rehearsal</dt>
        <dd class="value">{nothingWord(unread, 'never')}</dd>
        <dd>
          <code>quorate backup rehearse latest</code> shows whether the newest backup can be restored.
        </dd>
      </div>
    );
  }
  const { outcome, ageMs, restoreMs, archive, error } = rehearsal;
  return (
    <div>
      <dt>Last restore rehearsal</dt>
      <dd class="value">{age(ageMs)} ago</dd>
      {outcome === 'ok' ? (
        <dd>
          {archive} was restored{restoreMs !== undefined && ` in ${formatDuration(restoreMs)}`}.
        </dd>
      ) : (
        <dd class="bad">The rehearsal failed: {error ?? 'no reason was recorded'}</dd>
      )}
    </div>
  );
}
