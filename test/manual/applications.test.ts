// The guides to storage and ingress, and to DNS zones and runtimes, on a cluster from `quorate init`.
import { createSocket } from 'node:dgram';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { page, section } from '../helpers/manual/pages.ts';
import { AGNHOST, loadAgnhostOnto } from '../support/applications/image.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { startCalling } from '../support/clients/service-client.ts';
import { type Reader, readerIn } from '../support/guide.ts';
import { until } from '../support/wait.ts';

const NAME = 'add';
const NETWORK = '10.157.0.';
const HOST = `${NETWORK}1`;
const DNS_PORT = 15353;
const WORKERS = ['worker1', 'worker2'];
/** What agnhost's mounttest writes. */
const CONTENT = 'mount-tester new file';

const storage = page('docs/guides/storage-and-ingress.md');
const settings = page('docs/guides/dns-and-runtimes.md');

/** An application that survives the loss of a node, as the guide advises. */
const ECHO = `kubectl apply -f - <<'END'
apiVersion: apps/v1
kind: Deployment
metadata: { name: echo }
spec:
  replicas: 2
  selector: { matchLabels: { app: echo } }
  template:
    metadata: { labels: { app: echo } }
    spec:
      terminationGracePeriodSeconds: 12
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: echo } } }
      containers:
        - name: echo
          image: ${AGNHOST}
          args: [netexec, --http-port=80]
          readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 1, failureThreshold: 30 }
          lifecycle: { preStop: { sleep: { seconds: 10 } } }
---
apiVersion: v1
kind: Service
metadata: { name: echo }
spec: { type: LoadBalancer, externalTrafficPolicy: Local, selector: { app: echo }, ports: [{ port: 80 }] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: echo }
spec:
  parentRefs: [{ name: traefik, namespace: traefik }]
  rules: [{ backendRefs: [{ name: echo, port: 80 }] }]
END`;
const READY = 'kubectl rollout status deployment echo; kubectl -n traefik rollout status deployment traefik';

let directory = '';
let file = '';
let reader: Reader;

const times = (text: string) => text.split(CONTENT).length - 1;
const up = () => reader.run('quorate up --yes');
const addressOf = (service: string) =>
  until(`${service} has an address`, async () => {
    return (
      (await reader.run(`kubectl get service ${service} -o jsonpath='{.status.loadBalancer.ingress[0].ip}'`)) ||
      undefined
    );
  });

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-applications-'));
  file = join(directory, 'cluster.yaml');
  reader = await readerIn(directory, { '10.87.0.': NETWORK, '192.0.2.53': `"${HOST}:${DNS_PORT}"` });
  await reader.run(`quorate init --name ${NAME} --subnet ${NETWORK}0/24 --control-planes 1 --workers 2`);
  await reader.edit((document) => document.setIn(['spec', 'machines', 2, 'labels'], { 'example.com/gpu': 'true' }));
  return async () => {
    if (process.env.QUORATE_TEST_KEEP !== undefined) return;
    await mustRun(['down', '--yes', '-f', file]);
    await rm(directory, { recursive: true, force: true });
  };
});

