// Pods and Services with IPv4 and IPv6, judged by Kubernetes' own tests and by port scans.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { mapLimit } from '../../src/core/concurrency.ts';
import { loadAgnhostOnto } from '../support/applications/image.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { mustRun, quorate } from '../support/cli.ts';
import { documented, NEIGHBOUR, openPorts } from '../support/clients/port-scan.ts';
import { clusterYaml } from '../support/clusters.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { agnhostWithTools } from '../support/upstream/image.ts';
import { compileSpecs, listSpecs, runSpec } from '../support/upstream/program.ts';

const DIR = mkdtempSync(join(tmpdir(), 'quorate-dual-'));
const IPV4_ONLY = { podSubnet: '10.42.0.0/16', serviceSubnet: '10.43.0.0/16' };
const ADDRESSES = { cp1: 'fd00:10:160::11', w1: 'fd00:10:160::21', w2: 'fd00:10:160::22' };

function clusterFile(name: string, networking: object): string {
  writeFileSync(join(DIR, name), clusterYaml('dual', { networking }));
  return join(DIR, name);
}

afterAll(() => rmSync(DIR, { recursive: true, force: true }));

describe.each(['flannel', 'cilium'])('dual stack with %s', (cni) => {
  const file = clusterFile(`${cni}.yaml`, { cni });
  const run = async (...args: readonly string[]) => (await mustRun(['-f', file, ...args])).stdout;
  beforeAll(() => buildForSuite('dual', file));

  it('needs no second up, and cannot lose a family', async () => {
    expect(await run('up', '--yes')).toContain('nothing to do');
    const { stderr } = await quorate(['plan', '-f', clusterFile('single.yaml', { ...IPV4_ONLY, cni })]);
    expect(stderr).toContain('podSubnet: 10.42.0.0/16,fd42::/56 to 10.42.0.0/16');
  });

  it.each(['cp1', 'w1'] as const)('shows a neighbour no undocumented port of %s over IPv6', async (name) => {
    // The scan must be able to find a port.
    await run('machine', 'exec', name, '--', 'systemd-run', 'socat', 'TCP6-LISTEN:7,fork', 'PIPE');
    const open = await openPorts(ADDRESSES[name]);
    process.stdout.write(`open on ${name}: ${open}\n`);
    expect(open.filter((port) => !documented(name, NEIGHBOUR).includes(port))).toEqual([7]);
  });

  it.runIf(cni === 'flannel')('is unhealthy when only IPv6 is cut, and healthy after a power cut', async () => {
    await run('machine', 'exec', 'w2', '--', 'ip', 'link', 'set', 'flannel-v6.1', 'down');
    expect(await quorate(['health', '-f', file])).toMatchObject({
      exitCode: 7,
      stdout: expect.stringMatching(/w2.*over\s+IPv6/s),
    });
    await run('machine', 'kill', 'w2', '--yes');
    await run('machine', 'start', 'w2');
    await expectHealthy(file);
  });

  it("passes Kubernetes' dual-stack tests", async () => {
    const [program, kubeconfig] = [await compileSpecs('network'), join(DIR, 'kubeconfig')];
    writeFileSync(kubeconfig, await run('kubeconfig'), { mode: 0o600 });
    await loadAgnhostOnto(file, ['w1', 'w2'], await agnhostWithTools(join(DIR, 'agnhost.tar')));
    // SCTP needs a kernel module that quorate does not load.
    const specs = (await listSpecs(program)).filter((name) => name.includes('IPv6DualStack') && !name.includes('SCTP'));
    const attempt = async (name: string) => {
      const failure = await runSpec(program, name, kubeconfig);
      process.stdout.write(`${name}: ${failure ?? 'passed'}\n`);
      return failure === undefined ? [] : [name];
    };
    expect(specs.length).toBeGreaterThan(20);
    expect((await mapLimit(specs, 6, attempt)).flat()).toEqual([]);
  });
});
