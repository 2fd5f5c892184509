// docs/reference/tested.md: which operations have run where, as yes or no from test/results.json.
import type { TestRecord } from '../test/record.ts';
import { keysOf, type STEPS, stepKey, testOf } from '../test/steps.ts';
import { isWithin, type Test } from '../test/suites.ts';
import { code, page, table } from './markdown.ts';
import { NEVER_RUN } from './never-run.ts';

export const TESTED_PATH = 'docs/reference/tested.md';

/** For each environment the names of tests and steps, or `NO`. An environment that is left out has never been run. */
export type Feature = { readonly [environment in 'local' | 'ssh' | 'adopted']?: string };

/** The feature does not exist there. */
const NO = 'n/a';
const stepsIn = (test: keyof typeof STEPS) => (names: string) => names.replace(/\S+/g, (step) => stepKey(test, step));
const life = stepsIn('life/life');
const extras = stepsIn('life/extras');
const years = stepsIn('life/years');
const changes = stepsIn('life/operations/changes');
const outages = stepsIn('life/operations/outages');
const faults = stepsIn('life/operations/faults');

export const FEATURES: Readonly<Record<string, Feature>> = {
  'Create and remove a cluster': {
    local: 'main/main network/cilium/with-kube-proxy',
    ssh: 'machines/ssh network/cilium/ssh',
    adopted: NO,
  },
  'Add and remove machines': {
    local: 'change/histories',
    ssh: `${years('add-workers remove-worker machines')} ${changes('worker')} change/terraform`,
    adopted: 'adopt/life adopt/joins',
  },
  'Replace a machine': {
    local: 'change/settings',
    ssh: `${life('replace')} ${changes('replace-holder')} network/subnets fencing/cut-off-worker`,
    adopted: 'adopt/joins adopt/restore',
  },
  'Upgrade Kubernetes by a minor version': {
    local: 'upgrades/minor upgrades/tested-set',
    ssh: `artifacts/offline ${years('first-stage last-stage')}`,
    adopted: 'adopt/life adopt/upgrade',
  },
  'Upgrade in stages': { ssh: years('first-stage between-stages worker-back last-stage'), adopted: 'adopt/stages' },
  'Upgrade Kubernetes by a patch release': { local: 'upgrades/patch', ssh: life('upgrade') },
  'Roll back a failed minor upgrade': {
    local: 'upgrades/minor',
    ssh: years('minor-rollback'),
    adopted: 'adopt/upgrade',
  },
  'Roll back a failed patch upgrade': { local: 'upgrades/patch' },
  'Take over a cluster of an earlier quorate': {
    local: 'upgrades/takeover upgrades/first-release upgrades/grown',
    ssh: `${years('takeover')} upgrades/bare-file`,
  },
  'Change the endpoint': { local: 'change/endpoint', ssh: `machines/ssh ${years('endpoint')}`, adopted: 'adopt/life' },
  'Reboot machines': {
    local: 'power/reboot',
    ssh: `${life('reboot')} ${changes('reboot-leader')} machines/ssh`,
    adopted: 'adopt/joins',
  },
  'Repair a node': { local: 'power/reboot-repair', ssh: `${years('reboot-repair')} ${faults('node-repair')}` },
  'Renew certificates': {
    local: 'change/histories',
    ssh: `${years('certificates')} power/cuts`,
    adopted: 'adopt/restore',
  },
  'Restore a backup': {
    local: 'main/main backup/total-loss backup/interrupted-restore',
    ssh: `${life('restore')} machines/ssh backup/second-writer backup/same-name`,
    adopted: 'adopt/restore adopt/oldest adopt/second-writer',
  },
  'Recover a lost quorum': {
    local: 'change/histories backup/interrupted-restore',
    ssh: `${years('quorum')} backup/second-writer`,
    adopted: 'adopt/restore',
  },
  'Fail applications over': { local: 'power/failover', ssh: `${life('power-cut')} ${outages('zone')}`, adopted: NO },
  'Survive a power cut that loses unsynced data': { local: NO, ssh: `power/cuts ${life('blackout')}` },
  'Fence a dead machine automatically': {
    ssh: `${life('power-cut')} fencing/fast-fence ${outages('fence-disk')} ${faults('fence-lie fence-pdu fence-all-disks')}`,
  },
  'Run drills': {
    local: 'drills/heal addons/monitoring/alerts',
    ssh: `${extras('drills')} machines/ssh`,
    adopted: 'adopt/operate',
  },
  'Monitor and alert': { local: 'addons/monitoring/alerts', ssh: `${years('monitoring')} ${outages('shutdown-late')}` },
  'Serve Service addresses and the gateway': {
    local: 'manual/applications power/reboot',
    ssh: life('reboot'),
    adopted: NO,
  },
  'Span several subnets': { local: NO, ssh: 'network/subnets', adopted: NO },
  'Announce Service addresses by BGP': { local: NO, ssh: `network/bgp ${years('bgp')}`, adopted: NO },
  'Enforce network policies, which needs Cilium': {
    local: 'network/cilium/with-kube-proxy network/cilium/without-kube-proxy network/policies/guide',
    ssh: life('reboot'),
  },
  'Run dual stack': { local: 'network/dual-stack', ssh: 'machines/portable-operator' },
  'Install offline': { ssh: 'artifacts/offline' },
};

