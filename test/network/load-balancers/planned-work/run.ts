import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { rehearsalPrograms } from '../../../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../../../src/artifacts/pull.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { debianCodename } from '../../../../src/machines/packages/debian.ts';
import { haproxy } from '../../../../src/node/load-balancers/haproxy.ts';
import { createCa, LEAF_TTL_MS, loadCa } from '../../../../src/pki/certificate.ts';
import { certificatePath, keyPath } from '../../../../src/pki/names.ts';
import { filesFrom, nodeInput } from '../../../helpers/system/files.ts';
import { ROOT } from '../../../support/cli.ts';
import { Userland } from '../../../support/hosts/userland.ts';
import { makeFacts } from '../../../unit/node/helpers.ts';
import { PLANES, SPEC, USER_PATH } from './servers.ts';

async function install(userland: Userland): Promise<void> {
  const ca = await createCa('kubernetes', Date.now());
  const sans = ['kubernetes', SPEC.endpoint.host, ...PLANES.map(({ address }) => address)];
  const leaf = { commonName: 'admin', organizations: ['system:masters'], sans, ttlMs: LEAF_TTL_MS };
  const pair = await (await loadCa(ca))({ ...leaf, usages: ['server', 'client'] }, Date.now());
  const user = await (await loadCa(ca))({ ...leaf, organizations: [], usages: ['client'] }, Date.now());
  await userland.write([
    { path: USER_PATH, content: `${user.certificate}\n${user.privateKey}`, mode: 0o600 },
    ...filesFrom([haproxy], nodeInput(SPEC, PLANES[0], makeFacts({ nofileHard: 1_024 }))),
    { path: certificatePath('ca'), content: ca.certificate, mode: 0o644 },
    { path: certificatePath('apiserver'), content: pair.certificate, mode: 0o644 },
    { path: keyPath('apiserver'), content: pair.privateKey, mode: 0o600 },
  ]);
  for (const { artifact, path } of await pullArtifacts(silentContext(), rehearsalPrograms(SPEC.kubernetesVersion)))
    await userland.write([{ path: `/usr/local/bin/${artifact.name}`, content: await readFile(path), mode: 0o755 }]);
}

/** Runs a script of the parent folder in a namespace without an uplink, and returns the JSON that it prints. */
export async function runWithServers<T>(script: string): Promise<T> {
  const userland = await Userland.of(await debianCodename(undefined));
  try {
    await install(userland);
    const scripts = ['scripts/run-ts.mjs', `test/network/load-balancers/${script}`].map((path) => join(ROOT, path));
    const { exitCode, said } = await userland.run(['node', ...scripts]);
    expect(exitCode, said).toBe(0);
    return JSON.parse(said);
  } finally {
    await userland.remove();
  }
}
