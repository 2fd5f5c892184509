// `make record-release`: adds the interface of this checkout to the lists of what has been released.
import { writeFileSync } from 'node:fs';
import { INTERFACES } from './interface.ts';
import { formatList, listPath, missingFrom, readList } from './list.ts';

const root = process.cwd();
for (const [name, read] of Object.entries(INTERFACES)) {
  const [released, current] = [readList(root, name), await read(root)];
  writeFileSync(listPath(root, name), formatList([...released, ...current]));
  console.log(`${name}: ${new Set(missingFrom(released, current)).size} entries added`);
}
