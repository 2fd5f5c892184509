// docs/reference/tested.md: the main rows of the test record as yes or no, for users.
import type { TestRecord } from '../test/record.ts';
import { page, table } from './markdown.ts';
import { FEATURES, NO, renderRecordPage } from './tested.ts';

/** The title of each row, and its key in FEATURES. */
const ROWS: Readonly<Record<string, string>> = {
  'Create and remove a cluster': '`up`, `health`, `down`',
  'Add and remove machines': 'added and removed machines',
  'Replace a machine': '`machine replace`',
  'Upgrade Kubernetes by a minor version': 'minor upgrade',
  'Roll back a failed upgrade': 'automatic rollback',
  'Reboot machines': '`machine reboot`',
  'Renew certificates': 'certificate renewal',
  'Restore a backup': '`restore`',
  'Recover a lost quorum': 'a lost quorum',
  'Fail applications over': '`applicationFailover`',
  'Survive a power cut that loses unsynced data': 'a power cut that loses unsynced data',
  'Fence a dead machine automatically': '`node fence --watch`',
  'Run drills': 'drills',
  'Monitor and alert': 'monitoring and alerts',
  'Enforce network policies with Cilium': 'Cilium and network policies',
  'Run dual stack': 'dual stack',
  'Install offline': 'offline bundles',
};

const INTRO = `quorate has no production record. Its clusters have run on amd64, with components compiled from source.

In this table, every machine is a Debian container, including the hosts over SSH and those of adopted kubeadm clusters.
Clusters of one machine have also run in an emulated VM with Debian 13's own kernel.`;

const LEGEND = `"Yes" means that the latest recorded run passed, possibly with an earlier version of quorate. "No" means that no run is
recorded, and "n/a" that the operation does not apply. "Failed" means that a run which includes the operation
failed, possibly at another operation. The [test record](../development/test-record.md) has every feature,
with its tests and gaps.`;

const NEVER = `## Never run

- Physical servers, and real fence devices: a BMC, a PDU or a hypervisor.
- Ubuntu itself, for which a modified Debian stands in. A cluster on arm64.
- quorate on macOS or Windows.
- Upstream's release servers, and so their binaries, images and signatures.
- A real cloud. The AWS module and the cloud controller manager have run against an emulator.
- RKE2 itself.
- NFS, Longhorn, Rook and the EBS driver. GPUs, gVisor and Kata.`;

/** `names`: a cell of FEATURES. */
export function answerOf(names: string | undefined, { tests }: TestRecord): string {
  if (names === NO) return NO;
  const outcomes = names?.split(' ').map((name) => tests[name]?.outcome) ?? [];
  if (outcomes.includes('failed')) return 'failed';
  return outcomes.includes('passed') ? 'yes' : 'no';
}

function renderSummaryPage(record: TestRecord): string {
  const rows = Object.entries(ROWS).map(([title, key]) => {
    const feature = FEATURES[key];
    if (feature === undefined) throw new RangeError(`FEATURES in scripts/docs/tested.ts has no row "${key}"`);
    return [title, ...[feature.local, feature.ssh, feature.adopted].map((names) => answerOf(names, record))];
  });
  const header = ['operation', 'local machines', 'hosts over SSH', 'adopted clusters'];
  return page('What has been run', INTRO, [table(header, rows), LEGEND, NEVER]);
}

/** The pages that change with the record, by path. */
export function renderTestedPages(record: TestRecord): Readonly<Record<string, string>> {
  return {
    'docs/reference/tested.md': renderSummaryPage(record),
    'docs/development/test-record.md': renderRecordPage(record),
  };
}
