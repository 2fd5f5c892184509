// The cluster changes as its file does: names in the certificates, labels and taints, under a client's load.
import { describe, expect, it } from 'vitest';
import { ADDRESSES, CLUSTER_FILE, CONTROL_PLANES, mustRun, quorate } from '../support/cli.ts';
import { useSharedCluster } from '../support/health.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/journal.ts';
import { get, kubectl } from '../support/kubectl.ts';
import { underLoad } from '../support/load.ts';
import { servedNames } from '../support/served-names.ts';
import { variant } from '../support/variant.ts';

useSharedCluster();

const apply = (file: string) => mustRun(['apply', '--yes', '-f', file]);

interface Node {
  readonly metadata: { readonly labels: Readonly<Record<string, string>> };
  readonly spec: { readonly taints?: readonly { key: string; effect: string }[] };
}

describe('names, labels and taints', () => {
  it('come with the file, one control plane after the other, and clients go on', async () => {
    await kubectl(['label', 'node', 'w1', 'owner=somebody', '--overwrite']);
    const file = await variant((document) => {
      document.addIn(['spec', 'certSANs'], 'api.example.org');
      document.setIn(['spec', 'machines', 3, 'labels'], { disk: 'ssd' });
      document.setIn(['spec', 'machines', 3, 'taints'], [{ key: 'dedicated', value: 'db', effect: 'NoSchedule' }]);
    });
    await underLoad('names', async () => void (await apply(file)));
    const rolled = stepsOf(await lastRun(), 'roll').filter(({ machine }) => machine !== 'w1');
    expect(rolled.map(({ machine }) => machine).sort()).toEqual([...CONTROL_PLANES]);
    expectOneAfterAnother(rolled);
    for (const name of CONTROL_PLANES) expect(await servedNames(ADDRESSES[name])).toContain('DNS:api.example.org');
    const marked = await get<Node>('node', 'w1');
    expect(marked.metadata.labels).toMatchObject({ disk: 'ssd', owner: 'somebody' });
    expect(marked.spec.taints).toMatchObject([{ key: 'dedicated', effect: 'NoSchedule' }]);
  });

  it('go with it; a label that somebody else has set stays', async () => {
    await apply(CLUSTER_FILE);
    const bare = await get<Node>('node', 'w1');
    expect(bare.metadata.labels).not.toHaveProperty('disk');
    expect(bare.metadata.labels).toMatchObject({ owner: 'somebody' });
    expect(bare.spec.taints ?? []).toEqual([]);
    await kubectl(['label', 'node', 'w1', 'owner-']);
  });
});

describe('what a running cluster cannot change', () => {
  it('is refused with the reason, before anything is done', async () => {
    const file = await variant((document) => document.setIn(['spec', 'networking'], { podSubnet: '10.44.0.0/16' }));
    const run = await quorate(['apply', '--yes', '-f', file]);
    expect(run.exitCode).toBe(3);
    expect(run.stderr).toContain(
      'spec.networking.podSubnet: 10.42.0.0/16 to 10.44.0.0/16: nodes and pods have addresses',
    );
    expect(run.stderr).toContain('code: IMMUTABLE_CHANGE');
  });
});
