import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import inventoryScript from '../../../src/machines/inventory.sh';
import { type CachedDigests, evaluateInventory } from '../../../src/machines/inventory.ts';
import { BINARIES_STAMP } from '../../../src/node/facts/facts.ts';
import { renderScript } from '../../../src/node/scripts/script.ts';

const [A, B, C] = ['a', 'b', 'c'].map((letter) => letter.repeat(64)) as [string, string, string];
const installed = (sha256: string) => ({ version: 'v1', sha256 });
const PROGRAMS = ['kubelet', 'runc', 'etcd', 'ctr'];
const OUTPUT = `@stamp
${JSON.stringify(Object.fromEntries(PROGRAMS.map((name) => [`/usr/local/bin/${name}`, installed(A)])))}
@program
${A}  /usr/local/bin/kubelet
${B}  /usr/local/bin/runc
${A}  /usr/local/bin/ctr
@image
REF                      TYPE                                    DIGEST          SIZE     PLATFORMS   LABELS
registry.k8s.io/pause:3  application/vnd.oci.image.manifest.v1+json sha256:${A} 312 KiB linux/amd64 -
registry.k8s.io/pause@sha256:${A} application/vnd.oci.image.manifest.v1+json sha256:${A} 312 KiB linux/amd64 -
example.com/shop:7 application/vnd.oci.image.manifest.v1+json sha256:${C} 9 MiB linux/amd64 -
@package
ii  jq 1.6
rc  nginx 1.2
ii  haproxy 2.6
ii  socat 1.7
@changed
jq ??5??????   /usr/bin/jq
haproxy ??5?????? c /etc/haproxy/haproxy.cfg
`;

describe('what is on a machine', () => {
  it('is compared with what was installed, and with what this host has', () => {
    const cached: CachedDigests = new Map([
      ['/usr/local/bin/kubelet', { digest: `sha256:${A}`, source: 'download' }],
      ['/usr/local/bin/ctr', { digest: `sha256:${B}`, source: 'build' }],
      ['registry.k8s.io/pause:3', { digest: `sha256:${A}`, source: 'bundle' }],
    ]);
    const states = evaluateInventory(OUTPUT, cached).map(({ kind, name, version, state, source }) =>
      [kind, name, version, state, source].join(' ').trim(),
    );
    expect(states).toEqual([
      'binary kubelet v1 ok download',
      'binary runc v1 changed',
      'binary etcd v1 missing',
      'binary ctr v1 other',
      'image registry.k8s.io/pause 3 ok bundle',
      'image example.com/shop 7 foreign',
      'package jq 1.6 changed apt',
      'package haproxy 2.6 ok apt',
      'package socat 1.7 ok apt',
    ]);
  });

  // The image of local machines has an indented list.
  it.each([0, 2])('is read by one script, from a list indented by %i', async (indent) => {
    const dir = mkdtempSync(join(tmpdir(), 'quorate-inventory-'));
    try {
      const program = join(dir, 'runc');
      writeFileSync(program, 'runc\n');
      mkdirSync(join(dir, 'bin'));
      const sum = (await execa('sha256sum', [program])).stdout.slice(0, 64);
      writeFileSync(
        join(dir, 'stamp'),
        `${JSON.stringify({ [program]: installed(sum), '/gone': installed(A) }, null, indent)}\n`,
      );
      writeFileSync(join(dir, 'bin/dpkg-query'), '#!/bin/sh\nprintf "ii  jq 1.6\\n"\n');
      writeFileSync(join(dir, 'bin/dpkg'), '#!/bin/sh\nprintf "??5??????   /usr/bin/jq\\n"\n');
      for (const name of ['dpkg-query', 'dpkg']) chmodSync(join(dir, 'bin', name), 0o755);
      const script = renderScript(inventoryScript).replaceAll(BINARIES_STAMP, join(dir, 'stamp'));
      const env = { PATH: `${join(dir, 'bin')}:${process.env.PATH}` };
      const { stdout } = await execa('sh', ['-c', script, 'inventory', 'jq'], { env });
      const found = evaluateInventory(stdout, new Map()).filter(({ kind }) => kind !== 'image');
      expect(found.map(({ name, state }) => `${name} ${state}`)).toEqual(['runc ok', 'gone missing', 'jq changed']);
    } finally {
      rmSync(dir, { recursive: true, force: true });
    }
  });
});
