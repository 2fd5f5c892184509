// Logs on a machine's disk, as the kubelet lays them out.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { type LogComponent, logArguments } from '../../../src/machines/log.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const disk = useDirectory();
beforeEach(() => {
  const logs = {
    'kube-system_etcd-cp1_0a1b/etcd/0.log': 'etcd',
    'kube-system_cilium-x7k2v_0a1b/cilium-agent/0.log': 'agent',
    'kube-system_cilium-x7k2v_0a1b/install-cni-binaries/0.log': 'plugin',
    'kube-system_cilium-operator-5d9f-abcde_0a1b/cilium-operator/0.log': 'operator',
    'kube-flannel_kube-flannel-ds-qwert_0a1b/kube-flannel/0.log': 'flannel',
    // Of a user.
    'default_db-0_0a1b/etcd/0.log': 'another etcd',
  };
  for (const [path, text] of Object.entries(logs)) {
    const file = join(disk, 'var/log/pods', path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${text}\n`);
  }
});

it.each<[LogComponent, 'control-plane' | 'worker', string]>([
  ['etcd', 'control-plane', 'etcd'],
  ['cilium-agent', 'worker', 'agent'],
  ['cilium-operator', 'worker', 'operator'],
  ['kube-flannel', 'worker', 'flannel'],
])('%s on a %s is read from its pod', (component, role, text) => {
  const [program = '', ...args] = logArguments({ role }, { component, lines: 10, follow: false }, disk);
  expect(execFileSync(program, args, { encoding: 'utf8' })).toBe(`${text}\n`);
});
