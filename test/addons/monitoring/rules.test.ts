// Every alert as Prometheus' own promtool evaluates it: when it fires, what it says, and what does not fire it.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { runCommand } from '../../../src/core/processes/command.ts';
import { exportMonitoring } from '../../../src/node/addons/monitoring/export/index.ts';
import { ruleFile } from '../../../src/node/addons/monitoring/rules.ts';
import { toYaml } from '../../../src/node/object.ts';
import { dashboardExpressions } from '../../helpers/alerts/metric-names.ts';
import { ruleTestFiles } from '../../helpers/alerts/rule-tests.ts';
import { ciliumNetworking, makeSpec } from '../../helpers/spec/spec.ts';
import { artifactPath } from '../../support/artifacts.ts';
import { DEADLINE_MS } from '../../support/wait.ts';

const CLUSTERS = [
  { title: 'three control planes', spec: makeSpec() },
  { title: 'one control plane', spec: makeSpec({ controlPlanes: 1, workers: 0 }) },
  {
    title: 'external etcd, NGINX',
    spec: makeSpec({ etcdMachines: 5, loadBalancers: 2, overrides: { loadBalancer: { type: 'nginx' } } }),
  },
  { title: 'Cilium', spec: makeSpec({ overrides: { networking: ciliumNetworking(), monitoring: { enabled: true } } }) },
  { title: 'a load balancer of its owner', spec: makeSpec({ overrides: { loadBalancer: { type: 'external' } } }) },
];

describe('alert rules', () => {
  const ctx = silentContext();
  const scratch = mkdtempSync(join(tmpdir(), 'quorate-rules-'));
  afterAll(() => rmSync(scratch, { recursive: true, force: true }));

  const promtoolSays = async (...words: readonly string[]) => {
    const argv = [await artifactPath('promtool'), ...words];
    const { exitCode, stdout, stderr } = await runCommand(ctx, argv, { allowFailure: true, timeoutMs: DEADLINE_MS });
    return exitCode === 0 ? 'ok' : `${stdout}${stderr}`;
  };

  it.each(CLUSTERS)('are valid: $title', async ({ title, spec }) => {
    const path = join(scratch, `${title}.yaml`);
    writeFileSync(path, ruleFile(spec));
    expect(await promtoolSays('check', 'rules', path)).toBe('ok');
  });

  it('come with targets that Prometheus understands', async () => {
    const options = { release: 'kps', namespace: 'monitoring' };
    const { name, content } = exportMonitoring(makeSpec(), 'prometheus-scrape', options);
    const path = join(scratch, 'prometheus.yml');
    writeFileSync(join(scratch, name), content);
    writeFileSync(path, toYaml({ scrape_config_files: [name] }));
    // Syntax only: the token and the authority are where Prometheus runs.
    expect(await promtoolSays('check', 'config', '--syntax-only', path)).toBe('ok');
  });

  it('and dashboards ask what Prometheus understands', async () => {
    const path = join(scratch, 'dashboard.yaml');
    const rules = CLUSTERS.flatMap(({ spec }, cluster) =>
      dashboardExpressions(spec).map(({ expr }, index) => ({
        record: `panel:${cluster}:${index}`,
        expr: expr.replaceAll('$__rate_interval', '1m'),
      })),
    );
    writeFileSync(path, toYaml({ groups: [{ name: 'dashboard', rules }] }));
    expect(await promtoolSays('check', 'rules', path)).toBe('ok');
  });

  it('fire when they should, say what is the matter, and stay quiet else', async () => {
    const files = Object.entries(
      ruleTestFiles(
        makeSpec({
          overrides: {
            networking: ciliumNetworking(),
            loadBalancer: { type: 'haproxy', nodeLocal: true },
            pki: { frontProxyCA: { certFile: 'ca.crt', keyFile: 'ca.key' } },
            fencing: { expectWatcher: true },
          },
        }),
      ),
    );
    for (const [name, content] of files) writeFileSync(join(scratch, name), toYaml(content));
    const tests = files.map(([name]) => join(scratch, name)).filter((path) => path.endsWith('.test.yaml'));
    expect(await promtoolSays('test', 'rules', ...tests)).toBe('ok');
  });
});
