// The values of --watch, their Services, and the predictions for them.
import { describe, expect, it } from 'vitest';
import { SCENARIOS } from '../../../../src/drills/scenarios/index.ts';
import { parseWatch } from '../../../../src/drills/watched/parse.ts';
import { predictWatched, withTimeToReturn } from '../../../../src/drills/watched/prediction.ts';
import { resolveWatches } from '../../../../src/drills/watched/resolve.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { threeZones } from '../../../helpers/assess/recordings.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const parse = (...texts: string[]) =>
  texts.reduce((all, text) => [...parseWatch(text, all)], [] as ReturnType<typeof parseWatch>[number][]);
const scenario = (name: string) => SCENARIOS.find((one) => one.name === name) ?? expect.fail(name);

describe('--watch', () => {
  it('takes Services and URLs, each once, and keeps a query out of the name', () => {
    const watches = parse('svc/shop/web', 'service/shop/web', 'services/shop/db:pg', 'HTTPS://shop.test/up?token=x');
    expect(watches.map(({ name }) => name)).toEqual(['service/shop/web', 'service/shop/db:pg', 'https://shop.test/up']);
  });

  it.each(['', 'web', 'service/web', 'pod/shop/web', 'service/shop/web/x', 'service/shop/$(id)', 'ftp://x', 'http://'])(
    'refuses %j',
    (text) => expect(() => parse(text)).toThrow(expect.objectContaining({ code: 'USAGE' })),
  );

  it('refuses credentials without repeating them, and URLs that a report could not tell apart', () => {
    expect(() => parse('https://me:secret@shop.test/')).toThrow(
      /^--watch: the URL https:\/\/shop.test\/ has credentials/,
    );
    expect(() => parse('https://shop.test/?a', 'https://shop.test/?b')).toThrow(/differ only in their query/);
  });
});

describe('a Service', () => {
  const ports = [{ port: 53, protocol: 'UDP' }, { port: 80 }, { port: 9090, name: 'metrics' }];
  const specs: Record<string, object> = {
    web: { clusterIP: '10.43.0.5', ports },
    headless: { clusterIP: 'None', ports },
    udp: { clusterIP: '10.43.0.6', ports: ports.slice(0, 1) },
  };
  async function resolve(name: string) {
    const { kube, close } = await startApi(recordingContext(), ({ path }) => {
      const spec = specs[path.split('/').at(-1) ?? ''];
      return spec && { body: { spec } };
    });
    return resolveWatches(kube, parse(`service/shop/${name}`)).finally(close);
  }

  it.each([
    ['web', 80],
    ['web:metrics', 9090],
    ['web:9090', 9090],
  ])('%s is probed at port %i', async (name, portNumber) => {
    expect(await resolve(name)).toMatchObject([{ address: '10.43.0.5', portNumber }]);
  });

  it.each([
    ['missing', 'the cluster has no Service shop/missing'],
    ['headless', 'has no cluster IP'],
    ['udp', 'has no TCP port'],
    ['web:53', 'has no TCP port 53, only 80, 9090'],
  ])('%s is refused: %s', async (name, why) => {
    await expect(resolve(name)).rejects.toMatchObject({ code: 'USAGE', message: expect.stringContaining(why) });
  });
});

describe('predictions', () => {
  const made = makeSpec({ workers: 2 });
  const spec = {
    ...made,
    machines: made.machines.map((one) => ({ ...one, zone: one.name.endsWith('1') ? 'a' : 'b' })),
  };
  const route = (host: string, ...backends: string[]) => ({
    kind: 'Ingress',
    namespace: 'shop',
    name: host,
    hosts: [host],
    backends,
  });
  const { recording } = threeZones()
    .app('web', ['w1'])
    .app('cart', ['w2'])
    .add('ingresses', route('web.test', 'shop/web'), route('both.test', 'shop/web', 'shop/cart'));
  const watches = parse('service/shop/web', 'service/shop/cart', 'https://web.test/', 'https://both.test/');
  async function outcomes(name: string, targets: string[], record = async () => recording) {
    const hits = scenario(name).faults.map((call) => ({ call, targets }));
    return (await predictWatched(spec, watches, hits, record)).map(({ predicted }) => predicted.outcome);
  }

  it('cover a node and a zone, and a URL whose host leads to one Service', async () => {
    expect(await outcomes('worker-power-off', ['w2'])).toEqual([
      'keeps-serving',
      'returns',
      'keeps-serving',
      'unknown',
    ]);
    expect(await outcomes('zone-power-off', ['cp1', 'w1'])).toEqual(['returns', 'keeps-serving', 'returns', 'unknown']);
  });

  it('are unknown for other faults, and if the cluster cannot be recorded', async () => {
    const unknown = Array(4).fill('unknown');
    expect(await outcomes('worker-kubelet-stop', ['w1'])).toEqual(unknown);
    expect(await outcomes('worker-power-off', ['w1'], () => Promise.reject(new Error('no')))).toEqual(unknown);
  });

  it('get time to come true, but not while the cluster is down', () => {
    expect(withTimeToReturn(scenario('zone-power-off')).faults).toMatchObject([{ forMs: 6_000, atMostMs: 430_000 }]);
    for (const name of ['zones-two-power-off', 'worker-reboot'])
      expect(withTimeToReturn(scenario(name))).toBe(scenario(name));
  });
});
