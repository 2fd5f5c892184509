// The verifiers against signatures that other programs have made: generated ones could share a mistake with them.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { verifyOpenPgp } from '../../../../src/artifacts/signatures/openpgp.ts';
import { type KeylessSigner, signerOfImage } from '../../../../src/artifacts/signatures/signers.ts';
import { verifyAttestation, verifyContent, verifyImageClaim } from '../../../../src/artifacts/signatures/sigstore.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { useSandbox } from '../support/sandbox.ts';

/** Files of other projects, which are not part of this repository. */
const SAMPLES = resolve(import.meta.dirname, '../../../../../shared/findings/inputs/online/samples');
const sample = (name: string): Buffer => readFileSync(join(SAMPLES, name));

describe.skipIf(!existsSync(SAMPLES))("with Sigstore's public root", () => {
  const pause = { kind: 'image', name: 'pause', version: '3.10.2', reference: 'registry.k8s.io/pause:3.10.2' } as const;
  const kubernetes = signerOfImage(pause) as KeylessSigner;

  it("a signature of Kubernetes' promoter is right for its claim only", async () => {
    const claim = sample('promoter.claim');
    const [signature = '', certificate = ''] = ['sig', 'cert'].map((end) => String(sample(`promoter.claim.${end}`)));
    const digest: string = JSON.parse(String(claim)).critical.image['docker-manifest-digest'];
    // dl.k8s.io has the certificate in base64, registries have it as PEM.
    expect(await verifyContent(() => [claim], { signature, certificate }, kubernetes)).toMatch(/^krel-trust@/);
    const inRegistry = { signature, certificate: atob(certificate) };
    expect(await verifyImageClaim(digest, claim, inRegistry, kubernetes)).toMatch(/^krel-trust@/);
    await expect(verifyContent(() => [claim.subarray(1)], inRegistry, kubernetes)).rejects.toThrow('does not match');
    await expect(verifyImageClaim(`${digest}0`, claim, inRegistry, kubernetes)).rejects.toThrow('does not match');
  });

  it('an attestation from GitHub Actions is right for its subject and workflow only', async () => {
    const bundle = sample('actions-attestation.json');
    const repository = 'https://github.com/sigstore-conformance/extremely-dangerous-public-oidc-beacon';
    const identity = `${repository}/.github/workflows/extremely-dangerous-oidc-beacon.yml@refs/heads/main`;
    const workflow = { name: 'sample', issuer: 'https://token.actions.githubusercontent.com', identities: [identity] };
    const digest = `sha256:${JSON.parse(atob(JSON.parse(String(bundle)).dsseEnvelope.payload)).subject[0].digest.sha256}`;
    expect(await verifyAttestation(digest, bundle, workflow)).toBe(identity);
    await expect(verifyAttestation(`${digest}0`, bundle, workflow)).rejects.toThrow('does not match');
    await expect(verifyAttestation(digest, bundle, kubernetes)).rejects.toThrow('expected krel-trust');
  });
});

describe.skipIf(!hasProgram('gpg'))('a signature by gpg', () => {
  const sandbox = useSandbox();
  const gpg = (args: readonly string[], input?: Buffer): string =>
    execFileSync('gpg', ['--homedir', sandbox.dir, '--batch', '--quiet', ...args], { input, stdio: 'pipe' }).toString();
  afterEach(() => void spawnSync('gpgconf', ['--homedir', sandbox.dir, '--kill', 'gpg-agent']));

  it.each(['ed25519', 'rsa2048'])('with %s is right for its content only', (algorithm) => {
    gpg(['--passphrase', '', '--quick-generate-key', 'release@example.com', algorithm, 'sign']);
    const [first = '', second = ''] = [
      ...gpg(['--with-key-data', '--list-keys']).matchAll(/^pkd:\d+:\d+:(\w+):/gm),
    ].map(([, hex]) => hex);
    const base64 = (hex: string): string => Buffer.from(hex, 'hex').toString('base64url');
    // RSA has modulus and exponent. Ed25519 has the curve, and the point after a prefix of one byte.
    const jwk =
      algorithm === 'ed25519'
        ? { kty: 'OKP', crv: 'Ed25519', x: base64(second.slice(2)) }
        : { kty: 'RSA', n: base64(first), e: base64(second) };
    const keys = [{ owner: 'release@example.com', fingerprint: 'F', jwk }];
    const content = Buffer.from('runc\0\r\n');
    const armored = gpg(['--armor', '--detach-sign'], content);
    expect(verifyOpenPgp(content, armored, keys)).toBe('release@example.com (F)');
    expect(() => verifyOpenPgp(content.subarray(1), armored, keys)).toThrow('does not match');
  });
});
