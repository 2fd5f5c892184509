// What tests need around them. Each fixture is a vitest project. A test that no fixture names has `own`.
import type { ClusterName } from '../../test/support/clusters.ts';
import { PREVIOUS_PATCH, VERSION } from '../../test/support/versions.ts';

export interface Fixture {
  /** Tests and folders below test/, in the order in which they run. A test's own name wins over its folder's. */
  readonly tests: readonly string[];
  /** The cluster that test/support/cli.ts points to. The default is `e2e`. */
  readonly cluster?: ClusterName;
  /** The cluster exists before the test starts, and consecutive tests hand it to each other. */
  readonly isShared?: boolean;
  /** The cluster has hosts over SSH, and an operator without root (test/support/hosts/site.ts). */
  readonly hasSite?: boolean;
  /** Each case of a file needs the one before it, so the first failure ends the file. */
  readonly bails?: boolean;
  /** Only `make test-NAME` sets the host up for the fixture. */
  readonly isApart?: boolean;
  /** Every `make test` runs the tests, so their results are not recorded. */
  readonly isUnrecorded?: boolean;
  /** Files that run at a time. */
  readonly width?: number;
  /** Arguments of `quorate artifacts pull`. A build beside a running cluster is slow, and shows no progress. */
  readonly pulls?: readonly string[];
}

const inFolder = (folder: string, names: string): readonly string[] =>
  names.split(' ').map((name) => `${folder}/${name}`);

const BOTH_PATCHES = [VERSION, PREVIOUS_PATCH].map((version) => `--kubernetes-version ${version}`);

const TABLE = {
  // The test builds and removes what it needs: a cluster of test/support/clusters.ts, hosts, or a few processes.
  own: { tests: [] },
  main: { tests: ['main/main'], cluster: 'main', bails: true, pulls: ['', 'agnhost'] },
  'debian-13': { tests: ['machines/os-releases', 'main/debian-13'], cluster: 'debian-13' },
  manual: { tests: inFolder('manual', 'applications manual own-hosts production'), bails: true },

  // A running cluster of local machines.
  shared: {
    tests: [
      'addons/monitoring/fired',
      ...inFolder('change', 'endpoint etcd'),
      'network/cilium/from-flannel',
      ...inFolder('drills', 'heal killed suite weekly'),
      ...inFolder('security', 'access ports check'),
      'assess/default-cluster',
      'manual/requirements',
      'diagnosis/status',
      ...inFolder('main', 'kubeadm workload'),
      'power/cold-start',
      ...inFolder('backup', 'scheduled interrupted-restore on-request'),
      'diagnosis/reports',
      ...inFolder('diagnosis', 'addon-broken changed-by-hand node-cut-off pods-refused stale-nodes'),
      'security/expired-certificates',
    ],
    cluster: 'e2e',
    isShared: true,
  },
  // The same cluster, and the dashboard's built page. A page of 500 machines is too slow for `make test`.
  'shared-page': {
    tests: [...inFolder('addons/monitoring', 'alerts rules'), 'dashboard/browser/large'],
    cluster: 'e2e',
    isShared: true,
  },
  policies: { tests: inFolder('network/policies', 'guide upstream'), cluster: 'policies', isShared: true },

  // A site of hosts over SSH, in /var/lib/quorate-test-NAME.
  life: { tests: ['life'], cluster: 'life', hasSite: true, pulls: [...BOTH_PATCHES, 'agnhost busybox'] },
  operations: { tests: ['life/operations'], cluster: 'operations', hasSite: true, pulls: [''] },
  power: { tests: ['power/cuts'], cluster: 'power', hasSite: true, pulls: BOTH_PATCHES, bails: true },

  arm64: { tests: ['artifacts/arm64'], isApart: true },
  conformance: { tests: ['main/conformance'], cluster: 'conformance', isApart: true },
  // An emulated machine uses one core.
  vm: { tests: ['machines/vm'], isApart: true, bails: true, width: 2, pulls: [''] },

  // No cluster: Chromium, the image of local machines, and the binaries in the artifact cache.
  browser: { tests: ['assess/html', 'dashboard/browser'], isUnrecorded: true },
  balancers: { tests: inFolder('network/load-balancers', 'configs endpoint planned-work unready'), isUnrecorded: true },
  binaries: { tests: ['addons/helm-values', 'main/flags', 'main/kubeconfig'], isUnrecorded: true },
} satisfies Record<string, Fixture>;

export type FixtureName = keyof typeof TABLE;
export const FIXTURES: Readonly<Record<FixtureName, Fixture>> = TABLE;
export const FIXTURE_NAMES = Object.keys(TABLE) as readonly FixtureName[];
