// Which images a repair saves, from lists as ctr prints them, and whether the disk has room for that.
import { describe, expect, it } from 'vitest';
import { imageReference } from '../../../../../src/artifacts/catalog.ts';
import { checkImages } from '../../../../../src/change/power/reboot/carry-images.ts';
import { parseImageStore, planImages } from '../../../../../src/change/power/reboot/image-store.ts';
import type { Machine } from '../../../../../src/machines/machine.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { recordingTools } from '../../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

const MANAGED = 'io.cri-containerd.image=managed';
const PINNED = `${MANAGED},io.cri-containerd.pinned=pinned`;
const PULLED = 'containerd.io/distribution.source.r.test=base,team/app';
const LAYER = 'containerd.io/gc.ref.content.l.0=sha256:f';
const GIB = 2 ** 30;

interface Listing {
  /** `NAME [LABELS]`. All have the same manifest. */
  readonly names?: readonly string[];
  readonly source?: string;
  readonly namespaces?: string;
  readonly containers?: string;
  readonly freeBytes?: number;
}

function listing({ names = [], source, namespaces = 'k8s.io', containers = '', freeBytes = 90 * GIB }: Listing) {
  const images = names
    .map((one) => one.split(' '))
    .map(([name, labels = MANAGED]) => `${name}  application/json sha256:a 2.9 MiB linux/amd64 ${labels}   `);
  return [
    '@root /var/lib/containerd',
    `@disk\n/dev/sda1  ${(100 * GIB) / 1024}  6064  ${freeBytes / 1024}  1% /var`,
    `@namespaces\n${namespaces}`,
    `@images\nREF  TYPE  DIGEST  SIZE  PLATFORMS  LABELS\n${images.join('\n')}`,
    '@content\nDIGEST\t\t\tSIZE\tAGE\t\tLABELS',
    `sha256:a\t422B\t2 seconds\t${[source ?? [], LAYER].flat().join()}`,
    'sha256:f\t1.5GB\tAbout a minute\t-',
    `@containers\nofpod\n${containers}`,
    '@pod-containers\nCONTAINER  IMAGE  RUNTIME\nofpod  r.test/base:1  io.containerd.runc.v2',
    '@complete\n',
  ].join('\n');
}

const plan = (text: string, needed: readonly string[] = []) => planImages(parseImageStore(text), ['own:1'], needed);

describe('the images that a repair saves', () => {
  const PULL = ['r.test:5000/team/app:1', 'r.test:5000/team/app@sha256:a'];

  it.each<[string, Listing, number]>([
    ['a pulled image', { names: [...PULL, 'sha256:c'], source: PULLED }, 0],
    ["quorate's own image", { names: [`own:1 ${PINNED}`, 'sha256:c'] }, 0],
    ['an imported image with a digest name', { names: [...PULL, 'sha256:c'] }, 2],
    ['an image that has only its ID', { names: ['sha256:c'] }, 1],
    ['a second tag of a pulled image', { names: [...PULL, 'r.test:5000/team/app:mine'], source: PULLED }, 3],
    ['a pulled image under another name', { names: ['r.test/other:1'], source: PULLED }, 1],
    ['a pulled image that is pinned', { names: [`r.test/base:1 ${PINNED}`], source: PULLED }, 1],
    ["another tag of quorate's image", { names: [`own:1 ${PINNED}`, 'mine:1'] }, 1],
  ])('%s', (_what, store, names) => {
    const { carried, whyKept, archiveBytes } = plan(listing(store));
    expect([carried.length, archiveBytes, whyKept]).toEqual([names, names === 0 ? 0 : 1_500_000_422, []]);
  });

  it('include a pulled image that the control plane needs', () => {
    expect(plan(listing({ names: PULL, source: PULLED }), PULL.slice(0, 1)).carried).toHaveLength(2);
  });

  it('keep their labels', () => {
    const [image] = plan(listing({ names: [`shop:1 ${PINNED},teams=a,b`] })).carried;
    expect(image?.labels).toEqual({ 'io.cri-containerd.pinned': 'pinned', teams: 'a,b' });
  });
});

it.each([
  [listing({ namespaces: 'k8s.io\nmoby' }), 'it has namespaces that are not of Kubernetes: moby'],
  [listing({ containers: 'mine' }), 'it has containers that belong to no pod: mine'],
  [listing({ names: ['shop:1'] }).replace('sha256:a\t', 'sha256:b\t'), 'it has images that cannot be exported: shop:1'],
  [listing({}).replace('@complete', ''), 'containerd does not list what it has'],
  [listing({}).replace('@content', 'another format\n@content'), 'containerd does not list what it has'],
])("containerd's store is kept (%#)", (text, why) => {
  expect(plan(text).whyKept).toEqual([why]);
});

describe('the check of free space', () => {
  const spec = makeSpec();
  const names = ['shop:1', 'shop:2', 'shop:3'];
  const check = (inspected: string, kubelet = '') => {
    const facts = 'fact\tarch\tx86_64\nfact\tcomplete\tyes\n';
    const { tools } = recordingTools(spec, (argv) => (argv[3] === 'facts' ? facts : inspected));
    const machine = (name: string): Machine => ({
      ...tools.fleet.machine(name),
      readFile: async () => Buffer.from(kubelet),
    });
    const own = { ...tools, fleet: { ...tools.fleet, machine }, artifacts: async () => [] };
    return checkImages(recordingContext(), own, spec.machines.at(-1) ?? expect.fail());
  };
  const FULL = { code: 'DISK_FULL' };

  it("counts an image once, above the kubelet's threshold", async () => {
    await check(listing({ names, freeBytes: 17 * GIB }));
    const data = { neededBytes: 1_500_000_422, reservedBytes: 15 * GIB };
    await expect(check(listing({ names, freeBytes: 16 * GIB }))).rejects.toMatchObject({ ...FULL, data });
  });

  it("takes the threshold from the kubelet's configuration, unless that is damaged", async () => {
    const store = listing({ names, freeBytes: 17 * GIB });
    await expect(check(store, 'evictionSoft: { imagefs.available: 20Gi }')).rejects.toMatchObject(FULL);
    await check(store, '{ [');
  });

  it('counts the new store beside one that is kept', async () => {
    await expect(check(listing({ names, freeBytes: 17 * GIB, containers: 'mine' }))).rejects.toMatchObject(FULL);
  });

  it('counts the images that pods pull again beside a store that is kept', async () => {
    const store = { names: ['r.test/base:1'], source: PULLED, freeBytes: 17 * GIB };
    await check(listing(store));
    await expect(check(listing({ ...store, containers: 'mine' }))).rejects.toMatchObject(FULL);
  });

  it("does not count the control plane's images on a worker", async () => {
    const store = listing({ names: [imageReference('kube-apiserver', spec.kubernetesVersion)], freeBytes: 0 });
    expect((await check(store)).carried).toEqual([]);
  });

  it('lets a repair that needs no space run on a full disk', async () => {
    expect((await check(listing({ freeBytes: 0 }))).whyKept).toEqual([]);
  });

  it('does not take an unknown disk for an empty one', async () => {
    await expect(check(listing({ names }).replace('@disk', '@other'))).rejects.toMatchObject({ code: 'MACHINE_UNFIT' });
  });
});
