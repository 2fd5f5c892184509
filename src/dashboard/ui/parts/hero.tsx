import { useEffect, useState } from 'preact/hooks';
import { describeLiveRun } from '../../../cluster/view/run.ts';
import { age, count } from '../../../core/terminal/format.ts';
import type { ClusterState } from '../../monitor/picture.ts';
import {
  formatSentence,
  type HealthVerdict,
  lastVerdictOf,
  type VoterSlot,
  verdictOf,
  voterSlots,
} from '../model/verdict.ts';
import { Command } from './command.tsx';
import { useNow } from './hooks.ts';

/** Why the picture is not current, and since when by the browser's clock. */
export interface Outdated {
  readonly why: string;
  readonly sinceMs: number;
}

/** Whether the cluster survives the next failure, and what to do if not. */
export function HealthBanner({ picture, outdated }: { readonly picture: ClusterState; readonly outdated?: Outdated }) {
  const now = useNow();
  const verdict = outdated ? lastVerdictOf(picture, now - outdated.sinceMs, outdated.why) : verdictOf(picture);
  const { headline, tone, detail, way } = verdict;
  useEffect(() => {
    document.title = `${headline}: ${picture.status.cluster}`;
    document.querySelector('link[rel=icon]')?.setAttribute('href', iconOf(tone));
  }, [headline, tone, picture.status.cluster]);
  return (
    <section class={`hero ${tone}`} aria-labelledby="verdict">
      <div class="answer">
        <h1 id="verdict">{headline}</h1>
        <p class="detail">
          {detail} {!outdated && <Since picture={picture} />}
        </p>
        {!outdated && <Workloads picture={picture} />}
        {!outdated && <RunInProgress run={picture.status.run} />}
        {way !== undefined && (
          <div class="way">
            <p class="happened">{formatSentence(way.title)}</p>
            <Command text={way.command} />
            <p class="does">{formatSentence(way.does)}</p>
          </div>
        )}
      </div>
      <Quorum quorum={picture.status.quorum} />
      <Announcer verdict={outdated ? { ...verdict, headline: 'Unknown' } : verdict} />
    </section>
  );
}

/** The icon in the browser tab. */
function iconOf(tone: HealthVerdict['tone']): string {
  const drawn = {
    good: '<circle cx="8" cy="8" r="7" fill="#009e73"/>',
    warning: '<path d="M8 1l7 14H1z" fill="#e69f00"/>',
    bad: '<path d="M2 2l12 12m0-12L2 14" stroke="#d55e00" stroke-width="4"/>',
    unknown: '<circle cx="8" cy="8" r="5.5" fill="none" stroke="#8b949e" stroke-width="3"/>',
  };
  return `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16">${drawn[tone]}</svg>`)}`;
}

function Since({ picture: { survivesSinceMs } }: { readonly picture: ClusterState }) {
  const now = useNow();
  if (survivesSinceMs === undefined) return null;
  return <span class="since">Unchanged for {age(now - survivesSinceMs)}.</span>;
}

function RunInProgress({ run }: Pick<ClusterState['status'], 'run'>) {
  if (run?.state === 'unknown') return <p class="run">A run may be in progress: {run.why}.</p>;
  if (run?.state !== 'running') return null;
  const [headline, ...details] = describeLiveRun(run);
  return (
    <div class="run">
      <b>{headline}</b>
      {details.map((line) => (
        <p key={line}>{formatSentence(line)}</p>
      ))}
    </div>
  );
}

function Workloads({ picture: { assessment, takenAtMs } }: { readonly picture: ClusterState }) {
  if (assessment === undefined) return null;
  const { verdict, text, recordedAt } = assessment;
  return (
    <p class={`workloads ${verdict}`}>
      <b>Workloads</b> <span>{formatSentence(text)}</span>
      {verdict === 'at-risk' && (
        <>
          {' '}
          For causes and fixes, run <code>quorate assess</code>.
        </>
      )}
      {recordedAt !== undefined && (
        <>
          {' '}
          <small>Assessed {age(takenAtMs - Date.parse(recordedAt))} ago.</small>
        </>
      )}
    </p>
  );
}

/** Tells screen readers about changes, at once if the cluster stops serving. */
function Announcer({ verdict: { headline, detail, tone, way } }: { readonly verdict: HealthVerdict }) {
  const text = `${headline}. ${detail}${way === undefined ? '' : ` Run: ${way.command}`}`;
  const [first] = useState(text);
  const said = text === first ? '' : text;
  return (
    <>
      <p class="sr" aria-live="polite">
        {tone === 'bad' ? '' : said}
      </p>
      <p class="sr" role="alert">
        {tone === 'bad' ? text : ''}
      </p>
    </>
  );
}

/** A block for each etcd voter: first the quorum, then those that may fail. */
function Quorum({ quorum }: { readonly quorum: ClusterState['status']['quorum'] }) {
  const slots = voterSlots(quorum);
  const needed = slots.filter(({ isNeeded }) => isNeeded);
  const spare = slots.filter(({ isNeeded }) => !isNeeded);
  const isLost = quorum.survives < 0 && !quorum.isUnknown;
  const noSpare = quorum.isUnknown ? 'unknown' : 'none left';
  return (
    <div
      class="quorum"
      role="img"
      aria-label={`${quorum.up} of ${count(quorum.voters, 'voter')} up, ${quorum.needed} needed`}
    >
      <Slots slots={needed} label={isLost ? `${-quorum.survives} missing` : 'needed'} />
      {spare.length > 0 && <Slots slots={spare} label={quorum.survives > 0 ? 'may fail' : noSpare} />}
    </div>
  );
}

function Slots({ slots, label }: { readonly slots: readonly VoterSlot[]; readonly label: string }) {
  return (
    <div class="slots" aria-hidden="true">
      <div>
        {slots.map(({ isUp }, index) => (
          <i key={index} class={isUp ? 'up' : 'out'} />
        ))}
      </div>
      <span>{label}</span>
    </div>
  );
}
