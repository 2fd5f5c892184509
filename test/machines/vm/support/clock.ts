// Sets the date of a VM whose clock falls behind, because quorate compares it with the operator's. Timeouts in the VM
// use its monotonic clock, which stays slow.
import { createSocket } from 'node:dgram';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const PORT = 12_300;
const UNIT = 'follow-clock.service';

/** Steps forward to each time that it receives. 96 is gettimeofday, and 164 settimeofday. */
const SCRIPT = `use Socket;
socket(S, PF_INET, SOCK_DGRAM, 0);
bind(S, sockaddr_in(${PORT}, INADDR_ANY));
while (recv(S, $ms, 20, 0)) {
  syscall(96, $now = pack('qq', 0, 0), 0);
  ($s, $us) = unpack('qq', $now);
  syscall(164, $new = pack('qq', $ms / 1000, $ms % 1000 * 1000), 0) if $ms - $s * 1000 - $us / 1000 > 200;
}
`;

const SERVICE = `[Service]
ExecStart=/usr/bin/perl /etc/follow-clock.pl
CPUSchedulingPolicy=fifo
CPUSchedulingPriority=50
OOMScoreAdjust=-1000
`;

export async function addClockFollower(root: string): Promise<void> {
  const units = join(root, 'etc/systemd/system');
  await writeFile(join(root, 'etc/follow-clock.pl'), SCRIPT);
  await writeFile(join(units, UNIT), SERVICE);
  await mkdir(join(units, 'multi-user.target.wants'), { recursive: true });
  await symlink(`../${UNIT}`, join(units, 'multi-user.target.wants', UNIT));
}

/** Sends this host's time until the result is called. */
export function leadClock(address: string): () => void {
  // Nothing answers during a reboot.
  const socket = createSocket('udp4').on('error', () => {});
  const timer = setInterval(() => socket.send(String(Date.now()), PORT, address, () => {}), 500);
  return () => {
    clearInterval(timer);
    socket.close();
  };
}
