// self-report.sh on the files of cgroup v2, as the kernel's cgroup-v2.rst describes them.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readMachineReport } from '../../../src/diagnosis/gather/machine-report.ts';
import { recordingContext } from '../../helpers/context.ts';
import { ChrootMachine, canChroot } from '../../helpers/machines/chroot-machine.ts';

const MIB = 1024 ** 2;
const SYSTEMD = [
  'kubepods.slice',
  'kubepods-burstable.slice/kubepods-burstable-pod1.slice',
  'cri-containerd-1.scope',
] as const;
const CGROUPFS = ['kubepods', 'burstable/pod1', '1'] as const;

const memoryStat = (anon: number): string =>
  `anon ${anon}\nfile ${900 * MIB}\nanon_thp 2097152\ninactive_anon 4096\nactive_anon 8192\n`;

describe.runIf(canChroot())('with cgroup v2', () => {
  let host: ChrootMachine;
  beforeEach(() => {
    host = new ChrootMachine();
    host.fake('journalctl', '');
    host.fake('pgrep', 'echo kube-apiserver | grep -qxE "$2" && echo 1 kube-apiserver');
    host.put('/meminfo', `MemTotal: ${8192 * 1024} kB\nMemFree: 1 kB\nMemAvailable: ${6144 * 1024} kB\n`);
    host.boot = 'mount --bind /cgroup /proc/1/cgroup; mount --bind /meminfo /proc/meminfo';
  });
  afterEach(() => host.remove());

  function putGroup(group: string, files: Readonly<Record<string, string | number>>): void {
    for (const [name, value] of Object.entries(files)) host.put(`/sys/fs/cgroup/${group}/${name}`, `${value}\n`);
  }

  function putApiServer([pods, pod, container]: readonly [string, string, string], limit: number | 'max'): void {
    const group = `${pods}/${pod}/${container}`;
    host.put('/cgroup', `0::/${group}\n`);
    putGroup('.', { 'cgroup.controllers': 'cpu memory pids', 'memory.stat': memoryStat(700 * MIB) });
    putGroup(pods, { 'pids.current': 90, 'pids.max': 30_000 });
    putGroup(`${pods}/${pod}`, { 'pids.current': 21, 'pids.max': 4096 });
    putGroup(group, {
      'pids.current': 20,
      'pids.max': 'max',
      'memory.max': limit,
      'memory.stat': memoryStat(400 * MIB),
    });
  }

  async function gauges(resource: string, allowedBytes?: number): Promise<unknown> {
    const report = await readMachineReport(recordingContext(), host.machine, [], allowedBytes);
    return report.gauges.flatMap((one) => (one.resource === resource ? [[one.component, one.used, one.limit]] : []));
  }

  it.each([
    [2048 * MIB, 2048 * MIB],
    ['max', 0],
  ] as const)('memory.max %s is read, and the page cache does not count', async (written, limit) => {
    putApiServer(SYSTEMD, written);
    expect(await gauges('memory')).toEqual([
      ['kube-apiserver', 400 * MIB, limit],
      ['machine', 2048 * MIB, 8192 * MIB],
    ]);
  });

  it.each([[SYSTEMD], [CGROUPFS]])('the task limits of the pod and of all pods are read in %j', async (layout) => {
    putApiServer(layout, 'max');
    expect(await gauges('tasks')).toEqual([
      ['kube-apiserver', 21, 4096],
      ['pods', 90, 30_000],
    ]);
  });

  it.each([
    ['its own cgroup', 1024 * MIB, undefined],
    ['a cgroup that it cannot see', 'max', 1024 * MIB],
  ])('a machine that is a container has the limit of %s', async (_where, own, allowedBytes) => {
    putApiServer(SYSTEMD, 'max');
    putGroup('.', { 'memory.max': own });
    expect(await gauges('memory', allowedBytes)).toContainEqual(['machine', 700 * MIB, 1024 * MIB]);
  });
});
