// Upgrades by earlier releases have left snapshots of etcd that are not encrypted.
import { expect, it } from 'vitest';
import { mustOnMachine, onCluster } from '../support/cli.ts';
import { useSharedCluster } from '../support/health.ts';

useSharedCluster();

const DIRECTORY = '/var/lib/quorate/snapshots';
const OLD = 'before-v1.36.1-to-v1.36.3-20261120T120000Z.db';

it('up deletes such a snapshot in a step of its plan, once a backup is newer', async () => {
  await mustOnMachine('cp1', `mkdir -p ${DIRECTORY}; cd ${DIRECTORY}; touch mine.db; touch -d tomorrow ${OLD}`);
  try {
    await onCluster('etcd', 'snapshot', 'save');
    expect(await onCluster('plan')).not.toContain(OLD);
    await mustOnMachine('cp1', `touch -d yesterday ${DIRECTORY}/*`);
    expect(await onCluster('plan')).toContain(OLD);
    await onCluster('up', '--yes');
    expect((await mustOnMachine('cp1', `ls ${DIRECTORY}`)).trim()).toBe('mine.db');
  } finally {
    await mustOnMachine('cp1', `rm -r ${DIRECTORY}`);
  }
});
