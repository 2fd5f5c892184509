import { describe, expect, it } from 'vitest';
import { ASCII_THEME, PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import { renderScenario, renderScenarioList } from '../../../../src/drills/report/catalogue-screen.ts';
import type { Scenario } from '../../../../src/drills/scenarios/scenario.ts';

const GOLDEN = '../../../golden/drill';

const killed: Scenario = {
  name: 'api-server-kill',
  title: 'One API server is killed',
  family: 'api-server',
  tags: ['ci', 'targets'],
  description:
    'The API server of the machine that holds the virtual IP gets SIGKILL. Its load balancer takes it out and sends new connections to the others.',
  proves: ['one API server fails'],
  needs: { controlPlanes: 3 },
  faults: [
    {
      fault: 'process-kill',
      target: { pick: 'vip-holder' },
      atMs: 0,
      options: { component: 'kube-apiserver', signal: 'KILL' },
    },
  ],
  observeMs: 20_000,
  deadlineMs: 60_000,
  expects: [
    {
      title: 'new connections are served again',
      metric: { name: 'back', series: 'api-write-new', from: 'healing' },
      atMost: { default: 3000, fast: 1500 },
      source: 'issue',
    },
    {
      title: 'no write is acknowledged without a quorum',
      metric: { name: 'acknowledged', series: 'api-write-new' },
      atMost: 0,
      source: 'etcd: a write needs a quorum',
    },
  ],
};

const lost: Scenario = {
  ...killed,
  name: 'majority-then-zone',
  title: 'Most control planes lose power, then a zone',
  family: 'machine',
  tags: ['ci'],
  needs: { controlPlanes: 3, workers: 2, zones: 3 },
  beyondTolerance: true,
  prepare: 'gather-roles',
  faults: [
    {
      fault: 'machine-power-off',
      target: { pick: 'majority', of: 'control-plane' },
      atMs: 0,
      forMs: 15_000,
      atMostMs: 25_000,
    },
    {
      fault: 'process-pause',
      target: { pick: 'all', of: 'etcd' },
      atMs: 10_000,
      forMs: 12_500,
      options: { component: 'etcd' },
    },
    { fault: 'partition', target: { pick: 'zones', count: 1 }, atMs: 30_000 },
  ],
  expects: [
    {
      title: 'writes are refused, not lost',
      metric: { name: 'acknowledged', series: 'api-write-new', graceMs: 2000 },
      atLeast: 0,
      atMost: 0,
      source: 'etcd tuning guide',
    },
  ],
};

describe('the list of scenarios', () => {
  it('is grouped by family, in the order of the catalogue, with what does not run here', async () => {
    const rows = [{ ...lost, skipped: 'it needs 3 zones; the machines of this cluster name none' }, killed];
    await expect(`${renderScenarioList(rows, PLAIN_THEME)}\n`).toMatchFileSnapshot(`${GOLDEN}/list.txt`);
  });

  it('counts no suites where it is a part of the catalogue', () => {
    expect(renderScenarioList([killed], PLAIN_THEME, { isPart: true })).not.toContain('--suite');
  });
});

describe('one scenario', () => {
  it('is shown with a fault that heals itself', async () => {
    await expect(`${renderScenario(killed, PLAIN_THEME)}\n`).toMatchFileSnapshot(`${GOLDEN}/show.txt`);
  });

  it('is shown with several faults, in ASCII, on a narrow terminal', async () => {
    await expect(`${renderScenario(lost, { ...ASCII_THEME, width: 80 })}\n`).toMatchFileSnapshot(
      `${GOLDEN}/show-ascii.txt`,
    );
  });
});
