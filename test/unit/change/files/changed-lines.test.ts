// The lines of a file that a plan shows, and what it hides in them.
import { describe, expect, it } from 'vitest';
import { changedLines, explainFiles } from '../../../../src/change/files/changed-lines.ts';
import { writtenCopyPath } from '../../../../src/change/files/written.ts';
import { hideSecrets } from '../../../../src/core/secrets/secret-patterns.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { makeFacts } from '../../node/helpers.ts';

describe('changed lines', () => {
  it('are what goes and what comes, in the order of the file', () => {
    expect(changedLines('a\nb\nc\nd\n', 'a\nc\nx\nd\n')).toEqual(['- b', '+ x']);
    expect(changedLines('a\n', 'a\n')).toEqual([]);
    expect(changedLines('', 'a\nb')).toEqual(['+ a', '+ b']);
  });

  it('keep their indentation', () => {
    expect(changedLines('a:\n  b: 1\n', 'a:\n  c:\n    b: 1\n  \n')).toEqual(['-   b: 1', '+   c:', '+     b: 1']);
  });

  it('leave out the digest that changes with every one of them', () => {
    expect(changedLines('quorate/digest: a\n--event-ttl=2h', 'quorate/digest: b')).toEqual(['- --event-ttl=2h']);
  });
});

describe('secrets', () => {
  it.each([
    ['    auth_pass correcthorse', '    auth_pass (hidden)'],
    ['"smtp_auth_password": "x1"', '"smtp_auth_password": (hidden)'],
    ['--oidc-client-secret=abc', '--oidc-client-secret=(hidden)'],
    ['url: https://me:hunter2@example.org/x', 'url: https://me:(hidden)@example.org/x'],
    [`data: ${'aB3'.repeat(20)}`, 'data: (hidden)'],
    [`key: ${'0f'.repeat(32)}`, 'key: (hidden)'],
  ])('are hidden: %s', (line, shown) => {
    expect(hideSecrets(line)).toBe(shown);
  });

  it.each([
    '--service-account-signing-key-file=/etc/kubernetes/pki/sa.key',
    '--enable-bootstrap-token-auth=true',
    '--experimental-initial-corrupt-check-of-everything=true',
    '--tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
    '--event-ttl=2h',
    '# This bypasses the proxy.',
  ])('are no flags: %s', (line) => {
    expect(hideSecrets(line)).toBe(line);
  });
});

/** A machine with these files, and what an observation knows of them. */
function machineWith(files: Readonly<Record<string, string>>) {
  const readFile = async (_ctx: unknown, path: string) => files[path] && Buffer.from(files[path]);
  const seen = Object.entries(files).map(([path, content]) => [path, { sha256: content, mode: 0o644, mtimeMs: 0 }]);
  return { machine: { readFile } as unknown as Machine, facts: makeFacts({ files: Object.fromEntries(seen) }) };
}

const wanted = (path: string, content: string) => [{ path, content, mode: 0o644 }];
const explain = ({ machine, facts }: ReturnType<typeof machineWith>, files: ReturnType<typeof wanted>) =>
  explainFiles(recordingContext(), machine, facts, files);

it('names each file that changes, and says nothing of new ones', async () => {
  const machine = machineWith({ '/etc/a': 'one\ntwo\n', '/etc/same': 'x' });
  const files = [...wanted('/etc/a', 'one\n'), ...wanted('/etc/same', 'x'), ...wanted('/etc/new', 'x')];
  expect(await explain(machine, files)).toEqual(['/etc/a\n  - two']);
});

describe('a script of quorate', () => {
  const written = '#!/bin/sh\nKEEP=7\necho old\n';
  const code = '#!/bin/sh\nKEEP=7\nNEW_PATH=/run/x\necho new\n';

  it('is only named, unless a setting in it changes', async () => {
    const machine = machineWith({ '/bin/a': written });
    expect(await explain(machine, wanted('/bin/a', code))).toEqual(['/bin/a']);
    expect(await explain(machine, wanted('/bin/a', code.replace('7', '9')))).toEqual([
      '/bin/a\n  - KEEP=7\n  + KEEP=9',
    ]);
  });

  it('shows the lines that were written by hand', async () => {
    const machine = machineWith({ '/bin/a': `${written}echo mine\n`, [writtenCopyPath('/bin/a')]: written });
    const text = '/bin/a\n  changed by hand, and reverted:\n  - echo mine';
    expect(await explain(machine, wanted('/bin/a', code))).toEqual([{ text, reverts: '/bin/a' }]);
  });
});

describe('a file that was changed by hand', () => {
  const written = 'one\ntwo\n';
  const machine = machineWith({ '/etc/a': 'one\n2\nthree\n', [writtenCopyPath('/etc/a')]: written });
  const byHand = (...lines: readonly string[]) => [
    { text: ['/etc/a', 'changed by hand, and reverted:', ...lines].join('\n  '), reverts: '/etc/a' },
  ];

  it('shows what is lost, apart from what quorate changes', async () => {
    expect(await explain(machine, wanted('/etc/a', written))).toEqual(byHand('- 2', '- three', '+ two'));
    expect(await explain(machine, wanted('/etc/a', 'ONE\ntwo\n'))).toEqual(
      byHand('- 2', '- three', '+ two', 'changed by cluster.yaml or this version of quorate:', '- one', '+ ONE'),
    );
  });

  it('loses nothing if cluster.yaml says the same, also on another line', async () => {
    expect(await explain(machine, wanted('/etc/a', 'one\nthree\n2\n'))).toEqual([
      '/etc/a\n  changed by hand; the settings are kept',
    ]);
    expect(await explain(machine, wanted('/etc/a', 'three\n2\n'))).toEqual(['/etc/a\n  - one']);
  });

  it('is known by the digest in a manifest if there is no copy', async () => {
    const manifest = (digest: string, flag: string) => `annotations:\n  quorate/digest: ${digest}\n- ${flag}\n`;
    const old = machineWith({ '/etc/a': manifest('aa', '--v=4') });
    const lines = ['- - --v=4', '+ - --v=2'];
    expect(await explain(old, wanted('/etc/a', manifest('aa', '--v=2')))).toEqual(byHand(...lines));
    expect(await explain(old, wanted('/etc/a', manifest('bb', '--v=2')))).toEqual([['/etc/a', ...lines].join('\n  ')]);
  });
});
