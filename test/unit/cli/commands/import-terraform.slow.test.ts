// From machines in Terraform to cluster.yaml and back, in the order that keeps the cluster alive.
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { Result } from '../../../../src/cli/command.ts';
import { type ExistingMachines, existingMachinesOf } from '../../../../src/cli/commands/import/existing-machines.ts';
import { importTerraform } from '../../../../src/cli/commands/import/terraform.ts';
import { openSession } from '../../../../src/cli/session.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { absentCluster, healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { cli, fakeIo } from '../harness.ts';

const TEXT = `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: prod }
spec:
  kubernetesVersion: v1.36.3
  controlPlaneEndpoint: api.example.com:6443
  loadBalancer: { type: external }
  machines:
    # Frankfurt
    - { name: cp1, role: control-plane, zone: a, address: 10.0.0.11, ssh: { host: 10.0.0.11, user: ops, keyPath: ~/.ssh/prod } } # first
    - { name: cp2, role: control-plane, zone: b, address: 10.0.0.12, ssh: { host: 10.0.0.12, user: ops, keyPath: ~/.ssh/prod } }
    - { name: cp3, role: control-plane, zone: c, address: 10.0.0.13, ssh: { host: 10.0.0.13, user: ops, keyPath: ~/.ssh/prod } }
    # Pods
    - { name: worker1, role: worker, labels: { disk: ssd }, address: 10.0.0.21, ssh: { host: 10.0.0.21, user: ops } }
`;

interface Made {
  readonly name: string;
  readonly role?: string;
  readonly zone?: string;
  readonly address: string;
  readonly ssh: { readonly host: string; readonly user: string };
  readonly provider_id?: string;
}

const plane = (number: number, fields: Partial<Made> = {}): Made => {
  const address = `10.0.0.${10 + number}`;
  const zone = 'abcab'[number - 1] ?? 'a';
  return { name: `cp${number}`, role: 'control-plane', zone, address, ssh: { host: address, user: 'ops' }, ...fields };
};
const worker: Made = { name: 'worker1', role: 'worker', address: '10.0.0.21', ssh: { host: '10.0.0.21', user: 'ops' } };
const three = [plane(1), plane(2), plane(3), worker];
const five = [...three, plane(4), plane(5)];

const dir = useDirectory('QUORATE_RUNTIME_DIR');
const file = join(dir, 'cluster.yaml');
beforeEach(() => {
  writeFileSync(file, TEXT);
});

const read = () => readFileSync(file, 'utf8');
const namesIn = (text: string) => parseSpec(text).spec.machines.map(({ name }) => name);

function save(document: object): string {
  const path = join(dir, 'machines.json');
  writeFileSync(path, JSON.stringify(document));
  return path;
}
const value = (machines: readonly Made[], endpoint = 'api.example.com:6443') => ({ endpoint, machines });
const made = (machines: readonly Made[], endpoint?: string) => save(value(machines, endpoint));
const planned = (before: readonly Made[], after: readonly Made[]) =>
  save({ output_changes: { quorate: { before: value(before), after: value(after), after_unknown: false } } });

/** A cluster with these nodes. */
const cluster = (...names: readonly string[]): ExistingMachines => ({
  isBuilt: names.length > 0,
  has: (name) => names.includes(name),
  isSetUp: () => false,
});
const ALL = ['cp1', 'cp2', 'cp3', 'cp4', 'cp5', 'worker1'];

async function importFrom(source: string, standing?: ExistingMachines, flags: object = {}): Promise<Result> {
  const options = { file, output: 'plain', debug: false, color: false, yes: true } as const;
  const { session, close } = openSession(fakeIo().io, options, false);
  const inspectMachines = async () => standing ?? expect.fail('nothing needs a look at the cluster');
  try {
    return await importTerraform(session, { args: [source], options: flags }, inspectMachines);
  } finally {
    await close();
  }
}

async function refusal(result: Promise<Result>): Promise<QuorateError> {
  const error = await result.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  return error instanceof QuorateError ? error : expect.fail(`not refused: ${String(error)}`);
}

