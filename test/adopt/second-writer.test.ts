// No two pods write one volume when a cluster that kubeadm built is restored.
import { afterAll, expect, it } from 'vitest';
import { shellQuote } from '../../src/core/text.ts';
import { Databases } from '../support/applications/second-writer.ts';
import { Rack } from '../support/hosts/rack.ts';
import { useShape } from './support/owned-cluster.ts';

const [NAME, PREFIX] = ['two', '10.156.0'];

/** The same machines as those of the shape. */
const rack = new Rack({ name: `${NAME}-h`, prefix: PREFIX });
// Before the shape's hook, so that it runs after the hosts are gone.
afterAll(() => rack.volumes.remove());
const c = useShape('L', NAME, PREFIX);
const databases = new Databases(rack, (args, input) => c.kubectl(args.map(shellQuote).join(' '), 'cp1', input));
afterAll(() => databases.stop());

it('restore stops the newer pods before the restored ones start, and leaves the others running', async () => {
  expect((await c.adopt('--yes')).exitCode).toBe(0);
  await databases.deploy();
  await databases.remember();
  await c.run('backup', 'save');
  await databases.recreate();
  databases.expectNamed((await c.attempt('restore', 'latest')).stderr);
  const { exitCode, stdout } = await c.attempt('restore', 'latest', '--confirm', NAME, '-o', 'json');
  expect(exitCode).toBe(0);
  await databases.expectRewound(JSON.parse(stdout));
});
