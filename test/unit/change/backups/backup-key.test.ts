// Who can open backups, and the bucket's credentials, as steps.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { backupKeySteps } from '../../../../src/change/backups/backup-key.ts';
import { credentialSteps } from '../../../../src/change/backups/bucket-credentials.ts';
import { fileGroupInput } from '../../../../src/change/files/node-groups.ts';
import { machineChange, requiresDrain, stopsControlPlane } from '../../../../src/change/own/machine-change.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { LOCKED_IDENTITY_PATH, RECIPIENTS_PATH, S3_CREDENTIALS_PATH } from '../../../../src/node/paths.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { absentCluster, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec();
let healthy: Seen;
let dir: string;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
  dir = mkdtempSync(join(tmpdir(), 'quorate-key-'));
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

type Files = MachineFacts['files'];
function withFiles(change: Readonly<Record<string, (files: Files) => Files>>): Seen {
  const machines = { ...healthy.machines };
  for (const [name, edit] of Object.entries(change)) {
    const seen = machines[name];
    if (seen?.facts) machines[name] = { ...seen, facts: { ...seen.facts, files: edit(seen.facts.files) } };
  }
  return { ...healthy, machines };
}
const without = (path: string) => (files: Files) =>
  Object.fromEntries(Object.entries(files).filter(([key]) => key !== path));
const put =
  (path: string, sha256: string, mtimeMs = 1) =>
  (files: Files) => ({
    ...files,
    [path]: { sha256, mode: 0o600, mtimeMs },
  });
const titles = (observed: Seen, wanted: ClusterSpec = spec) =>
  backupKeySteps(wanted, observed).map(({ title }) => title);

describe('recipients', () => {
  it('are one step for a new cluster, none where all have the same', () => {
    expect(backupKeySteps(spec, absentCluster(spec))).toMatchObject([
      {
        title: 'write the backup key, for root only, to cp1, cp2, cp3',
        why: 'no control plane has a backup key yet',
      },
    ]);
    expect(titles(healthy)).toEqual([]);
  });

  it('are brought to those that lack them or have others, from the one that was told last', () => {
    expect(titles(withFiles({ cp2: without(RECIPIENTS_PATH) }))).toEqual([
      'write the backup key, for root only, to cp2',
    ]);
    const newer = withFiles({ cp3: put(RECIPIENTS_PATH, 'ab', healthy.takenAtMs + 1) });
    expect(titles(newer)).toEqual(['write the backup key, for root only, to cp1, cp2']);
    expect(titles(withFiles({ cp1: put(LOCKED_IDENTITY_PATH, 'cd') }))).toEqual([
      'write the backup encryption recipients to cp2, cp3',
      'move the unencrypted backup key from cp1, cp2, cp3 to this host',
    ]);
  });

  it('come from cluster.yaml as a managed file, whose change disrupts nothing', () => {
    const snapshots = { ...spec.etcd.snapshots, recipients: [`age1${'q'.repeat(58)}`] };
    const listed = { ...spec, etcd: { ...spec.etcd, snapshots } };
    expect(titles(healthy, listed)).toEqual([]);
    const input = fileGroupInput(listed, healthy, listed.machines[0] as never);
    const change = input && machineChange(input);
    expect(change?.onlyPart).toBe('write backup configuration (2 files)');
    expect(change && [stopsControlPlane(change), requiresDrain(change)]).toEqual([false, false]);
  });
});

describe("the bucket's credentials", () => {
  const bucket = (credentialsFile: string, caFile?: string): ClusterSpec => {
    const files = { credentialsFile, ...(caFile === undefined ? {} : { caFile }) };
    const s3 = { endpoint: 'https://s3.example.com', bucket: 'b', prefix: '', region: 'r', ...files };
    return { ...spec, etcd: { ...spec.etcd, snapshots: { ...spec.etcd.snapshots, s3 } } };
  };

  it('are copied where they are missing or differ', () => {
    const path = join(dir, 'credentials');
    writeFileSync(path, '[default]\naws_secret_access_key = x\n');
    const observed = {
      ...withFiles({ cp1: put(S3_CREDENTIALS_PATH, 'aa'), cp2: put(S3_CREDENTIALS_PATH, 'bb') }),
      backupCredentials: { sha256: 'aa' },
    };
    expect(credentialSteps(bucket(path), observed).map(({ id }) => id)).toEqual([
      'cp2/bucket-credentials',
      'cp3/bucket-credentials',
    ]);
    expect(credentialSteps(spec, observed)).toEqual([]);
  });

  it('go with the certificate of a private authority', () => {
    const all = Object.fromEntries(['cp1', 'cp2', 'cp3'].map((name) => [name, put(S3_CREDENTIALS_PATH, 'aa')]));
    const observed = { ...withFiles(all), backupCredentials: { sha256: 'aa' }, backupCa: { sha256: 'cc' } };
    const steps = credentialSteps(bucket('c', 'ca.crt'), observed);
    expect(steps.map(({ id }) => id)).toEqual(['cp1', 'cp2', 'cp3'].map((name) => `${name}/bucket-authority`));
  });

  it('may be unreadable unless a machine lacks them', () => {
    const all = withFiles(
      Object.fromEntries(['cp1', 'cp2', 'cp3'].map((name) => [name, put(S3_CREDENTIALS_PATH, 'aa')])),
    );
    expect(credentialSteps(bucket('/nowhere/credentials'), all)).toEqual([]);
    const problem = { problem: 'cannot read /nowhere/credentials: there is no such file', hint: 'put it there' };
    expect(() =>
      credentialSteps(bucket('/nowhere/credentials'), { ...healthy, backupCredentials: problem }),
    ).toThrowError(/no such file$/);
  });
});
