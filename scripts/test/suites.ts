// The suites with recorded results, and which of their files make up `make test-full`.
// A test is one file, named by its suite and its base name: `change/etcd`.
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ClusterName } from '../../test/support/clusters.ts';
import { PREVIOUS_PATCH, VERSION } from '../../test/support/versions.ts';

export interface Suite {
  /** What test/support/cli.ts points to, if not the shared cluster. */
  readonly cluster?: ClusterName;
  /** Consecutive tests hand the cluster to each other. */
  readonly isShared?: boolean;
  /** Its cluster has hosts over SSH, and an operator without root (test/support/site.ts). */
  readonly hasSite?: boolean;
  /** Files outside the suite's folder. */
  readonly borrows?: readonly string[];
  /** Each step of a file needs the one before it, so the first failure ends the file. */
  readonly bails?: boolean;
  /** Only its own make target sets the host up for it. */
  readonly isApart?: boolean;
  /** Files that run at a time. */
  readonly width?: number;
  /** Arguments of `quorate artifacts pull`. A build beside a running cluster is slow, and shows no progress. */
  readonly pulls?: readonly string[];
}

const SHARED = { cluster: 'e2e', isShared: true } as const;
const BOTH_PATCHES = [VERSION, PREVIOUS_PATCH].map((version) => `--kubernetes-version ${version}`);
const AT_SITE: Suite = { hasSite: true, bails: true, pulls: BOTH_PATCHES };

export const SUITES: Readonly<Record<string, Suite>> = {
  main: { cluster: 'main', bails: true, pulls: ['', 'agnhost'] },
  // Its steps go on after a failed check, if the cluster recovers.
  life: { cluster: 'life', ...AT_SITE, bails: false, pulls: [...BOTH_PATCHES, 'agnhost busybox'] },
  adopt: {},
  alerts: SHARED,
  arm64: { isApart: true },
  assess: {},
  aws: {},
  change: SHARED,
  clusters: {},
  conformance: { cluster: 'conformance', isApart: true },
  contract: {},
  drills: SHARED,
  histories: {},
  install: {},
  look: SHARED,
  loss: SHARED,
  manual: { bails: true },
  // A page of 500 machines is too slow for `make test`.
  monitoring: { ...SHARED, borrows: ['test/browser/large.test.ts'] },
  operations: { cluster: 'operations', ...AT_SITE, pulls: [''] },
  policies: { cluster: 'policies', isShared: true },
  power: { cluster: 'power', ...AT_SITE },
  reports: SHARED,
  systems: { cluster: 'debian-13', borrows: ['test/main/main.test.ts'] },
  upgrades: {},
  usage: SHARED,
  // An emulated machine uses one core.
  vm: { isApart: true, bails: true, width: 2, pulls: [''] },
};

/** The parts of `make test-full`, in order. A test that removes the shared cluster is the last one on it. */
export const PARTS: Readonly<Record<string, readonly string[]>> = {
  basics: ['main/main', 'life/life'],
  workers: ['operations/changes', 'operations/outages'],
  access: ['look/access', 'look/kubeadm', 'change/etcd', 'change/endpoint'],
  keys: ['clusters/rotate'],
  repairs: ['usage/changed-by-hand'],
  disasters: ['loss/backups', 'loss/snapshots', 'loss/cold-start', 'reports/split-brain'],
  faults: ['drills/heal', 'monitoring/alerts'],
  reboots: ['clusters/reboot', 'clusters/repair'],
  failover: ['clusters/failover'],
  settings: ['clusters/settings'],
  layouts: ['clusters/total-loss', 'clusters/external'],
  upgrade: ['upgrades/minor'],
  network: ['change/pod-network'],
  addons: ['contract/helm', 'clusters/addons', 'clusters/jobs'],
  ssh: ['clusters/ssh', 'power/cuts'],
  adoption: ['adopt/life'],
  recovery: ['adopt/restore'],
  kubeadm: ['adopt/joins', 'adopt/upgrade'],
  tutorial: ['adopt/tutorial'],
  patches: ['clusters/patches'],
  old: ['adopt/old'],
  objects: ['clusters/objects', 'clusters/volumes', 'clusters/deleted-namespace'],
};

export interface Test {
  readonly name: string;
  readonly suite: string;
  readonly path: string;
  readonly part: string | undefined;
}

export function testsOf(root: string, suite: string): readonly Test[] {
  const own = readdirSync(join(root, 'test', suite)).filter((name) => name.endsWith('.test.ts'));
  const paths = [...own.sort().map((name) => `test/${suite}/${name}`), ...(SUITES[suite]?.borrows ?? [])];
  return paths.map((path) => {
    const name = `${suite}/${basename(path, '.test.ts')}`;
    return { name, suite, path, part: Object.keys(PARTS).find((part) => PARTS[part]?.includes(name)) };
  });
}

/** Those of `make test-full` first, in their order. */
export function allTests(root: string): readonly Test[] {
  const tests = Object.keys(SUITES).flatMap((suite) => testsOf(root, suite));
  const full = Object.values(PARTS).flatMap((names) =>
    names.flatMap((one) => tests.filter(({ name }) => name === one)),
  );
  return [...full, ...tests.filter(({ part }) => part === undefined)];
}

/** The first make target that runs a test. */
export function targetOf({ suite, part }: Test): string {
  if (part !== undefined) return 'test-full';
  return SUITES[suite]?.isApart ? `test-${suite}` : 'test-all';
}
