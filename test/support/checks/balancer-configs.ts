// HAProxy, keepalived and NGINX check the configuration that quorate renders for them.

import { beforeAll, describe, expect, it } from 'vitest';
import {
  haproxy,
  haproxyConfig,
  TRUST_ANCHORS_PATH,
  trustAnchorsOn,
} from '../../../src/node/load-balancers/haproxy.ts';
import { keepalived, keepalivedConfig } from '../../../src/node/load-balancers/keepalived.ts';
import { nginx, nginxConfig } from '../../../src/node/load-balancers/nginx.ts';
import { HAPROXY_STATS_SOCKET } from '../../../src/node/paths.ts';
import { loadCa } from '../../../src/pki/certificate.ts';
import { certificatePath } from '../../../src/pki/names.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { intermediateCa } from '../../helpers/pki/intermediate-ca.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { filesOn, machineOf, makeFacts } from '../../unit/node/helpers.ts';
import type { Ran, Userland } from '../hosts/userland.ts';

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

/** Prints the result of HAProxy's first complete check of a server at cp1's address. */
const FIRST_CHECK = `openssl s_server -quiet -www -accept 10.88.0.11:6443 -cert /server.pem > /dev/null 2>&1 &
haproxy -db -f /candidate > /log 2>&1 &
for _ in $(seq 300); do
  echo 'show stat' | socat stdio "$1" 2> /dev/null | grep '^kube-apiserver,cp1,' | grep -oE 'L7OK|L6RSP' && exit
  sleep 0.2
done
cat /log`;

async function checkUnderIntermediate(userland: Userland, isOurs: boolean): Promise<string> {
  const ca = await intermediateCa('kubernetes');
  const issue = await loadCa(isOurs ? ca : await intermediateCa('kubernetes'));
  const leaf = await issue(
    { commonName: 'api', organizations: [], sans: ['kubernetes'], usages: ['server'] },
    Date.now(),
  );
  const facts = makeFacts({ nofileHard: 4096, certificates: { [certificatePath('ca')]: ca.certificate } });
  await userland.write([
    { path: '/server.pem', content: leaf.certificate + leaf.privateKey, mode: 0o600 },
    { path: '/candidate', content: haproxyConfig(makeSpec(), facts), mode: 0o644 },
    { path: TRUST_ANCHORS_PATH, content: trustAnchorsOn(facts) ?? '', mode: 0o644 },
  ]);
  return (await userland.run(['sh', '-c', `mkdir -p "\${1%/*}"; ${FIRST_CHECK}`, 'sh', HAPROXY_STATS_SOCKET])).said;
}

/** Declares the tests. `userland` is called once they run. */
export function describeBalancerConfigs(userland: () => Userland): void {
  it('HAProxy accepts an API server under an intermediate cluster CA, and none under another', async () => {
    expect(await checkUnderIntermediate(userland(), true)).toBe('L7OK');
    expect(await checkUnderIntermediate(userland(), false)).toBe('L6RSP');
  });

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
