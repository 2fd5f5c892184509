// Every file that one slip of the hand makes of a text.

/** Each changes one line. */
const SLIPS: Readonly<Record<string, (line: string) => string>> = {
  'a tab for the indentation': (line) => line.replace(/^ +/, '\t'),
  'a tab in the indentation': (line) => line.replace(/ {2}(?=\S)/, '\t'),
  'one space more': (line) => ` ${line}`,
  'one space less': (line) => line.replace(/^ /, ''),
  'two spaces more': (line) => `  ${line}`,
  'two spaces less': (line) => line.replace(/^ {2}/, ''),
  'no colon': (line) => line.replace(/:(?= |$)/, ''),
  'no space after the colon': (line) => line.replace(': ', ':'),
  'an equals sign': (line) => line.replace(': ', ' = '),
  'no closing quote': (line) => line.replace(/("[^"]*)"/, '$1'),
  'no closing bracket': (line) => line.replace(/[\]}]$/, ''),
  'no comma': (line) => line.replace(', ', ' '),
  'no dash': (line) => line.replace('- ', '  '),
  'no space after the dash': (line) => line.replace('- ', '-'),
  'a misspelt key': (line) => line.replace(/(\w)(:(?: |$))/, '$1$1$2'),
  'a key in capitals': (line) => line.replace(/[a-z](?=\w*:(?: |$))/, (letter) => letter.toUpperCase()),
  'the line twice': (line) => (/^ *\w+:/.test(line) ? `${line}\n${line}` : line),
};

export function slipsOf(text: string): readonly { name: string; line: number; text: string }[] {
  const lines = text.trimEnd().split('\n');
  return Object.entries(SLIPS).flatMap(([name, slip]) =>
    lines.flatMap((line, index) =>
      slip(line) === line ? [] : [{ name, line: index + 1, text: `${lines.with(index, slip(line)).join('\n')}\n` }],
    ),
  );
}
