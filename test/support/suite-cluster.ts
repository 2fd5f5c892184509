// A cluster that lasts as long as a suite. QUORATE_TEST_KEEP=1 keeps it, so that the next run starts at once.

import { traces } from './checks/host-state.ts';
import { mustRun } from './cli.ts';

/** Builds the cluster and returns the function that removes it. */
export async function buildForSuite(name: string, file: string): Promise<() => Promise<void>> {
  const remove = async () => {
    if (process.env.QUORATE_TEST_KEEP !== undefined) return;
    await mustRun(['down', '--yes', '-f', file]);
    const left = await traces(name);
    if (left.length > 0) throw new Error(`quorate down has left:\n${left.join('\n')}`);
  };
  try {
    await mustRun(['up', '--yes', '-f', file]);
  } catch (error) {
    // Vitest has no teardown for a setup that failed.
    await remove().catch((failure: unknown) => process.stderr.write(`${String(failure)}\n`));
    throw error;
  }
  return remove;
}

/** The same for a global setup. The test runner may hand the cluster over to the next file. */
export async function buildShared(name: string, file: string): Promise<(() => Promise<void>) | undefined> {
  const remove = await buildForSuite(name, file);
  return process.env.QUORATE_TEST_HAND_OVER === undefined ? remove : undefined;
}
