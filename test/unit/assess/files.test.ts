import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { readRecording } from '../../../src/assess/collect/files.ts';
import { assess } from '../../../src/assess/model/index.ts';
import { writeYaml } from '../../../src/core/formats/yaml.ts';
import { asList, pod, recordObjects, SECRET, shop, shopRecording } from '../../helpers/assess/shop.ts';
import { recordingContext } from '../../helpers/context.ts';

const read = (saved: string | Buffer, ctx = recordingContext()) =>
  readRecording(ctx, ['-'], Readable.from([Buffer.from(saved)]));
const json = (value: unknown): string => `${JSON.stringify(value, null, 4)}\n`;
const ALL = shop();
const HALVES = [ALL.slice(0, 20), ALL.slice(20)].map(asList);
const [JSON_LIST, YAML_LIST] = [json(asList(ALL)), writeYaml(asList(ALL))];
/** kubectl does not indent the items. */
const unindented = (yaml: string): string => yaml.replace(/^ {2}(?=- | )/gm, '');

describe("kubectl's output", () => {
  const padding = { apiVersion: 'v1', kind: 'Secret', data: { large: 'x'.repeat(1_000_000) } };

  it.each(
    Object.entries({
      JSON: JSON_LIST,
      YAML: YAML_LIST,
      'large YAML': unindented(writeYaml(asList([padding, ...ALL]))),
      'JSON appended with >>': HALVES.map(json).join(''),
      'YAML appended with >>': HALVES.map((list) => unindented(writeYaml(list))).join(''),
      'YAML documents': ALL.map((object) => `---\n${writeYaml(object)}`).join(''),
      'one object a line': ALL.map((object) => JSON.stringify(object)).join('\n'),
      'the items alone, twice': json([...ALL, ...ALL]),
      'with standard error': `Warning: v1 Endpoints is deprecated\n${JSON_LIST}Error from server (Forbidden): no\n`,
      'from Windows': `\uFEFF${YAML_LIST.replaceAll('\n', '\r\n')}`,
      'with null fields': JSON_LIST.replaceAll('"nodeName"', '"affinity": null, "volumeMode": null, "nodeName"'),
      "with Knative's Service": json(
        asList([...ALL, { ...ALL[0], apiVersion: 'serving.knative.dev/v1', kind: 'Service' }]),
      ),
    }),
  )('is read as %s', async (_name, saved) => {
    const { objects, recordedAt } = await read(saved);
    expect(objects).toEqual(recordObjects(ALL));
    expect(recordedAt).toBe('2026-03-02T08:00:00.000Z');
  });

  it.each([
    [Buffer.from(`\uFEFF${JSON_LIST}`, 'utf16le'), 'convert it from UTF-16: iconv -f UTF-16 -t UTF-8'],
    [`{"items": [{"a": ${'['.repeat(100_000)}`, 'nested more than 200 levels'],
    [`kind: List\nitems: ${'['.repeat(100_000)}`, 'line 2: maps and lists are nested more than 200 levels'],
  ])('%#: is refused with the cause', async (saved, cause) => {
    await expect(read(saved)).rejects.toThrow(cause);
  });

  it('shows an accepted outage of what users reach as that outage', async () => {
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    const object = (kind: string, metadata: object, rest: object) => ({ apiVersion: 'v1', kind, metadata, ...rest });
    const annotations = { 'quorate/accept-outage': 'preview' };
    const items = [
      ...['n1', 'n2'].map((name) => object('Node', { name, uid: name }, { status })),
      object(
        'Pod',
        { name: 'p', namespace: 'shop', uid: 'p', labels: { app: 'a' }, annotations },
        { spec: { nodeName: 'n1', containers: [] }, status },
      ),
      object(
        'Service',
        { name: 'web', namespace: 'shop', uid: 's' },
        { spec: { type: 'LoadBalancer', selector: { app: 'a' } }, status: {} },
      ),
    ];
    const { applications } = assess(await read(json({ apiVersion: 'v1', kind: 'List', items })), {});
    expect(applications).toMatchObject([{ outcome: 'stays-down', accepted: 'preview' }]);
  });

  it('has a kind without objects only if a typed list says so', async () => {
    const { objects } = await read(JSON_LIST + json({ apiVersion: 'apps/v1', kind: 'DaemonSetList', items: [] }));
    expect([objects.daemonSets, objects.routes]).toEqual([{ seen: true, items: [] }, undefined]);
  });

  it('is read without the manifests beside it, with a warning', async () => {
    const ctx = recordingContext();
    const { objects } = await read(JSON_LIST + json({ kind: 'Service', metadata: { name: 'new' } }), ctx);
    expect(objects).toEqual(recordObjects(ALL));
    expect(ctx.events).toMatchObject([{ code: 'warning', data: { text: expect.stringContaining('1 manifest') } }]);
  });

  it('of one namespace is not taken for the whole cluster', async () => {
    const ctx = recordingContext();
    const { objects } = await read(json(ALL.filter(({ metadata }) => (metadata?.namespace ?? 'shop') === 'shop')), ctx);
    expect([objects.pods, objects.budgets]).toMatchObject([{ namespaces: ['shop'] }, { namespaces: ['shop'] }]);
    expect(objects.nodes).not.toHaveProperty('namespaces');
    expect(ctx.events).toMatchObject([
      { code: 'warning', data: { text: expect.stringContaining('kubectl needs -A') } },
    ]);
  });
});

describe('other input', () => {
  const recording = { apiVersion: 'quorate/v1alpha1', kind: 'Recording', ...shopRecording() };

  it('a recording is read as --save or a drill stored it', async () => {
    for (const saved of [recording, shopRecording()]) expect(await read(json(saved))).toEqual(shopRecording());
  });

  it.each([
    ['no Nodes and no Pods in standard input: it is empty', ''],
    ['it is empty', json(asList([]))],
    ['not manifests', 'apiVersion: v1\nkind: Service\nmetadata: { name: web }\n'],
    ['not manifests', 'kind: Pod\nmetadata: { name: test, namespace: a }\nspec: { containers: [] }\n'],
    ['not manifests', 'apiVersion: v1\nkind: Secret\nmetadata: { name: web }\n'],
    ['not manifests', json(ALL.filter(({ kind }) => kind === 'Deployment'))],
    ['kubectl needs -o json', 'NAME   STATUS\nw1     Ready\n'],
    ['the JSON ends early', JSON_LIST.slice(0, 30_000)],
    ['the list has no kind: the file is truncated', YAML_LIST.slice(0, YAML_LIST.indexOf('kind: List'))],
    ['only one page', json({ kind: 'PodList', items: [], metadata: { continue: 'next' } })],
    ['line 3 is not valid', `kind: Secret\ndata:\n  password: ${SECRET}: [\n`],
    ['Pod a/b: priority: expected number', json(pod('a/b', 'w1', {}, { priority: 'high' }))],
    ['Pod a/b: a field is missing or has the wrong type', json(pod('a/b', 'w1', {}, { volumes: 1 }))],
    ['its kind is Assessment', json({ ...recording, kind: 'Assessment' })],
    ['a newer release', json({ ...recording, version: 2 })],
    [
      'objects.pods.items.0.name',
      json({ ...recording, objects: { pods: { seen: true, items: [{ namespace: 'a' }] } } }),
    ],
    ['a recording is a whole cluster', json(recording) + JSON_LIST],
  ])('is refused: %s', async (message, saved) => {
    const error = await read(saved).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'RECORDING_UNREADABLE', message: expect.stringContaining(message) });
    expect(String(error)).not.toContain(SECRET);
  });
});
