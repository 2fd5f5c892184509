// Whether alerts reach Alertmanager, from what Prometheus and the fixed address answer.
import { expect, it } from 'vitest';
import type { AddonCheckInput } from '../../../../../src/cluster/addons/checks/check.ts';
import { scrapeTargets } from '../../../../../src/cluster/addons/checks/metrics.ts';
import { silentContext } from '../../../../../src/core/context.ts';
import { createFleet } from '../../../../../src/machines/fleet.ts';
import { createFakeDriver } from '../../../../helpers/fake-machines/driver.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

const REFUSED = { exitCode: 7, stderr: 'curl: (7) connection refused' };
const target = (job: string, health = 'up') => ({ labels: { job, instance: 'one' }, health, lastError: 'timeout' });

it.each([
  ['a replica is scraped', [target('alertmanager'), target('alertmanager', 'down')], REFUSED, []],
  ['every replica is down', [target('alertmanager', 'down')], {}, [/no target of alertmanager: timeout/]],
  ['only the fixed address is left', [target('etcd')], {}, [/only one replica/]],
  ['the fixed address fails too', [target('etcd')], REFUSED, [/no alert is sent: connection refused/]],
  ['the response has no targets', undefined, {}, [/Prometheus does not answer/]],
])('judges Alertmanager when %s', async (_, activeTargets, fixedAddress, found) => {
  const spec = makeSpec();
  const answer = ({ argv }: { readonly argv: readonly string[] }) =>
    argv.some((word) => word.includes(':9093/'))
      ? fixedAddress
      : { stdout: JSON.stringify({ data: { activeTargets } }) };
  const fleet = createFleet(spec, () => createFakeDriver({ power: 'running', rules: [{ when: ['curl'], answer }] }));
  const input = { ctx: silentContext(), fleet, observed: await healthyCluster(spec) };
  const { problems } = await scrapeTargets.run(input as unknown as AddonCheckInput);
  expect(problems.map((one) => one.found)).toEqual(found.map((text) => expect.stringMatching(text)));
});
