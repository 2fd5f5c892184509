// A process that takes all memory, with the OOM score of the control plane's pods.
import { expect } from 'vitest';
import { until } from '../../../support/wait.ts';
import { VM_DEADLINE, type Vm } from './vm.ts';

export const RUNAWAY = ['dd', 'if=/dev/zero', 'of=/dev/null', 'bs=16G', 'count=1', 'iflag=fullblock'] as const;
export const CRITICAL_POD_SCORE = -997;
/** The kernel kills a process rather than evict pages that are younger than this. */
const KEEP_PAGES_MS = '/sys/kernel/mm/lru_gen/min_ttl_ms';

/** `units`: they must keep their processes. Prints what the kernel has killed. */
export async function expectToOutliveRunaway(
  vm: Vm,
  units: readonly string[],
  start: () => Promise<unknown>,
): Promise<void> {
  const processes = () =>
    vm.must(`for unit in ${units.join(' ')}; do
  pid=$(systemctl show --value --property MainPID $unit)
  echo $unit $pid $(pgrep --parent $pid --exact 'haproxy|keepalived') score $(cat /proc/$pid/oom_score_adj)
done`);
  const before = await processes();
  expect(before).toMatch(/^(\S+( [1-9]\d*)+ score -(999|1000)\n?)+$/);
  // The kernel kills the host's other services first, and the VM loses its address with the DHCP client.
  await vm.must('for pid in $(pgrep -x dhcpcd); do echo -1000 > /proc/$pid/oom_score_adj; done');
  // Otherwise the emulated machine thrashes for minutes before each kill. The choice of the victim stays the same.
  await vm.must(`echo 3600000 > ${KEEP_PAGES_MS}`);
  await start();
  const kills = "dmesg | grep -o 'Killed process .*'";
  const ofRunaway = `total-vm:167[0-9]{5}kB.*oom_score_adj:${CRITICAL_POD_SCORE}`;
  const isKilled = () => vm.must(`${kills} | grep -E '${ofRunaway}'`);
  await until('the kernel has killed the runaway', isKilled, { ...VM_DEADLINE, everyMs: 15_000 });
  await vm.must(`echo 0 > ${KEEP_PAGES_MS}`);
  const journal = `journalctl --boot --quiet ${units.map((unit) => `--unit ${unit}`).join(' ')} | grep 'OOM killer' || true`;
  process.stdout.write(`${before}\n${await vm.must(kills)}\n${await vm.must(journal)}\n`);
  expect(await processes()).toBe(before);
}
