// A cluster whose certificates expired while it was off: the same ones, issued two years ago.

import { openFleet } from '../../../src/change/open/open-fleet.ts';
import { silentContext } from '../../../src/core/context.ts';
import { leafCertificatesOf } from '../../../src/pki/expected.ts';
import { issueCertificates } from '../../../src/pki/issue.ts';
import { SHARED_PATHS } from '../../../src/pki/names.ts';
import { parseSharedMaterial } from '../../../src/pki/shared.ts';
import { loadSpec } from '../../../src/spec/load.ts';
import { CLUSTER_FILE } from '../cli.ts';

const YEAR_MS = 365 * 86_400_000;

/** Writes them to these machines; programs that run keep what they have in memory. */
export async function expireCertificates(names: readonly string[]): Promise<void> {
  const ctx = silentContext();
  const { spec } = await loadSpec(CLUSTER_FILE);
  const fleet = openFleet(ctx, spec);
  const shared = await Promise.all(
    SHARED_PATHS.map(async (path) => [path, await fleet.machine('cp1').readFile(ctx, path)] as const),
  );
  const material = await parseSharedMaterial(Object.fromEntries(shared), ctx);
  for (const machine of spec.machines.filter(({ name }) => names.includes(name))) {
    const files = await issueCertificates(material, spec, leafCertificatesOf(spec, machine), {
      nowMs: Date.now() - 2 * YEAR_MS,
    });
    await fleet.machine(machine.name).writeFiles(ctx, files);
  }
}
