// The reference pages, rendered from the code that they describe. A unit test compares them with the files in
// docs/reference.

import { readRecord } from '../test/record.ts';
import { allTests } from '../test/suites.ts';
import { renderAlertsPage } from './alerts.ts';
import { renderArtifactsPage } from './artifacts.ts';
import { renderCliPage } from './cli.ts';
import { renderClusterYamlPage } from './cluster-yaml.ts';
import { renderErrorsPage } from './errors.ts';
import { renderEventsPage } from './events.ts';
import { renderInterruptedPage } from './interrupted.ts';
import { renderMachinesPage } from './machines.ts';
import { renderSecurityPage } from './security.ts';
import { renderTestedPage, TESTED_PATH } from './tested.ts';

/** Every generated page by its path from the top of the checkout. `eventsSource` is the text of src/core/events.ts. */
export async function renderReference(eventsSource: string): Promise<Readonly<Record<string, string>>> {
  return {
    'docs/reference/cli.md': await renderCliPage(),
    'docs/reference/cluster-yaml.md': renderClusterYamlPage(),
    'docs/reference/errors.md': renderErrorsPage(),
    'docs/reference/events.md': renderEventsPage(eventsSource),
    'docs/reference/artifacts.md': renderArtifactsPage(),
    'docs/reference/alerts.md': renderAlertsPage(),
    'docs/reference/machines.md': renderMachinesPage(),
    'docs/reference/security.md': renderSecurityPage(),
    'docs/runbooks/run-interrupted.md': renderInterruptedPage(),
    [TESTED_PATH]: renderTestedPage(allTests('.'), readRecord('.')),
  };
}
