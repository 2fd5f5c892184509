// The filter changes the module's state, so this file needs a process of its own.

import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { makeLiveRegion } from '../../../../src/cli/render/live-region.ts';
import { writeYaml } from '../../../../src/core/formats/yaml.ts';
import { outputFilter } from '../../../../src/core/terminal/escape.ts';
import { makeStyle, textWidth } from '../../../../src/core/terminal/style.ts';

const filter = outputFilter();
const FOREIGN = 'a\u001b[31m\u009b2J\r\u202eb';

it("the output keeps quorate's colours, and shows those of a foreign text as text", () => {
  expect(filter(`${makeStyle(true).red(FOREIGN)}\tZoë\n`)).toBe(
    '\u001b[31ma\\u001b[31m\\u009b2J\\u000d\\u202eb\u001b[39m\tZoë\n',
  );
  expect(textWidth(makeStyle(true).bold('abc'))).toBe(3);
});

it.each([FOREIGN, 'a\u202eb', 'a\n\u202eb\n'])('JSON and YAML with %j keep their meaning', (text) => {
  expect(JSON.parse(filter(JSON.stringify({ [text]: text })))).toEqual({ [text]: text });
  expect(parse(filter(writeYaml({ [text]: text })))).toEqual({ [text]: text });
});

it('progress still moves the cursor', () => {
  let written = '';
  const region = makeLiveRegion({ write: (text) => (written += filter(text)) });
  region.draw(['a']);
  region.clear();
  expect(written).toBe('\u001b[?25la\n\u001b[1A\r\u001b[J\u001b[?25h');
});
