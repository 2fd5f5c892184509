// `quorate machine reboot --repair` on a cluster of one machine, whose API is gone while the repair runs.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { renderClusterYaml } from '../../src/spec/init.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { interrupt } from '../support/faults/interrupt.ts';
import { buildForSuite } from '../support/suite-cluster.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-repair-'));
const FILE = join(directory, 'cluster.yaml');
const REPAIR = ['-f', FILE, 'machine', 'reboot', 'cp1', '--repair', '--yes'];
const KUBELET = '/var/lib/kubelet';
const SAVED = '/var/lib/containerd/quorate-saved-images';
const VOLUME = 'pods/0b0e7d6c-1111-4222-8333-444455556666/volumes/kubernetes.io~csi/pv';
const LAYER_MB = 20;
const IMPORT = `cd "$(mktemp -d)"
head -c ${LAYER_MB}000000 /dev/urandom > rows; tar cf layer.tar rows
printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \\
  "$(dpkg --print-architecture)" "$(sha256sum < layer.tar | cut -c1-64)" > config.json
echo '[{"Config":"config.json","RepoTags":["example.test/shop:1"],"Layers":["layer.tar"]}]' > manifest.json
tar c manifest.json config.json layer.tar | ctr -n k8s.io images import --digests --base-name example.test/shop -
for tag in 2 3 4 5; do ctr -n k8s.io images tag example.test/shop:1 example.test/shop:$tag; done
ctr -n k8s.io images label example.test/shop:2 io.cri-containerd.pinned=pinned team=shop`;

const onMachine = async (script: string) =>
  (await mustRun(['-f', FILE, 'machine', 'exec', 'cp1', '--', 'sh', '-ec', script])).stdout;
const bootId = () => onMachine('cat /proc/sys/kernel/random/boot_id');
/** Each name with its digest and labels. */
const shopImages = async () =>
  (await onMachine('ctr -n k8s.io images ls | grep ^example.test/'))
    .split('\n')
    .map((line) => line.split(/ +/).join(' '));
const leftovers = () => onMachine("find /var/lib/containerd -maxdepth 1 -name 'quorate-*'");

async function run(args: readonly string[]) {
  const { exitCode, stdout, stderr, durationMs } = await quorate(args);
  process.stdout.write(`$ quorate ${args.join(' ')} (${durationMs} ms)\n${stderr}\n${stdout}\n`);
  return { exitCode, output: `${stderr}\n${stdout}` };
}

async function expectRepaired(): Promise<void> {
  const nodes = await mustRun(['-f', FILE, 'kubectl', 'get', 'nodes', '--no-headers']);
  expect(nodes.stdout).toMatch(/^cp1 +Ready /);
  expect(await onMachine('systemctl is-enabled kubelet containerd')).toBe('enabled\nenabled');
  expect(await shopImages()).toEqual(images);
  expect(await leftovers()).toBe('');
}

let images: readonly string[] = [];

beforeAll(async () => {
  writeFileSync(FILE, renderClusterYaml({ name: 'repair', subnet: '10.88.178.0/24', single: true }));
  const remove = await buildForSuite('repair', FILE);
  return () => remove().then(() => rmSync(directory, { recursive: true }));
});

beforeAll(async () => {
  await onMachine(IMPORT);
});

it("refuses before any change if the images would take the disk below the kubelet's threshold", async () => {
  const config = `${KUBELET}/config.yaml`;
  const boot = await bootId();
  // The disk is this host's, so the threshold moves instead. The running kubelet does not read the file again.
  await onMachine(`sed -i.before 's/imagefs.available: .*/imagefs.available: 99.99%/' ${config}`);
  const { exitCode, output } = await run(REPAIR).finally(() => onMachine(`mv ${config}.before ${config}`));
  expect(output).toContain('cp1 has no room for a repair');
  expect([exitCode, await bootId(), await leftovers()]).toEqual([3, boot, '']);
  const record = ['kubectl', '--', 'get', 'configmap/quorate-reboot', '-n', 'kube-system', '--ignore-not-found'];
  expect((await mustRun(['-f', FILE, ...record])).stdout).toBe('');
});

it('finishes, keeps all names of an image, and names the files that it sets aside', async () => {
  images = await shopImages();
  expect(images).toHaveLength(6);
  await onMachine(`cd ${KUBELET}; mkdir -p ${VOLUME}/mount checkpoints
    echo rows > ${VOLUME}/mount/table; echo memory > checkpoints/db.tar`);
  const { exitCode, output } = await run(REPAIR);
  expect(exitCode).toBe(0);
  await expectRepaired();
  const notices = output.split('\n').flatMap((line) => /cp1(: | is ).*/.exec(line)?.[0] ?? []);
  expect(notices.filter((one, index) => notices.indexOf(one) !== index && !one.includes('healthy'))).toEqual([]);

  const [, aside, what, remove = ''] =
    /set aside \S+ \w+ in (\S+): (.*); to remove it: quorate (.*)/.exec(output) ?? expect.fail('nothing is named');
  expect(what).toContain('checkpoints/db.tar');
  expect(await onMachine(`cd ${aside}; cat ${VOLUME}/mount/table checkpoints/db.tar`)).toBe('rows\nmemory');
  // Everything else of real pods is known to be disposable.
  const others = await onMachine(`find /var/lib/*/before-reset-* ! -type d ! -path '*~empty-dir/*' -printf '%f\\n'`);
  expect(others.split('\n').sort()).toEqual(['db.tar', 'table']);
  await mustRun(['-f', FILE, ...remove.split(' ')]);
  await onMachine(`test ! -e ${aside}`);
});

it('is finished by the same command after a kill, and keeps the store of another namespace', async () => {
  await onMachine('ctr namespaces create tools');
  const killed = await interrupt(REPAIR, { text: 'cp1: loading images' });
  expect(killed.signal).toBe('SIGKILL');
  const boot = await bootId();
  const [size = '', ...more] = (await onMachine(`find ${SAVED} -name '*.tar' -printf '%s\\n'`)).split('\n');
  expect([Math.round(Number(size) / 1e6), more]).toEqual([LAYER_MB, []]);

  const plain = await run(['-f', FILE, 'machine', 'reboot', '--yes']);
  expect(plain.output).toContain('finish it: quorate machine reboot cp1 --repair');
  const { exitCode, output } = await run(REPAIR);
  expect([exitCode, await bootId()]).toEqual([0, boot]);
  expect(output).toMatch(/set aside .* in \/var\/lib\/containerd\/before-reset-\w+: containerd's old images/);
  await expectRepaired();
  await onMachine('grep -qas tools /var/lib/containerd/before-reset-*/io.containerd.metadata.v1.bolt/meta.db');
});