const NETWORKS = ['flannel', 'Cilium'] as const;
type Network = (typeof NETWORKS)[number];

/** By test or folder; the first match counts. test/unit/repo/suites/test-claims.test.ts compares it with the tests. */
const NOT_ONLY_FLANNEL: Readonly<Record<string, readonly Network[]>> = {
  adopt: [],
  'life/operations': ['flannel'],
  life: ['Cilium'],
  'network/cilium': ['Cilium'],
  'network/dual-stack': NETWORKS,
  'network/policies': ['Cilium'],
  'upgrades/takeover': ['Cilium'],
  'upgrades/tested-set': ['Cilium'],
};

/** The pod networks of a test or step of FEATURES. Empty if it has another one. */
export function networksOf(key: string): readonly Network[] {
  return Object.entries(NOT_ONLY_FLANNEL).find(([word]) => isWithin(testOf(key), word))?.[1] ?? ['flannel'];
}

export function testsIn(feature: Feature): readonly string[] {
  return Object.values(feature).flatMap((names) => (names === NO ? [] : names.split(' ')));
}

const INTRO = `quorate has no production record. Its clusters have run on amd64, with components compiled from source.

In this table, every machine is a Debian container, including the hosts over SSH and those of adopted kubeadm clusters.
An emulated VM with Debian 13's own kernel has also been a whole cluster, a worker with Cilium, and a load balancer. The
adopted clusters have static routes as their pod network.`;

const LEGEND = `"Yes" means that the latest recorded run passed, possibly with an earlier version of quorate. "No" means that no run is
recorded, and "n/a" that the operation does not apply. "Failed" means that the operation's step failed or was
interrupted, or its test if that has no steps. In a clone, \`make test-status\` shows each test.`;

/** `names`: a cell of FEATURES. With `network`, only its tests count. */
export function answerOf(names: string | undefined, { tests }: TestRecord, network?: Network): string {
  if (names === NO) return NO;
  const counted = names?.split(' ').filter((name) => network === undefined || networksOf(name).includes(network));
  const outcomes = counted?.map((name) => tests[name]?.outcome) ?? [];
  if (outcomes.includes('failed')) return 'failed';
  return outcomes.includes('passed') ? 'yes' : 'no';
}

export function renderTestedPage(tests: readonly Test[], record: TestRecord): string {
  const byNetwork = (names?: string) => NETWORKS.map((network) => answerOf(names, record, network));
  const rows = Object.entries(FEATURES).map(([title, { ssh, local, adopted }]) => [
    title,
    ...byNetwork(ssh),
    ...byNetwork(local),
    answerOf(adopted, record),
  ]);
  const columns = ['SSH', 'local'].flatMap((transport) => NETWORKS.map((network) => `${transport}, ${network}`));
  const answers = table(['operation', ...columns, 'adopted'], rows);
  return page('What has been run', INTRO, [answers, LEGEND, ...NEVER_RUN, ...renderUnrecorded(tests, record)]);
}

function renderUnrecorded(tests: readonly Test[], record: TestRecord): readonly string[] {
  const keys = tests.flatMap(({ name }) => (record.tests[name] === undefined ? [name] : keysOf(name)));
  const open = keys.filter((key) => (record.tests[key]?.outcome ?? 'skipped') === 'skipped').sort();
  return open.length === 0 ? [] : [`These tests and steps have no recorded result: ${open.map(code).join(', ')}.`];
}
