// Reads the TOML of containerd's configuration, also after another program has saved it.

const TOKEN = /#.*|'[^']*'|"(?:[^"\\]|\\.)*"|[\w+-]+|\S/g;
const HEADER = /^\[ ([\w-]+|"[^"]*")( \. ([\w-]+|"[^"]*"))* \]$/;

/** Ignores comments, order, indentation, quoting and empty tables. Syntax that quorate does not write differs. */
export function haveSameSettings(written: string, current: string): boolean {
  return settingsOf(written).join('\n') === settingsOf(current).join('\n');
}

/** The string at a path of keys, in the output of `containerd config dump`. */
export function stringSetting(text: string, ...path: readonly string[]): string | undefined {
  const keys = path.map((key) => (/^[\w-]+$/.test(key) ? key : JSON.stringify(key)));
  const start = `[ ${keys.slice(0, -1).join(' . ')} ] ${keys.at(-1)} = "`;
  return settingsOf(text)
    .find((setting) => setting.startsWith(start))
    ?.slice(start.length, -1);
}

function settingsOf(text: string): readonly string[] {
  const settings: string[] = [];
  const tables = new Set<string>();
  let table = '';
  for (const line of text.split('\n')) {
    const tokens = [...(line.match(TOKEN) ?? [])].filter((token) => !token.startsWith('#')).map(doubleQuoted);
    const statement = tokens.join(' ');
    // A table that is declared twice is an error, so its second header counts as a difference.
    if (HEADER.test(statement) && !tables.has(statement)) {
      table = statement;
      tables.add(table);
    } else if (statement !== '') settings.push(`${table} ${statement}`);
  }
  return settings.sort();
}

function doubleQuoted(token: string): string {
  return /^'.*'$/.test(token) ? JSON.stringify(token.slice(1, -1)) : token;
}
