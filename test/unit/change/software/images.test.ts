// How image archives reach containerd on a machine: a stand-in for `ctr` keeps what it is given.
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { layerEntries } from '../../../../src/artifacts/build/images.ts';
import { imageArchive, storeArchive, textEntry } from '../../../../src/artifacts/oci.ts';
import type { CachedArtifact } from '../../../../src/artifacts/types.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { imageSteps } from '../../../../src/change/software/images.ts';
import { softwareSteps } from '../../../../src/change/software/software.ts';
import { parseMachineFacts } from '../../../../src/cluster/machines/machine-facts.ts';
import { type ExecOptions, runCommand } from '../../../../src/core/processes/command.ts';
import { machineFromExec } from '../../../../src/machines/remote-files.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { makeToolbox } from '../../../helpers/toolbox.ts';
import { recordingContext, useSandbox } from '../../artifacts/support/sandbox.ts';
import { planned, withFacts } from '../up/scenario.ts';

const sandbox = useSandbox();
const isProxy = (image: string) => image.includes('/kube-proxy:');

const CTR = `#!/bin/sh
case $4 in ls) ;; import) cat > "$0.image" ;; label) echo "$5 $6" >> "$0.labels" ;; esac
`;

it.each([
  ['through a network to a disk without room for a copy, compressed', true],
  ['on this host, as they are', false],
])('%s', async (_how, isDistant) => {
  const spec = makeSpec();
  const observed = withFacts(await healthyCluster(spec), 'w1', ({ images }) => ({
    images: images.filter((one) => !isProxy(one)),
  }));
  const machine = spec.machines.find(({ name }) => name === 'w1') ?? expect.fail('is in the cluster');
  const step = softwareSteps(spec, observed, machine).find(({ id }) => id === 'w1/images') ?? expect.fail('lacks one');

  const { ctx } = recordingContext();
  const ctr = join(sandbox.dir, 'ctr');
  await writeFile(ctr, CTR);
  await chmod(ctr, 0o755);
  const sent: string[] = [];
  const exec = (_ctx: unknown, argv: readonly string[], options: ExecOptions = {}) => {
    if (typeof options.stdin === 'object' && 'file' in options.stdin) sent.push(options.stdin.file);
    return runCommand(ctx, argv, { ...options, env: { PATH: `${sandbox.dir}:${process.env.PATH}` } });
  };
  const archives: CachedArtifact[] = [];
  const tools = {
    ...makeToolbox(spec, () => observed),
    artifacts: async (_ctx: unknown, wanted: readonly CachedArtifact['artifact'][]) => {
      const [artifact] = wanted;
      if (artifact?.kind !== 'image' || wanted.length !== 1) return expect.fail('one image is missing');
      const config = { reference: artifact.reference, architecture: 'amd64', entrypoint: ['/program'] };
      const { entries } = await imageArchive(config, layerEntries([textEntry('program', 'x'.repeat(9 * 1024 * 1024))]));
      archives.push({ artifact, ...(await storeArchive(ctx, artifact, entries, { source: 'pack', tookMs: 0 })) });
      return archives;
    },
  };
  const fleet = {
    ...tools.fleet,
    // With room, the copy would go to this host's /var/lib. artifacts/transfers has that case.
    spec: { ...spec, kubelet: { evictionHard: { 'nodefs.available': '1Pi' } } },
    machine: () => machineFromExec(exec, { name: 'w1', address: machine.address, isDistant }),
  };
  await step.run(ctx, { ...tools, fleet });

  const path = archives[0]?.path ?? expect.fail('was asked for');
  expect(sent).toEqual([isDistant ? `${path}.gz` : path]);
  expect((await readFile(`${ctr}.image`)).equals(await readFile(path))).toBe(true);
  const reference = observed.machines.cp1?.facts?.images.find(isProxy);
  expect(await readFile(`${ctr}.labels`, 'utf8')).toBe(`${reference} io.cri-containerd.pinned=pinned\n`);
});

it.each([
  [3, 2, false],
  [1, 2, true],
  [1, 20, false],
])('imports %i at once with %i workers and etcd data %s, the largest first', async (atOnce, workers, hasEtcdData) => {
  const spec = makeSpec({ workers });
  const sent: string[] = [];
  let running = 0;
  let most = 0;
  const exec = async (_ctx: unknown, _argv: unknown, { stdin }: ExecOptions = {}) => {
    if (typeof stdin === 'object' && 'file' in stdin) sent.push(stdin.file);
    running += 1;
    most = Math.max(most, running);
    await new Promise(setImmediate);
    running -= 1;
    return { stdout: '' };
  };
  const artifacts = async () => [2, 4, 1, 3].map((sizeBytes) => ({ sizeBytes, path: `${sizeBytes}.tar` }));
  const tools = { artifacts, fleet: { machine: () => ({ exec }) } } as unknown as Toolbox;
  const facts = parseMachineFacts('fact\tarch\tx86_64\n', '', { fromMs: 0, toMs: 0 });
  const [step] = imageSteps(spec, spec.machines[0] ?? expect.fail('has a machine'), { ...facts, hasEtcdData });
  await step?.run(recordingContext().ctx, tools);
  expect({ most, sent }).toEqual({ most: atOnce, sent: ['4.tar', '3.tar', '2.tar', '1.tar'] });
});

it('sends each machine only what it runs, in a lane of its own', async () => {
  const spec = makeSpec();
  const without = ({ images }: { images: readonly string[] }) => ({
    images: images.filter((one) => !one.includes('/kube-')),
  });
  const observed = withFacts(withFacts(await healthyCluster(spec), 'w1', without), 'cp1', without);
  expect(spec.machines.flatMap((machine) => softwareSteps(spec, observed, machine))).toMatchObject([
    { lane: 'cp1', title: expect.stringContaining('load 4 images') },
    { lane: 'w1', title: 'load 1 image (kube-proxy)' },
  ]);
});

it('pins images that an earlier release has loaded', async () => {
  const spec = makeSpec();
  const observed = withFacts(await healthyCluster(spec), 'w1', ({ images }) => ({
    pinnedImages: images.filter((one) => !isProxy(one)),
  }));
  expect(planned(spec, observed)).toMatchObject([{ id: 'w1/images', title: 'pin 1 image (kube-proxy)' }]);
});

it("unpins the images of a former version, and not those of the machine's owner", async () => {
  const spec = makeSpec();
  const more = ['registry.k8s.io/kube-proxy:v1.35.0', 'registry.example/shop:1', 'sha256:00'];
  const observed = withFacts(await healthyCluster(spec), 'w1', ({ images }) => ({
    pinnedImages: [...images, ...more],
  }));
  expect(planned(spec, observed)).toMatchObject([{ phase: 'finish-change', id: 'w1/unpin', title: 'unpin 1 image' }]);
});