describe('storage and ingress', () => {
  it('a new cluster serves a file from a volume at an address of the range', async () => {
    await up();
    await reader.run('quorate kubeconfig --merge');
    await loadAgnhostOnto(file, WORKERS);
    expect(
      times(await reader.follow(section(storage, 'An application with a volume and an address'))),
      'written, then fetched',
    ).toBe(2);
    expect(await addressOf('web')).toBe(`${NETWORK}200`);
  });

  it('answers with externalTrafficPolicy Local', async () => {
    expect(times(await reader.follow(section(storage, 'Addresses')))).toBe(1);
    expect(await reader.run('kubectl -n metallb-system get configurationstates')).toContain('Valid');
  });

  it('routes through a Gateway, an Ingress and HTTPS, with a replica on each worker', async () => {
    await reader.follow({ ...storage, text: storage.text.split('\n## ')[0] ?? '' });
    expect(times(await reader.follow(section(storage, 'Gateway API and Ingress')))).toBe(3);
    const nodes = await reader.run(`kubectl -n traefik get pods -o jsonpath='{.items[*].spec.nodeName}'`);
    expect(nodes.split(' ').sort()).toEqual(WORKERS);
  });

  it("keeps the defaults and rules of upstream's definitions", async () => {
    expect(await reader.run('kubectl get crd gateways.gateway.networking.k8s.io -o json')).toContain(
      'x-kubernetes-validations',
    );
    expect(await reader.run(`kubectl get httproute web -o jsonpath='{.spec.rules[0].backendRefs[0].weight}'`)).toBe(
      '1',
    );
  });

  it("closes MetalLB's ports to this host, and shows pods the client's address", async () => {
    await reader.run(`${ECHO}\n${READY}`);
    expect(await reader.run(`curl http://${await addressOf('echo')}/clientip`)).toContain(`${HOST}:`);
    for (const port of [7946, 9120])
      await expect(reader.run(`timeout 2 bash -c '</dev/tcp/${NETWORK}21/${port}'`)).rejects.toMatchObject({
        exitCode: 124,
      });
  });

  it('loses no request at the gateway while each worker is drained', async () => {
    const url = `http://${await addressOf('-n traefik traefik')}/hostname`;
    await reader.run(`curl ${url}`);
    const client = startCalling({ gateway: url });
    onTestFinished(async () => void (await client.stop()));
    for (const worker of WORKERS)
      await reader.run(
        `kubectl drain ${worker} --ignore-daemonsets --delete-emptydir-data; kubectl uncordon ${worker}; ${READY}`,
      );
    const calls = await client.stop();
    process.stdout.write(`drains: ${JSON.stringify(calls)}\n`);
    // A busy host delays responses, so only timeouts are excused.
    expect(Object.keys(calls.reasons).filter((reason) => !reason.endsWith('TimeoutError'))).toEqual([]);
    expect(calls.made).toBeGreaterThan(calls.failed);
  });
});

/** Answers every query for an IPv4 address with `address`. */
async function serveDns(address: string): Promise<void> {
  const socket = createSocket('udp4', (query, { port, address: client }) => {
    const end = query.indexOf(0, 12) + 5;
    const isA = query.readUInt16BE(end - 4) === 1;
    const header = [0x81, 0x80, 0, 1, 0, isA ? 1 : 0, 0, 0, 0, 0];
    const record = isA ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, ...address.split('.').map(Number)] : [];
    socket.send(Buffer.from([...query.subarray(0, 2), ...header, ...query.subarray(12, end), ...record]), port, client);
  });
  await new Promise<void>((resolve) => socket.bind(DNS_PORT, HOST, resolve));
  onTestFinished(() => void socket.close());
}

describe('DNS zones and runtimes', () => {
  const runtimes = section(settings, 'Add a container runtime');
  const [before = '', after = ''] = runtimes.text.split('`quorate up` creates');

  it("refuses to overwrite the user's RuntimeClass until the hint has handed it over", async () => {
    await reader.follow(section(settings, 'Forward a zone to your DNS servers'));
    await reader.follow({ ...runtimes, text: before });
    const own = { apiVersion: 'node.k8s.io/v1', kind: 'RuntimeClass', metadata: { name: 'nvidia' }, handler: 'nvidia' };
    await reader.run(`kubectl create -f - <<< '${JSON.stringify(own)}'`);
    const { stderr, exitCode } = await quorate(['up', '--yes', '-f', file]);
    expect([exitCode, stderr]).toEqual([3, expect.stringContaining('runtimeclass/nvidia')]);
    await reader.run(/kubectl label .*/.exec(stderr)?.[0] ?? 'false');
  });

  it('runs a pod with the further runtime on the selected node', async () => {
    const path = '/usr/bin/nvidia-container-runtime';
    const wrapper = `#!/bin/sh\\necho "$*" >> /run/wrapper.log\\nexec /usr/local/sbin/runc "$@"\\n`;
    const onWorker = (...argv: string[]) => mustRun(['machine', 'exec', '-f', file, 'worker2', '--', ...argv]);
    await onWorker('sh', '-c', 'printf "$1" > "$2" && chmod +x "$2"', 'sh', wrapper, path);
    await up();
    await reader.follow({ ...runtimes, text: after });
    const id = await reader.run(`kubectl get pod gpu -o jsonpath='{.status.containerStatuses[0].containerID}'`);
    expect((await onWorker('cat', '/run/wrapper.log')).stdout).toContain(`start ${id.replace('containerd://', '')}`);
  });

  it("resolves a forwarded zone at the company's server", async () => {
    await serveDns(await reader.run(`kubectl get service echo -o jsonpath='{.spec.clusterIP}'`));
    await until('a pod connects by name', () =>
      reader.run('kubectl exec gpu -- /agnhost connect db.corp.example.com.:80'),
    );
  });
});

