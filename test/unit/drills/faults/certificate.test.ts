// Expired certificates replace good ones for a time.
import { X509Certificate } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import { certificateExpired } from '../../../../src/drills/faults/certificate.ts';
import { PREPARE_ETCD_PATH, SCRIPTS_DIR } from '../../../../src/node/paths.ts';
import { generateSharedMaterial } from '../../../../src/pki/shared.ts';
import { type FaultsHere, faultsHere } from '../../../helpers/machines/faults-here.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const ctx = silentContext();
const spec = makeSpec();
const material = await generateSharedMaterial(ctx);

describe.each([
  ['etcd', ['etcd/server', 'etcd/peer']],
  ['kube-apiserver', ['apiserver']],
])('%s', (component, pairs) => {
  const targets = spec.machines.filter(({ name }) => name === 'cp1');
  const fault = { id: 'r-1', targets, options: { component }, watchdogSeconds: 90 };
  let here: FaultsHere;
  const pathOf = (name: string) => here.at(`/etc/kubernetes/pki/${name}`);
  const read = () =>
    pairs.flatMap((pair) => ['crt', 'key'].map((end) => readFileSync(pathOf(`${pair}.${end}`), 'utf8')));
  const good = pairs.flatMap((pair) => [`good ${pair}.crt`, `good ${pair}.key`]);

  beforeEach(async () => {
    here = faultsHere(spec, 'pgrep() { :; }\n');
    mkdirSync(pathOf('etcd'), { recursive: true });
    for (const pair of pairs)
      for (const end of ['crt', 'key']) writeFileSync(pathOf(`${pair}.${end}`), `good ${pair}.${end}`);
    mkdirSync(here.at(SCRIPTS_DIR), { recursive: true });
    writeFileSync(here.at(PREPARE_ETCD_PATH), '#!/bin/sh\necho copied >>"$did"\n', { mode: 0o755 });
    const tools = { ...here.tools, shared: async () => material };
    await certificateExpired.prepare?.(ctx, tools, fault);
    await certificateExpired.inject(ctx, tools, fault);
  });
  afterEach(() => here.remove());

  it('has only expired certificates, for clients and peers, and gets the good ones back', async () => {
    const certificates = read().filter((text) => text.includes('BEGIN CERTIFICATE'));
    expect(certificates).toHaveLength(pairs.length);
    for (const text of certificates) expect(Date.parse(new X509Certificate(text).validTo)).toBeLessThan(Date.now());
    await certificateExpired.heal(ctx, here.tools, fault);
    expect(read()).toEqual(good);
  });

  it('updates the copies that etcd reads, only if the certificates are its own', async () => {
    await certificateExpired.heal(ctx, here.tools, fault);
    expect(here.did().filter((line) => line === 'copied')).toHaveLength(component === 'etcd' ? 2 : 0);
  });

  it('keeps what was renewed meanwhile', async () => {
    for (const pair of pairs) writeFileSync(pathOf(`${pair}.crt`), 'renewed');
    await certificateExpired.heal(ctx, here.tools, fault);
    expect(read().filter((text) => text === 'renewed')).toHaveLength(pairs.length);
  });
});
