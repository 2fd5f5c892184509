// A small workload that is quick under emulation: busybox as a web server, behind a Service.
import { stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect } from 'vitest';
import { layerEntries } from '../../../../src/artifacts/build/images.ts';
import { fileEntry, imageArchive, tarStream, textEntry } from '../../../../src/artifacts/oci.ts';
import { until } from '../../../support/wait.ts';
import { OUTSIDE_NAME } from './lan.ts';
import { cachedTree } from './system.ts';
import { VM_DEADLINE } from './vm.ts';

export const WEB_IMAGE = 'localhost/busybox:test';
export const NODE_PORT = 30080;
export const GREETING = 'hello from a pod';

/** Runs `quorate kubectl ARGS` and returns its output. */
export type Kubectl = (args: readonly string[], input?: string) => Promise<string>;

/** The path of an image archive. */
export async function busyboxArchive(reference: string = WEB_IMAGE): Promise<string> {
  const directory = await cachedTree('busybox', `${reference}\n${GREETING}`, async (cwd) => {
    await execa('mkdir', [cwd]);
    await execa('sh', ['-c', 'apt-get download busybox-static && dpkg-deb --extract *.deb files'], { cwd });
    const { stdout: path } = await execa('find', [join(cwd, 'files'), '-path', '*bin/busybox', '-type', 'f']);
    const busybox = fileEntry('busybox', path, (await stat(path)).size, 0o755);
    // With the same content, two references would be one image.
    const files = [busybox, textEntry('index.html', GREETING), textEntry('reference', reference)];
    const config = { reference, architecture: 'amd64', entrypoint: ['/busybox', 'httpd', '-f', '-p', '8080'] };
    await writeFile(join(cwd, 'image.tar'), tarStream((await imageArchive(config, layerEntries(files))).entries));
  });
  return join(directory, 'image.tar');
}

export async function startWeb(kubectl: Kubectl, nodeName: string): Promise<void> {
  const labels = { app: 'web' };
  const container = {
    name: 'web',
    image: WEB_IMAGE,
    imagePullPolicy: 'Never',
    resources: { limits: { memory: '32Mi' } },
  };
  const template = { metadata: { labels }, spec: { nodeName, containers: [container] } };
  const ports = [{ port: 80, targetPort: 8080, nodePort: NODE_PORT }];
  const metadata = { name: 'web' };
  const items = [
    { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata, spec: { selector: { matchLabels: labels }, template } },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { type: 'NodePort', selector: labels, ports } },
  ];
  await kubectl(['apply', '--validate=false', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
}

/** The pod reaches its Service by name, resolves an outside name, and has its memory limit and no swap. */
export async function expectWeb(kubectl: Kubectl, gateway: string): Promise<void> {
  const script = [
    '/busybox timeout 30 /busybox wget -q -O - http://web.default.svc.cluster.local',
    `/busybox nslookup -type=a ${OUTSIDE_NAME}.`,
    '/busybox cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory.swap.max',
  ].join(' && ');
  const exec = ['exec', 'daemonset/web', '--', '/busybox', 'sh', '-c', script];
  const output = await until('the pod reaches DNS and its Service', () => kubectl(exec), VM_DEADLINE);
  expect(output).toContain(GREETING);
  expect(output).toContain(`Address: ${gateway}`);
  expect(output.trim().split('\n').slice(-2)).toEqual([String(32 * 1024 ** 2), '0']);
}