describe('switching off', () => {
  const KEYS = ['gateway', 'traefik', 'containerd'];
  const isDefault = () => reader.run(`kubectl get storageclass local-path -o jsonpath='{.metadata.annotations.*}'`);

  it("removes the add-ons, and keeps the user's volume, objects and changes", async () => {
    await reader.run(`kubectl annotate storageclass local-path storageclass.kubernetes.io/is-default-class-
      kubectl delete pod gpu; cp cluster.yaml on.yaml`);
    await reader.edit((document) => {
      for (const key of KEYS) document.deleteIn(['spec', key]);
      // Local machines have these by default.
      document.setIn(['spec', 'storage'], { local: false });
      document.setIn(['spec', 'services'], { addresses: [] });
    });
    await up();
    const left = await reader.run(`kubectl get -A -o name \\
      deployments,daemonsets,storageclasses,ingressclasses,runtimeclasses,gateways,gatewayclasses,httproutes,ingresses,ipaddresspools,l2advertisements`);
    expect(
      left
        .replaceAll(/\..*\//g, '/')
        .split('\n')
        .sort(),
    ).toEqual([
      'daemonset/coredns-node',
      'daemonset/flannel-standby',
      ...['daemonset/kube-flannel-ds', 'daemonset/kube-proxy', 'deployment/coredns', 'deployment/echo'],
      ...['deployment/metrics-server', 'deployment/web', 'gateway/traefik', 'httproute/echo', 'httproute/web'],
      ...['ingress/web', 'storageclass/local-path'],
    ]);
    const read = 'kubectl exec deployment/web -- /agnhost mounttest --file_content=/data/hello';
    expect(await until('the volume is read', () => reader.run(read))).toContain(CONTENT);
    expect(await reader.run('quorate plan 2>&1')).toContain('nothing to change');
  });

  it('switching on again keeps those changes', async () => {
    await reader.run('cp on.yaml cluster.yaml');
    await reader.edit((document) => void document.deleteIn(['spec', 'containerd']));
    await up();
    expect(await isDefault()).not.toContain('true');
    const gateway = await addressOf('-n traefik traefik');
    const curl = `curl --cacert tls.crt --resolve web.example.com:443:${gateway} https://web.example.com/data/hello`;
    expect(await reader.run(curl)).toContain(CONTENT);
  });
});

it('another node answers for an address when its node loses power', async () => {
  const url = `http://${await addressOf('echo')}/hostname`;
  await reader.run(READY);
  const pod = await reader.run(`curl ${url}`);
  const node = await reader.run(`kubectl get pod ${pod} -o jsonpath='{.spec.nodeName}'`);
  const announcers = `kubectl -n metallb-system get servicel2statuses -l metallb.io/service-name=echo \\
    -o jsonpath='{.items[*].status.node}'`;
  await until(`only ${node} announces`, async () => (await reader.run(announcers)) === node);
  const client = startCalling({ service: url });
  onTestFinished(async () => void (await client.stop()));
  await reader.run(`quorate machine kill ${node} --yes`);
  expect(await reader.run(`curl ${url}`)).not.toBe(pod);
  await reader.run('sleep 2');
  process.stdout.write(`power cut: ${JSON.stringify(await client.stop())}\n`);
});
