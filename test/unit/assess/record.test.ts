import { describe, expect, it, onTestFinished } from 'vitest';
import { itemsOf } from '../../../src/assess/collect/evidence.ts';
import { evidenceOf } from '../../../src/assess/collect/own-cluster.ts';
import { recordCluster } from '../../../src/assess/collect/record.ts';
import { hostOf, resourcesOf } from '../../../src/assess/collect/values.ts';
import type { Recording } from '../../../src/assess/recording.ts';
import { type ApiAnswer, type ApiRequest, startApi } from '../../helpers/api/kube-server.ts';
import { type ApiObject, pod, SECRET, shop, shopRecording } from '../../helpers/assess/shop.ts';
import { recordingContext } from '../../helpers/context.ts';
import { switchedOff } from '../../helpers/manual/pictures.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const one = <K extends 'pods' | 'configMaps' | 'routes'>(kind: K, object: ApiObject) =>
  itemsOf(shopRecording([object]), kind)[0];

describe('a recording', () => {
  it('holds none of the secrets that are planted in every kind of object', () => {
    expect(shop().filter((object) => !JSON.stringify(object).includes(SECRET))).toEqual([]);
    expect(JSON.stringify(shopRecording())).not.toMatch(new RegExp(SECRET, 'i'));
  });

  it('keeps the flags that the model compares, also from a shell script', () => {
    const script = `exec kube-apiserver --profiling=false \\\n --authorization-mode RBAC --x="a --${SECRET.toLowerCase()}" --on`;
    const containers = [{ name: 'kube-apiserver', command: ['/bin/sh', '-c', script] }];
    const flags = { profiling: 'false', 'authorization-mode': 'RBAC', x: '*', on: 'true' };
    expect(one('pods', pod('kube-system/a', 'cp1', {}, { containers }))?.flags).toEqual(flags);
  });

  it('counts requests as the scheduler does', () => {
    const asks = (name: string, cpu: string, more = {}) => ({ name, resources: { requests: { cpu } }, ...more });
    const initContainers = [
      asks('early', '1'),
      asks('sidecar', '300m', { restartPolicy: 'Always' }),
      asks('late', '900m'),
    ];
    const cpuOf = (spec: object) => one('pods', pod('a/b', 'w1', {}, { initContainers, ...spec }))?.requests?.cpu;
    expect(cpuOf({ containers: [asks('app', '100m')] })).toBe(1200);
    expect(cpuOf({ containers: [asks('app', '1'), asks('b', '1.1')], overhead: { cpu: '50m' } })).toBe(2450);
    expect(cpuOf({ containers: [asks('app', '100m')], resources: { requests: { cpu: '2' } } })).toBe(2000);
  });

  it('reads every form of a quantity', () => {
    const given = { cpu: '100u', a: '1.5Gi', b: '129e6', c: '2E', d: '1500m', e: 3, f: '1k' };
    expect(resourcesOf(given)).toEqual({ cpu: 1, a: 1.5 * 2 ** 30, b: 129e6, c: 2e18, d: 2, e: 3, f: 1000 });
    expect(() => resourcesOf({ memory: '1GB' })).toThrow('memory: "1GB" is not a quantity');
  });

  it.each([
    ['https://user:word@api.example.com:6443/key', 'api.example.com'],
    ['[fd00::1]:6443', 'fd00::1'],
    ['fd00::1', 'fd00::1'],
    ['10.0.0.1:6443', '10.0.0.1'],
    ['$(HOST)', undefined],
    ['', undefined],
  ])('has of %s only the host', (text, host) => expect(hostOf(text)).toBe(host));

  it('reads an IPv6 server of kube-proxy, and the extraArgs of kubeadm v1beta3', () => {
    const map = (name: string, data: object) =>
      one('configMaps', { kind: 'ConfigMap', metadata: { namespace: 'kube-system', name }, data });
    expect(map('kube-proxy', { 'kubeconfig.conf': '    server: https://[fd00::1]:6443\n' })?.apiHost).toBe('fd00::1');
    const ClusterConfiguration =
      'apiServer:\n  extraArgs:\n    audit-log-maxage: 30\netcd:\n  external:\n    endpoints: [https://e1:2379]';
    const extraArgs = { 'kube-apiserver': { 'audit-log-maxage': '30' } };
    expect(map('kubeadm-config', { ClusterConfiguration })).toMatchObject({ etcdHosts: ['e1'], extraArgs });
  });

  it('of a cluster.yaml has the real members and the holders of the virtual IP', async () => {
    const spec = makeSpec();
    const { etcdMembers = [], endpoint } = evidenceOf(spec, switchedOff(await healthyCluster(spec), 'cp2'));
    expect(etcdMembers.map(({ node, healthy }) => `${node} ${healthy}`)).toEqual(['cp1 true', 'cp2 false', 'cp3 true']);
    expect(endpoint).toEqual({ host: spec.endpoint.host, nodes: ['cp1', 'cp2', 'cp3'] });
  });
});

