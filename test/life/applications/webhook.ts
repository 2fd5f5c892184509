// The webhook of Kubernetes' own tests. It fails closed, and exempts only itself and kube-system.
import { readFile } from 'node:fs/promises';
import { execa } from 'execa';
import { expect } from 'vitest';
import { messageOf } from '../../../src/core/errors.ts';
import { exists } from '../../../src/core/files/file.ts';
import { AGNHOST } from '../../support/applications/image.ts';
import { webhookFor } from '../../support/applications/webhooks.ts';
import { ADDRESSES, CONTROL_PLANES, SITE } from '../../support/cli.ts';
import { apply, kubectl } from '../../support/kubectl.ts';
import { exposed, twoReplicas } from './objects.ts';

/** The name of its namespace and of each of its objects. */
export const WEBHOOK = 'policy';
const PORT = 8443;
const KEY = `${SITE}/home/webhook.key`;
const CERTIFICATE = `${SITE}/home/webhook.crt`;

/** The pods of a kept cluster have read the earlier one. */
async function ensureCertificate(): Promise<void> {
  if (await exists(CERTIFICATE)) return;
  await execa('openssl', [
    ...['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '365', '-keyout', KEY, '-out', CERTIFICATE],
    ...['-subj', `/CN=${WEBHOOK}`, '-addext', `subjectAltName=DNS:${WEBHOOK}.${WEBHOOK}.svc`],
  ]);
}

export async function applyWebhookServer(): Promise<void> {
  await ensureCertificate();
  const data = { certificate: await readFile(CERTIFICATE, 'base64'), key: await readFile(KEY, 'base64') };
  const container = {
    image: AGNHOST,
    args: ['webhook', `--port=${PORT}`, '--tls-cert-file=/tls/certificate', '--tls-private-key-file=/tls/key'],
    volumeMounts: [{ name: 'tls', mountPath: '/tls' }],
    readinessProbe: { tcpSocket: { port: PORT }, periodSeconds: 3, timeoutSeconds: 3 },
  };
  await apply(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: WEBHOOK } },
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: WEBHOOK, namespace: WEBHOOK }, data },
    ...exposed(WEBHOOK, WEBHOOK, { type: 'ClusterIP', port: 443, targetPort: PORT }),
    twoReplicas(WEBHOOK, WEBHOOK, container, { volumes: [{ name: 'tls', secret: { secretName: WEBHOOK } }] }),
  );
}

export async function registerWebhook(): Promise<void> {
  const others = { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-system', WEBHOOK] };
  const service = { namespace: WEBHOOK, name: WEBHOOK, path: '/pods' };
  await apply(
    webhookFor('Validating', WEBHOOK, ['pods'], {
      failurePolicy: 'Fail',
      namespaceSelector: { matchExpressions: [others] },
      clientConfig: { service, caBundle: await readFile(CERTIFICATE, 'base64') },
    }),
  );
}

/** Each API server has its own connection to the webhook. */
export async function expectWebhookDecides(): Promise<void> {
  const create = (...flags: readonly string[]): Promise<string> =>
    kubectl(['run', 'trial', `--image=${AGNHOST}`, '--dry-run=server', ...flags]).catch(messageOf);
  const responses = await Promise.all([
    create(),
    ...CONTROL_PLANES.map((name) =>
      create('--labels=webhook-e2e-test=webhook-disallow', `--server=https://${ADDRESSES[name]}:6443`),
    ),
  ]);
  expect(responses).toEqual([
    'pod/trial created (server dry run)',
    ...CONTROL_PLANES.map(() => expect.stringContaining('denied the request: the pod contains unwanted label')),
  ]);
}
