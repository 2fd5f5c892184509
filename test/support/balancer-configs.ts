// HAProxy, keepalived and NGINX check the configuration that quorate renders for them.
import { beforeAll, describe, expect, it } from 'vitest';
import { haproxy, haproxyConfig } from '../../src/node/components/haproxy.ts';
import { keepalived, keepalivedConfig } from '../../src/node/components/keepalived.ts';
import { nginx, nginxConfig } from '../../src/node/components/nginx.ts';
import { certificatePath } from '../../src/pki/names.ts';
import type { ClusterSpec } from '../../src/spec/types.ts';
import { makeSpec } from '../helpers/spec.ts';
import { filesOn, machineOf, makeFacts } from '../unit/node/helpers.ts';
import type { Ran, Userland } from './userland.ts';

const PREVIOUS = { host: '10.88.0.9', port: 7443, authority: '10.88.0.9:7443', type: 'haproxy' } as const;

const CLUSTERS: readonly (readonly [string, ClusterSpec])[] = [
  ['one control plane', makeSpec({ controlPlanes: 1 })],
  ['five control planes', makeSpec({ controlPlanes: 5 })],
  ['two load balancers', makeSpec({ loadBalancers: 2 })],
  ['a previous endpoint', makeSpec({ overrides: { previousEndpoints: [PREVIOUS] } })],
  ['two with NGINX', makeSpec({ loadBalancers: 2, overrides: { loadBalancer: { type: 'nginx' } } })],
];

const FACTS = makeFacts({ nofileHard: 20_000 });

const BALANCERS = [
  {
    path: '/etc/haproxy/haproxy.cfg',
    render: (spec: ClusterSpec) => haproxyConfig(spec, FACTS),
    spoil: (text: string) => text.replace('option httpchk', 'option httpcheck'),
    reason: 'httpcheck',
  },
  {
    path: '/etc/keepalived/keepalived.conf',
    render: (spec: ClusterSpec) =>
      keepalivedConfig(
        spec,
        spec.machines.find(({ role }) => role === 'loadbalancer') ?? machineOf(spec, 'cp1'),
        FACTS,
      ),
    spoil: (text: string) => text.replace(/virtual_router_id \d+/, '$&000'),
    reason: 'outside range [1, 255]',
  },
  {
    path: '/etc/nginx/nginx.conf',
    render: (spec: ClusterSpec) => nginxConfig(spec, FACTS),
    spoil: (text: string) => text.replace('least_conn', 'least_con'),
    reason: 'unknown directive "least_con"',
  },
];

/** Runs the command with which quorate checks the file at `path` before it installs it. */
async function check(userland: Userland, path: string, content: string): Promise<Ran> {
  const spec = makeSpec({ overrides: { loadBalancer: { type: path.includes('nginx') ? 'nginx' : 'haproxy' } } });
  const file = filesOn(spec, machineOf(spec, 'cp1'), haproxy, nginx, keepalived).find((found) => found.path === path);
  const argv = file?.check?.map((word) => (word === '{}' ? '/candidate' : word));
  if (argv === undefined) throw new Error(`quorate has no check for ${path}`);
  // NGINX binds the virtual IP even when it only checks. The network namespace is the command's own.
  const script = 'cat > /candidate; echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind; "$@"';
  return userland.run(['sh', '-eu', '-c', script, 'sh', ...argv], content);
}

/** Declares the tests. `userland` is called once they run. */
export function describeBalancerConfigs(userland: () => Userland): void {
  describe.each(BALANCERS)('$path', ({ path, render, spoil, reason }) => {
    beforeAll(async () => {
      const script = `mkdir -p "$(dirname "$1")"; openssl req -x509 -newkey rsa:2048 -nodes -keyout /dev/null -out "$1" -subj /CN=kubernetes`;
      const { exitCode, said } = await userland().run(['sh', '-eu', '-c', script, 'sh', certificatePath('ca')]);
      expect(exitCode, said).toBe(0);
    });

    it.each(CLUSTERS)('is accepted: %s', async (_title, spec) => {
      const { exitCode, said } = await check(userland(), path, render(spec));
      expect(exitCode, said).toBe(0);
    });

    it('is refused, with a reason, when it is wrong', async () => {
      const { exitCode, said } = await check(userland(), path, spoil(render(makeSpec())));
      expect(exitCode).not.toBe(0);
      expect(said).toContain(reason);
    });
  });
}
