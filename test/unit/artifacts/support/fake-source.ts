import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { binaryKey, makeStagingDir, storeInCache } from '../../../../src/artifacts/cache.ts';
import type { BinarySource } from '../../../../src/artifacts/source.ts';

/** A source that has the named binaries (content: `<source> <name>`) and remembers what it was asked for. */
export function fakeSource(
  name: BinarySource['name'],
  has: readonly string[] | 'everything',
  options: { reason?: string; remedy?: string; until?: Promise<void> } = {},
): BinarySource & { asked: string[] } {
  const asked: string[] = [];
  return {
    name,
    asked,
    async obtain(_ctx, wanted) {
      asked.push(...wanted.map((recipe) => recipe.name));
      await options.until;
      const failures = new Map();
      for (const recipe of wanted) {
        if (has !== 'everything' && !has.includes(recipe.name)) {
          failures.set(recipe, { reason: options.reason ?? 'not there', remedy: options.remedy });
          continue;
        }
        const path = join(await makeStagingDir(`${name}-${recipe.name}`), recipe.name);
        await writeFile(path, `${name} ${recipe.name}\n`);
        await storeInCache(binaryKey(recipe), path, { source: name, tookMs: 5 });
      }
      return failures;
    },
  };
}
