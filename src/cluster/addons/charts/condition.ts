import { count } from '../../../core/terminal/format.ts';
import { type AddonEntry, listsAddons } from '../../../spec/settings/charts.ts';
import { type Condition, NOT_CHECKED, notApplicable, ok, unknown } from '../../findings/condition.ts';
import { failing } from '../../findings/finding.ts';
import { type InstalledCharts, workloadsOf } from './observe.ts';
import { releaseName } from './record.ts';
import { historyOf } from './releases.ts';

/** No run waits for it: a broken application must not block a recovery or a drill. */
export const listedAddonsRun: Condition = {
  id: 'listed-addons',
  title: 'the add-ons of cluster.yaml are installed and ready',
  isAboutPast: true,
  appliesTo: listsAddons,
  find: ({ addons = [] }, { charts }) => {
    if (addons.length === 0 || charts === undefined) return [];
    if (charts.problem !== undefined) return [failing('listed-addons', `cannot check: ${charts.problem}`)];
    return addons.flatMap((entry) =>
      problemsOf(entry, charts).map((text) => failing('listed-addons', `${entry.name}: ${text}`)),
    );
  },
  summarize: ({ addons = [] }, { charts }) => {
    if (addons.length === 0) return notApplicable('cluster.yaml lists none');
    if (charts === undefined) return unknown(NOT_CHECKED);
    const handedOver = addons.filter(({ name }) => charts.records.some((one) => one.name === name && one.handedOver));
    const aside = handedOver.length === 0 ? '' : `; handed over: ${handedOver.map(({ name }) => name).join(', ')}`;
    return ok(`${count(addons.length - handedOver.length, 'add-on')}${aside}`);
  },
};

function problemsOf({ name }: AddonEntry, { records, revisions, workloads }: InstalledCharts): readonly string[] {
  const record = records.find((one) => one.name === name);
  if (record === undefined) return ['not installed'];
  if (record.handedOver) return [];
  if (record.kind === 'chart') {
    const [latest] = historyOf(revisions, releaseName(record), record.namespace);
    if (latest?.status !== 'deployed') return [`its release is ${latest?.status ?? 'missing'}`];
  }
  if (record.unfinished !== undefined) return ['its last change did not finish'];
  return workloadsOf(record).flatMap((workload) => {
    const found = workloads[workload];
    if (found === undefined) return [`${workload} is missing`];
    return found.ready < found.desired ? [`${workload} has ${found.ready} of ${found.desired} pods ready`] : [];
  });
}
