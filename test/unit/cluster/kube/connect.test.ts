// Which control plane's credentials the operator uses.
import { expect, it } from 'vitest';
import { readOperatorKubeconfig } from '../../../../src/cluster/kube/connect.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { createFleet } from '../../../../src/machines/fleet.ts';
import { loadCa } from '../../../../src/pki/certificate.ts';
import { generateSharedMaterial } from '../../../../src/pki/shared.ts';
import { createFakeDriver } from '../../../helpers/fake-machines/driver.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const PATH = '/etc/kubernetes/super-admin.conf';
const DAY_MS = 86_400_000;

it('those that have not expired: each machine renews its own', async () => {
  const ctx = silentContext();
  const spec = makeSpec();
  const driver = createFakeDriver({ power: 'running' });
  const material = await generateSharedMaterial(ctx);
  const issue = await loadCa(material.cas.ca);
  const write = async (name: string, issuedMs: number) => {
    const request = { commonName: name, organizations: [], sans: [], usages: ['client' as const], ttlMs: DAY_MS };
    const { certificate } = await issue(request, issuedMs);
    const text = `client-certificate-data: ${Buffer.from(certificate).toString('base64')}\n`;
    driver.inside(spec, name).files.set(PATH, { content: Buffer.from(text), mode: 0o600 });
    return text;
  };
  const fleet = createFleet(spec, () => driver);
  await write('cp1', Date.now() - 10 * DAY_MS);
  await expect(readOperatorKubeconfig(ctx, fleet)).rejects.toMatchObject({
    message: expect.stringContaining(`cp1: its ${PATH} expired 9 days ago`),
    hint: 'run: quorate certs renew',
  });
  const good = await write('cp2', Date.now());
  expect(await readOperatorKubeconfig(ctx, fleet)).toBe(good);
});
