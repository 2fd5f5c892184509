// The node-local HAProxy of each Debian release, in a network namespace without an uplink.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import machineMetrics from '../../../src/node/addons/monitoring/machine-metrics.sh';
import { filesOf } from '../../../src/node/component.ts';
import { nodeBalancer, nodeBalancerConfig } from '../../../src/node/load-balancers/node-balancer.ts';
import { NODE_BALANCER_CONFIG_PATH } from '../../../src/node/paths.ts';
import { renderScript } from '../../../src/node/scripts/script.ts';
import { expectedCertificates } from '../../../src/pki/expected.ts';
import { issueCertificates } from '../../../src/pki/issue.ts';
import { generateSharedMaterial, sharedFiles } from '../../../src/pki/shared.ts';
import { demoSpec } from '../../../src/spec/init.ts';
import type { MachineSpec } from '../../../src/spec/types.ts';
import { ROOT } from '../../support/cli.ts';
import { Userland } from '../../support/hosts/userland.ts';
import { machineOf, makeFacts } from '../../unit/node/helpers.ts';

const FAULTS = join(ROOT, 'test/network/load-balancers/node-local-haproxy/faults.mjs');
/** NodeBalancerDegraded compares nodes, so control planes and workers must count alike. */
const ALL_UP = 'quorate_node_balancer_servers_up 3';

it.each(['bookworm', 'trixie'])('keeps a client on a working API server: %s', async (suite) => {
  const userland = await Userland.of(suite);
  onTestFinished(() => userland.remove());
  const spec = demoSpec({ subnet: '10.88.0.0/24' });
  const machine = machineOf(spec, 'cp1');
  const material = await generateSharedMaterial(silentContext());
  const facts = makeFacts({ nofileHard: 1_024 });
  await userland.write([
    ...sharedFiles(material),
    { path: '/machine-metrics', content: renderScript(machineMetrics), mode: 0o755 },
    ...(await issueCertificates(material, spec, expectedCertificates(spec, machine).slice(0, 1))),
  ]);
  const afterFaults = async (on: MachineSpec) => {
    await userland.write(filesOf(nodeBalancer, { spec, whole: spec, machine: on, facts }));
    const checked = await userland.run(['haproxy', '-dW', '-c', '-f', NODE_BALANCER_CONFIG_PATH]);
    expect(checked.exitCode, checked.said).toBe(0);
    const { said } = await userland.run(['timeout', '600', 'node', FAULTS, on.role]);
    process.stdout.write(`${said}\n`);
    return said.replace(/ \(\d+ ms\)/g, '').split('\n');
  };
  expect(await afterFaults(machine)).toEqual([
    ALL_UP,
    'start: cp1',
    'cp1 shuts down: kept',
    'cp1 hangs: cp2',
    'cp2 loses etcd: cp3',
    'none is ready: kept, and a new client gets cp1',
    'cp2 is ready: cp2',
    'cp2 loses power, unchecked: cp3',
    ...['refuse', 'have no power', 'hang', 'have no quorum'].map((what) => `boot while the others ${what}: not TLS`),
  ]);
  expect(await afterFaults(machineOf(spec, 'worker1'))).toEqual([
    ALL_UP,
    'none is ready: kept',
    'all have other addresses: endpoint',
  ]);
  const named = demoSpec({ driver: 'ssh', loadBalancer: 'none', controlPlanes: 1 });
  const config = nodeBalancerConfig({ spec: named, whole: named, machine: machineOf(named, 'worker1'), facts });
  const start =
    'cat > /named; rm -f /etc/resolv.conf; mkdir /run/quorate-node-balancer; haproxy -D -f /named && ss -Hltn';
  expect((await userland.run(['sh', '-c', start], config)).said, 'without DNS').toMatch(/LISTEN.*127.0.0.1:7445/);
});
