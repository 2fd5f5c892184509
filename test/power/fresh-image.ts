// An image that a kubelet pulls from a registry on the hosts' network.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished } from 'vitest';
import { silentContext } from '../../src/core/context.ts';
import { digestOf, fakeRegistry, remoteImage } from '../helpers/artifacts/registry.ts';
import { addressOf } from '../support/cli.ts';
import { rack } from '../support/hosts/site.ts';
import { apply, kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';
import { countDamaged } from './unsynced-data/image.ts';

/** The container has to keep running, because unmounting its overlay would sync the disk. */
async function compileSleeper(): Promise<Buffer> {
  const cwd = await mkdtemp(join(tmpdir(), 'quorate-sleeper-'));
  onTestFinished(() => rm(cwd, { recursive: true }));
  await execa('gcc', ['-static', '-xc', '-'], { cwd, input: '#include <unistd.h>\nint main() { pause(); }' });
  return readFile(join(cwd, 'a.out'));
}

/** Returns when the node has the image, with a check that its unpacked layers are intact. */
export async function pullFreshImage(node: string): Promise<() => Promise<void>> {
  const program = { name: 'pause', mode: 0o755, content: await compileSleeper() };
  const data = { name: 'data', mode: 0o644, content: randomBytes(65_536) };
  const image = await remoteImage('oci', [program], () => [data], { Cmd: ['/pause'] });
  const registry = createServer(fakeRegistry({ 'fresh:1': image }).listener);
  await once(registry.listen(0, addressOf(1)), 'listening');
  onTestFinished(() => void registry.close());
  const host = `${addressOf(1)}:${(registry.address() as AddressInfo).port}`;
  const settings = { path: `/etc/containerd/certs.d/${host}/hosts.toml`, content: `server = "http://${host}"\n` };
  await rack.console(node).writeFiles(silentContext(), [{ ...settings, mode: 0o644 }]);

  const name = `fresh-${randomBytes(4).toString('hex')}`;
  const spec = { nodeName: node, terminationGracePeriodSeconds: 1, containers: [{ name, image: `${host}/fresh:1` }] };
  await apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec });
  const imageId = () => kubectl(['get', 'pod', name, '-o', 'jsonpath={..containerStatuses[0].imageID}']);
  await until('the kubelet has pulled the image', async () => (await imageId()) || undefined);
  return async () => {
    const damaged = await countDamaged(join(rack.disk(node).path, 'containerd'), [digestOf(data.content)]);
    expect(damaged, `damaged files of the image that ${node} pulled`).toBe(0);
    // A pod without a controller would block a drain.
    await kubectl(['delete', 'pod', name]);
  };
}
