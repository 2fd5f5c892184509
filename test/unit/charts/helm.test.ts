// Needs the real Helm, which QUORATE_HELM names.
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { withHelm } from '../../../src/charts/helm.ts';
import { silentContext } from '../../../src/core/context.ts';
import { DEADLINE_MS } from '../../helpers/eventually.ts';

const HELM = process.env.QUORATE_HELM ?? '';

it.skipIf(!HELM)("Helm does not send the user's Docker credentials", async () => {
  const sent = new Set<string | undefined>();
  const registry = createServer(({ headers }, response) => {
    sent.add(headers.authorization);
    response.writeHead(401, { 'www-authenticate': 'Basic realm="charts"' }).end();
  });
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
  const directory = mkdtempSync(join(tmpdir(), 'quorate-helm-'));
  onTestFinished(() => {
    registry.close();
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  writeFileSync(join(directory, 'config.json'), JSON.stringify({ auths: { [host]: { auth: btoa('user:word') } } }));
  vi.stubEnv('DOCKER_CONFIG', directory);
  vi.stubEnv('QUORATE_STATE_DIR', directory);
  const pull = ['pull', `oci://${host}/shop`, '--version=1.0.0', '--plain-http'];
  const find = async () => HELM;
  await withHelm(silentContext(), find, {}, (helm) => helm.run(pull, DEADLINE_MS));
  expect([...sent]).toEqual([undefined]);
});
