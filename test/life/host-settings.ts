// The host file and the sysctl of cluster `life` (test/support/clusters.ts).
import { expect } from 'vitest';
import { silentContext } from '../../src/core/context.ts';
import { rack } from '../support/hosts/site.ts';
import { nodeNames } from './machines.ts';

/** Runs a script at the host's console, and returns its output. */
export async function atConsole(name: string, script: string): Promise<string> {
  const { stdout } = await rack.console(name).exec(silentContext(), ['sh', '-ec', script], { timeoutMs: 120_000 });
  return stdout.trim();
}

/** A replaced host has only what quorate has put there, and a rebooted one only what lasts. */
export async function expectHostSettings(): Promise<void> {
  const script = "cat /etc/site/token /proc/sys/net/core/somaxconn; stat -c '%a %U:%G' /etc/site/token";
  for (const name of await nodeNames())
    expect(await atConsole(name, script), name).toBe('open-sesame\n8192\n640 root:adm');
}
