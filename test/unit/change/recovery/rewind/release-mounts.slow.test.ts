// The script on real mounts. A process in a private mount namespace stands for a pod with a hostPath of /var/lib.
import { describe, expect, it, onTestFinished } from 'vitest';
import script from '../../../../../src/change/recovery/rewind/release-mounts.sh';
import { renderScript } from '../../../../../src/node/scripts/script.ts';
import { ChrootMachine, canChroot } from '../../../../helpers/machines/chroot-machine.ts';

const RELEASE = 'sh /release /var/lib/volume && echo released || echo refused';
const MOUNT = 'mkdir -p /var/lib/volume /other; mount -t tmpfs disk /var/lib/volume';
/** Returns once the process has its namespace. */
const hold = (first: string) =>
  `mkfifo /ready; unshare -m --propagation private sh -c '${first}; echo > /ready; exec /bin/sleep 600' >/dev/null &
  read -r _ < /ready`;

function run(...lines: readonly string[]) {
  const machine = new ChrootMachine();
  onTestFinished(() => machine.remove());
  machine.put('/release', renderScript(script, { UNRELEASED_PATH: '/run/quorate/unreleased' }));
  return machine.run(['sh', '-ec', lines.join('\n')]);
}

describe.skipIf(!canChroot())('release-mounts', () => {
  it('ends the copy of a mount in another namespace', () => {
    const count = 'grep -c " disk " /proc/$!/mountinfo || true';
    expect(run(MOUNT, hold(':'), count, RELEASE, count)).toMatchObject({ stdout: '1\nreleased\n0\n' });
  });

  it('fails while a process has the file system elsewhere, also in a second run', () => {
    const holder = hold('mount --bind /var/lib/volume /other');
    const again = 'sh /release && echo released || echo refused';
    const { stdout, stderr } = run(MOUNT, holder, RELEASE, again, 'kill $!; wait $! || true', again);
    expect(stdout, stderr).toBe('refused\nrefused\nreleased\n');
    expect(stderr).toMatch(/disk is still mounted for process \d+/);
  });

  it('accepts a file system that the host still uses, as that of a local volume', () => {
    expect(run(MOUNT, 'mount --bind /var/lib/volume /other', hold(':'), RELEASE).stdout).toBe('released\n');
  });
});
