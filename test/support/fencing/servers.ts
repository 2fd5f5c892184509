import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

/** The PostgreSQL servers of a rack. Its hosts share this kernel, and each container has its own PID namespace. */
export function countServers(rack: string): number {
  const namespaces = readdirSync('/proc').flatMap((pid) => {
    try {
      const isServer = readFileSync(`/proc/${pid}/comm`, 'utf8') === 'postgres\n';
      return isServer && readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(rack)
        ? readlinkSync(`/proc/${pid}/ns/pid`)
        : [];
    } catch {
      return [];
    }
  });
  return new Set(namespaces).size;
}
