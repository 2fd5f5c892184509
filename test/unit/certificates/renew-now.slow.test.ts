// The renewal on kubeadm's hosts, run on a directory with real certificates and a stand-in for kubeadm.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { renewNowScript } from '../../../src/node/jobs/renewal.ts';

let dir: string;
let pki: string;

const issue = (name: string, key: string) =>
  `openssl req -x509 -newkey ${key} -nodes -subj /CN=${name} -days 90 -CA ca.crt -CAkey ca.key -keyout ${name}.key -out ${name}.crt`;
const P256 = 'ec -pkeyopt ec_paramgen_curve:P-256';

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'quorate-renew-now-'));
  pki = join(dir, 'etc/kubernetes/ssl');
  mkdirSync(pki, { recursive: true });
  const commands = [
    `openssl req -x509 -newkey ${P256} -nodes -subj /CN=ca -keyout ca.key -out ca.crt`,
    issue('apiserver', 'rsa:2048'),
    issue('apiserver-kubelet-client', P256),
    'chmod 640 apiserver.crt',
  ];
  execFileSync('sh', ['-ec', commands.join('\n')], { cwd: pki, stdio: 'ignore' });
  const kubeadm = `[ "$1" != version ] || exec echo "$VERSION"
[ "$3" != "$FAIL_AT" ] || { echo 'disk on fire' >&2; exit 1; }
cp "$5/kubeadm.yaml" "${dir}/$3.yaml"; cd "$5${pki}"; ${issue('$3', P256)}`;
  writeFileSync(join(dir, 'kubeadm'), `#!/bin/sh\n${kubeadm}\n`, { mode: 0o755 });
  writeFileSync(join(dir, 'kubectl'), '#!/bin/sh\necho "certificateValidityPeriod: 87600h0m0s"\n', { mode: 0o755 });
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function run(args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const script = renewNowScript()
    .replace(/\/(etc\/kubernetes|var\/lib\/quorate)/g, `${dir}/$1`)
    .replace('/proc/[0-9]*/comm', '/nonexistent');
  const all = { PATH: `${dir}:${process.env.PATH}`, PKI_DIRECTORY: pki, VERSION: 'v1.36.3', ...env };
  return spawnSync('sh', ['-c', script, 'renew', ...args], { encoding: 'utf8', env: all });
}

const BOTH = ['apiserver', 'apiserver-kubelet-client'];
const contents = () =>
  BOTH.flatMap((name) => ['crt', 'key'].map((end) => readFileSync(`${pki}/${name}.${end}`, 'utf8')));
const configOf = (name: string) => readFileSync(join(dir, `${name}.yaml`), 'utf8');

it("keeps each key's algorithm, the owner's lifetime and the mode, and can be undone", () => {
  const before = contents();
  expect(run(BOTH)).toMatchObject({ status: 0, stderr: '' });
  expect(contents().filter((text) => before.includes(text))).toEqual([]);
  expect(configOf('apiserver')).toContain('encryptionAlgorithm: RSA-2048\ncertificateValidityPeriod: 87600h0m0s\n');
  expect(configOf('apiserver-kubelet-client')).toContain('encryptionAlgorithm: ECDSA-P256\n');
  expect(statSync(`${pki}/apiserver.crt`).mode & 0o777).toBe(0o640);
  expect(run(['--undo']).status).toBe(0);
  expect(contents()).toEqual(before);
});

it('renews none if one fails, also with a kubeadm from before v1beta4', () => {
  const before = contents();
  const result = run(BOTH, { FAIL_AT: 'apiserver-kubelet-client', VERSION: 'v1.29.4' });
  expect(result).toMatchObject({ status: 1, stderr: 'apiserver-kubelet-client: disk on fire\n' });
  expect(configOf('apiserver')).toContain('v1beta3');
  expect(contents()).toEqual(before);
});
