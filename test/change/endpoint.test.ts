// The endpoint of a cluster that quorate built moves to another virtual IP and port, and back, under a client's load.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { EndpointClients } from '../../src/change/endpoint/clients.ts';
import type { PlanReport } from '../../src/change/engine/plan.ts';
import { useSharedCluster } from '../support/checks/health.ts';
import { addressOf, CONTROL_PLANES, mustOnMachine, mustRun, quorate } from '../support/cli.ts';
import { underLoad } from '../support/clients/load.ts';
import { interrupt } from '../support/faults/interrupt.ts';
import { kubeconfigPath } from '../support/kubectl.ts';
import { variant } from '../support/variant.ts';

useSharedCluster();

const FIRST = `${addressOf(10)}:6443`;
const OTHER_IP = `${addressOf(9)}:6443`;
const OTHER_PORT = `${addressOf(10)}:7443`;

/** Without node-local load balancers, so that kubelets and kube-proxy have to move. machines/ssh moves with them. */
function fileWith(endpoint: string, previous: readonly string[] = []): Promise<string> {
  return variant((document) => {
    document.setIn(['spec', 'loadBalancer', 'nodeLocal'], false);
    document.setIn(['spec', 'controlPlaneEndpoint'], endpoint);
    if (previous.length > 0) document.setIn(['spec', 'previousEndpoints'], previous);
  });
}

async function up(file: string): Promise<string> {
  const { stdout, stderr } = await mustRun(['up', '--yes', '-f', file]);
  process.stdout.write(`${stderr}\n${stdout}\n`);
  return stdout;
}

const planOf = async (file: string) =>
  JSON.parse((await mustRun(['plan', '-o', 'json', '-f', file])).stdout) as PlanReport;

async function clientsOf(file: string, address: string): Promise<string[]> {
  const env = { KUBECONFIG: await kubeconfigPath() };
  const { stdout } = await mustRun(['endpoint', 'clients', address, '-o', 'json', '-f', file], { env });
  return (JSON.parse(stdout) as EndpointClients).clients.map(({ name }) => name).sort();
}

const answers = async (address: string) =>
  (await mustOnMachine('w1', `curl -s -m 5 --cacert /etc/kubernetes/pki/ca.crt https://${address}/readyz || true`)) ===
  'ok';

const apiServerPids = () => Promise.all(CONTROL_PLANES.map((name) => mustOnMachine(name, 'pgrep -x kube-apiserver')));

beforeAll(async () => void (await up(await fileWith(FIRST))));

// After a failure, the cluster may be at any of the addresses.
let isAway = false;
afterAll(async () => {
  if (isAway) await up(await fileWith(FIRST, [OTHER_IP, OTHER_PORT]));
});

describe('a changed endpoint', () => {
  it('is refused without the old one in previousEndpoints, with the edit', async () => {
    const run = await quorate(['up', '--yes', '-f', await fileWith(OTHER_IP)]);
    expect(run.stderr).toContain(`previousEndpoints: ["${FIRST}"]`);
    expect(run.stderr).toContain('code: IMMUTABLE_CHANGE');
  });

  it('is refused if another host has the address', async () => {
    const taken = addressOf(8);
    await mustOnMachine('w1', `ip address add ${taken}/32 dev host0`);
    const run = await quorate(['up', '--yes', '-f', await fileWith(`${taken}:6443`, [FIRST])]);
    await mustOnMachine('w1', `ip address del ${taken}/32 dev host0`);
    expect(run.stderr).toContain('code: VIP_TAKEN');
  });

  it('works beside the old one, after killed runs too, and no API server restarts', async () => {
    const [file, pids] = [await fileWith(OTHER_IP, [FIRST]), await apiServerPids()];
    isAway = true;
    await underLoad('endpoint-moved', async () => {
      for (const place of [
        { phase: 'move-to-endpoint', steps: 2 },
        { phase: 'move-kubeconfigs', steps: 6, commands: 2 },
      ]) {
        const { signal, output } = await interrupt(['up', '--yes', '-f', file], place);
        expect(signal, output.slice(-3000)).toBe('SIGKILL');
      }
      const early = await quorate(['plan', '-f', await fileWith(OTHER_IP)]);
      expect(early.stderr).toContain(`previousEndpoints: ["${FIRST}"]`);
      expect(await up(file)).toContain(`a client at ${addressOf(1)}`);
      expect(await clientsOf(file, FIRST)).toEqual([
        `${await kubeconfigPath()} on this host`,
        `a client at ${addressOf(1)}`,
      ]);
      const ending = await planOf(await fileWith(OTHER_IP));
      expect(ending.phases.find(({ id }) => id === 'serve-endpoint')?.steps[0]?.warnings).toEqual([
        `${FIRST} stops working, and is still used by a client at ${addressOf(1)}`,
      ]);
    });
    expect(await clientsOf(file, OTHER_IP)).toEqual(
      expect.arrayContaining([
        'kubelet on w1',
        'DaemonSet kube-system/kube-proxy',
        'DaemonSet metallb-system/speaker',
        'ConfigMap kube-public/cluster-info',
      ]),
    );
    expect(await apiServerPids()).toEqual(pids);
    expect((await planOf(file)).changes).toBe(0);
    await mustRun(['certs', 'check', '-f', file]);
  });

  it('ends the old one when its entry is removed', async () => {
    await up(await fileWith(OTHER_IP));
    expect([await answers(FIRST), await answers(OTHER_IP)]).toEqual([false, true]);
  });

  it('can differ only in the port', async () => {
    await up(await fileWith(OTHER_PORT, [OTHER_IP]));
    await up(await fileWith(FIRST, [OTHER_IP, OTHER_PORT]));
    expect(await Promise.all([FIRST, OTHER_IP, OTHER_PORT].map(answers))).toEqual([true, true, true]);
    await underLoad('endpoint-ended', async () => void (await up(await fileWith(FIRST))));
    isAway = false;
    expect(await Promise.all([FIRST, OTHER_IP, OTHER_PORT].map(answers))).toEqual([true, false, false]);
  });
});
