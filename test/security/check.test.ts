// The report of a new cluster, and of the same cluster with a mistake.
import { afterAll, describe, expect, it } from 'vitest';
import { useSharedCluster } from '../support/checks/health.ts';
import { notPassed, securityCheck } from '../support/checks/security.ts';
import { ADDRESSES, CLUSTER_FILE, mustOnMachine, onMachine, quorate } from '../support/cli.ts';
import { secretFiles } from '../support/hosts/other-users.ts';

useSharedCluster();

const CONF = '/etc/kubernetes/admin.conf';

afterAll(() => onMachine('cp2', `chmod 0600 ${CONF}`));

describe('security check', () => {
  it('sees every machine and the API, and no control fails', async () => {
    const { exitCode, report } = await securityCheck(CLUSTER_FILE);
    expect(notPassed(report)).toEqual([]);
    expect([exitCode, report.silent]).toEqual([0, []]);
  });

  it('finds a file that others can read, and its fix corrects it', async () => {
    await mustOnMachine('cp2', `chmod 0644 ${CONF}`);
    const { exitCode, report } = await securityCheck(CLUSTER_FILE, '--section', '1.1.13');
    expect(exitCode).toBe(7);
    expect(report.controls).toMatchObject([
      { state: 'failed', evidence: [{ found: `${CONF} has 0644`, machines: ['cp2'] }] },
    ]);
    const [, ...fix] = report.controls[0]?.fixes[0]?.split(' ') ?? [];
    expect(fix.slice(0, 3)).toEqual(['machine', 'exec', 'cp2']);
    const repaired = await quorate(['machine', 'exec', '-f', CLUSTER_FILE, ...fix.slice(2)]);
    expect(repaired.exitCode).toBe(0);
    expect((await securityCheck(CLUSTER_FILE, '--section', '1.1.13')).exitCode).toBe(0);
  });
});

it.each(Object.keys(ADDRESSES))('other users of %s can read no key and no data of etcd', async (machine) => {
  const { all, open } = await secretFiles(machine, CLUSTER_FILE);
  expect(all).not.toEqual([]);
  expect(open).toEqual([]);
});
