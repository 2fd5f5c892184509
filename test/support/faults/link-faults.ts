// Faults of a host's link. They are on the rack's bridge, so the host's own firewall does not give them away.
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import type { Rack } from '../hosts/rack.ts';

const DROPPED = {
  'cut-off': '',
  lossy: 'numgen random mod 100 < 20',
  'no-vxlan': 'udp dport 8472',
} as const;
const DOWN_MS = 8_000;
const UP_MS = 4_000;

export type LinkFault = keyof typeof DROPPED | 'flapping';
/** Ends a fault. It can be called again. */
export type Mend = () => Promise<void>;

/** The fault outlasts a power cycle of the host. */
export async function breakLink(rack: Rack, name: string, fault: LinkFault): Promise<Mend> {
  const link = rack.link(name);
  if (fault === 'flapping') return flap(link);
  const table = `table bridge fault-${link}`;
  const removal = `${table}\ndelete ${table}\n`;
  const rules = `${table} {
    chain sent {
      type filter hook prerouting priority -400; iifname "${link}" ${DROPPED[fault]} drop
    }
    chain received {
      type filter hook postrouting priority -400; oifname "${link}" ${DROPPED[fault]} drop
    }
  }\n`;
  await execa('nft', ['-f', '-'], { input: removal + rules });
  return async () => {
    await execa('nft', ['-f', '-'], { input: removal });
  };
}

function flap(link: string): Mend {
  const stop = new AbortController();
  const hold = async (state: 'up' | 'down', ms: number) => {
    // A host that is off has no link.
    await execa('ip', ['link', 'set', link, state], { reject: false });
    await sleep(ms, undefined, { signal: stop.signal }).catch(() => {});
  };
  const repeat = async () => {
    while (!stop.signal.aborted) {
      await hold('down', DOWN_MS);
      await hold('up', UP_MS);
    }
  };
  const done = repeat();
  return () => {
    stop.abort();
    return done;
  };
}
