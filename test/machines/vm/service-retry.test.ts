// The retry rules on Debian's own kernel, without a cluster. Each step needs the one before it.
import { readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { filesOf } from '../../../src/node/component.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { network } from '../../../src/node/network/network.ts';
import { podNetwork } from '../../../src/node/network/pod-network.ts';
import { RETRY_UNIT, serviceRetry } from '../../../src/node/network/service-retry.ts';
import { demoSpec } from '../../../src/spec/init.ts';
import type { MachineSpec } from '../../../src/spec/types.ts';
import { until } from '../../support/wait.ts';
import { makeLab } from '../drivers/ssh-subject.ts';
import { stockTree } from './support/system.ts';
import { startVm, VM_DEADLINE, type Vm } from './support/vm.ts';

const COUNT = 400;
const LIST = 'nft -t list table inet quorate_retry';
const support = (name: string) => readFile(join(import.meta.dirname, 'support', name), 'utf8');
let vm: Vm;

/** Returns the share of connections that succeed. */
async function connect(title: string, host: string, port: number, count = COUNT): Promise<number> {
  const command = `ip netns exec client python3 - ${host} ${port} ${count}`;
  const seconds = JSON.parse(await vm.must(command, await support('connect.py'))) as readonly number[];
  const quick = seconds.filter((one) => one < 5).length;
  const slowest = Math.max(...seconds).toFixed(1);
  process.stdout.write(
    `${title}: ${seconds.length} of ${count} connect, ${quick} within 5 s, the last in ${slowest} s\n`,
  );
  return seconds.length / count;
}

beforeAll(async () => {
  const { keyPath, directory } = makeLab();
  vm = await startVm({ name: 'retry', tree: await stockTree(), prefix: '10.93.12', keyPath });
  process.stdout.write(`kernel ${await vm.must('uname -r')}\n`);
  return async () => {
    await vm.remove();
    await rm(directory, { recursive: true });
  };
});

it('loads the rules at boot', async () => {
  const spec = demoSpec();
  const input = { spec, whole: spec, machine: spec.machines.at(-1) as MachineSpec, facts: {} as MachineFacts };
  for (const { path, mode, content } of [network, podNetwork, serviceRetry].flatMap((one) => filesOf(one, input)))
    await vm.must(`mkdir -p ${dirname(path)} && cat > ${path} && chmod ${mode.toString(8)} ${path}`, String(content));
  await vm.must(`systemctl enable quorate-network ${RETRY_UNIT}`);
  await vm.reboot();
  expect(await vm.must(LIST)).toContain('first_attempts');
});

it('loads them again after nftables.service has flushed the ruleset', async () => {
  await vm.must('nft flush ruleset && systemctl restart nftables');
  expect(await until('the rules are loaded', () => vm.must(LIST), VM_DEADLINE)).toContain('first_attempts');
  await vm.must('cat > service.sh && sh service.sh', await support('service.sh'));
});

it.each(['10.43.0.1', 'fd43::1'])('gets connections to %s past a dead endpoint', async (host) => {
  expect(await connect(host, host, 80)).toBeGreaterThan(0.9);
});

it('reaches an endpoint that responds after 2 s', async () => {
  expect(await connect('slow endpoint', '10.43.0.1', 81, 20)).toBe(1);
});

it('helps clients that retransmit as Linux did before 6.5', async () => {
  await vm.must('ip netns exec client sysctl -w net.ipv4.tcp_syn_linear_timeouts=0');
  expect(await connect('exponential backoff', '10.43.0.1', 80)).toBeGreaterThan(0.8);
});

it('keeps the firewall on a kernel that refuses the rules, where half of the connections fail', async () => {
  await vm.must(`systemctl stop ${RETRY_UNIT} && echo 'install nft_limit /bin/false' > /etc/modprobe.d/test.conf`);
  await until('the module is unloaded', () => vm.must('rmmod nft_limit'), VM_DEADLINE);
  await vm.must(`systemctl restart quorate-network ${RETRY_UNIT} && nft list table inet quorate && ! ${LIST}`);
  expect(await connect('without the rules', '10.43.0.1', 80)).toBeLessThan(0.65);
});
