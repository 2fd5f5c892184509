// Each mark of the catalogue, without any lock: what every command then says, and what it refuses.
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, it } from 'vitest';
import { OPERATIONS } from '../../../../src/cluster/health/unfinished/catalogue.ts';
import { refuseUnfinished } from '../../../../src/cluster/health/unfinished/guard.ts';
import { WORK, type Work } from '../../../../src/cluster/health/unfinished/operation.ts';
import { faultJournalPath, readLeftFaults } from '../../../../src/cluster/observe/drill-faults.ts';
import type { ObservedKube } from '../../../../src/cluster/observed-kube.ts';
import type { KnownRun } from '../../../../src/cluster/view/run.ts';
import { processIdentity } from '../../../../src/core/processes/process.ts';
import { judgeCluster } from '../../../../src/diagnosis/judge.ts';
import type { RewindMark } from '../../../../src/node/facts/rewind-mark.ts';
import { JOINING_PATH, LAST_GOOD_MARK, STOPPED_MANIFEST_PREFIX, UPGRADING_PATH } from '../../../../src/node/paths.ts';
import { formatRotationState, ROTATION_STATE_PATH, type RotationState } from '../../../../src/pki/rotation.ts';
import { switchedOff } from '../../../helpers/dashboard/pictures.ts';
import { healthyCluster, longAfterBoot, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { withFacts } from '../../change/up/scenario.ts';

const spec = makeSpec();
const healthy = longAfterBoot(await healthyCluster(spec));
const PLANES = ['cp1', 'cp2', 'cp3'];

function withFile(seen: Seen, name: string, path: string, content = ''): Seen {
  const sha256 = createHash('sha256').update(content).digest('hex');
  return withFacts(seen, name, ({ files }) => ({ files: { ...files, [path]: { sha256, mode: 0o600, mtimeMs: 0 } } }));
}

const withKube = (more: Partial<ObservedKube>, seen = healthy): Seen => ({
  ...seen,
  kube: seen.kube && { ...seen.kube, ...more },
});
const withRecord = (more: object, seen = healthy): Seen =>
  withKube({ record: seen.kube?.record && { ...seen.kube.record, ...more } }, seen);
const rotating = (kind: RotationState['kind'], stage: RotationState['stage']): Seen =>
  PLANES.reduce(
    (seen, name) => withFile(seen, name, ROTATION_STATE_PATH, formatRotationState({ kind, stage })),
    healthy,
  );
const pending = (name: string, step: string): Seen =>
  withFacts(healthy, name, ({ endpoint }) => ({
    endpoint: { servers: {}, served: [], ...endpoint, pending: { [step]: '{}' } },
  }));

function rewinding(verb: RewindMark['verb']): Seen {
  const backup = { name: 'b1', takenAt: '2027-01-01T00:00:00Z', contentHash: '', wasLatest: false };
  const mark = { format: 1, cluster: spec.name, verb, serial: 1, stage: 'begun', members: PLANES, backup } as const;
  return PLANES.reduce(
    (seen, name) => withFacts(seen, name, () => ({ rewind: { ...mark, leaving: ['cp9'] } })),
    healthy,
  );
}

const VOLUME = { name: 'pv', claim: 'shop/ledger', size: '1Gi', path: '', targetPath: '', isCreatedIfMissing: true };
const MOVE = { source: 'w1', target: 'w2', volumes: [{ ...VOLUME, bytes: 0, inodes: 0 }] };
const REWIND_BLOCKS: readonly Work[] = ['change', 'address-move', 'backup', 'drill'];
const VERSION = spec.kubernetesVersion;

const CASES: readonly [what: string, Seen, command: string, blocked: readonly Work[]][] = [
  ['the restore of b1', rewinding('restore'), 'restore b1', REWIND_BLOCKS],
  ['a quorum recovery', rewinding('recover quorum'), 'recover quorum --survivor cp1 --lost cp9', REWIND_BLOCKS],
  ['a drill', { ...healthy, drillFaults: [{ title: 'a fault', targets: ['w1'] }] }, 'drill heal', ['drill']],
  ['the move of cp1 to new addresses', pending('cp1', 'addresses'), 'up', ['change', 'recovery']],
  ['the reboot of w1', withKube({ reboots: { w1: { stage: 'started', at: '' } } }), 'machine reboot w1', []],
  ['the reboot of w2', withKube({ reboots: { w2: { stage: 'waiting', at: '' } } }), 'machine reboot w2', []],
  ['the move of volumes from w1', withKube({ volumeMoves: [MOVE] }), 'node uncordon w1', []],
  ['the rotation of the CAs', rotating('authorities', 'trust'), 'certs rotate-ca --until trust', ['rotation']],
  ['the rotation of the CAs', rotating('authorities', 'distrust'), 'certs rotate-ca', ['rotation']],
  ['the rotation of the CAs', rotating('authorities', 'back'), 'certs rotate-ca --rollback', ['rotation']],
  ['the rotation of the service', rotating('service-account', 'verify'), 'certs rotate-sa-key', ['rotation']],
  ['the rotation of the encryption', rotating('encryption', 'written'), 'certs rotate-encryption-key', ['rotation']],
  [`the upgrade to ${VERSION}`, withRecord({ upgradingTo: VERSION }), 'up', []],
  // `up` with this cluster.yaml would turn back.
  ['the upgrade to v1.99.0', withRecord({ upgradingTo: 'v1.99.0' }), 'upgrade --to v1.99.0', []],
  ['the rollback to v1.30.0', withRecord({ rollingBackTo: 'v1.30.0' }), 'upgrade --rollback', []],
  ['the change of the endpoint', pending('w1', 'kubelet'), 'up', []],
  ...[LAST_GOOD_MARK, JOINING_PATH, UPGRADING_PATH, `${STOPPED_MANIFEST_PREFIX}kube-apiserver.yaml`].map(
    (path): (typeof CASES)[number] => ['a change of cp2', withFile(healthy, 'cp2', path), 'up', []],
  ),
  ['applications have not been checked', withKube({ awaited: ['w1'] }), 'up', []],
  ['applications have not been checked', withKube({ hasSpreadRecord: true }), 'up', []],
];

const findings = (observed: Seen) => judgeCluster(spec, { observed }).findings;
const commands = (observed: Seen) => findings(observed).flatMap(({ command }) => command ?? []);

function isBlocked(seen: Seen, work: Work, verb?: string): boolean {
  try {
    refuseUnfinished(spec, seen, work, { verb });
    return false;
  } catch {
    return true;
  }
}

const lock = (command: string, state: KnownRun['state'] = 'interrupted'): KnownRun => {
  const verb = command.replace(/ -.*/, '');
  return { state, verb, command: `quorate ${command}`, who: 'ann@laptop', machines: [], hasPlan: true };
};

it('has a case for every operation but the lock', () => {
  const without = OPERATIONS.filter(({ read }) => CASES.every(([, seen]) => read(spec, seen).length === 0));
  expect(without.map(({ name }) => name)).toEqual(['any other command']);
  expect(OPERATIONS.flatMap(({ read }) => read(spec, healthy))).toEqual([]);
});

it.each(CASES)('%s is the first finding, and blocks only its own list', (what, seen, command, blocked) => {
  expect(findings(seen)[0]).toMatchObject({ title: expect.stringContaining(what), command: `quorate ${command}` });
  expect((Object.keys(WORK) as Work[]).filter((work) => isBlocked(seen, work))).toEqual(blocked);
});

describe('a rotation', () => {
  it.each([
    ['authorities', 'trusted', 'quorate certs rotate-ca'],
    ['service-account', 'signed', 'quorate certs rotate-sa-key --finish'],
  ] as const)('of %s that waits in stage %s is a note without a fix', (kind, stage, command) => {
    const { situations, notes } = judgeCluster(spec, { observed: rotating(kind, stage) });
    const paused = notes.find(({ id }) => id === 'rotation-paused');
    expect([situations, paused?.text.endsWith(command), paused?.fix]).toEqual([[], true, undefined]);
  });

  it('was not paused if its lock is left, and is finished with its own flags', () => {
    const run = lock('certs rotate-ca --restart-workloads');
    expect(commands({ ...rotating('authorities', 'trusted'), run })).toEqual([run.command]);
  });

  it('blocks other rotations, but not itself', () => {
    const seen = rotating('authorities', 'trust');
    expect(['certs rotate-ca', 'certs rotate-sa-key'].map((verb) => isBlocked(seen, 'rotation', verb))).toEqual([
      false,
      true,
    ]);
  });

  it('includes the change of a machine that it has begun', () => {
    const seen = withFile(rotating('authorities', 'distrust'), 'cp2', LAST_GOOD_MARK);
    expect(commands(seen)).toEqual(['quorate certs rotate-ca']);
  });

  it('gets no advice while it runs', () => {
    expect(commands({ ...rotating('authorities', 'distrust'), run: lock('certs rotate-ca', 'running') })).toEqual([]);
  });
});

it('quotes the words of a command that come from the cluster', () => {
  expect(commands(withKube({ volumeMoves: [{ ...MOVE, source: 'w1; id' }] }))).toEqual([
    "quorate node uncordon 'w1; id'",
  ]);
  expect(commands(withRecord({ upgradingTo: 'v1.99.0; id' }))[0]).toBe("quorate upgrade --to 'v1.99.0; id'");
});

it('names two operations that need two commands', () => {
  const seen = withKube({ volumeMoves: [MOVE] }, rotating('encryption', 'write'));
  expect(commands(seen)).toEqual(['quorate node uncordon w1', 'quorate certs rotate-encryption-key']);
});

it('starts a machine that an upgrade has missed before it continues the upgrade', () => {
  const { observed } = switchedOff({ spec, observed: withRecord({ upgradingTo: VERSION }) }, 'w2');
  expect(commands(observed).slice(0, 2)).toEqual(['quorate machine start w2', 'quorate up']);
});

describe("a drill's journal", () => {
  useDirectory('QUORATE_STATE_DIR');
  function write(text: string): void {
    mkdirSync(dirname(faultJournalPath('demo')), { recursive: true });
    writeFileSync(faultJournalPath('demo'), text);
  }

  it('counts the faults whose drill has ended', async () => {
    const own = await processIdentity(process.pid);
    const fault = { id: '1', fault: 'kill', targets: ['w1'], run: 'r' };
    const faults = [
      { ...fault, title: 'running', operator: own },
      { ...fault, title: 'left', operator: { ...own, startTicks: '1' } },
    ];
    write(JSON.stringify({ faults }));
    expect(await readLeftFaults('demo')).toEqual([{ title: 'left', targets: ['w1'] }]);
  });

  it('is not taken for empty if it is damaged', async () => {
    write('{');
    expect(await readLeftFaults('demo')).toEqual([{ title: expect.stringContaining('faults.json'), targets: [] }]);
  });
});
