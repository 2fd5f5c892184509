// The scripts that tell monitoring about a machine, run here on directories of the test's own.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import fenceWatcherMetric from '../../../../../src/fence-watcher/fence-watcher-metric.sh';
import machineMetrics from '../../../../../src/node/addons/monitoring/machine-metrics.sh';
import { MACHINE_METRICS } from '../../../../../src/node/addons/monitoring/names.ts';
import virtualIpMetrics from '../../../../../src/node/load-balancers/virtual-ip-metrics.sh';
import { renderScript } from '../../../../../src/node/scripts/script.ts';
import { hasProgram } from '../../../../helpers/machines/programs.ts';
import { useDirectory } from '../../../../helpers/system/directory.ts';

const hasTools = ['jq', 'openssl'].every((name) => hasProgram(name));

const MACHINE_METRICS_SCRIPT = renderScript(machineMetrics);
const VIRTUAL_IP_METRICS_SCRIPT = renderScript(virtualIpMetrics);

const root = useDirectory();
beforeEach(() => {
  for (const path of ['etc/kubernetes/pki/etcd', 'var/lib/quorate/backup', 'var/lib/quorate/renewal'])
    mkdirSync(join(root, path), { recursive: true });
});

function run(script: string, args: readonly string[] = [], env: NodeJS.ProcessEnv = {}) {
  const here = script
    .replaceAll('/etc/kubernetes', `${root}/etc/kubernetes`)
    .replaceAll('/run/reboot-required', `${root}/reboot-required`)
    .replace('/run/quorate-metrics', `${root}/run/quorate-metrics`)
    .replace('BOOT_DIR=/boot', `BOOT_DIR=${root}/boot`)
    .replaceAll('/var/lib/', `${root}/var/lib/`);
  const result = spawnSync('sh', ['-c', here, 'script', ...args], {
    encoding: 'utf8',
    env: { ...process.env, ...env },
  });
  expect(result).toMatchObject({ status: 0, stderr: '' });
}

const metrics = (name: string) => readFileSync(join(root, `run/quorate-metrics/${name}.prom`), 'utf8');
const samples = (name: string) =>
  metrics(name)
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'));

/** A certificate that ends after so many days. */
function certificate(path: string, days: number): string {
  const out = join(root, 'etc/kubernetes', path);
  const subject = ['-subj', '/CN=test', '-days', String(days), '-keyout', '/dev/null'];
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
  execFileSync('openssl', ['req', '-x509', ...key, ...subject, '-out', out], { stdio: 'ignore' });
  return readFileSync(out, 'utf8');
}

const daysFromNow = (line = '') => Math.round((Number(line.split(' ').at(-1)) - Date.now() / 1000) / 86_400);

