// Shapes of apt's messages that a local repository does not produce. test/machines/apt.test.ts runs real apt.
import { expect, it } from 'vitest';
import { renewalHint, repositoryFaults } from '../../../src/machines/apt/repositories.ts';

const OLD = 'https://pkgs.k8s.io/core:/stable:/v1.30/deb';
const EXPIRED = 'The following signatures were invalid: EXPKEYSIG 0123ABCD packages';

it.each([`E: The repository '${OLD}  InRelease' is not signed.`, `W: Failed to fetch ${OLD}/InRelease  ${EXPIRED}`])(
  'names the source and not the CDN that it redirects to, ahead of other repositories: %s',
  (line) => {
    const other = "W: Failed to fetch http://other.test/apt/dists/stable/InRelease  Could not resolve 'other.test'";
    expect(repositoryFaults(`${other}\nW: GPG error: https://cdn.test/deb  InRelease: ${EXPIRED}\n${line}`)).toEqual([
      { url: OLD, reason: 'its signing key 0123ABCD has expired', isKey: true },
      { url: 'http://other.test/apt', reason: "Could not resolve 'other.test'", isKey: false },
    ]);
  },
);

it.each([
  [OLD, '[signed-by=/k.gpg]', /v1\.37\/deb\/Release.key.* gpg --dearmor > \/k.gpg/],
  [OLD, '', /^set signed-by=(\/etc\/apt\/keyrings\/\S+\.asc) .*> \1/],
  ['https://download.docker.com/linux/ubuntu', '[arch=amd64 signed-by=/d.asc]', /ubuntu\/gpg.*"\$key" > \/d.asc/],
  ['http://mirror.test/core/stable/v1.30/deb', '[signed-by=/k.gpg]', /KEY_URL/],
  ['http://mirror.test/debian', '[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]', /--reinstall/],
])('renews the key of %s %s', (url, options, hint) => {
  const others = `# deb [signed-by=/old.gpg] ${url} /\ndeb [signed-by=/other.gpg] https://other.test /`;
  expect(renewalHint('exec', url, `${others}\ndeb ${options} ${url.replace('//', '//me:pw@')}/ /\n`, true)).toMatch(
    hint,
  );
});
