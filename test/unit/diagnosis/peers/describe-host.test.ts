import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import describeHostScript from '../../../../src/diagnosis/peers/describe-host.sh';
import { parseSections } from '../../../../src/diagnosis/peers/trait.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const root = useDirectory();
/** A regular file whose first byte fails with EIO, also for root (proc(5)). */
const UNREADABLE = '/proc/self/mem';

/** Runs the sections that read files, without a timeout, and with the test's directory in place of the host's. */
function describeFiles(): ReadonlyMap<string, readonly string[]> {
  const script = renderScript(describeHostScript)
    .replace(/^ {2}section (?!"|recent-files)/gm, ': ')
    .replace(/timeout -s KILL \$\(\(.*?\)\)/, '')
    .replace(/(?<=[ '])\/(etc|run|var|opt)\//g, `${root}/`);
  return parseSections(execFileSync('sh', ['-c', script], { encoding: 'utf8', env: { PATH: '/usr/bin:/bin' } }));
}

it.skipIf(process.platform !== 'linux')('a missing or empty file is compared, and an unreadable file is not', () => {
  writeFileSync(join(root, 'resolv.conf'), 'nameserver 192.0.2.53\n');
  writeFileSync(join(root, 'nsswitch.conf'), '');
  mkdirSync(join(root, 'systemd/system'), { recursive: true });
  symlinkSync('/dev/null', join(root, 'systemd/system/kubelet.service'));
  const sections = describeFiles();
  expect([...sections.keys()]).toEqual(['unit-files', 'resolvers', 'files', 'directories', 'recent-files', 'programs']);
  expect(sections.get('unit-files')).toContain('kubelet.service masked');
  expect(sections.get('resolvers')).toEqual([`${root}/resolv.conf:nameserver 192.0.2.53`]);

  symlinkSync(UNREADABLE, join(root, 'hosts'));
  symlinkSync(UNREADABLE, join(root, 'environment'));
  expect([...describeFiles().keys()]).toEqual(['unit-files', 'directories', 'recent-files', 'programs']);
});
