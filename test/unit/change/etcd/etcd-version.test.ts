// Members of etcd 3.6 and 3.7 in one cluster, with a model of what etcd does: it goes to a new minor version once all
// members have it, refuses older members from then on, and goes back when it is told to.
import { describe, expect, it } from 'vitest';
import { prepareEtcdVersion } from '../../../../src/change/etcd/etcd-version.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();

interface Cluster {
  versions: (string | undefined)[];
  storage: string;
  target?: string;
}

/** A machine whose etcdctl talks to the model. Each look takes the cluster one step further. */
function machineOf(cluster: Cluster, commands: string[]): Machine {
  const advance = () => {
    const minors = cluster.versions.map((version) => version?.split('.')[1]);
    if (minors.includes(undefined)) return;
    cluster.storage = `3.${Math.min(...minors.map(Number), cluster.target === undefined ? 99 : 6)}.0`;
  };
  const status = (version: string, id: number) => ({
    Endpoint: `https://10.0.0.${id}:2379`,
    Status: {
      header: { member_id: String(id) },
      version,
      storageVersion: cluster.storage,
      downgradeInfo: cluster.target === undefined ? {} : { enabled: true, targetVersion: `${cluster.target}.0` },
    },
  });
  const exec = async (_ctx: unknown, argv: readonly string[]) => {
    const line = argv.join(' ');
    const members = cluster.versions.map((_version, id) => ({
      ID: String(id),
      clientURLs: [`https://10.0.0.${id}:2379`],
    }));
    if (line.includes('member list')) return { stdout: JSON.stringify({ members }), exitCode: 0 };
    if (line.includes('alarm list')) return { stdout: '{}', exitCode: 0 };
    const [, verb, target] = / downgrade (\S+) ?(\S*)/.exec(line) ?? [];
    if (verb === undefined) {
      advance();
      const answers = cluster.versions.flatMap((version, id) => (version === undefined ? [] : [status(version, id)]));
      return { stdout: JSON.stringify(answers), exitCode: 0 };
    }
    commands.push(`${verb} ${target}`.trim());
    if (verb === 'cancel') delete cluster.target;
    else if (cluster.storage === '3.7.0') cluster.target = target;
    return { stdout: '', exitCode: 0 };
  };
  return { name: 'cp1', exec } as unknown as Machine;
}

async function admit(cluster: Cluster, version: string): Promise<readonly string[]> {
  const commands: string[] = [];
  await prepareEtcdVersion(silentContext(), [machineOf(cluster, commands)], version);
  return commands;
}

describe('a member of another minor version', () => {
  it('needs nothing while an older member keeps the cluster back', async () => {
    expect(await admit({ versions: ['3.7.4', '3.6.16', '3.6.16'], storage: '3.6.0' }, '3.7.4')).toEqual([]);
    expect(await admit({ versions: ['3.7.4', '3.7.4', '3.6.16'], storage: '3.6.0' }, '3.6.16')).toEqual([]);
  });

  it('is let in after the others have gone back, when all had the new version', async () => {
    const cluster: Cluster = { versions: ['3.7.4', '3.7.4', '3.7.4'], storage: '3.6.0' };
    expect(await admit(cluster, '3.6.16')).toContain('enable 3.6');
    expect(cluster).toMatchObject({ storage: '3.6.0', target: '3.6' });
  });

  it('ends a way back that was left behind, so that the upgrade can finish', async () => {
    const cluster: Cluster = { versions: ['3.7.4', '3.7.4', '3.6.16'], storage: '3.6.0', target: '3.6' };
    expect(await admit(cluster, '3.7.4')).toEqual(['cancel']);
  });

  it('is not held up by a member that is down before the cluster has gone on', async () => {
    expect(await admit({ versions: ['3.7.4', '3.7.4', undefined], storage: '3.6.0' }, '3.6.16')).toEqual([]);
  });
});
