import { useEffect, useState } from 'preact/hooks';
import { age, count } from '../../../core/terminal/format.ts';
import type { ClusterState } from '../../monitor/picture.ts';
import { formatSentence, type HealthVerdict, type VoterSlot, verdictOf, voterSlots } from '../model/verdict.ts';
import { Command } from './command.tsx';
import { useNow } from './hooks.ts';

/** Whether the cluster survives the next failure, and what to do if not. */
export function HealthBanner({ picture }: { readonly picture: ClusterState }) {
  const verdict = verdictOf(picture);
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
          {detail} <Since picture={picture} />
        </p>
        <Workloads picture={picture} />
        {way !== undefined && (
          <div class="way">
            <p class="happened">{formatSentence(way.title)}</p>
            <Command text={way.command} />
            <p class="does">{formatSentence(way.does)}</p>
          </div>
        )}
      </div>
      <Quorum quorum={picture.status.quorum} />
      <Announcer verdict={verdict} />
    </section>
  );
}

/** The icon in the browser tab. */
function iconOf(tone: HealthVerdict['tone']): string {
  const drawn = {
    good: '<circle cx="8" cy="8" r="7" fill="#009e73"/>',
    warning: '<path d="M8 1l7 14H1z" fill="#e69f00"/>',
    bad: '<path d="M2 2l12 12m0-12L2 14" stroke="#d55e00" stroke-width="4"/>',
  };
  return `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16">${drawn[tone]}</svg>`)}`;
}

function Since({ picture: { survivesSinceMs } }: { readonly picture: ClusterState }) {
  const now = useNow();
  if (survivesSinceMs === undefined) return null;
  return <span class="since">Unchanged for {age(now - survivesSinceMs)}.</span>;
}

/** An assessment of a large cluster is repeated rarely, so an old one shows its age. */
const FRESH_MS = 120_000;

function Workloads({ picture: { assessment, takenAtMs } }: { readonly picture: ClusterState }) {
  if (assessment === undefined) return null;
  const { verdict, text, recordedAt } = assessment;
  const ageMs = recordedAt === undefined ? 0 : takenAtMs - Date.parse(recordedAt);
  return (
    <p class={`workloads ${verdict}`}>
      <b>Workloads</b> <span>{formatSentence(text)}</span>
      {ageMs > FRESH_MS && ` Assessed ${age(ageMs)} ago.`}
      {verdict === 'at-risk' && (
        <>
          {' '}
          For causes and fixes, run <code>quorate assess</code>.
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
  return (
    <div
      class="quorum"
      role="img"
      aria-label={`${quorum.up} of ${count(quorum.voters, 'voter')} up, ${quorum.needed} needed`}
    >
      <Slots slots={needed} label={quorum.survives < 0 ? `${-quorum.survives} missing` : 'needed'} />
      {spare.length > 0 && <Slots slots={spare} label={quorum.survives > 0 ? 'may fail' : 'none left'} />}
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
