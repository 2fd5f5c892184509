// One definition of the quorum: other code asks clusterView, and does not work the answer out again.
import { expect, it } from 'vitest';
import { sourcesBelow } from './sources.ts';

const SOURCES = sourcesBelow('src');

/** What only some files may read, and why these may. */
const RULES: readonly {
  readonly what: string;
  readonly reads: RegExp;
  readonly allowed: readonly string[];
  readonly instead: string;
}[] = [
  {
    what: 'who leads',
    reads: /\bleaderId\b/,
    // The clients of etcd read it, and the dashboard writes it into the observation that it keeps fresh.
    allowed: [
      'src/cluster/etcd/',
      'src/cluster/etcd/member-view.ts',
      'src/cluster/view/view.ts',
      'src/dashboard/monitor/merge.ts',
    ],
    instead: 'clusterView(spec, observed).leader, or follows of a member',
  },
  {
    what: 'alarms',
    reads: /\betcd\??\.alarms\b|\balarms\b[^=;]*\}[^=;]*= (await readEtcd|[\w.]*\.etcd\b)/,
    allowed: ['src/cluster/etcd/member-view.ts', 'src/cluster/view/view.ts'],
    instead: 'clusterView(spec, observed).alarms',
  },
  {
    what: 'the size of a quorum',
    reads: /import [^;]*\bquorum\b[^;]*(voters|quorum)\.ts'/,
    // They count machines of cluster.yaml, or members that are about to be removed; none asks who is up.
    allowed: [
      'src/cluster/',
      'src/spec/',
      'src/node/addons/monitoring/',
      'src/doctor/',
      'src/diagnosis/rules/',
      'src/cli/commands/validate.ts',
      'src/drills/planning/',
      'src/change/recovery/stand-ins.ts',
      // These count the pods of a StatefulSet.
      'src/assess/drains.ts',
      'src/assess/model/patterns.ts',
      'src/change/applications/replicas.ts',
    ],
    instead: 'clusterView(spec, observed).quorum',
  },
];

it.each(RULES)('$what is asked of clusterView', ({ reads, allowed, instead }) => {
  const others = SOURCES.filter(
    ({ path, text }) => reads.test(text) && !allowed.some((prefix) => path.startsWith(prefix)),
  );
  expect(others.map(({ path }) => `${path}: use ${instead}`)).toEqual([]);
  // A rule that finds nothing where it is allowed has lost its subject.
  expect(SOURCES.some(({ path, text }) => path.startsWith('src/cluster/') && reads.test(text))).toBe(true);
});
