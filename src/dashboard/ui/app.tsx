import { ChartsSection } from './curves/section.tsx';
import { ActivityLog } from './parts/activity.tsx';
import { ProblemsSection } from './parts/attention.tsx';
import { MaintenanceSection } from './parts/care.tsx';
import { BlockedConnections } from './parts/connections.tsx';
import { Drills } from './parts/drills.tsx';
import { Header } from './parts/header.tsx';
import { HealthBanner } from './parts/hero.tsx';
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
            <HealthBanner picture={picture} />
            <ActivityLog activity={activity} />
            <Topology picture={picture} />
            <ProblemsSection picture={picture} />
            <ChartsSection points={points} activity={activity} />
            <BlockedConnections />
            <MaintenanceSection status={picture.status} headroom={picture.headroom} />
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
