import manifest from '../../package.json' with { type: 'json' };
import { QuorateError } from '../core/errors.ts';

/** quorate's own version, without a v. */
export const VERSION: string = manifest.version;

/** The commit that this was built from, with `-dirty` when its sources had been changed. Empty when unknown. */
export const COMMIT = process.env.QUORATE_COMMIT ?? '';

/** Throws HOST_TOOL_MISSING when Node is older than package.json asks for: npm only warns about that. */
export function requireNode(version: string): void {
  const minimum = manifest.engines.node.replace('>=', '');
  const rank = (text: string) => text.match(/\d+/g)?.reduce((sum, part, at) => sum + Number(part) / 1000 ** at, 0) ?? 0;
  if (rank(version) >= rank(minimum)) return;
  throw new QuorateError('HOST_TOOL_MISSING', `quorate needs Node.js ${minimum} or newer; this is ${version}`, {
    hint: 'install a newer Node.js: https://nodejs.org/en/download',
  });
}
