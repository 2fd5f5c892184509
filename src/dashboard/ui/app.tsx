import { ChartsSection } from './curves/section.tsx';
import type { LiveState } from './model/live.ts';
import { ActivityLog } from './parts/activity.tsx';
import { ProblemsSection } from './parts/attention.tsx';
import { MaintenanceSection } from './parts/care.tsx';
import { BlockedConnections } from './parts/connections.tsx';
import { Drills } from './parts/drills.tsx';
import { Header } from './parts/header.tsx';
import { HealthBanner, type Outdated } from './parts/hero.tsx';
import { useLive } from './parts/hooks.ts';
import { Runs } from './parts/runs.tsx';
import { Topology } from './topology/section.tsx';

/** Sections by importance: fault tolerance, topology, backups, past runs. */
export function App() {
  const live = useLive();
  const { picture, link, points, activity, runs } = live;
  const outdated = outdatedOf(live);
  return (
    <>
      <a class="skip" href="#verdict">
        Skip to the verdict
      </a>
      <Header live={live} />
      <main class={outdated && 'outdated'}>
        {link === 'ended' && (
          <p class="banner" role="alert">
            This page's session has ended. Open the address that <code>quorate dashboard</code> prints.
          </p>
        )}
        {picture?.settingsProblem !== undefined && (
          <p class="banner" role="alert">
            The page shows the earlier settings, because the cluster file cannot be used: {picture.settingsProblem}
          </p>
        )}
        {picture === undefined ? (
          <p class="waiting">{link === 'ended' ? '' : 'Checking the cluster…'}</p>
        ) : (
          <>
            <HealthBanner picture={picture} outdated={outdated} />
            <ActivityLog activity={activity} />
            <Topology picture={picture} />
            {!outdated && <ProblemsSection picture={picture} />}
            <ChartsSection points={points} activity={activity} />
            <BlockedConnections />
            <MaintenanceSection {...picture} />
            {runs !== undefined && (
              <>
                <Runs runs={runs} heardAtMs={live.heardAtMs} />
                <Drills version={runs.map(({ id, outcome }) => `${id} ${outcome}`).join('\n')} />
              </>
            )}
          </>
        )}
      </main>
    </>
  );
}

function outdatedOf({ link, heardAtMs, picture }: LiveState): Outdated | undefined {
  if (link !== 'live')
    return { why: 'the dashboard does not respond, so the cluster may have changed', sinceMs: heardAtMs };
  if (picture?.outdated === undefined) return undefined;
  return { why: picture.outdated, sinceMs: heardAtMs - (picture.inspectedAgoMs ?? 0) };
}
