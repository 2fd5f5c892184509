// `make record-release`: writes the interface of this checkout as the lists of what has been released.
import { writeFileSync } from 'node:fs';
import { INTERFACES } from './interface.ts';
import { formatList, listPath, missingFrom, readList } from './list.ts';

const root = process.cwd();
for (const [name, read] of Object.entries(INTERFACES)) {
  const [released, current] = [readList(root, name), await read(root)];
  writeFileSync(listPath(root, name), formatList(current));
  const [added, removed] = [missingFrom(released, current), missingFrom(current, released)].map(
    (all) => new Set(all).size,
  );
  console.log(`${name}: ${added} entries added, ${removed} removed`);
}
