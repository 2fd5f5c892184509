import { expect, it, onTestFinished } from 'vitest';
import { requiredArtifacts } from '../../../../src/artifacts/catalog.ts';
import type { Artifact } from '../../../../src/artifacts/types.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { installBinaries, missingBinaries, renewStamp } from '../../../../src/change/software/software.ts';
import { silentContext } from '../../../../src/core/context.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { BINARIES_STAMP, type MachineFacts } from '../../../../src/node/facts/facts.ts';
import { RootedMachine } from '../../../helpers/machines/rooted-machine.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { PREVIOUS_MINOR, VERSION } from '../../../support/versions.ts';

it('an upgrade that is killed between two programs installs them again, in either direction', async () => {
  const before = { ...makeSpec(), kubernetesVersion: PREVIOUS_MINOR };
  const after = { ...before, kubernetesVersion: VERSION };
  const machine = before.machines[0] ?? expect.fail();
  const host = new RootedMachine();
  onTestFinished(() => host.remove());
  const installed = requiredArtifacts(before).filter((artifact) => artifact.kind === 'binary');
  const stamp = installed.map(({ installPath, version }) => [installPath, { version, sha256: '0' }]);
  host.put(BINARIES_STAMP, JSON.stringify(Object.fromEntries(stamp)));
  const facts = () => ({ arch: 'amd64', binaries: JSON.parse(host.get(BINARIES_STAMP) ?? '') }) as MachineFacts;
  const upload = async (_ctx: unknown, from: string) => {
    if (from !== 'kubelet') throw new Error('killed');
  };
  const tools = {
    fleet: { machine: () => ({ ...host.machine, upload }) },
    artifacts: async (_ctx: unknown, wanted: readonly Artifact[]) =>
      wanted.map((artifact) => ({ artifact, path: artifact.name, sha256: '1' })),
  } as unknown as Toolbox;

  const wanted = missingBinaries(after, machine, facts());
  await expect(installBinaries(silentContext(), tools, machine.name, facts(), wanted)).rejects.toThrow('killed');
  for (const spec of [before, after])
    expect(missingBinaries(spec, machine, facts()).map(({ name }) => name)).toContain('kubelet');
});

it('a new stamp does not hide a program that is still altered', async () => {
  const host = new RootedMachine();
  onTestFinished(() => host.remove());
  const installed = { version: 'v1', sha256: 'aa' };
  const binaries = { '/bin/altered': installed, '/bin/replaced': installed };
  host.put(BINARIES_STAMP, JSON.stringify(binaries));
  const machine = { ...host.machine, exec: async () => ({ stdout: 'bb  /bin/altered\naa  /bin/replaced\n' }) };
  const facts = { binaries, alteredBinaries: Object.keys(binaries) } as unknown as MachineFacts;
  await renewStamp(silentContext(), machine as unknown as Machine, facts);
  expect(JSON.parse(host.get(BINARIES_STAMP) ?? '')).toEqual({
    '/bin/altered': { version: 'unknown', sha256: '' },
    '/bin/replaced': installed,
  });
});