describe('machines that Terraform has made', () => {
  it('join the others of their role, and every other line stays', async () => {
    const result = await importFrom(made(five));
    const lines = [4, 5].map((number) => {
      const [address, zone] = [`10.0.0.${10 + number}`, 'abcab'[number - 1]];
      return `    - { name: cp${number}, role: control-plane, zone: ${zone}, address: ${address}, ssh: { host: ${address}, user: ops, keyPath: ~/.ssh/prod } }\n`;
    });
    expect(read()).toBe(TEXT.replace('    # Pods\n', `${lines.join('')}    # Pods\n`));
    expect(result.data).toMatchObject({ cluster: 'prod', written: true, next: `quorate up -f ${file}` });
    expect(result.text(PLAIN_THEME)).toContain('+ cp4  role: control-plane, zone: a, address: 10.0.0.14');
  });

  it('update only the changed values of known machines', async () => {
    const ssh = { host: '203.0.113.11', user: 'admin' };
    await importFrom(made([plane(1, { ssh, provider_id: 'aws:///a/i-1' }), ...three.slice(1)]));
    const [before = '', after = ''] = [TEXT, read()].map((text) => /.*name: cp1.*\n/.exec(text)?.[0]);
    expect(after).toContain('ssh: { host: 203.0.113.11, user: admin, keyPath: ~/.ssh/prod }');
    expect(after).toMatch(/providerID: aws:\/\/\/a\/i-1 \} # first$/m);
    expect(read().replace(after, before)).toBe(TEXT);
  });

  it('change nothing if they are already listed, or in a dry run', async () => {
    expect((await importFrom(made(three))).data).toMatchObject({ written: false, changes: [] });
    expect((await importFrom(made(five), undefined, { dryRun: true })).data).toMatchObject({ written: false });
    expect(read()).toBe(TEXT);
  });

  it('are not written if they make the cluster invalid', async () => {
    const error = await refusal(importFrom(made([...three, plane(4)])));
    expect(error.message).toContain('use 3 or 5 control planes');
    expect(read()).toBe(TEXT);
  });

  it('fill a new cluster.yaml', async () => {
    rmSync(file);
    const source = save({ quorate: { value: value(three) }, cluster_yaml: { value: TEXT } });
    expect((await importFrom(source)).data).toMatchObject({ written: true, next: `quorate up -f ${file}` });
    expect(read().slice(0, TEXT.length)).toBe(TEXT);
  });

  it('do not send a dry run on to a file that it has not written', async () => {
    rmSync(file);
    const { data } = await importFrom(made(three), undefined, { dryRun: true });
    expect(existsSync(file)).toBe(false);
    expect(data).toMatchObject({ written: false });
    expect(data).not.toHaveProperty('next');
  });

  it('bring their load balancer to a new cluster only', async () => {
    const source = made(three, 'nlb.example.com');
    const { data } = await importFrom(source, cluster(...ALL));
    expect(data).toMatchObject({ written: false, notes: [expect.stringContaining('keeps its endpoint')] });
    await importFrom(source, cluster());
    expect(read()).toBe(TEXT.replace('api.example.com', 'nlb.example.com'));
  });
});

describe('machines that Terraform destroys', () => {
  const fewer = () => planned(five, three);
  beforeEach(async () => void (await importFrom(made(five))));

  it('leave cluster.yaml, then the cluster, and then the plan may be applied', async () => {
    const first = await importFrom(fewer(), cluster(...ALL));
    expect(first.data).toMatchObject({ written: true, next: `quorate up -f ${file}` });
    expect(read()).toBe(TEXT);
    const tooEarly = await refusal(importFrom(fewer(), cluster(...ALL)));
    expect(tooEarly).toMatchObject({ code: 'MACHINE_IN_CLUSTER', exitCode: 3 });
    expect(tooEarly.hint).toContain(`quorate up -f ${file}`);
    const last = await importFrom(fewer(), cluster('cp1', 'cp2', 'cp3', 'worker1'));
    expect(last.data).toMatchObject({ written: false, mayApply: true });
  });

  it('stay in cluster.yaml while the cluster has them, and leave it afterwards', async () => {
    const before = read();
    const error = await refusal(importFrom(made(three), cluster(...ALL)));
    expect(error).toMatchObject({ code: 'MACHINE_IN_CLUSTER', data: { destroyed: ['cp4', 'cp5'] } });
    expect(error.hint).toContain(`quorate reset cp4 -f ${file}`);
    expect(read()).toBe(before);
    await importFrom(made(three), cluster('cp1', 'cp2', 'cp3', 'worker1'));
    expect(read()).toBe(TEXT);
  });

  it('are ignored if Terraform never managed them', async () => {
    expect((await importFrom(made(three), undefined, { keep: ['cp4', 'cp5'] })).data).toMatchObject({ written: false });
    expect(namesIn(read())).toHaveLength(6);
  });

  it('are not all machines of a running cluster', async () => {
    const error = await refusal(importFrom(planned(five, []), cluster(...ALL)));
    expect(error.hint).toContain(`quorate down -f ${file}`);
  });
});

