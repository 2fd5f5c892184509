// Dumps of other tools, and what a recording keeps of names in the environment.
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { execa } from 'execa';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { documentsIn } from '../../../src/assess/collect/documents.ts';
import { readRecording } from '../../../src/assess/collect/files.ts';
import { inputsOf } from '../../../src/assess/collect/inputs.ts';
import { JsonStream } from '../../../src/assess/collect/json-stream.ts';
import { managerOf } from '../../../src/assess/collect/manager.ts';
import { assess } from '../../../src/assess/model/index.ts';
import { writeYaml } from '../../../src/core/formats/yaml.ts';
import { object, pod, recordObjects, SECRET, shop } from '../../helpers/assess/shop.ts';
import { recordingContext } from '../../helpers/context.ts';
import { useFileDirectory } from '../../helpers/system/directory.ts';

const directory = useFileDirectory();

const KINDS = ['Node', 'Pod', 'Service'];
const ALL = shop().filter(({ kind = '' }) => KINDS.includes(kind));
const bare = (wanted: string) =>
  ALL.filter(({ kind }) => kind === wanted).map(({ kind: _, apiVersion: _version, ...rest }) => rest);
const typed = (kind: string) => ({ kind: `${kind}List`, apiVersion: 'v1', items: bare(kind) });
const json = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;
const read = (path: string, input: string | Buffer = '', ctx = recordingContext()) =>
  readRecording(ctx, [path], Readable.from([Buffer.from(input)]));

async function folder(name: string, files: Record<string, string>): Promise<string> {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(directory, name, path)), { recursive: true });
    await writeFile(join(directory, name, path), text);
  }
  await execa('tar', ['-czf', `${name}.tgz`, name], { cwd: directory });
  return join(directory, name);
}

describe('dumps', () => {
  const log = `==== START logs for container a of pod b/c ====\n{"level": [\n${SECRET}: "==== END logs for container a of pod b/c ====\n`;
  const FOREIGN = {
    'version.json': '{"major": "1"}',
    'results/e2e.yaml': 'a: [',
    'pod.log': '{',
    'list.json': '[1, 2]',
  };

  it.each([json, (value: unknown) => `---\n${writeYaml(value)}`])(
    'of kubectl cluster-info are read without their logs',
    async (write) => {
      const text = KINDS.map((kind) => write(typed(kind))).join(log);
      for (const saved of [text, gzipSync(text)]) expect((await read('-', saved)).objects).toEqual(recordObjects(ALL));
    },
  );

  it.each<[string, (kind: string) => [string, string][]]>([
    ['bundle', (kind) => [[`cluster-resources/${kind.toLowerCase()}s/all.json`, json(typed(kind))]]],
    ['sonobuoy', (kind) => [[`resources/ns/shop/core_v1_${kind.toLowerCase()}s.json`, json(bare(kind))]]],
    ['must-gather', (kind) => [[`namespaces/shop/core/${kind}.yaml`, writeYaml(typed(kind), { sortKeys: true })]]],
    [
      'insights',
      (kind) => bare(kind).map((one, index) => [`config/${kind.toLowerCase()}/${1000 + index}.json`, json(one)]),
    ],
  ])('%s is read packed or not, and foreign files are counted', async (name, filesOf) => {
    const path = await folder(name, { ...FOREIGN, ...Object.fromEntries(KINDS.flatMap(filesOf)) });
    for (const given of [path, `${path}.tgz`]) {
      const ctx = recordingContext();
      const { objects, damaged } = await read(given, '', ctx);
      expect([objects.pods?.seen && objects.pods.items.length, Object.keys(objects).length, damaged]).toEqual([
        bare('Pod').length,
        3,
        undefined,
      ]);
      expect(ctx.events).toMatchObject([{ data: { text: expect.stringContaining('skipped 4') } }]);
    }
  });

  it('name a damaged file as unknown, and refuse a truncated archive', async () => {
    const path = await folder('cut', {
      'nodes.json': json(typed('Node')),
      'pods.json': json(typed('Pod')).slice(0, 9_000),
    });
    expect(assess(await read(`${path}.tgz`)).unknowns[0]?.message).toMatch(/pods.json: the JSON ends early/);
    await expect(read('-', (await readFile(`${path}.tgz`)).subarray(0, 700))).rejects.toThrow(
      'cannot read standard input',
    );
    await expect(read('-', 'PK\u0003\u0004')).rejects.toThrow('unpack it');
  });

  it('stop at the size limit', async () => {
    const bomb = Readable.from([gzipSync(Buffer.alloc(4_000_000, ' '))]);
    const drain = async () => {
      for await (const { bytes } of inputsOf('-', bomb, 1_000_000)) await buffer(Readable.from(bytes ?? []));
    };
    await expect(drain()).rejects.toThrow('holds more than');
  });

  it('give the same items wherever a chunk ends', async () => {
    const items = fc.array(fc.dictionary(fc.constantFrom('items', 'a', '"\\'), fc.jsonValue({ maxDepth: 3 })));
    const check = (all: object[], size: number) => {
      const bytes = Buffer.from(json({ a: [{ items: [] }], items: all, b: '"]}' }));
      const stream = new JsonStream(() => expect.fail('no text'));
      const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
        bytes.subarray(at * size, (at + 1) * size),
      );
      const values = chunks.flatMap((chunk) => [...stream.push(chunk)]).map(({ text }) => JSON.parse(text));
      expect(values).toEqual([...JSON.parse(JSON.stringify(all)), { a: [{ items: [] }], items: [], b: '"]}' }]);
    };
    await fc.assert(fc.property(items, fc.integer({ min: 1, max: 40 }), check), { seed: 60, numRuns: 200 });
    const edited = documentsIn(Readable.from([Buffer.from('{"items": [{"a": 1,},]}')]), () => true);
    expect((await edited.next()).value).toMatchObject({ value: { a: 1 } });
  });
});

