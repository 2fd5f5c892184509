// An alertmanager.yml as people save it: Alertmanager gets what they meant, or they are told what is wrong.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readAlertmanagerFile } from '../../../../src/cluster/named-files/alertmanager-config.ts';
import { sha256 } from '../../../../src/node/addons/monitoring/alertmanager.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const TEXT = `route: { receiver: on-call } # Zoë
receivers:
  - name: on-call
    slack_configs: [{ channel: '#alerts', title: “Alert” }]
`;

const directory = useDirectory();
const path = join(directory, 'alertmanager.yml');

const read = (content: string | Uint8Array) => {
  writeFileSync(path, content);
  return readAlertmanagerFile(path);
};

describe('an alertmanager.yml', () => {
  it.each([
    ['as it is', TEXT],
    ['of Windows', `\uFEFF${TEXT.replaceAll('\n', '\r\n')}`],
  ])('reads the same %s', async (_, content) => {
    expect(await read(content)).toEqual({ text: TEXT, sha256: expect.any(String) });
  });

  it('has the digest of its bytes, so that clusters which have the file need no new copy', async () => {
    const text = TEXT.replaceAll('\n', '\r\n');
    expect((await read(text)).sha256).toBe(sha256(text));
  });

  it.each([
    [
      'a value in an old code page',
      Buffer.from("route:\n  receiver: '#Zoë'\n", 'latin1'),
      'line 2: the text is not UTF-8',
    ],
    ['a tab', 'route:\n\treceiver: a\n', 'line 2: Tabs are not allowed as indentation'],
    ['spaces of a web page', 'route:\n\u00A0\u00A0receiver: a\n', 'line 2 has the invisible character U+00A0'],
    ['nothing but a comment', '# later\n', 'it is empty'],
    ['a missing bracket', 'route: { receiver: a\n', 'line 2: '],
  ])('is refused for %s', async (_, content, reason) => {
    expect((await read(content)).problem).toContain(reason);
  });
});
