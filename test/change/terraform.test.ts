// Machines that Terraform describes become a cluster. It grows to five control planes, and shrinks to three in the safe
// order. HAProxy is in the place of the cloud's load balancer.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectHealthy, untilStatus } from '../support/checks/health.ts';
import { mustRun, quorate } from '../support/cli.ts';
import type { Machine } from '../support/clusters.ts';
import { useSshHosts } from '../support/hosts/ssh-hosts.ts';

const { inside, machines, clusterYaml } = useSshHosts('e2e-cloud', '10.95.0', { controlPlanes: 5, loadBalancers: 1 });
const balancer = machines.find(({ role }) => role === 'loadbalancer')?.address ?? expect.fail('no load balancer');
const endpoint = `${balancer}:6443`;
let directory = '';
let file = '';

/** The output `quorate` with so many control planes. */
function outputOf(controlPlanes: number) {
  const nodes = machines.filter(({ role }) => role !== 'loadbalancer');
  const planes = nodes.filter(({ role }) => role === 'control-plane').slice(0, controlPlanes);
  const made = [...planes, ...nodes.filter(({ role }) => role === 'worker')];
  return {
    endpoint,
    machines: made.map(({ name, role, address }) => ({
      ...{ name, role, address, zone: 'abc'[(Number(name.at(-1)) - 1) % 3] },
      ssh: { host: address, user: 'root' },
      provider_id: `test:///${name}`,
    })),
  };
}

/** With a comment of its owner. */
function firstFile(): string {
  const withProviderID = ({ name }: Machine) => ({ providerID: `test:///${name}` });
  return `# Made by Terraform.\n${clusterYaml('e2e-terraform', { machines: withProviderID })}`;
}

async function save(name: string, document: object): Promise<string> {
  await writeFile(join(directory, name), JSON.stringify(document));
  return join(directory, name);
}

const take = (source: string) => quorate(['import', 'terraform', source, '-f', file, '--yes']);
const up = () => mustRun(['up', '--yes', '-f', file]);

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-terraform-'));
  file = join(directory, 'cluster.yaml');
  const servers = machines
    .filter(({ role }) => role === 'control-plane')
    .map(({ name, address }) => `  server ${name} ${address}:6443 check check-ssl verify none`);
  const config = `defaults
  mode tcp
  timeout connect 1s
  timeout client 1h
  timeout server 1h
listen api
  bind ${endpoint}
  option httpchk GET /readyz
  default-server inter 1s fall 2 rise 1
${servers.join('\n')}
`;
  await inside(
    'lb1',
    'sh',
    '-c',
    'printf %s "$1" > /etc/haproxy/haproxy.cfg && systemctl restart haproxy',
    'sh',
    config,
  );
});
afterAll(() => rm(directory, { recursive: true, force: true }));

describe('machines from Terraform', () => {
  it('become a cluster', async () => {
    const cluster_yaml = { value: firstFile() };
    const source = await save('three.json', { quorate: { value: outputOf(3) }, cluster_yaml });
    expect(await take(source)).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('next: quorate up') });
    await up();
    await expectHealthy(file);
    const id = await mustRun(['-f', file, 'kubectl', 'get', 'node', 'cp1', '-o', 'jsonpath={.spec.providerID}']);
    expect(id.stdout).toBe('test:///cp1');
  });

  it('reach the API from control planes although the load balancer sends none back to itself', async () => {
    const rule = `type filter hook output priority 10; ip daddr ${balancer} tcp dport 6443 drop;`;
    await inside('cp1', 'nft', `table inet no_way_back { chain output { ${rule} }; }`);
    const ask = ['kubectl', '--kubeconfig=/etc/kubernetes/admin.conf', `--server=https://${endpoint}`, 'get', 'node'];
    expect((await inside('cp1', ...ask, 'cp1', '-o', 'name')).stdout.trim()).toBe('node/cp1');
    await inside('cp1', 'nft', 'delete', 'table', 'inet', 'no_way_back');
  });

  it('let it grow to five control planes', async () => {
    const source = await save('five.json', { quorate: { value: outputOf(5) } });
    expect((await take(source)).exitCode).toBe(0);
    expect(await readFile(file, 'utf8')).toContain('# Made by Terraform.');
    await up();
    await untilStatus({ quorum: { voters: 5, up: 5 } }, file);
  });

  it('are not given up while the cluster uses them', async () => {
    const before = await readFile(file, 'utf8');
    const { exitCode, stderr } = await take(join(directory, 'three.json'));
    expect(exitCode).toBe(3);
    expect(stderr).toContain(`quorate reset cp4 -f ${file}`);
    expect(await readFile(file, 'utf8')).toBe(before);
  });

  it('leave the cluster before a plan destroys them', async () => {
    const change = { before: outputOf(5), after: outputOf(3), after_unknown: false };
    const plan = await save('plan.json', { output_changes: { quorate: change } });
    expect((await take(plan)).exitCode).toBe(0);
    const early = await take(plan);
    expect([early.exitCode, early.stderr]).toEqual([3, expect.stringContaining('do not apply this plan yet')]);
    await up();
    expect(await take(plan)).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('the plan may be applied') });
    await untilStatus({ quorum: { voters: 3, up: 3 } }, file);
    expect((await take(join(directory, 'three.json'))).stdout).toContain("already has Terraform's machines");
    await expectHealthy(file);
  });
});
