// A conversion to three control planes that its owner began by hand.
import { describe, expect, it } from 'vitest';
import { dnsNodes, planned, serverOf } from './support/clients.ts';
import { useShape } from './support/owned-cluster.ts';

const PREFIX = '10.155.0';
const ENDPOINT = `${PREFIX}.10:8443`;
const FIRST = `${PREFIX}.11:6443`;

describe('F: half converted by hand', () => {
  const cluster = useShape('F', 'end', PREFIX);
  const balancer = () =>
    cluster.hosts.run('cp1', 'pgrep -x keepalived; sha256sum /etc/haproxy/haproxy.cfg /etc/keepalived/*');

  it("is completed, and keeps the owner's load balancer", async () => {
    expect((await cluster.adopt('--yes')).exitCode).toBe(0);
    const [writer, before] = [cluster.write(), await balancer()];
    await cluster.addControlPlanes('cp3');
    await cluster.run('up', '--yes');
    expect(await serverOf(cluster, 'w1')).toBe(ENDPOINT);
    const objects = await cluster.kubectl('get configmaps -A -l "!writer" -o yaml');
    expect([objects.includes(FIRST), await balancer()]).toEqual([false, before]);
    expect((await dnsNodes(cluster)).size).toBe(2);
    expect(await planned(cluster)).toBe(0);
    expect((await writer.stop()).lost).toEqual([]);
  });
});