it('names the format of an old kubectl', () =>
  expect(read('-', '{"Items": [{"Name": "w1"}]}')).rejects.toThrow(/old kubectl/));

describe('a recording', () => {
  const callsOf = (container: object) => {
    const services = ['shop/db', 'pay/api'].map((key) => object('v1', 'Service', key, { spec: {} }));
    const { pods } = recordObjects([
      pod('shop/web', 'w1', {}, { containers: [{ name: 'a', ...container }] }),
      ...services,
    ]);
    expect(JSON.stringify(pods)).not.toMatch(new RegExp(SECRET, 'i'));
    return pods?.seen ? pods.items[0]?.calls : [];
  };

  it.each([
    ['DB_ADDR', 'db:5432', ['shop/db']],
    ['DB_HOST', 'db', ['shop/db']],
    ['XDS_ADDRESS', 'db', ['shop/db']],
    ['DSN', `postgres://me:${SECRET}/x@db-0.db.shop.svc.cluster.local/shop?a=b`, ['shop/db']],
    ['DSN', `host=db password=${SECRET}`, ['shop/db']],
    ['UPSTREAMS', `http://api.pay/v1,${SECRET}:80`, ['pay/api']],
    ['DB_PASSWORD', 'db:5432', undefined],
    ['DB_NAME', 'db', undefined],
    ['NO_PROXY', 'db.shop.svc', undefined],
    ['API_URL', 'https://api.pay.example.com', undefined],
  ])('keeps of %s=%s only %j', (name, value, calls) => {
    expect(callsOf({ env: [{ name, value }] })).toEqual(calls);
    expect(callsOf({ args: [`--${name.toLowerCase()}=${value}`] })).toEqual(calls);
  });

  it.each([
    [
      { annotations: { 'meta.helm.sh/release-name': 'a' }, labels: { 'helm.toolkit.fluxcd.io/name': 'b' } },
      'Flux HelmRelease',
    ],
    [{ annotations: { 'argocd.argoproj.io/tracking-id': 'shop:apps/Deployment:shop/web' } }, 'Argo CD'],
    [{ managedFields: [{ manager: 'argocd-controller' }] }, 'Argo CD'],
    [{ labels: { 'app.kubernetes.io/managed-by': 'quorate' } }, 'quorate'],
    [{ labels: { 'addonmanager.kubernetes.io/mode': 'EnsureExists' } }, undefined],
  ])('knows who manages %j', (metadata, tool) => expect(managerOf(metadata)?.tool).toBe(tool));

  it('knows a mirror pod without an owner', () => {
    const { pods } = recordObjects([
      pod('kube-system/etcd-a', 'a', { annotations: { 'kubernetes.io/config.mirror': '1' } }),
    ]);
    expect(pods).toMatchObject({ items: [{ owner: { kind: 'Node' } }] });
  });
});
