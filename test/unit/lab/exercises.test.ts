// The texts of exercises, and the commands of their solutions on files such as kubeadm writes them.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { Exercise, SolutionStep } from '../../../src/lab/exercise.ts';
import { EXERCISES } from '../../../src/lab/exercises/index.ts';
import { initConfig } from '../../../src/lab/kubeadm/config.ts';
import { memberId } from '../../../src/lab/kubeadm/solution.ts';
import { labSpec } from '../../../src/lab/scene.ts';
import { phasesOf } from '../../../src/lab/start.ts';
import { MAX_CLUSTER_NAME } from '../../../src/spec/defaults.ts';
import { isSubdomain } from '../../../src/spec/syntax.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const SUBNET = '10.87.7.0/24';
const sceneOf = (exercise: Exercise) => ({
  spec: labSpec(exercise, SUBNET),
  notes: { orders: 'a-uid', member: 'cp2' },
});
const exerciseOf = (name: string) => EXERCISES.find((exercise) => exercise.name === name) as Exercise;
const stepsOf = (name: string) => exerciseOf(name).solution(sceneOf(exerciseOf(name)));

describe('the cluster of a lab', () => {
  it('has three control planes, and its endpoint is the address of the load balancer', () => {
    const spec = labSpec({ name: 'x' }, SUBNET);
    expect(spec.machines.map(({ name }) => name)).toEqual(['cp1', 'cp2', 'cp3', 'lb1']);
    expect(spec).toMatchObject({
      name: 'lab-x',
      endpoint: { url: 'https://10.87.7.41:6443', vip: '10.87.7.41' },
      machineNetwork: { subnet: SUBNET },
    });
  });
});

describe.each(EXERCISES.map((exercise) => [exercise.name, exercise] as const))('exercise %s', (name, exercise) => {
  const scene = sceneOf(exercise);
  const steps = exercise.solution(scene);

  it('has a name that its cluster can have', () => {
    expect(isSubdomain(name)).toBe(true);
    expect(scene.spec.name.length).toBeLessThanOrEqual(MAX_CLUSTER_NAME);
    expect(EXERCISES.filter((other) => other.name === name)).toHaveLength(1);
  });

  it('names only addresses and machines that the lab has', () => {
    const texts = [exercise.task(scene), ...exercise.hints(scene), ...steps.map(({ run }) => run)].join('\n');
    const ours = ['127.0.0.1', ...scene.spec.machines.map(({ address }) => address)];
    expect((texts.match(/\b\d+\.\d+\.\d+\.\d+\b/g) ?? []).filter((address) => !ours.includes(address))).toEqual([]);
    const machines = scene.spec.machines.map((machine) => machine.name);
    expect(steps.flatMap(({ on }) => on).filter((machine) => !machines.includes(machine))).toEqual([]);
    expect(texts).not.toContain('undefined');
  });

  it('fits on a terminal, gives hints, and has goals with different ids', () => {
    expect(
      exercise
        .task(scene)
        .split('\n')
        .filter((line) => line.length > 100),
    ).toEqual([]);
    expect(exercise.hints(scene).length).toBeGreaterThanOrEqual(3);
    const ids = exercise.goals.map(({ id }) => id);
    expect(new Set(ids).size).toBe(ids.length);
  });

  it('has a solution of valid commands, which use only variables that an earlier step gives', () => {
    const given = new Set<string>();
    for (const { run, gives } of steps) {
      execFileSync('bash', ['-n', '-c', run]);
      if (run.includes('$JOIN')) expect(given).toContain('JOIN');
      if (gives !== undefined) given.add(gives);
    }
  });

  it('does not tell what is wrong while it starts', () => {
    const titles = phasesOf(exercise).map(({ title }) => title);
    expect(titles.at(-1)).toBe('Set up the task');
    expect(titles.includes('Build a cluster with kubeadm')).toBe(exercise.begins === 'cluster');
  });
});

describe('the commands of solutions', () => {
  const dir = useDirectory();

  /** Runs the lines of a step that begin like this, on a file here instead of `path`. */
  function edit(step: SolutionStep | undefined, program: string, path: string, content: string): string {
    const file = join(dir, 'file');
    writeFileSync(file, content);
    const lines = (step?.run ?? '').split('\n').filter((line) => line.startsWith(program));
    expect(lines.length).toBeGreaterThan(0);
    execFileSync('bash', ['-ec', lines.join('\n').replaceAll(path, file)]);
    return readFileSync(file, 'utf8');
  }

  it('add the missing endpoint to the configuration of kubeadm', async () => {
    const { spec } = sceneOf(exerciseOf('three-control-planes'));
    const [machine] = spec.machines;
    const facts = machine && (await healthyCluster(spec)).machines[machine.name]?.facts;
    if (machine === undefined || facts === undefined) throw new Error('no machine');
    const unfinished = initConfig(spec, machine, facts);
    expect(unfinished).not.toContain('controlPlaneEndpoint');
    const path = '/root/kubeadm.yaml';
    const documents = parseAllDocuments(edit(stepsOf('three-control-planes')[0], 'sed', path, unfinished));
    const found = documents.map((document) => document.toJS() as { kind: string; controlPlaneEndpoint?: string });
    expect(found.filter(({ controlPlaneEndpoint }) => controlPlaneEndpoint !== undefined)).toMatchObject([
      { kind: 'ClusterConfiguration', controlPlaneEndpoint: '10.87.7.41:6443', clusterName: spec.name },
    ]);
  });

  it('let a new etcd member join the others, whatever its manifest said', () => {
    const manifest = `spec:
  containers:
  - command:
    - etcd
    - --initial-advertise-peer-urls=https://10.87.7.12:2380
    - --initial-cluster=cp1=https://10.87.7.11:2380,cp2=https://10.87.7.12:2380
    - --initial-cluster-state=new
    - --name=cp2
    - --snapshot-count=10000
`;
    const path = '/etc/kubernetes/manifests/etcd.yaml';
    const edited = edit(stepsOf('etcd-member').at(-1), 'sed', path, manifest);
    const all = 'cp1=https://10.87.7.11:2380,cp2=https://10.87.7.12:2380,cp3=https://10.87.7.13:2380';
    expect(edited.split('\n').filter((line) => line.includes('--'))).toEqual([
      '    - --initial-advertise-peer-urls=https://10.87.7.12:2380',
      '    - --name=cp2',
      `    - --initial-cluster=${all}`,
      '    - --initial-cluster-state=existing',
      '    - --snapshot-count=10000',
    ]);
  });

  it('find the ID of a member in the list of etcdctl', () => {
    const list = `etcdctl() { cat <<'EOT'
8e9e05c52164694d, started, cp1, https://10.87.7.11:2380, https://10.87.7.11:2379, false
91bc3c398fb3c146, started, cp2, https://10.87.7.12:2380, https://10.87.7.12:2379, false
EOT
}
`;
    const said = execFileSync('bash', ['-ec', `${list}echo "${memberId('cp2')}"`], { encoding: 'utf8' });
    expect(said).toBe('91bc3c398fb3c146\n');
  });
});
