// A folder that fits on one screen can be read. A fuller one has more than one subject.
import { readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from './sources.ts';

const MAX_ENTRIES = 25;

/** Lists in which a reader looks up a name. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  'src/cli/commands': 'an entry for each command',
  'src/node/scripts/lib': 'scripts include these as lib/NAME.sh',
  'test/unit': 'a folder for each one of src/',
};

function crowdedBelow(folder: string): readonly string[] {
  const entries = readdirSync(folder, { withFileTypes: true });
  const below = entries.filter((entry) => entry.isDirectory()).flatMap(({ name }) => crowdedBelow(join(folder, name)));
  return entries.length > MAX_ENTRIES ? [relative(ROOT, folder), ...below] : below;
}

it(`no folder of src/ or test/ has more than ${MAX_ENTRIES} entries: group them by subject`, () => {
  const crowded = ['src', 'test'].flatMap((top) => crowdedBelow(join(ROOT, top)));
  expect(crowded.sort()).toEqual(Object.keys(EXCEPTIONS).sort());
});
