// Which CA bundles let the API client accept a server. kubectl v1.37 gives the same answers.
import { once } from 'node:events';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, expect, it } from 'vitest';
import { createTransport } from '../../../../src/cluster/kube/transport.ts';
import { createCa, loadCa } from '../../../../src/pki/certificate.ts';
import { intermediateCa } from '../../../helpers/pki/intermediate-ca.ts';

const root = await createCa('company', Date.now());
const [ca, sibling] = await Promise.all([intermediateCa('kubernetes', root), intermediateCa('kubernetes', root)]);
const request = { commonName: 'api', organizations: [], sans: ['127.0.0.1'], usages: ['server'] } as const;
const leaf = await (await loadCa(ca))(request, Date.now());
const listener = https.createServer({ cert: leaf.certificate + ca.certificate, key: leaf.privateKey }, (_, response) =>
  response.end(),
);
await once(listener.listen(0, '127.0.0.1'), 'listening');
const server = `https://127.0.0.1:${(listener.address() as AddressInfo).port}`;
afterAll(() => void listener.close());

const DAMAGED = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';

it.each([
  ['the intermediate', true, ca.certificate],
  ['the root', true, root.certificate],
  ["the server's own certificate", true, leaf.certificate],
  ['two intermediates of one name', true, sibling.certificate + ca.certificate],
  ['a damaged certificate before the CA', true, DAMAGED + ca.certificate],
  ['comments and CRLF', true, `# ours\n${ca.certificate}`.replaceAll('\n', '\r\n')],
  ['another intermediate of the same root', false, sibling.certificate],
  ['only a damaged certificate', false, DAMAGED],
])('%s: %s', async (_title, isTrusted, bundle) => {
  for (const plugin of [undefined, { exec: {}, apply: async () => {}, forget: () => {} }]) {
    const response = (await createTransport({ server, ca: bundle, plugin }, 'new')).send('/');
    if (isTrusted) expect((await response).status).toBe(200);
    else await expect(response).rejects.toThrow(/certificate/);
  }
});
