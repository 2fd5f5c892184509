// Monitoring switched on, and what it is for: a control plane that loses its power is on the dashboard, and when
// another one follows, dashboard and status name the way out, and an alert is sent without an API. All of it ends
// when they are back.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MACHINE_METRICS, MONITORING_NAMESPACE } from '../../../src/node/addons/monitoring/names.ts';
import { ruleGroups } from '../../../src/node/addons/monitoring/rules.ts';
import { loadSpec } from '../../../src/spec/load.ts';
import { dashboardExpressions, missingMetrics, ruleExpressions } from '../../helpers/alerts/metric-names.ts';
import { useSharedCluster } from '../../support/checks/health.ts';
import { mustOnMachine, mustRun, quorate } from '../../support/cli.ts';
import { type ClusterPage, openPage } from '../../support/clients/page.ts';
import { askPrometheus, untilAlert } from '../../support/clients/prometheus.ts';
import { type Receiver, startReceiver } from '../../support/clients/receiver.ts';
import { COMMON_DRILLS, itFiresAlerts } from '../../support/faults/firing-drills.ts';
import { kubectl } from '../../support/kubectl.ts';
import { variant } from '../../support/variant.ts';
import { until } from '../../support/wait.ts';

useSharedCluster();

/** These exist once there has been a backup, a rehearsal or a renewal. */
const { backupLastSuccess, backupOk, rehearsalLastSuccess, rehearsalOk, renewalOk } = MACHINE_METRICS;
const LATER = [backupLastSuccess, backupOk, rehearsalLastSuccess, rehearsalOk, renewalOk];
const apply = () => mustRun(['apply', '--yes', '-f', file]);
let directory = '';
let file = '';
let receiver: Receiver;

beforeAll(async () => {
  receiver = await startReceiver();
  directory = await mkdtemp(join(tmpdir(), 'quorate-alertmanager-'));
  const alertmanagerConfig = join(directory, 'alertmanager.yml');
  await writeFile(
    alertmanagerConfig,
    `route: { receiver: on-call, group_by: [alertname], group_wait: 1s, group_interval: 5s }
receivers: [{ name: on-call, webhook_configs: [{ url: "${receiver.url}" }] }]
`,
  );
  file = await variant((document) => document.setIn(['spec', 'monitoring'], { enabled: true, alertmanagerConfig }));
  await apply();
});

afterAll(async () => {
  receiver.close();
  await rm(directory, { recursive: true, force: true });
});

const received = (what: string) =>
  until(`the receiver gets: ${what}`, async () => (receiver.told.includes(what) ? true : undefined));

interface Target {
  readonly labels: { readonly job: string; readonly instance: string };
  readonly health: string;
  readonly lastError: string;
}

describe('monitoring', () => {
  it('leaves nothing to do once it is there', async () => {
    expect((await apply()).stdout).toContain('nothing to do');
  });

  it.each(['prometheus', 'alertmanager'])('runs %s on one control plane and one worker', async (name) => {
    const pods = ['-n', MONITORING_NAMESPACE, 'get', 'pods', '-l', `app.kubernetes.io/name=${name}`];
    const nodes = await kubectl([...pods, '-o', 'jsonpath={.items[*].spec.nodeName}']);
    expect(nodes.split(' ').sort().join(' ')).toMatch(/^cp\d w\d$/);
  });

  it('reaches every target, and has every metric that alerts and dashboards read', async () => {
    await until('every target is up', async () => {
      const { activeTargets } = await askPrometheus<{ activeTargets: readonly Target[] }>(file, 'cp1', 'targets');
      const bad = activeTargets.filter(({ health }) => health !== 'up');
      if (bad.length > 0 || activeTargets.length < 20)
        throw new Error(
          bad.map(({ labels, lastError }) => `${labels.job} ${labels.instance}: ${lastError}`).join('\n'),
        );
      return true;
    });
    const proxies = 'systemctl is-active quorate-controller-manager-metrics.service quorate-scheduler-metrics.service';
    expect(await mustOnMachine('cp1', proxies)).toBe('active\nactive');
    const { spec } = await loadSpec(file);
    const used = [...ruleExpressions(ruleGroups(spec)), ...dashboardExpressions(spec)];
    // Prometheus has metrics of itself only after it has found an Alertmanager and scraped itself again.
    await until('every metric is there', async () => {
      const names = await askPrometheus<readonly string[]>(file, 'cp1', 'label/__name__/values');
      expect(missingMetrics(used, names, LATER)).toEqual([]);
      return true;
    });
  });
});

describe('a drill', () =>
  itFiresAlerts(
    () => file,
    (drill) => COMMON_DRILLS.includes(drill),
  ));

describe('control planes that lose their power', () => {
  let view: ClusterPage;
  const verdictSays = (words: string) =>
    until(`the dashboard says: ${words}`, async () =>
      (await view.page.locator('#verdict').textContent())?.includes(words) ? true : undefined,
    );
  beforeAll(async () => {
    view = await openPage(file);
  });
  afterAll(() => view?.close());

  it('one of them: the dashboard shows it', async () => {
    await verdictSays('1 more failure');
    await mustRun(['machine', 'kill', 'cp3', '--yes', '-f', file]);
    const start = Date.now();
    await verdictSays('no failure');
    process.stdout.write(`power cut: on the dashboard ${Date.now() - start} ms after the command had ended\n`);
  });

  it('another one: dashboard and status name the way out, and the alert is sent though there is no API', async () => {
    await mustRun(['machine', 'kill', 'cp2', '--yes', '-f', file]);
    await verdictSays('Quorum lost');
    await view.page.getByText('quorate machine start cp2 cp3').first().waitFor();
    const { stdout } = await quorate(['status', '-f', file]);
    expect(stdout).toContain('quorum lost');
    expect(stdout).toContain('quorate machine start cp2 cp3');
    const recover = await quorate(['diagnose', '-o', 'json', '-f', file]);
    expect(recover.exitCode).toBe(6);
    expect(JSON.parse(recover.stdout)).toMatchObject({
      situations: [{ id: 'quorum-lost-machines-down', command: 'quorate machine start cp2 cp3' }],
    });
    // One copy of Prometheus may be on a machine that is off; the other goes on.
    await untilAlert(file, 'cp1', 'EtcdQuorumLost', true);
    await received('firing EtcdQuorumLost');
  });

  it('both back: the alert ends, and the dashboard shows a whole cluster', async () => {
    await mustRun(['machine', 'start', 'cp2', 'cp3', '-f', file]);
    await untilAlert(file, 'cp1', 'EtcdQuorumLost', false);
    await received('resolved EtcdQuorumLost');
    await verdictSays('1 more failure');
  });
});
