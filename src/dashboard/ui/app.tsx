import { CurvesSection } from './curves/section.tsx';
import { ActivityLog } from './parts/activity.tsx';
import { Attention } from './parts/attention.tsx';
import { Care } from './parts/care.tsx';
import { BlockedConnections } from './parts/connections.tsx';
import { Drills } from './parts/drills.tsx';
import { Header } from './parts/header.tsx';
import { Hero } from './parts/hero.tsx';
import { useLive } from './parts/hooks.ts';
import { Runs } from './parts/runs.tsx';
import { Topology } from './topology/section.tsx';

/** Sections by importance: fault tolerance, topology, backups, past runs. */
export function App() {
  const live = useLive();
  const { picture, link, points, activity, runs } = live;
  return (
    <>
      <a class="skip" href="#verdict">
        Skip to the verdict
      </a>
      <Header live={live} />
      <main>
        {link === 'ended' && (
          <p class="banner" role="alert">
            This page's session has ended. Open the address that <code>quorate dashboard</code> prints.
          </p>
        )}
        {picture === undefined ? (
          <p class="waiting">{link === 'ended' ? '' : 'Checking the cluster…'}</p>
        ) : (
          <>
            <Hero picture={picture} />
            <ActivityLog activity={activity} />
            <Topology picture={picture} />
            <Attention picture={picture} />
            <CurvesSection points={points} activity={activity} />
            <BlockedConnections />
            <Care status={picture.status} />
            {runs !== undefined && (
              <>
                <Runs runs={runs} />
                <Drills version={runs.map(({ id, outcome }) => `${id} ${outcome}`).join('\n')} />
              </>
            )}
          </>
        )}
      </main>
    </>
  );
}
