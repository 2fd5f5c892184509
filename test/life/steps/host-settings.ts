// spec.hostFiles and spec.hostSysctls on a running cluster.
import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { lastRun } from '../../support/checks/journal.ts';
import { CLUSTER_FILE, mustRun, onCluster } from '../../support/cli.ts';
import { kubectl } from '../../support/kubectl.ts';
import { atConsole, expectHostSettings } from '../host-settings.ts';
import { editFile, type Step } from '../step.ts';

const SECRET = 'blue-walrus';
const READ = 'cat /etc/issue.net /proc/sys/net/ipv4/tcp_fin_timeout; stat -c %a /etc/issue.net';

async function outputOf(...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await mustRun([...args, '-f', CLUSTER_FILE]);
  return stdout + stderr;
}

async function takeOver(original: string): Promise<void> {
  await editFile((document) => {
    const machines = ['cp2'];
    document.addIn(['spec', 'hostFiles'], { path: '/etc/issue.net', content: `${SECRET}\n`, mode: '0600', machines });
    document.addIn(['spec', 'hostSysctls'], { values: { 'net.ipv4.tcp_fin_timeout': 45 }, machines });
  });
  await atConsole('cp1', 'echo green-heron >> /etc/site/token; echo 5000 > /proc/sys/net/core/somaxconn');
  const plan = await outputOf('plan', '-o', 'json');
  expect(plan).toContain('/etc/site/token: changed by hand');
  expect(plan).toContain('net.core.somaxconn = 8192 (running: 5000)');
  const shown = {
    plan,
    up: await outputOf('up', '--yes'),
    journal: JSON.stringify(await lastRun()),
    records: await kubectl(['-n', 'kube-system', 'get', 'configmaps', '-o', 'yaml']),
    'the cluster.yaml for backups': await atConsole('cp1', 'cat /etc/quorate/cluster.yaml'),
  };
  const digest = createHash('sha256').update(`${SECRET}\n`).digest('hex').slice(0, 12);
  const secrets = new RegExp(`.{0,80}(${SECRET}|${digest}|open-sesame|green-heron)`);
  for (const [place, text] of Object.entries(shown)) expect(secrets.exec(text)?.[0], place).toBeUndefined();
  await expectHostSettings();
  expect([await atConsole('cp2', READ), await atConsole('cp3', READ)]).toEqual([`${SECRET}\n45\n600`, original]);
}

export const hostSettings: Step = {
  name: 'host-settings',
  title: 'up reverts a file and a sysctl that were changed by hand, shows no content, and restores originals',
  run: async () => {
    const text = await readFile(CLUSTER_FILE, 'utf8');
    const original = await atConsole('cp3', READ);
    await takeOver(original).finally(() => writeFile(CLUSTER_FILE, text));
    await onCluster('up', '--yes');
    expect(await atConsole('cp2', READ)).toBe(original);
  },
};
