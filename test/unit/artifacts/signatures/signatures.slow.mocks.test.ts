// The catalog's own addresses and signers, with a generated authority and one loopback server for all of upstream.
import { readdirSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { TrustedRoot } from '@sigstore/protobuf-specs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { partialDir } from '../../../../src/artifacts/cache.ts';
import { allArtifacts } from '../../../../src/artifacts/catalog.ts';
import { type ReleaseNetwork, releaseNetwork } from '../../../../src/artifacts/download/http.ts';
import { registrySource } from '../../../../src/artifacts/download/images.ts';
import { downloadSource } from '../../../../src/artifacts/download/releases.ts';
import { listArtifacts } from '../../../../src/artifacts/list.ts';
import { pullArtifacts } from '../../../../src/artifacts/pull.ts';
import { recipeOfBinary } from '../../../../src/artifacts/recipes/recipes.ts';
import { trustedRoot, tufRoot } from '../../../../src/artifacts/signatures/trusted-root.ts';
import type { Artifact, BinaryArtifact, ImageArtifact } from '../../../../src/artifacts/types.ts';
import { showArtifacts } from '../../../../src/cli/commands/artifacts/shared.ts';
import { packFiles } from '../../../../src/core/formats/tar.ts';
import type { RegistriesSpec } from '../../../../src/spec/types.ts';
import { type Place, startServer } from '../../../helpers/artifacts/downloads.ts';
import { newOpenPgpKey } from '../../../helpers/artifacts/openpgp.ts';
import { digestOf, remoteImage } from '../../../helpers/artifacts/registry.ts';
import { attestationOf, newCa, type TestSigner } from '../../../helpers/artifacts/signing.ts';
import { tufRepository } from '../../../helpers/artifacts/tuf.ts';
import { recordingContext, useSandbox } from '../support/sandbox.ts';

vi.mock('../../../../src/artifacts/signatures/trusted-root.ts', { spy: true });
const runcKeys = vi.hoisted((): unknown[] => []);
vi.mock('../../../../src/artifacts/signatures/runc-keys.ts', () => ({ RUNC_KEYS: runcKeys }));

const VERSION = 'v1.36.3';
const GOOGLE = 'https://accounts.google.com';
const GITHUB = 'https://token.actions.githubusercontent.com';
const BUILDER = 'krel-staging@k8s-releng-prod.iam.gserviceaccount.com';
const PROMOTER = 'krel-trust@k8s-releng-prod.iam.gserviceaccount.com';
const MIRROR = { default: 'mirror.example.com' };
const ca = await newCa();
const stranger = await ca.signer('someone@example.com', GOOGLE);
const builder = await ca.signer(BUILDER, GOOGLE);
const promoter = await ca.signer(PROMOTER, GOOGLE);
const remote = await remoteImage('oci', [], (architecture) => [{ name: 'a', mode: 0o644, content: architecture }]);
const DIGEST = digestOf(remote.index.text);
const TAG = DIGEST.replace(':', '-');

/** A content or a status, by the end of its path. */
const served = new Map<string, string | Uint8Array | number>();
const build = vi.fn(async () => Promise.reject(new Error('built from source')));
let place: Place;

useSandbox();
beforeEach(async () => {
  served.clear();
  vi.mocked(trustedRoot).mockReturnValue(ca.root);
  vi.mocked(tufRoot).mockReset();
  place = await startServer(({ url = '' }, response) => {
    const found = [...served].find(([end]) => url.endsWith(end))?.[1] ?? 404;
    if (typeof found === 'number') response.writeHead(found).end();
    else response.end(found);
  });
});
afterEach(() => {
  vi.unstubAllEnvs();
  return place.close();
});

function named(kind: Artifact['kind'], name: string) {
  return allArtifacts(VERSION).find((artifact) => artifact.kind === kind && artifact.name === name);
}

function publishFile(name: string, content: string | Uint8Array): BinaryArtifact {
  const artifact = named('binary', name) as BinaryArtifact;
  const { url = '', checksumUrl = '' } = recipeOfBinary(artifact).release ?? {};
  served.set(new URL(url).pathname, content).set(new URL(checksumUrl).pathname, digestOf(content).slice(7));
  return artifact;
}

function publishBlob(content: string | Uint8Array, mediaType = '') {
  served.set(`${mediaType === 'manifest' ? 'manifests' : 'blobs'}/${digestOf(content)}`, content);
  return { mediaType, digest: digestOf(content), size: content.length };
}

function publishImage(name: string): ImageArtifact {
  const artifact = named('image', name) as ImageArtifact;
  served.set(`manifests/${artifact.reference.split(':')[1]}`, remote.index.text);
  for (const { text } of Object.values(remote.manifests)) publishBlob(text, 'manifest');
  for (const blob of remote.blobs) publishBlob(blob);
  return artifact;
}

async function pull(artifact: Artifact, registries?: RegistriesSpec) {
  const direct = releaseNetwork({ env: {}, pausesMs: [] });
  const network: ReleaseNetwork = {
    hasResponded: () => true,
    open: (ctx, url, options) => direct.open(ctx, `http://127.0.0.1:${place.port}${new URL(url).pathname}`, options),
  };
  const { ctx, events } = recordingContext();
  await pullArtifacts(ctx, [artifact], {
    sources: [downloadSource(network), { name: 'build', obtain: build }],
    images: registrySource(network, registries),
  });
  const [listed] = await listArtifacts([artifact]);
  return { signedBy: listed?.signedBy, warnings: events.filter(({ code }) => code === 'warning').length };
}

async function expectRefusal(artifact: Artifact, code: string, reason: string, registries?: RegistriesSpec) {
  const before = process.env.QUORATE_REQUIRE_SIGNATURES;
  vi.stubEnv('QUORATE_REQUIRE_SIGNATURES', '1');
  await expect(pull(artifact, registries)).rejects.toMatchObject({ code, message: expect.stringContaining(reason) });
  vi.stubEnv('QUORATE_REQUIRE_SIGNATURES', before);
  expect(await listArtifacts([artifact])).toMatchObject([{ state: 'missing' }]);
}

describe('a program of Kubernetes', () => {
  function kubelet(signer: TestSigner, content = 'kubelet') {
    served.set('/kubelet.sig', signer.sign('kubelet')).set('/kubelet.cert', btoa(signer.certificate.toString()));
    return publishFile('kubelet', content);
  }

  it('is listed with its signer', async () => {
    const artifact = kubelet(builder);
    expect(await pull(artifact)).toEqual({ signedBy: BUILDER, warnings: 0 });
    const { data } = await showArtifacts({ kubernetesVersion: VERSION, artifacts: [artifact] });
    expect(data).toMatchObject({ artifacts: [{ signedBy: BUILDER }] });
  });

  it('is discarded if it was replaced together with its checksum', async () => {
    await expectRefusal(kubelet(builder, 'changed'), 'SIGNATURE_INVALID', 'does not match');
    expect(readdirSync(partialDir())).toEqual([]);
  });

  it.each([
    [`${BUILDER}.example.com`, GOOGLE, `expected ${BUILDER}`],
    [BUILDER, GITHUB, `expected ${GOOGLE}`],
  ])('is refused from %s at %s', async (identity, issuer, reason) => {
    await expectRefusal(kubelet(await ca.signer(identity, issuer)), 'SIGNATURE_INVALID', reason);
  });

  it("is refused if the CA is not Sigstore's", async () => {
    vi.mocked(trustedRoot).mockReset();
    expect(trustedRoot().certificateAuthorities.at(-1)?.uri).toBe('https://fulcio.sigstore.dev');
    await expectRefusal(kubelet(builder), 'SIGNATURE_INVALID', 'not from Sigstore');
  });

  it('is refused if no log has recorded the certificate', async () => {
    const { root, signer } = await newCa({ hasLog: false });
    vi.mocked(trustedRoot).mockReturnValue(root);
    await expectRefusal(
      kubelet(await signer(BUILDER, GOOGLE)),
      'SIGNATURE_INVALID',
      'not in a certificate transparency log',
    );
  });

  it('is refused if a web page comes in place of the certificate', async () => {
    const artifact = kubelet(builder);
    served.set('/kubelet.cert', '<html>blocked</html>');
    await expectRefusal(artifact, 'SIGNATURE_INVALID', 'cannot be read');
  });

  it('needs a signature, until the user follows the hint', async () => {
    const artifact = publishFile('kubelet', 'kubelet');
    vi.stubEnv('QUORATE_SKIP_SIGNATURES', 'runc').stubEnv('QUORATE_REQUIRE_SIGNATURES', '1');
    await expectRefusal(artifact, 'SIGNATURE_MISSING', 'kubelet.sig returned HTTP 404');
    await expect(pull(artifact)).rejects.toMatchObject({ hint: expect.stringMatching(/SIGNATURES=runc,kubernetes$/) });
    vi.stubEnv('QUORATE_SKIP_SIGNATURES', 'runc,kubernetes');
    expect(await pull(artifact)).toEqual({ warnings: 1 });
  });

  it('is left to the next source if the server is too busy for the signature, and builds are allowed', async () => {
    served.set('/kubelet.sig', 503);
    await expect(pull(publishFile('kubelet', 'kubelet'))).rejects.toThrow('kubelet.sig returned HTTP 503');
    vi.stubEnv('QUORATE_ALLOW_BUILD', '1');
    await expect(pull(publishFile('kubelet', 'kubelet'))).rejects.toThrow('built from source');
  });

  describe('from a log that this quorate does not know', () => {
    function publishRoot(root: TrustedRoot, options?: { isStale: boolean }) {
      const { seed, files } = tufRepository('trusted_root.json', JSON.stringify(TrustedRoot.toJSON(root)), options);
      for (const [path, content] of Object.entries(files)) served.set(path, content);
      vi.mocked(tufRoot).mockReturnValue(seed);
      return files;
    }
    const refusal = (reason: string) => expectRefusal(kubelet(builder), 'SIGNATURE_INVALID', reason);

    beforeEach(() => void vi.mocked(trustedRoot).mockReturnValue({ ...ca.root, ctlogs: [] }));

    it("is taken if Sigstore's current trust root has the log", async () => {
      publishRoot(ca.root);
      expect(await pull(kubelet(builder))).toEqual({ signedBy: BUILDER, warnings: 0 });
    });

    it('is refused if that lacks the log too', async () => {
      publishRoot({ ...ca.root, ctlogs: [] });
      await refusal('SCT verification failed');
    });

    it('is refused if the update is stale, changed, or signed by other keys', async () => {
      publishRoot(ca.root, { isStale: true });
      await refusal('timestamp.json is expired');
      const target = Object.keys(publishRoot(ca.root)).at(-1) ?? '';
      served.set(target, String(served.get(target)).replace('ctlogs', 'ctlogz'));
      await refusal('Expected hash');
      vi.mocked(tufRoot).mockReturnValue(tufRepository('a', '').seed);
      await refusal('root was signed by 0/1 keys');
    });

    it('names the server of the update if that fails, starting from the built-in keys', async () => {
      const { version } = JSON.parse(tufRoot().toString()).signed;
      served.set(`/${version + 1}.root.json`, 503);
      await refusal(`from tuf-repo-cdn.sigstore.dev: https://tuf-repo-cdn.sigstore.dev/${version + 1}.root.json`);
    });
  });
});

it('takes containerd if the workflow of that release attests its archive', async () => {
  const archive = gzipSync(await packFiles([{ name: 'bin/ctr', mode: 0o755, content: 'ctr' }]));
  const ctr = publishFile('ctr', archive);
  const workflow = 'https://github.com/containerd/containerd/.github/workflows/release.yml@refs/tags/';
  const path = `/${ctr.version}/containerd-${ctr.version.slice(1)}-attestation.intoto.jsonl`;
  const signer = await ca.signer(workflow + ctr.version, GITHUB);
  await expectRefusal(ctr, 'SIGNATURE_MISSING', path);
  served.set(path, attestationOf(digestOf(archive), await ca.signer(`${workflow}v2.0.0`, GITHUB)));
  await expectRefusal(ctr, 'SIGNATURE_INVALID', 'v2.0.0, expected');
  served.set(path, attestationOf(DIGEST, signer));
  await expectRefusal(ctr, 'SIGNATURE_INVALID', 'does not match');
  served.set(path, attestationOf(digestOf(archive), { ...signer, sign: stranger.sign }));
  await expectRefusal(ctr, 'SIGNATURE_INVALID', 'does not match');
  served.set(path, `${attestationOf(digestOf(archive), signer)}\n`);
  expect(await pull(ctr)).toEqual({ signedBy: workflow + ctr.version, warnings: 0 });
});

it('takes runc if a pinned key has signed it', async () => {
  const runc = publishFile('runc', 'runc');
  const key = newOpenPgpKey('ed25519');
  await expectRefusal(runc, 'SIGNATURE_MISSING', '.asc returned HTTP 404');
  served.set('.asc', key.signatureOf(Buffer.from('runc')).armored);
  await expectRefusal(runc, 'SIGNATURE_INVALID', 'not made by any of');
  runcKeys.push(key);
  expect(await pull(runc)).toEqual({ signedBy: 'ed25519@example.com (ABCD)', warnings: 0 });
});

describe('an image', () => {
  function etcd(signers: readonly TestSigner[], digest = DIGEST) {
    const claim = JSON.stringify({ critical: { image: { 'docker-manifest-digest': digest } } });
    const layers = signers.map(({ sign, certificate }) => ({
      ...publishBlob(claim, 'application/vnd.dev.cosign.simplesigning.v1+json'),
      annotations: {
        'dev.cosignproject.cosign/signature': sign(claim),
        'dev.sigstore.cosign/certificate': certificate.toString(),
      },
    }));
    served.set(`manifests/${TAG}.sig`, JSON.stringify({ layers }));
    return publishImage('etcd');
  }

  it.each([undefined, MIRROR])("needs upstream's signature among others, for its own digest (%o)", async (from) => {
    await expectRefusal(etcd([promoter], digestOf('other')), 'SIGNATURE_INVALID', 'does not match', from);
    await expectRefusal(etcd([{ ...promoter, sign: stranger.sign }]), 'SIGNATURE_INVALID', 'does not match', from);
    expect(await pull(etcd([stranger, promoter]), from)).toEqual({ signedBy: PROMOTER, warnings: 0 });
  });

  it('is refused from upstream, and counts as unsigned in a mirror, if only others have signed it', async () => {
    await expectRefusal(etcd([stranger]), 'SIGNATURE_INVALID', 'by someone@example.com');
    expect(await pull(etcd([stranger]), MIRROR)).toEqual({ warnings: 1 });
  });

  it('is not packed locally if its signature in registries.default is invalid', async () => {
    await expect(pull(etcd([promoter], digestOf('other')), MIRROR)).rejects.toMatchObject({
      code: 'SIGNATURE_INVALID',
    });
  });

  it('is not checked if the user says so', async () => {
    vi.stubEnv('QUORATE_SKIP_SIGNATURES', 'registry.k8s.io');
    expect(await pull(etcd([stranger]))).toEqual({ warnings: 1 });
  });

  it.each([404, 403, 500, '<html>'])(
    'with %s for a signature gets a warning, or an error on request',
    async (answer) => {
      served.set(`manifests/${TAG}.sig`, answer);
      await expectRefusal(publishImage('etcd'), 'SIGNATURE_MISSING', 'from mirror.example.com', MIRROR);
      expect(await pull(publishImage('etcd'), MIRROR)).toEqual({ warnings: 1 });
    },
  );

  it('needs no signature if its project makes none', async () => {
    vi.stubEnv('QUORATE_REQUIRE_SIGNATURES', '1');
    expect(await pull(publishImage('prometheus'))).toEqual({ warnings: 0 });
  });

  it.each([
    ['cilium', 'cilium/cilium/.github/workflows/build-images-releases.yaml', `referrers/${DIGEST}`],
    ['flannel', 'flannel-io/flannel/.github/workflows/release.yml', `manifests/${TAG}`],
  ])('has its signature among its referrers: %s', async (name, workflow, path) => {
    const image = publishImage(name);
    const identity = `https://github.com/${workflow}@refs/tags/v${image.reference.split(':v')[1]}`;
    const attestation = attestationOf(DIGEST, await ca.signer(identity, GITHUB));
    const manifests = [' '.repeat(5 * 1024 * 1024), attestation]
      .map((content) => publishBlob(content, 'application/vnd.dev.sigstore.bundle.v0.3+json'))
      .map((layer) => publishBlob(JSON.stringify({ layers: [layer] }), 'manifest'));
    served.set(path, JSON.stringify({ manifests }));
    expect(await pull(image)).toEqual({ signedBy: identity, warnings: 0 });
  });
});
