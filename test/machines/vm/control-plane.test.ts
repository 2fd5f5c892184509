// The VM is the user's server, as the only control plane. Each step needs the one before it.
import { rm } from 'node:fs/promises';
import { afterAll, describe, expect, it } from 'vitest';
import { makeLab } from '../drivers/ssh-subject.ts';
import { addImagesOf } from './support/preload.ts';
import { useServer } from './support/server.ts';

const PREFIX = '172.29.79';
const { keyPath, directory } = makeLab();
const server = useServer('vm-single', {
  name: 'single',
  prefix: PREFIX,
  keyPath,
  clock: 'slow, dated',
  add: addImagesOf('vm-single'),
});
afterAll(() => rm(directory, { recursive: true }));

describe('Debian 13 as the control plane', () => {
  it('becomes a healthy cluster, with etcd on its own disk', async () => {
    const { vm, up } = server();
    await up('cp1');
    expect(await vm.must('findmnt -n -o SOURCE --target /var/lib/etcd/member')).toBe('/dev/vdb');
  });

  it('runs a pod, and saves a backup', async () => {
    const { operator, startPod } = server();
    await startPod('cp1');
    await operator.must(['backup', 'save']);
    expect(await operator.must(['backup', 'verify', 'latest'])).toContain('is intact');
  });

  it("is unhealthy when etcd's disk is almost full", async () => {
    const { vm, operator } = server();
    await vm.must('fallocate --length 3G /var/lib/etcd/filler');
    const { all } = await operator.run(['health']);
    await vm.must('rm /var/lib/etcd/filler');
    expect(all).toMatch(/cp1 has \d+ MiB left below \/var\/lib\/etcd/);
  });

  it('is healthy after a reboot, and holds the virtual IP', async () => {
    const { vm, expectHealthyAfterReboot } = server();
    await expectHealthyAfterReboot();
    expect(await vm.must('ip -o -4 address')).toContain(`${PREFIX}.10/`);
  });

  it('is as it was after down, apart from what the manual names', () => server().expectAsBeforeAfterDown());
});