describe('recording from a server', () => {
  const status = (code: number, more = {}): ApiAnswer => ({ status: code, body: { message: `HTTP ${code}`, ...more } });
  const pods = (name: string, next?: string): ApiAnswer => ({
    body: { items: [pod(`a/${name}`, 'w1')], metadata: { continue: next } },
  });
  const namesIn = (recording: Recording) => itemsOf(recording, 'pods').map(({ name }) => name);

  /** Every list that `answer` leaves out is empty, and the server has no Gateway API. */
  async function record(answer: (request: ApiRequest) => ApiAnswer): Promise<Recording> {
    const ctx = recordingContext();
    const otherwise = ({ path }: ApiRequest) => (/gateway|configmaps/.test(path) ? undefined : { body: { items: [] } });
    const api = await startApi(ctx, (request) => answer(request) ?? otherwise(request));
    onTestFinished(api.close);
    return recordCluster(ctx, async () => api.kube, { namespaces: ['a', 'b'] });
  }

  const inTurn = (answers: ApiAnswer[]) => (request: ApiRequest) =>
    request.path === '/api/v1/pods' ? answers.shift() : undefined;

  it('waits when it is throttled, and goes on from the token that replaces an expired one', async () => {
    const throttled = { status: 429, body: {}, headers: { 'retry-after': '0' } };
    const answers = [pods('one', 'old'), throttled, status(410, { metadata: { continue: 'new' } }), pods('two')];
    expect(namesIn(await record(inTurn(answers)))).toEqual(['one', 'two']);
  });

  it('starts a list again if its token expires without a successor', async () => {
    const answers = [pods('one', 'old'), status(410), pods('one', 'old'), pods('two')];
    expect(namesIn(await record(inTurn(answers)))).toEqual(['one', 'two']);
  });

  it('never takes half a list for the whole', async () => {
    const { objects } = await record(({ path, query }) => {
      if (path !== '/api/v1/pods') return undefined;
      return query.has('continue') ? status(500) : pods('one', 'next');
    });
    expect(objects.pods).toEqual({ seen: false, why: 'failed', detail: 'list pods: HTTP 500' });
    expect(objects.nodes).toEqual({ seen: true, items: [] });
  });

  it('says in which namespaces it could list a forbidden kind', async () => {
    const { objects } = await record(({ path }) => {
      if (path === '/api/v1/namespaces/a/pods') return pods('one');
      return /(pods|validatingwebhookconfigurations)$/.test(path) ? status(403) : undefined;
    });
    expect(objects.pods).toMatchObject({ seen: true, namespaces: ['a'], items: [{ name: 'one' }] });
    const detail = 'list validatingwebhookconfigurations.admissionregistration.k8s.io';
    expect(objects.webhooks).toEqual({ seen: false, why: 'forbidden', detail });
  });

  it('tells a missing API group from one in a version that it cannot read', async () => {
    const { objects } = await record(({ path }) =>
      /^\/apis\/(batch|policy\/v1)/.test(path) ? status(404) : undefined,
    );
    expect(objects).toMatchObject({ cronJobs: { seen: true }, routes: { seen: true }, budgets: { why: 'failed' } });
  });

  it.each([
    [404, false],
    [403, true],
    [500, true],
  ])('after a %i for the group of Gateway API, lists its kinds: %s', async (status, isListed) => {
    const paths: string[] = [];
    const recording = await record(({ path }) => {
      paths.push(path);
      return path === '/apis/gateway.networking.k8s.io' ? { status, body: {} } : undefined;
    });
    expect(paths.some((path) => path.endsWith('/httproutes'))).toBe(isListed);
    expect(recording.objects.routes).toEqual({ seen: true, items: [] });
  });

  it('reads routes of an older Gateway API, with backends in other namespaces', async () => {
    const backendRefs = [{ name: 'web' }, { name: 'pay', namespace: 'b' }, { name: 'files', kind: 'Bucket' }];
    const route = {
      metadata: { namespace: 'a', name: 'r' },
      spec: { parentRefs: [{ name: 'edge' }], rules: [{ backendRefs }] },
    };
    const served: Record<string, ApiAnswer> = {
      '/apis/gateway.networking.k8s.io': { body: { kind: 'APIGroup' } },
      '/apis/gateway.networking.k8s.io/v1beta1/httproutes': { body: { items: [route] } },
    };
    const recording = await record(({ path }) => served[path]);
    expect(itemsOf(recording, 'routes')).toMatchObject([{ backends: ['a/web', 'b/pay'], gateways: ['a/edge'] }]);
  });
});
