// Differences between two sets of named texts. They have no line numbers, so a change to both sides leaves them alone.

/** Texts by name, such as the files of a machine by path. */
export type Sections = ReadonlyMap<string, string>;

/** Sections that `actual` adds, changes or lacks. A new section is shown in full. */
export function differences(reference: Sections, actual: Sections): string {
  const present = [...actual].flatMap(([name, text]) => {
    const old = reference.get(name);
    if (old === text) return [];
    if (old === undefined) return [`=== added: ${name}`, text.replace(/\n$/, '')];
    return [`=== changed: ${name}`, ...changedLines(old.split('\n'), text.split('\n'))];
  });
  const absent = [...reference.keys()].filter((name) => !actual.has(name)).map((name) => `=== absent: ${name}`);
  const lines = [...present, ...absent];
  return `${lines.length === 0 ? 'no differences' : lines.join('\n')}\n`;
}

/** The same for one text. */
export function textDifferences(reference: string, actual: string): string {
  return `${changedLines(reference.split('\n'), actual.split('\n')).join('\n')}\n`;
}

/** Removed and added lines, each run of them below the line that it is indented under. */
function changedLines(before: readonly string[], after: readonly string[]): readonly string[] {
  const common = commonLengths(before, after);
  const lines: string[] = [];
  let heading: string | undefined;
  for (let i = 0, j = 0; i < before.length || j < after.length;) {
    if (before[i] === after[j]) {
      i += 1;
      j += 1;
      continue;
    }
    const isRemoved = j === after.length || (i < before.length && common(i + 1, j) >= common(i, j + 1));
    const [side, index] = isRemoved ? [before, i++] : [after, j++];
    const parent = parentOf(side, index);
    if (parent !== undefined && parent !== heading && !lines.includes(`${isRemoved ? '-' : '+'} ${parent}`))
      lines.push(`@ ${parent}`);
    heading = parent;
    lines.push(`${isRemoved ? '-' : '+'} ${side[index]}`);
  }
  return lines;
}

/** The length of the longest common subsequence of the lines from `i` and from `j` on. */
function commonLengths(before: readonly string[], after: readonly string[]): (i: number, j: number) => number {
  const width = after.length + 1;
  const table = new Uint32Array((before.length + 1) * width);
  const at = (i: number, j: number) => table[i * width + j] ?? 0;
  for (let i = before.length - 1; i >= 0; i--)
    for (let j = after.length - 1; j >= 0; j--)
      table[i * width + j] = before[i] === after[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
  return at;
}

function parentOf(lines: readonly string[], index: number): string | undefined {
  // The dash of a YAML list counts as indentation.
  const depth = (line = '') => line.search(/[^\s-]/);
  return lines.slice(0, index).findLast((line) => depth(line) >= 0 && depth(line) < depth(lines[index]));
}