describe('machines that Terraform replaces', () => {
  const other = (number: number) => plane(number, { address: `10.0.0.${90 + number}` });

  it('leave the cluster first, one control plane at a time', async () => {
    const one = await refusal(importFrom(planned(three, [plane(1), other(2), plane(3), worker]), cluster(...ALL)));
    expect(one.hint).toContain(`quorate reset cp2 -f ${file}`);
    const two = await refusal(importFrom(planned(three, [other(1), other(2), plane(3), worker]), cluster(...ALL)));
    expect(two.hint).toContain('one control plane at a time');
  });

  it('are imported once the old machines have left the cluster', async () => {
    const source = made([plane(1), other(2), plane(3), worker]);
    const error = await refusal(importFrom(source, cluster(...ALL)));
    expect(error).toMatchObject({ code: 'MACHINE_IN_CLUSTER', data: { replaced: ['cp2'] } });
    expect(read()).toBe(TEXT);
    await importFrom(source, cluster('cp1', 'cp3', 'worker1'));
    expect(read()).toContain('address: 10.0.0.92');
  });
});

describe('the source', () => {
  it('can be a directory or a saved plan, which tofu reads', async () => {
    const [bin, infra] = [join(dir, 'bin'), join(dir, 'infra')];
    for (const path of [bin, infra]) mkdirSync(path);
    writeFileSync(join(infra, 'outputs.json'), JSON.stringify({ quorate: { value: value(five) } }));
    const change = { before: value(five), after: value(five), after_unknown: false };
    writeFileSync(join(infra, 'plan.json'), JSON.stringify({ output_changes: { quorate: change } }));
    writeFileSync(join(infra, 'a.tfplan'), 'PK\u0003\u0004');
    const script =
      '#!/bin/sh\ncase "$*" in "output -json") cat outputs.json ;; "show -json a.tfplan") cat plan.json ;; esac\n';
    writeFileSync(join(bin, 'tofu'), script);
    chmodSync(join(bin, 'tofu'), 0o755);
    vi.stubEnv('PATH', `${bin}:${process.env.PATH}`);
    await importFrom(infra);
    expect(namesIn(read())).toHaveLength(6);
    const { data } = await importFrom(join(infra, 'a.tfplan'));
    expect(data).toMatchObject({ mayApply: true, next: `tofu -chdir=${infra} apply a.tfplan` });
  });

  it('can be a pipe, and then nothing is asked', async () => {
    const stdin = JSON.stringify(value(five));
    const argv = ['import', 'terraform', '-', '-f', file];
    expect(await cli(argv, { stdin })).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('--yes') });
    expect(read()).toBe(TEXT);
    expect(await cli([...argv, '--yes', '-o', 'json'], { stdin })).toMatchObject({ exitCode: 0 });
    expect(namesIn(read())).toHaveLength(6);
  });

  it('has to exist', async () => {
    const { exitCode, stderr } = await cli(['import', 'terraform', join(dir, 'nothing'), '-f', file]);
    expect([exitCode, existsSync(join(dir, 'nothing'))]).toEqual([2, false]);
    expect(stderr).toContain('tofu output -json');
  });
});

describe('the machines of a cluster', () => {
  const spec = makeSpec();

  it('are those with a node or an etcd member', async () => {
    const healthy = await healthyCluster(spec);
    const standing = existingMachinesOf(spec, healthy);
    expect([standing.isBuilt, standing.has('w1'), standing.has('cp3'), standing.has('cp4')]).toEqual([
      true,
      true,
      true,
      false,
    ]);
    expect(existingMachinesOf(spec, absentCluster(spec)).isBuilt).toBe(false);
  });

  it('are unknown while etcd, the API or all machines are unreachable', async () => {
    const { etcd: _etcd, ...unreachable } = await healthyCluster(spec);
    const { kube: _kube, ...headless } = await healthyCluster(spec);
    const machines = Object.fromEntries(
      spec.machines.map(({ name }) => [name, { name, state: 'unreachable' as const }]),
    );
    const codeOf = (observed: typeof unreachable) => {
      try {
        existingMachinesOf(spec, observed);
        return undefined;
      } catch (error) {
        return (error as QuorateError).code;
      }
    };
    expect(codeOf(unreachable)).toBe('ETCD_UNAVAILABLE');
    expect(codeOf(headless)).toBe('API_UNREACHABLE');
    expect(codeOf({ ...absentCluster(spec), machines })).toBe('MACHINE_UNREACHABLE');
  });
});
