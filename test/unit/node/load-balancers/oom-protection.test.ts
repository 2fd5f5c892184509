import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { sshdOomPolicy } from '../../../../src/node/host/sshd.ts';
import type { DriverKind } from '../../../../src/spec/types.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { everyFile, fileOf, filesOn, machineOf, makeFacts } from '../helpers.ts';

/** The kubelet's score for node-critical pods (pkg/kubelet/qos/policy.go). */
const CRITICAL_PODS = -997;

function dropInOf(type: 'haproxy' | 'nginx', unit: string): string {
  const spec = makeSpec({ overrides: { loadBalancer: { type } } });
  const files = everyFile(spec, machineOf(spec, 'cp1'), makeFacts());
  return files.flatMap(({ path, content }) => (path.includes(`/${unit}.service.d/`) ? String(content) : [])).join('');
}

it.each([
  ['haproxy', 'haproxy'],
  ['haproxy', 'keepalived'],
  ['nginx', 'nginx'],
] as const)('with %s, the kernel kills every pod before %s', (type, unit) => {
  expect(Number(/^OOMScoreAdjust=(.+)$/m.exec(dropInOf(type, unit))?.[1])).toBeLessThan(CRITICAL_PODS);
});

it('systemd does not stop sshd of a host over SSH when the kernel has killed a login', () => {
  const spec = makeSpec();
  const filesWith = (driver: DriverKind) => filesOn(spec, { ...machineOf(spec, 'w1'), driver }, sshdOomPolicy);
  expect(fileOf(filesWith('ssh'), '/etc/systemd/system/ssh.service.d/20-quorate-oom.conf')).toContain(
    '[Service]\nOOMPolicy=continue\n',
  );
  expect(filesWith('local')).toEqual([]);
});

it.runIf(process.platform === 'linux')('a reload sets the score of the main process and of its children', async () => {
  const main = spawn('sh', ['-c', 'sleep 600 & echo $!; wait'], { detached: true });
  onTestFinished(() => void process.kill(-(main.pid ?? expect.fail())));
  const child = Number(await once(main.stdout, 'data'));
  const [, script = ''] = /^ExecReload=-\/bin\/sh -c '(.+)'$/m.exec(dropInOf('haproxy', 'haproxy')) ?? [];
  // systemd reads $$ as $. Without CAP_SYS_RESOURCE, a score can only rise.
  const runnable = script.replaceAll('$$', '$').replace('-999', '1000');
  spawnSync('sh', ['-c', runnable], { env: { PATH: process.env.PATH, MAINPID: String(main.pid) } });
  expect([main.pid, child].map((pid) => Number(readFileSync(`/proc/${pid}/oom_score_adj`, 'utf8')))).toEqual([
    1000, 1000,
  ]);
});