describe.skipIf(!hasTools)('what a machine tells of itself (needs jq and openssl)', () => {
  it('is when its certificates end, those inside kubeconfigs too, by the names that kubeadm has', () => {
    certificate('pki/apiserver.crt', 100);
    certificate('pki/etcd/peer.crt', 200);
    const data = Buffer.from(certificate('admin.tmp', 300)).toString('base64');
    writeFileSync(join(root, 'etc/kubernetes/admin.conf'), `users:\n- user:\n    client-certificate-data: ${data}\n`);
    writeFileSync(join(root, 'etc/kubernetes/kubelet.conf'), 'users: []\n');
    run(MACHINE_METRICS_SCRIPT);
    const lines = samples('certificates');
    expect(lines.map((line) => /name="([^"]+)"/.exec(line)?.[1])).toEqual(['apiserver', 'etcd/peer', 'admin.conf']);
    expect(lines.map(daysFromNow)).toEqual([100, 200, 300]);
  });

  it('is whether it needs a reboot', () => {
    run(MACHINE_METRICS_SCRIPT);
    expect(samples('reboot')).toEqual([`${MACHINE_METRICS.rebootRequired} 0`]);
    writeFileSync(join(root, 'reboot-required'), '');
    run(MACHINE_METRICS_SCRIPT);
    expect(samples('reboot')).toEqual([`${MACHINE_METRICS.rebootRequired} 1`]);
  });

  it('is the conditions of its Node, and not ready if it cannot read them', () => {
    const conditions = Object.entries({ NetworkUnavailable: 'False', DiskPressure: 'True', Ready: 'Unknown' });
    const node = { status: { conditions: conditions.map(([type, status]) => ({ type, status })) } };
    const told = (kubectl: string) => {
      writeFileSync(join(root, 'kubectl'), `#!/bin/sh\n${kubectl}\n`, { mode: 0o755 });
      run(MACHINE_METRICS_SCRIPT, [], { NODE_NAME: 'w1', PATH: `${root}:${process.env.PATH}` });
      return samples('node').map((line) => line.replace(MACHINE_METRICS.nodeCondition, ''));
    };
    expect(told(`echo '${JSON.stringify(node)}'`)).toEqual(['{condition="DiskPressure"} 1', '{condition="Ready"} 0']);
    expect(told(`echo '${JSON.stringify(node).replace('Unknown', 'True')}'`)[1]).toBe('{condition="Ready"} 1');
    expect(told('echo refused >&2; exit 1')).toEqual(['{condition="Ready"} 0']);
  });

  it('is read again only when a file has become another one', () => {
    certificate('pki/apiserver.crt', 100);
    run(MACHINE_METRICS_SCRIPT);
    const path = join(root, 'run/quorate-metrics/certificates.prom');
    writeFileSync(path, 'as it was\n');
    run(MACHINE_METRICS_SCRIPT);
    expect(metrics('certificates')).toBe('as it was\n');
    certificate('pki/apiserver.crt', 50);
    run(MACHINE_METRICS_SCRIPT);
    expect(samples('certificates').map(daysFromNow)).toEqual([50]);
  });

  it('is how backups, rehearsals and renewals ended; a rehearsal that fails does not undo the one before it', () => {
    const write = (path: string, value: object) =>
      writeFileSync(join(root, 'var/lib/quorate', path), JSON.stringify(value));
    write('backup/state.json', {
      lastAttempt: '2026-11-20T12:00:00Z',
      outcome: 'failed',
      lastSuccess: '2026-11-20T06:00:00Z',
    });
    write('backup/rehearsal.json', { at: '2026-11-20T07:00:00.123Z', outcome: 'ok', archive: 'a' });
    write('renewal/state.json', { lastAttempt: '2026-11-20T02:17:00Z', outcome: 'postponed', renewed: [] });
    run(MACHINE_METRICS_SCRIPT);
    const rehearsed = `quorate_rehearsal_last_success_timestamp_seconds ${Date.parse('2026-11-20T07:00:00Z') / 1000}`;
    expect(samples('states')).toEqual([
      `quorate_backup_last_success_timestamp_seconds ${Date.parse('2026-11-20T06:00:00Z') / 1000}`,
      'quorate_backup_last_attempt_success 0',
      rehearsed,
      'quorate_rehearsal_last_attempt_success 1',
      'quorate_renewal_last_attempt_success 1',
    ]);
    write('backup/rehearsal.json', { at: '2026-11-21T07:00:00Z', outcome: 'failed', archive: 'bb' });
    run(MACHINE_METRICS_SCRIPT);
    expect(samples('states')).toEqual(expect.arrayContaining(['quorate_rehearsal_last_attempt_success 0', rehearsed]));
  });

  it.skipIf(!hasProgram('ip'))('is whether it holds the virtual IP, on machines that may', () => {
    run(MACHINE_METRICS_SCRIPT);
    expect(existsSync(join(root, 'run/quorate-metrics/held.prom'))).toBe(false);
    run(MACHINE_METRICS_SCRIPT, [], { VIRTUAL_IP: '127.0.0.1' });
    expect(samples('held')).toEqual(['quorate_virtual_ip_held 1']);
    expect(samples('taken')).toEqual(['quorate_virtual_ip_taken_total 0']);
    run(MACHINE_METRICS_SCRIPT, [], { VIRTUAL_IP: '192.0.2.1' });
    expect(samples('held')).toEqual(['quorate_virtual_ip_held 0']);
  });
});

it("publishes the time of the fence watcher's heartbeat, and the nodes that it reports", () => {
  const before = Math.floor(Date.now() / 1000);
  run(renderScript(fenceWatcherMetric), ['w1 w2', 'w2']);
  const [name, seconds] = samples('fence-watcher')[0]?.split(' ') ?? [];
  expect([name, Number(seconds) >= before]).toEqual([MACHINE_METRICS.fenceWatcherSeen, true]);
  expect(samples('fence-watcher').slice(1)).toEqual([
    'quorate_fence_check_failed{node="w1"} 1',
    'quorate_fence_check_failed{node="w2"} 1',
    'quorate_fence_impossible{node="w2"} 1',
  ]);
});

it('writes every metric that alerts and dashboards read', () => {
  const scripts = MACHINE_METRICS_SCRIPT + VIRTUAL_IP_METRICS_SCRIPT + fenceWatcherMetric;
  expect(Object.values(MACHINE_METRICS).filter((name) => !scripts.includes(name))).toEqual([]);
});

describe('what keepalived tells', () => {
  it('is counted when it is MASTER, and said at once', () => {
    for (const state of ['MASTER', 'BACKUP', 'MASTER', 'FAULT'])
      run(VIRTUAL_IP_METRICS_SCRIPT, ['INSTANCE', 'kube_apiserver', state, '250']);
    expect(samples('taken')).toEqual(['quorate_virtual_ip_taken_total 2']);
    expect(samples('held')).toEqual(['quorate_virtual_ip_held 0']);
  });
});
