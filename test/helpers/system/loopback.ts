/** A /24 of loopback addresses that no other test process of this host has at the same time: `127.88.0`. */
export function loopbackNetwork(): string {
  return `127.${64 + ((process.pid >> 8) % 128)}.${process.pid % 256}`;
}
